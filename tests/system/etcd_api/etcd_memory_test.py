# SPDX-License-Identifier: MPL-2.0
"""The etcd port with little memory: large lists, and clients that do not read."""

import concurrent.futures
import json
import socket
import unittest

from harness.cluster import PATIENCE, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient, encoded, etcdctl
from etcd_api.grpc_client import GrpcClient, decode
from observability.metrics_test import figure, with_http

SHARE = 16 << 20  # Lists and events each have this share of the port's budget.
KEYS = [f"big/{n:03}" for n in range(250)]
VALUE = "x" * 100_000
ALL = {"key": "big/", "range_end": "big0"}
RANGE, RANGE_STREAM = "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream"
# These are the numbers of the fields of RangeRequest, and of RangeResponse.
KEY, RANGE_END, LIMIT, REVISION, SORT_ORDER, SORT_TARGET, KEYS_ONLY, COUNT_ONLY, MIN_MOD = 1, 2, 3, 4, 5, 6, 8, 9, 10
HEADER, KVS, MORE, COUNT = 1, 2, 3, 4
ALL_FIELDS = {KEY: b"big/", RANGE_END: b"big0"}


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

    def test_a_page_beyond_the_share_has_as_many_keys_as_its_limit(self):
        page = self.client.done("kv/range", **ALL, limit=240)
        self.assertEqual(([one["key"] for one in page["kvs"]], page["count"], page["more"]), (KEYS[:240], 250, True))
        second = page["kvs"][1]["mod_revision"]
        grpc = self.enterContext(GrpcClient(self.node.etcd))
        for fields, keys, more in (({LIMIT: 250}, KEYS, False), ({LIMIT: 240, SORT_ORDER: 2}, KEYS[:9:-1], True),
                                   ({LIMIT: 200, MIN_MOD: second}, KEYS[1:201], True),
                                   ({LIMIT: 249, MIN_MOD: second}, KEYS[1:], False)):
            page = decode(grpc.call(RANGE, ALL_FIELDS | fields)[0][0])
            self.assertEqual([decode(key)[1][0].decode() for key in page[KVS]], keys, fields)
            self.assertEqual((page[COUNT], MORE in page), ([250], more), fields)

    def test_a_page_that_does_not_fit_into_a_txn_fails(self):
        self.assertEqual(self.client.ask("kv/txn", success=[{"request_range": {**ALL, "limit": 240}}]).get("code"), 8)

    def test_a_range_without_a_limit_is_complete(self):
        response = self.client.done("kv/range", **ALL, sort_order="DESCEND")
        self.assertEqual([(one["key"], one["value"]) for one in response["kvs"]], [(key, VALUE) for key in KEYS[::-1]])
        self.assertEqual(response["count"], len(KEYS))
        self.assertEqual(etcdctl(self.node.etcd, "get", "--prefix", "big/").split()[::2], KEYS)

    def chunks_of(self, outcome):
        messages, *status = outcome
        self.assertEqual(status, [0, ""])
        self.assertLess(max(map(len, messages)), 2 << 20)
        chunks = [decode(decode(message)[1][0]) for message in messages]
        self.assertEqual([set(chunk) for chunk in chunks[:-1]], [{KVS}] * (len(chunks) - 1))
        return chunks

    def test_the_chunks_of_a_range_stream_merge_into_the_response_of_range(self):
        grpc = self.enterContext(GrpcClient(self.node.etcd))
        old = [self.client.put(f"few/{name}", value) for name, value in zip("abc", "312")][1]
        few = {KEY: b"few/", RANGE_END: b"few0"}
        for request in ({**ALL_FIELDS, LIMIT: 60}, {**ALL_FIELDS, KEYS_ONLY: 1}, {**ALL_FIELDS, COUNT_ONLY: 1}, few,
                        {**few, LIMIT: 3}, {**few, REVISION: old}, {**few, SORT_ORDER: 1}, {**few, SORT_TARGET: 4},
                        {KEY: b"few/a"}, {KEY: b"few/a", KEYS_ONLY: 1}, {KEY: b"absent"}):
            chunks = self.chunks_of(grpc.call(RANGE_STREAM, request))
            whole = decode(grpc.call(RANGE, request)[0][0])
            self.assertTrue([key for chunk in chunks for key in chunk.get(KVS, [])] == whole.get(KVS, []), request)
            # Kubernetes stops reading at the last key, so that chunk must be the final one.
            self.assertEqual(KVS in chunks[-1], KVS in whole, request)
            for field in HEADER, MORE, COUNT:
                self.assertEqual(chunks[-1].get(field), whole.get(field), request)
        for request, code, text in (({**few, SORT_ORDER: 2}, 12, "RangeStream does not support custom sort orders"),
                                    ({**few, MIN_MOD: 1}, 12, "RangeStream does not support revision filters"),
                                    ({}, 3, "etcdserver: key is not provided"),
                                    ({**few, REVISION: 2**40}, 11, "future revision")):
            messages, status, message = grpc.call(RANGE_STREAM, request)
            self.assertEqual((messages, status), ([], code))
            self.assertIn(text, message)

    def test_a_range_stream_waits_for_its_reader_and_stays_at_its_revision(self):
        grpc = self.enterContext(GrpcClient(self.node.etcd, window=1_000))
        eventually(lambda: figure(self.node, "etcd_memory_bytes") < 1 << 20, "earlier calls have ended")
        before = self.client.put("unrelated")
        stream = grpc.begin(RANGE_STREAM, ALL_FIELDS)
        grpc.await_data(stream)
        self.client.put("big/late")
        self.addCleanup(self.client.done, "kv/deleterange", key="big/late")
        # This call reads the same keys, so the stream has had the time to read them too.
        self.client.done("maintenance/hashkv")
        self.assertLess(figure(self.node, "etcd_memory_bytes"), SHARE / 2)
        chunks = self.chunks_of(grpc.finish(stream))
        self.assertEqual([decode(key)[1][0].decode() for chunk in chunks for key in chunk.get(KVS, [])], KEYS)
        self.assertEqual((decode(chunks[-1][HEADER][0])[3], chunks[-1][COUNT]), ([before], [len(KEYS)]))

    def test_a_response_that_has_begun_outlives_a_compaction(self):
        grpc = self.enterContext(GrpcClient(self.node.etcd, window=1_000))
        self.addCleanup(self.client.done, "kv/deleterange", key="big/last")
        for method, request in ((RANGE, ALL_FIELDS), (RANGE_STREAM, ALL_FIELDS),
                                ("/etcdserverpb.Maintenance/Snapshot", {})):
            read = self.client.put("big/last", "the earlier value")
            stream = grpc.begin(method, request)
            grpc.await_data(stream)
            self.client.put("big/last", "the later value")
            self.client.done("kv/compaction", revision=self.client.put("unrelated"))
            self.assertIn("compacted", self.client.ask("kv/range", key="big/last", revision=read)["error"])
            messages, *status = grpc.finish(stream)
            self.assertEqual(status, [0, ""], method)
            whole = b"".join(messages if request else (decode(message)[3][0] for message in messages))
            self.assertEqual((b"the earlier value" in whole, b"the later value" in whole), (True, False), method)

    def test_range_streams_that_are_not_read_stay_within_their_share(self):
        grpc = self.enterContext(GrpcClient(self.node.etcd, window=1_000))
        for _ in range(20):
            grpc.begin(RANGE_STREAM, ALL_FIELDS)
        eventually(lambda: figure(self.node, "etcd_memory_bytes") >= SHARE, "the streams fill their share")
        self.client.done("maintenance/hashkv")
        self.assertLess(figure(self.node, "etcd_memory_bytes"), 2 * SHARE)

    def test_a_deletion_whose_previous_keys_do_not_fit_deletes_nothing(self):
        self.assertEqual(self.client.ask("kv/deleterange", **ALL, prev_kv=True)["code"], 8)
        self.assertEqual(self.client.done("kv/range", **ALL, count_only=True)["count"], len(KEYS))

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

    def test_a_few_stalled_watchers_block_nobody_and_miss_nothing(self):
        streams = []
        for _ in range(5):
            reader = self.enterContext(JsonClient(self.node.etcd))
            streams.append(reader.stream("watch", {"create_request": {"key": "shared"}}))
            self.assertTrue(next(streams[-1])["created"])
        stalled, healthy, revisions = streams[0], streams[-1], []
        for _ in range(30):  # These events fill the gateway's queues, but not the port's share.
            revisions.append(self.client.put("shared", VALUE * 5))
            self.assertEqual([one["kv"]["mod_revision"] for one in next(healthy)["events"]], revisions[-1:])
        events = (event for response in stalled for event in response["events"])
        self.assertEqual([next(events)["kv"]["mod_revision"] for _ in revisions], revisions)


if __name__ == "__main__":
    unittest.main()
