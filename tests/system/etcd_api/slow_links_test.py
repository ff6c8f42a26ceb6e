# SPDX-License-Identifier: MPL-2.0
"""Nodes whose links have a long round trip and a low bandwidth."""

import concurrent.futures
import contextlib
import subprocess
import unittest

from harness.cluster import Cluster
from harness.slow_link import SlowLink
from harness.timing import about_timing

BYTES_PER_SECOND = 1_000_000


@about_timing
class SlowLinks(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(contextlib.closing(Cluster(options=["--election-timeout", "1s-2s"])))
        for node in self.cluster.nodes.values():
            host, _, port = node.peer.rpartition(":")
            node.options = ["--etcd", node.etcd, "--peer-bind", f"{host}:{int(port) + 5}"]
            self.enterContext(SlowLink(int(port), int(port) + 5, delay=0.1, bytes_per_second=BYTES_PER_SECOND))
        self.cluster.start()
        self.cluster.wait_until_ready()

    def test_the_etcd_port_of_a_new_follower_serves_within_the_default_timeout(self):
        for node in self.cluster.nodes.values():
            subprocess.run(["etcdctl", "--endpoints", node.etcd, "put", "k", "v"], capture_output=True, check=True)

    def test_a_link_that_is_busy_for_more_than_a_second_stays_connected(self):
        def write(number):
            with self.cluster.client(number) as client:
                client.done("SET", key="k", value=bytes(BYTES_PER_SECOND * 6 // 10), timeout_ms=20_000)

        with concurrent.futures.ThreadPoolExecutor() as writers:
            list(writers.map(write, self.cluster.nodes))
        for node in self.cluster.nodes.values():
            self.assertNotIn("lost the connection", node.log.read_text())


if __name__ == "__main__":
    unittest.main()
