# SPDX-License-Identifier: MPL-2.0
"""Requests that are still arriving cannot exhaust a node's memory, which is 512 MiB here."""

import socket
import struct
import unittest

import zmq
from harness.client import Client, pack
from harness.cluster import Cluster

MIB = 1 << 20
GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(52, b"\0")
READY = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"


class Receiving(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.node = self.cluster.node(1)
        self.node.prefix = ["prlimit", "--core=0", f"--data={512 * MIB}"]
        self.enterContext(self.cluster).wait_until_ready()

    def test_each_of_many_simultaneous_large_requests_is_answered(self):
        body = zmq.Frame(pack({"op": "SET", "key": "k", "value": bytes(15 * MIB)}))
        clients = [self.enterContext(Client(self.node.client)) for _ in range(100)]
        for client in clients:
            client.done("GET", key="k")
        self.node.pause()
        for client in clients:
            client.socket.send_multipart([b"", body], copy=False)
        self.node.resume()
        self.assertEqual({client.receive(60)["error"] for client in clients}, {"TOO_LARGE"})

    def stalled_client(self):
        host, port = self.node.client.removeprefix("tcp://").split(":")
        stalled = self.enterContext(socket.create_connection((host, int(port)), timeout=60))
        stalled.sendall(GREETING + bytes([4, len(READY)]) + READY)
        received = b""
        while b"READY" not in received:
            received += stalled.recv(1_000)
        # This is more than the sockets can buffer, so the node has begun to read it.
        stalled.sendall(b"\x01\x00\x02" + struct.pack(">Q", 16 * MIB - 1_000) + bytes(15 * MIB))
        return stalled

    def test_clients_that_stall_within_large_requests_make_way_for_others(self):
        oldest, _ = self.stalled_client(), self.stalled_client()
        self.assertTrue(self.cluster.ask(1, "SET", key="k", value=bytes(MIB // 2), seconds=60)["ok"])
        while oldest.recv(1_000):
            pass  # The node closes the connection.
        self.assertTrue(self.node.runs())
