# SPDX-License-Identifier: MPL-2.0
"""What a first start leaves behind when it comes to nothing."""

import socket
import unittest

from harness.cluster import Cluster


class FirstStart(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.node(1)

    def test_wrong_peers_at_a_port_that_is_taken_are_corrected(self):
        host, port = self.node.peer.removeprefix("tcp://").split(":")
        with socket.create_server((host, int(port))):
            self.node.start(f"{self.cluster.peers},2=tcp://127.0.0.1:1")
            self.assertEqual(self.node.process.wait(timeout=30), 2, self.node.log_tail())
        self.cluster.start()
        self.cluster.wait_until_ready()

    def test_wrong_peers_of_a_node_that_waited_for_them_are_corrected(self):
        self.node.start(f"{self.cluster.peers},2=tcp://127.0.0.1:1")
        with self.cluster.client(1) as client:
            self.assertEqual(client.done("STATUS", timeout_ms=20_000)["term"], 0)
        self.node.terminate()
        self.assertEqual(self.node.process.wait(timeout=30), 0, self.node.log_tail())
        # As the service file has it from the first start on: the directory was not emptied.
        self.node.start(self.cluster.peers, ["--expect-existing"])
        self.cluster.wait_until_ready()

    def test_the_peers_of_a_node_that_has_led_stay(self):
        self.cluster.start()
        self.cluster.wait_until_ready()
        self.node.kill()
        self.node.start(f"{self.cluster.peers},2=tcp://127.0.0.1:1")
        self.cluster.wait_until_ready()
        members = self.cluster.ask(1, "MEMBERS")["members"]
        self.assertEqual([member["node"] for member in members], [1])


if __name__ == "__main__":
    unittest.main()
