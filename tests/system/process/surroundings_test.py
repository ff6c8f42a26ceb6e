# SPDX-License-Identifier: MPL-2.0
"""A node with closed standard streams, with a log that nobody reads, and without its data directory."""

import contextlib
import os
import shutil
import signal
import subprocess
import unittest

from harness.cluster import PATIENCE, Cluster, eventually
from harness.commands import WithClusters
from observability.metrics_test import figure, with_http

CLOSED = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"]


class Surroundings(WithClusters):
    def test_a_node_without_standard_streams_starts_again(self):
        cluster = Cluster(1)
        cluster.node(1).prefix = CLOSED
        with cluster:
            self.done(cluster, "SET", key="k", value="v")
            for stream in range(3):
                self.assertEqual(os.readlink(f"/proc/{cluster.node(1).process.pid}/fd/{stream}"), "/dev/null")
            self.stop(cluster)
            cluster.start()
            self.assertEqual(self.done(cluster, "GET", key="k")["value"], b"v")
            from_stdin = subprocess.run([*CLOSED, *self.command(cluster, "set", "k", "--file", "-")], check=False)
            self.assertEqual(from_stdin.returncode, 2, "a closed stdin is not an empty value")

    @unittest.skipUnless(os.geteuid() == 0, "this test needs root")
    def test_a_state_that_only_a_capability_reveals_is_not_replaced(self):
        cluster = self.cluster()
        node = cluster.node(1)
        self.done(cluster, "SET", key="kept", value="v")
        self.done(cluster, "SNAPSHOT")
        self.stop(cluster)
        tables = set(node.data.glob("state/*.sst"))
        node.prefix = ["setpriv", "--reuid=65534", "--pdeathsig=KILL", "--inh-caps=+dac_override",
                       "--ambient-caps=+dac_override"]
        cluster.start()
        self.assertNotEqual(node.process.wait(PATIENCE), 0)
        self.assertTrue(tables and all(table.exists() for table in tables))
        node.prefix = []
        cluster.start()
        self.assertEqual(self.done(cluster, "GET", key="kept")["value"], b"v")

    def test_a_log_that_nobody_reads_costs_only_lines(self):
        pipe = self.home / "pipe"
        os.mkfifo(pipe)
        reader = os.open(pipe, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)
        cluster = self.enterContext(with_http(Cluster(3, ["--log-file", str(pipe)])))
        leader = cluster.wait_until_ready()
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(reader, b"\n")
        successor = cluster.others(leader)[0]
        self.cli(cluster, "elect", successor)
        self.done(cluster, "SET", key="k", value="v")

        def drops_lines():
            for _ in range(3):  # Each signal logs the node's recent events.
                cluster.node(successor).process.send_signal(signal.SIGUSR1)
            return figure(cluster.node(successor), "log_lines_dropped_total")
        eventually(drops_lines, "the buffer is full")
        self.stop(cluster, leader)

        text = bytearray()

        def reports_the_loss():
            with contextlib.suppress(BlockingIOError):
                text.extend(os.read(reader, 1 << 20))
            return b"lines of the server log, because" in text
        eventually(reports_the_loss, "the log has the number of dropped lines")

    def test_a_node_stops_when_its_data_is_gone(self):
        def replace(data):
            data.rename(data.with_name("moved"))
            shutil.copytree(data.with_name("moved"), data)

        def delete_log(data):
            for segment in data.glob("seg-*"):
                segment.unlink()

        losses = {"was deleted or moved": shutil.rmtree, "was replaced": replace, "has lost its Raft log": delete_log,
                  "has lost its identity": lambda data: (data / "identity").unlink()}
        nodes = {words: self.cluster().node(1) for words in losses}
        for words, lose in losses.items():
            lose(nodes[words].data)
        for words, node in nodes.items():
            with self.subTest(words):
                self.assertEqual(node.process.wait(PATIENCE), 70)
                self.assertIn(words, node.log.read_text())


if __name__ == "__main__":
    unittest.main()
