# SPDX-License-Identifier: MPL-2.0
"""Two builds exchange data directories, snapshots and backups, in both directions.

RAFTBUS_BIN and RAFTBUS_OTHER_BIN name the two programs. run.sh runs this file.
"""

import os
import pathlib
import random
import struct
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually

OTHER = os.environ["RAFTBUS_OTHER_BIN"]
SMALL = ["--segment-bytes", "64KiB", "--log-keep-bytes", "64KiB", "--log-keep-entries", "10", "--history", "1h"]
FLUSHES = 11  # RocksDB compacts after eight flushes, so flushed and compacted tables both exist.
XXH3, TABLE_VERSION = 4, 5


class Exchange:
    writer: str
    reader: str

    def setUp(self):
        self.expected = {}
        self.random = random.Random(1)

    def cluster(self, *programs):
        cluster = Cluster(len(programs), SMALL)
        for node, program in zip(cluster.nodes.values(), programs):
            node.program = program
        self.enterContext(cluster).wait_until_ready()
        cluster.wait_for_version()
        return cluster

    def run_command(self, program, *words):
        done = subprocess.run([program, *map(str, words)], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def write(self, cluster):
        """Writes compressible values, large values and deletions, and flushes node 1 repeatedly."""
        with cluster.client(1) as client:
            for _ in range(FLUSHES):
                values = {b"key/%04d" % self.random.randrange(2_000): self.random.randbytes(8).hex().encode() * repeats
                          for repeats in [10] * 200 + [300] * 5}
                replies = client.ask_all([("SET", {"key": key, "value": value}) for key, value in values.items()])
                self.assertEqual([reply for reply in replies if not reply["ok"]], [])
                self.expected |= values
                client.done("DELETE", key=self.expected.popitem()[0])
                client.done("SNAPSHOT")

    def assert_has_all_keys(self, cluster, number):
        with cluster.client(number) as client:
            self.assertEqual({item[0]: item[1] for item in client.scan_all(b"key/")}, self.expected)
            # Unlike a scan, a GET depends on the tables' filters. Under qemu, these take several seconds.
            replies = client.ask_all([("GET", {"key": key, "timeout_ms": 60_000}) for key in self.expected])
            self.assertEqual([reply for reply in replies if not reply["ok"]][:3], [])
            self.assertEqual([reply.get("value") for reply in replies], list(self.expected.values()))

    def stop(self, node):
        node.terminate()
        self.assertEqual(node.process.wait(PATIENCE), 0)

    def test_tables_have_the_pinned_format(self):
        cluster = self.cluster(self.writer)
        self.write(cluster)
        self.stop(cluster.node(1))
        footers = [table.read_bytes()[-53:] for table in cluster.node(1).data.glob("state/*.sst")]
        self.assertEqual({struct.unpack("<B40xI8x", footer) for footer in footers}, {(XXH3, TABLE_VERSION)})

    def test_data_directory(self):
        cluster = self.cluster(self.writer)
        node = cluster.node(1)
        first = cluster.ask(1, "SET", key=b"past", value=b"first")["revision"]
        cluster.ask(1, "SET", key=b"past", value=b"second")
        for program, stop in (self.reader, self.stop), (self.writer, type(node).kill):
            self.write(cluster)
            stop(node)
            self.run_command(program, "check", node.data)
            node.program = program
            cluster.start()
            cluster.wait_until_ready()
            self.assert_has_all_keys(cluster, 1)
            with cluster.client(1) as client:
                self.assertEqual(client.done("GET", key=b"past", at=first)["value"], b"first")

    def test_snapshot(self):
        cluster = self.cluster(self.writer, self.writer, self.reader)
        cluster.node(3).kill()
        cluster.wait_for_leader()
        self.write(cluster)
        cluster.wait_until_equal()
        cluster.ask(2, "SNAPSHOT")
        cluster.kill_all()  # A restart drops the log entries that only memory still holds.
        cluster.start()
        eventually(lambda: "installed a snapshot" in cluster.node(3).log.read_text(), "node 3 installs a snapshot")
        cluster.wait_until_equal()
        self.assert_has_all_keys(cluster, 3)

    def test_backup(self):
        source, target = self.cluster(self.writer), self.cluster(self.reader)
        self.write(source)
        file = pathlib.Path(source.directory, "backup.rbb")
        self.run_command(self.writer, "backup", file, "-e", source.node(1).client, "-t", "60s")
        self.run_command(self.reader, "backup", "--verify", file)
        self.run_command(self.reader, "restore", file, "-e", target.node(1).client, "-t", "60s")
        self.assert_has_all_keys(target, 1)


class ToTheOtherBuild(Exchange, unittest.TestCase):
    writer, reader = PROGRAM, OTHER


class FromTheOtherBuild(Exchange, unittest.TestCase):
    writer, reader = OTHER, PROGRAM
