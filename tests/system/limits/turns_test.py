# SPDX-License-Identifier: MPL-2.0
"""What one turn of a node's main thread costs, for each kind of request that could make it long. While
a turn lasts no heartbeat leaves. Asserted is counted work (`most_work` in STATUS), which is the same on
every machine; the time is only told."""

import os
import unittest

from harness.client import NO
from harness.cluster import Cluster, eventually

KEYS = 60_000
# The budget of a burst, and the step by which it may be exceeded (storage/kv/work.hpp).
MOST_WORK = 60_000 + 70_000
PATIENT = ["--election-timeout", "10s-12s", "--storage-stall", "30s"]


def key(i):
    return b"q/%08d" % i


def pipeline(client, requests, at_once=2_000):
    """All of them, many at a time; every one succeeds."""
    sent = answered = 0
    while answered < len(requests):
        while sent < len(requests) and sent - answered < at_once:
            op, fields = requests[sent]
            client.send(op, timeout_ms=60_000, **fields)
            sent += 1
        reply = client.receive(60)
        if not reply["ok"]:
            raise AssertionError(reply)
        answered += 1


class Turns(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(options=PATIENT)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start()
        cls.cluster.wait_until_ready()
        eventually(lambda: {(cls.cluster.status(i) or {}).get("cluster_version", 0) >= 2
                            for i in cls.cluster.numbers()} == {True}, "the cluster speaks 2")
        with cls.cluster.client(1) as client:
            pipeline(client, [("SET", {"key": key(i), "value": b"x"}) for i in range(KEYS)])
            pipeline(client, [("DELETE", {"key": key(i)}) for i in range(KEYS)])
        cls.term = cls.cluster.status(1)["term"]

    def tearDown(self):
        told = []
        for i in self.cluster.numbers():
            status = self.cluster.status(i)
            told.append(f"n{i}: {status['most_work']} units, {status['longest_turn_us']} us"
                        f" ({status['longest_turn']})")
            self.assertLessEqual(status["most_work"], MOST_WORK)
            self.assertEqual(status["term"], self.term, "nobody is elected")
        print("; ".join(told), end=" ", flush=True)

    def ask(self, op, **fields):
        with self.cluster.client(1) as client:
            return client.ask(op, seconds=60, timeout_ms=60_000, **fields)

    def scan_transaction(self):
        step = {"op": "SCAN", "prefix": b"q/", "limit": 1}
        return self.ask("TXN", then=[step] * 128)

    def test_scan_over_deleted_keys(self):
        for i in self.cluster.numbers():
            with self.cluster.client(i) as client:
                for consistency in ("linearizable", "local"):
                    reply = client.ask("SCAN", seconds=60, timeout_ms=60_000, prefix=b"q/",
                                       limit=1, consistency=consistency)
                    self.assertEqual((reply["items"], reply["more"]), ([], False))

    def test_transaction_of_scans_over_deleted_keys(self):
        reply = self.scan_transaction()
        self.assertEqual(reply["results"], [{"items": [], "more": False}] * 128)

    def test_the_same_over_what_was_flushed(self):
        for i in self.cluster.numbers():
            with self.cluster.client(i) as client:
                client.ask("SNAPSHOT", seconds=60, timeout_ms=60_000)
        self.assertEqual(self.scan_transaction()["results"][127]["items"], [])
        self.assertEqual(self.ask("SCAN", prefix=b"q/", limit=1)["items"], [])

    def test_keys_of_large_values(self):
        with self.cluster.client(1) as client:
            pipeline(client, [("SET", {"key": b"large/%02d" % i, "value": b"v" * (1 << 20)})
                              for i in range(40)], 4)
            client.ask("SNAPSHOT", seconds=60, timeout_ms=60_000)
        found, start, more = [], b"large/", True
        while more:
            reply = self.ask("SCAN", start=start, end=b"large0", keys_only=True)
            self.assertTrue(reply["items"])  # `more` is exact
            found += [item[0] for item in reply["items"]]
            start, more = found[-1] + b"\0", reply["more"]
        self.assertEqual(found, [b"large/%02d" % i for i in range(40)])
        gets = [{"op": "GET", "key": k} for k in found]
        reply = self.ask("TXN", then=gets)
        self.assertEqual((reply["error"], reply["executed"]), ("TOO_LARGE", NO))
        is_other = [{"key": k, "value": b"v"} for k in found]
        self.assertFalse(self.ask("TXN", **{"if": is_other})["succeeded"])
        keys = self.ask("TXN", then=[{"op": "SCAN", "prefix": b"large/", "keys_only": True}])
        self.assertTrue(keys["results"][0]["more"])

    def test_long_answers_of_transactions(self):
        with self.cluster.client(1) as client:
            pipeline(client, [("SET", {"key": b"long/%d" % i, "value": b"v" * (1 << 20)})
                              for i in range(3)], 3)
            gets = [{"op": "GET", "key": b"long/%d" % i} for i in range(3)]
            numbers = {client.send("TXN", timeout_ms=60_000, then=gets) for _ in range(8)}
            for _ in range(8):
                reply = client.receive(60)
                self.assertTrue(reply["ok"], reply.get("message"))
                self.assertEqual([len(got["value"]) for got in reply["results"]], [1 << 20] * 3)
                numbers.remove(reply["id"])

    def piece(self, client, **fields):
        reply = client.ask("BACKUP", seconds=60, timeout_ms=60_000, **fields)
        self.assertTrue(reply["ok"], reply.get("message"))
        return reply

    def test_a_backup(self):
        with self.cluster.client(1) as client:
            pipeline(client, [("SET", {"key": b"kept/%d" % i, "value": os.urandom(1 << 20)})
                              for i in range(8)], 4)
        for i in self.cluster.numbers():
            with self.cluster.client(i) as client:
                # With this answer the node has all of them.
                self.assertTrue(client.ask("GET", seconds=60, timeout_ms=60_000,
                                           key=b"kept/7")["ok"])
                piece = self.piece(client)
                read = len(piece["bytes"])
                while read < piece["size"]:
                    piece = self.piece(client, backup=piece["backup"], offset=read)
                    self.assertEqual(piece["offset"], read)
                    self.assertTrue(piece["bytes"])
                    read += len(piece["bytes"])
                self.assertGreater(read, 8 << 20)

    def test_a_flush_with_many_sessions(self):
        with self.cluster.client(1) as client:
            pipeline(client, [("SESSION", {})] * 20_000)
        for i in self.cluster.numbers():
            with self.cluster.client(i) as client:
                self.assertTrue(client.ask("SNAPSHOT", seconds=60, timeout_ms=60_000)["ok"])

    def test_changes_that_many_watch(self):
        watchers = [self.cluster.client(i) for i in self.cluster.numbers()]
        for client in watchers:
            with client:
                for _ in range(200):
                    client.send("WATCH", prefix=b"told/")
                for _ in range(200):
                    self.assertTrue(client.receive(60)["watching"])
                with self.cluster.client(1) as writer:
                    pipeline(writer, [("SET", {"key": b"told/%d" % i, "value": b"x"})
                                      for i in range(100)])
                told = 0
                while told < 200 * 100:
                    told += "event" in client.receive(60)

    def test_keys_that_expire_together(self):
        with self.cluster.client(1) as client:
            pipeline(client, [("SET", {"key": b"ttl/%06d" % i, "value": b"x", "ttl_ms": 10_000})
                              for i in range(30_000)])
        eventually(lambda: not self.ask("SCAN", prefix=b"ttl/", limit=1)["items"],
                   "all of them are gone", 60)

    def test_a_watch_of_the_far_past_and_the_log(self):
        with self.cluster.client(1) as client:
            begin = client.ask("SET", seconds=60, key=b"past/", value=b"x")["revision"]
            pipeline(client, [("SET", {"key": b"past/%d" % i, "value": b"x"})
                              for i in range(20_000)])
            self.assertTrue(client.ask("LOG", seconds=60, **{"from": begin}, limit=10_000)["ok"])
            number = client.send("WATCH", prefix=b"past/", **{"from": begin})
            events = 0
            while events < 20_001:
                reply = client.receive(60)
                self.assertEqual(reply["id"], number)
                self.assertNotIn("error", reply)
                events += "event" in reply


class Archive(unittest.TestCase):
    def test_the_text_of_a_binary_value_counts_as_work(self):
        """Otherwise, one turn would escape two megabytes of a backlog, and send no heartbeat meanwhile."""
        cluster = Cluster(1)
        cluster.node(1).options = ["--archive", cluster.directory / "archive"]
        with cluster:
            cluster.wait_until_ready()
            self.assertTrue(cluster.ask(1, "SET", key="binary", value=bytes(150_000))["ok"])
            eventually(lambda: cluster.status(1)["most_work"] > 60_000, "that value has used up a burst", 5)


if __name__ == "__main__":
    unittest.main()
