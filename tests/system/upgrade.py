# SPDX-License-Identifier: MPL-2.0
"""A cluster of an earlier release becomes one of this release, node by node, while clients write.

Run by `tests/soak.sh upgrade`, which builds the earlier release: RAFTBUS_OLD_BIN names its program.
"""

import os
import threading
import unittest

from client import NoAnswer
from cluster import Cluster, eventually

OLD = os.environ["RAFTBUS_OLD_BIN"]
BEFORE = 5_000


def use_old(node):
    node.prefix = ["bash", "-c", f'shift; exec {OLD} "$@"', "bash"]


class Writer(threading.Thread):
    """Counts up in one session, at any node that answers, until it is told to stop."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.session = cluster.ask(1, "SESSION")["session"]
        self.written = 0
        self.wrong = []
        self.stopped = threading.Event()

    def run(self):
        node = 1
        while not self.stopped.is_set():
            try:
                reply = self.cluster.ask(node, "SET", key=b"count", value=b"%d" % (self.written + 1),
                                         session=self.session, seq=self.written + 1,
                                         seconds=3, timeout_ms=2_000)
            except NoAnswer:
                reply = {"ok": False, "error": "TIMEOUT"}
            if reply["ok"]:
                self.written += 1
            elif reply["error"] not in ("TIMEOUT", "NO_LEADER", "BUSY", "STOPPING"):
                self.wrong.append(reply)
            if not reply["ok"]:
                node = node % 3 + 1


class Upgrade(unittest.TestCase):
    def test_in_place_and_under_load(self):
        cluster = Cluster()
        for number in cluster.numbers():
            use_old(cluster.node(number))
        with cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                for replies in client.ask_all([("SET", {"key": b"k/%05d" % i, "value": b"%d" % i})
                                               for i in range(BEFORE)]):
                    self.assertTrue(replies["ok"], replies)
                client.done("SET", key=b"timed", value=b"x", ttl_ms=3_600_000)
            for number in cluster.numbers():
                cluster.ask(number, "SNAPSHOT")
            writer = Writer(cluster)
            writer.start()
            for number in (3, 2, 1):
                node = cluster.node(number)
                node.terminate()
                node.process.wait(30)
                node.prefix = []
                before = writer.written
                cluster.start(number)
                eventually(lambda: (cluster.status(number) or {}).get("leader"),
                           f"node {number} of this release takes part")
                eventually(lambda: writer.written > before + 100, "writes continue")
            newest = cluster.status(1)["speaks"][1]
            eventually(lambda: {(cluster.status(i) or {}).get("cluster_version")
                                for i in cluster.numbers()} == {newest}, "all speak the newest version")
            writer.stopped.set()
            writer.join()
            self.assertEqual(writer.wrong, [])
            cluster.wait_until_equal()
            for number in cluster.numbers():
                with cluster.client(number) as client:
                    self.assertEqual(client.done("GET", key=b"count")["value"], b"%d" % writer.written)
                    self.assertEqual(client.done("GET", key=b"timed")["value"], b"x")
                    self.assertEqual([(item[0], item[1]) for item in client.scan_all(b"k/")],
                                     [(b"k/%05d" % i, b"%d" % i) for i in range(BEFORE)])
            print(f"{writer.written} writes during the upgrade", end=" ", flush=True)


if __name__ == "__main__":
    unittest.main()
