# SPDX-License-Identifier: MPL-2.0
"""The small files that say which files a node's state consists of: one is missing, or damaged."""

import unittest

from harness.cluster import Cluster

SMALL = ("--segment-bytes", "64K", "--flush-entries", "100", "--log-keep-bytes", "64K")
KEYS = [f"k{i:04}" for i in range(600)]


class Lists(unittest.TestCase):
    def test_the_node_does_not_start_and_throws_nothing_away(self):
        with Cluster(1, options=SMALL) as cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                client.ask_all([("SET", {"key": k, "value": k * 50}) for k in KEYS])
                client.done("SNAPSHOT")
            node = cluster.node(1)
            node.kill()
            state = node.data / "state"
            tables = {p.name: p.read_bytes() for p in state.glob("*.sst")}
            for path in (state / "CURRENT", next(state.glob("MANIFEST-*"))):
                whole = path.read_bytes()
                flipped = bytearray(whole)
                flipped[len(whole) // 2] ^= 0x10
                for damage in (None, b"", bytes(flipped)):
                    with self.subTest(path.name, damage=damage and len(damage)):
                        path.unlink()
                        if damage is not None:
                            path.write_bytes(damage)
                        node.log.write_text("")
                        cluster.start(1)
                        self.assertEqual(node.process.wait(timeout=30), 2, node.log_tail())
                        for words in ("is damaged", "raftbus check", "raftbus repair",
                                      "raftbus restore"):
                            self.assertIn(words, node.log_tail())
                        self.assertEqual({p.name: p.read_bytes() for p in state.glob("*.sst")},
                                         tables)
                        path.write_bytes(whole)
            cluster.start(1)
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                for key in KEYS:
                    self.assertEqual(client.done("GET", key=key)["value"], (key * 50).encode())


if __name__ == "__main__":
    unittest.main()
