# SPDX-License-Identifier: MPL-2.0
"""Bulk writes reach the disk in small steps, so that a sync of the log never waits behind a whole file."""

import os
import pathlib
import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster

MIB = 1 << 20
DATA_BYTES = 12 * MIB  # The small values have this size in all, and so do the large ones.
STEP_BYTES_MAX = 4 * MIB


class PacedWrites(unittest.TestCase):
    def test_a_flush_a_received_snapshot_and_a_backup(self):
        cluster = Cluster()
        self.addCleanup(cluster.close)
        library, record = cluster.directory / "sync_sizes.so", cluster.directory / "syncs"
        subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library,
                        pathlib.Path(__file__).parents[1] / "disks" / "sync_sizes.c"], check=True)
        environment = {"LD_PRELOAD": str(library), "SYNC_SIZES": str(record)}
        for node in cluster.nodes.values():
            node.environment = environment
        cluster.start()
        cluster.wait_until_ready()
        cluster.wait_for_version(3)
        cluster.node(3).kill()

        with cluster.client(cluster.wait_until_ready()) as client:
            for size in 900, 30_000:
                writes = [("SET", {"key": f"{size}/{number}", "value": os.urandom(size), "timeout_ms": 60_000})
                          for number in range(DATA_BYTES // size + 1)]
                self.assertEqual([reply for reply in client.ask_all(writes) if not reply["ok"]], [])
        cluster.wait_until_equal()  # A snapshot holds only the entries that its node has applied.
        for number in 1, 2:
            self.assertTrue(cluster.ask(number, "SNAPSHOT", timeout_ms=60_000)["ok"])
        cluster.kill_all()  # The leader would otherwise send the entries from its memory.
        cluster.start()
        cluster.wait_until_ready()
        cluster.wait_until_equal()
        subprocess.run([PROGRAM, "backup", cluster.directory / "saved.rbb", "-e", cluster.node(1).client],
                       env=os.environ | environment, capture_output=True, check=True)

        syncs = [line.split(" ", 1) for line in record.read_text().splitlines()]
        for part in "n1/state/", "n3/state-incoming/0", "n3/state-incoming/val-", "saved.rbb":
            with self.subTest(part):
                sizes = [int(size) for size, path in syncs if part in path]
                self.assertGreaterEqual(sum(sizes), DATA_BYTES)
                self.assertLessEqual(max(sizes), STEP_BYTES_MAX)


if __name__ == "__main__":
    unittest.main()
