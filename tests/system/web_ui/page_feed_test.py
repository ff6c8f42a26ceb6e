# SPDX-License-Identifier: MPL-2.0
"""The requests in the frames of the web UI, and the trace queries that web UIs take from a node."""

import json
import subprocess
import unittest

import zmq

from harness.client import pack, unpack
from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually, free_ports
from observability.metrics_test import get, with_http

QUERIES_OF_A_NODE = 31
REFUSAL = "too many trace subscribers"


class Reader:
    """Collects all frames, as a tab does."""

    def __init__(self, address, token=""):
        self.address, self.token, self.last = address, token, ""
        self.texts, self.news = [], []

    def read(self):
        body = get(self.address, f"/events?{self.token}", **{"Last-Event-ID": self.last})[1]
        for event in body.split("\n\n")[1:-1]:
            self.last, data = (line.split(": ", 1)[1] for line in event.split("\n"))
            frame = json.loads(data)
            self.texts += [row[6] for row in frame["events"]]
            self.news += [text for _, text in frame["news"]]

    def count(self, start):
        self.read()
        return sum(f"{text} ".startswith(f"{start} ") for text in self.texts)

    def wait_for(self, start):
        eventually(lambda: self.count(start), lambda: f"{start} in {self.texts[-20:]}; {self.news}")


class Feed(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(with_http(Cluster(1)))
        self.cluster.wait_until_ready()
        self.node = self.cluster.node(1)
        self.client = self.enterContext(self.cluster.client(1))

    def page(self):
        command = [PROGRAM, "page", "-e", self.node.client, "--http", f"127.0.0.1:{free_ports(1)}"]
        server = self.enterContext(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                    stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        address, ticket = server.stdout.readline().strip().removeprefix("http://").split("/#")
        return Reader(address, json.loads(get(address, f"/enter?{ticket}", "POST")[1]))

    def take_all_queries(self):
        """Subscribes until the node refuses. Returns the sockets that it serves."""
        sockets = []
        for number in range(1, QUERIES_OF_A_NODE + 2):
            socket = self.enterContext(zmq.Context.instance().socket(zmq.SUB))
            socket.linger, socket.rcvtimeo = 0, int(1000 * PATIENCE)
            socket.subscribe(f"!{number}.")
            socket.subscribe(b"?" + pack([number, [], ["Lead"], 0, [0, 0], 0, 0]))
            socket.connect(self.node.trace)
            if REFUSAL in unpack(socket.recv_multipart()[1])[-1]:
                return sockets
            sockets.append(socket)
        self.fail("the node has refused no query")

    def test_a_request_from_before_the_first_visit_is_shown_once(self):
        self.client.done("SET", key="secret/early", value="v")
        page, own = self.page(), Reader(self.node.http)
        page.wait_for("Set secret/early")
        own.wait_for("Set")
        self.client.done("DELETE", key="secret/early")
        for reader in page, own:
            reader.wait_for("Delete")
            self.assertEqual((reader.count("Set"), reader.count("Delete"), reader.count("Status")), (1, 1, 0))
        self.assertNotIn("secret", " ".join(own.texts))

    def test_all_web_uis_share_three_queries(self):
        self.client.done("SET", key="early", value="v")
        readers = []
        for _ in range(3):
            readers.append(self.page())
            readers[-1].wait_for("Set early")

        def all_see_a_write():
            self.client.done("SET", key="late", value="v")
            return all(reader.count("Set late") and reader.count("Apply") for reader in readers)
        eventually(all_see_a_write, "each web UI has the request and its messages")
        self.assertEqual(len(self.take_all_queries()), QUERIES_OF_A_NODE - 3)

    def test_refused_web_uis_report_that_and_try_again(self):
        sockets = self.take_all_queries()
        self.client.done("SET", key="early", value="v")
        readers = [self.page(), self.page()]
        for reader in readers:
            eventually(lambda: not reader.count("Set") and REFUSAL in " ".join(reader.news), "the refusal is shown")
        for socket in sockets:
            socket.close()
        for reader in readers:
            reader.wait_for("Set early")


if __name__ == "__main__":
    unittest.main()
