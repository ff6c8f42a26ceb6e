# SPDX-License-Identifier: MPL-2.0
"""The etcd port with little memory: large lists, and clients that do not read."""

import concurrent.futures
import json
import socket
import unittest

from cluster import PATIENCE, eventually
from etcd_port import EtcdCluster, JsonClient, encoded, etcdctl
from metrics_test import figure, with_http

SHARE = 16 << 20  # Lists and events each have this share of the port's budget.
KEYS = [f"big/{n:03}" for n in range(250)]
VALUE = "x" * 100_000
ALL = {"key": "big/", "range_end": "big0"}


class LittleMemory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(with_http(EtcdCluster(1, ["--memory", "256MiB"]))).node(1)
        with JsonClient(cls.node.etcd) as client:
            for key in KEYS:
                client.put(key, VALUE)

    def setUp(self):
        self.client = self.enterContext(JsonClient(self.node.etcd))

    def stall(self, path, request):
        """Sends a request, and never reads the response."""
        connection = self.enterContext(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4_096)
        host, port = self.node.etcd.split(":")
        connection.connect((host, int(port)))
        body = json.dumps(encoded(request))
        connection.sendall(f"POST /v3/{path} HTTP/1.1\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def test_a_page_that_is_too_large_ends_early_with_the_exact_count(self):
        first = self.client.done("kv/range", **ALL, limit=10_000)
        rest = self.client.done("kv/range", **ALL | {"key": first["kvs"][-1]["key"] + "\0"}, limit=10_000)
        self.assertEqual([one["key"] for one in first["kvs"] + rest["kvs"]], KEYS)
        self.assertEqual((first["count"], first["more"], "more" in rest), (len(KEYS), True, False))

    def test_a_range_without_a_limit_is_complete(self):
        response = self.client.done("kv/range", **ALL, sort_order="DESCEND")
        self.assertEqual([(one["key"], one["value"]) for one in response["kvs"]], [(key, VALUE) for key in KEYS[::-1]])
        self.assertEqual(response["count"], len(KEYS))
        self.assertEqual(etcdctl(self.node.etcd, "get", "--prefix", "big/").split()[::2], KEYS)

    def test_lists_wait_for_each_other_and_for_a_client_that_does_not_read(self):
        def count_keys(_):
            with JsonClient(self.node.etcd) as client:
                return len(client.done("kv/range", **ALL, limit=100)["kvs"])
        for _ in range(3):
            self.stall("kv/range", {**ALL, "limit": 150})
        eventually(lambda: figure(self.node, "etcd_memory_bytes") >= SHARE, "the lists fill their share")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counts = pool.map(count_keys, range(4), timeout=2 * PATIENCE)
            self.client.put("small")
            self.assertEqual(list(counts), [100] * 4)

    def test_watchers_that_do_not_read_fail_nobody(self):
        for _ in range(80):
            self.stall("watch", {"create_request": {"key": "watched"}})
        reader = self.enterContext(JsonClient(self.node.etcd))
        responses = reader.stream("watch", {"create_request": {"key": "watched"}})
        self.assertTrue(next(responses)["created"])
        for _ in range(60):
            revision = self.client.put("watched", VALUE)
            self.assertEqual([one["kv"]["mod_revision"] for one in next(responses)["events"]], [revision])
            self.assertLess(figure(self.node, "etcd_memory_bytes"), 3 * SHARE)


if __name__ == "__main__":
    unittest.main()
