# SPDX-License-Identifier: MPL-2.0
"""Ranges, counters, previous values, conditions and quotas, as an independent client meets them."""

import unittest

from harness.cluster import Cluster
from harness.scene import OnThreeNodes
from protocol.watch_test import receive_events


def op(name, **fields):
    return {"op": name, **fields}


class OnStore(OnThreeNodes):
    def fill(self, count, name="k"):
        """Returns the prefix of that many new keys, and the keys."""
        prefix = self.key(name)
        keys = [prefix + b"%06d" % i for i in range(count)]
        for first in range(0, count, 1000):
            self.clients[1].done("TXN", then=[op("SET", key=key, value=key[-6:])
                                              for key in keys[first:first + 1000]])
        return prefix, keys

    def watcher(self, at=2, **fields):
        client = self.cluster.client(at)
        self.addCleanup(client.close)
        client.send("WATCH", **fields)
        self.assertIs(client.receive().get("watching"), True)
        return client


class Ranges(OnStore):
    def test_a_range_goes_at_one_revision_and_its_events_can_be_resumed_anywhere(self):
        prefix, keys = self.fill(30_000)
        outside = self.clients[1].done("SET", key=self.key("l"), value=b"")["revision"]
        live = self.watcher(prefix=prefix, **{"from": outside + 1})
        deleted = self.clients[3].done("DELETE", prefix=prefix)
        self.assertEqual(deleted["deleted"], len(keys))
        events = receive_events(live, len(keys))
        self.assertEqual([(e["event"], e["key"], e["revision"], e["part"]) for e in events],
                         [("delete", key, deleted["revision"], i) for i, key in enumerate(keys)])
        resumed = self.watcher(3, prefix=prefix, from_part=29_990, **{"from": deleted["revision"]})
        self.assertEqual([e["key"] for e in receive_events(resumed, 10)], keys[-10:])
        self.assertEqual(self.clients[2].done("SCAN", prefix=self.key(""))["items"],
                         [[self.key("l"), b"", outside]])

    def test_a_limit_deletes_the_first_keys_and_tells_whether_any_are_left(self):
        prefix, keys = self.fill(10)
        client = self.clients[2]
        for deleted, more in (4, True), (4, True), (2, False), (0, False):
            reply = client.done("DELETE", prefix=prefix, limit=4)
            self.assertEqual((reply["deleted"], reply["more"]), (deleted, more))
            keys = keys[deleted:]
            self.assertEqual([item[0] for item in client.done("SCAN", prefix=prefix)["items"]], keys)

    def test_count_reverse_and_filters(self):
        prefix, keys = self.fill(25_000)
        newer = self.clients[1].done("SET", key=keys[20_000], value=b"new")["revision"]
        for client in self.on_every_node():
            self.assertEqual(client.done("COUNT", prefix=prefix)["count"], len(keys))
            self.assertEqual(client.done("COUNT", start=keys[5], end=keys[9])["count"], 4)
            self.assertEqual(client.done("COUNT", prefix=prefix, max_revision=newer - 1)["count"], len(keys) - 1)
            last = client.done("SCAN", prefix=prefix, reverse=True, limit=3)
            self.assertEqual(([item[0] for item in last["items"]], last["more"]), (keys[:-4:-1], True))
            self.assertEqual(client.done("SCAN", prefix=prefix, min_revision=newer)["items"],
                             [[keys[20_000], b"new", newer]])

    def test_pages_are_of_one_revision_without_a_history_and_a_watch_follows_without_a_gap(self):
        prefix, keys = self.fill(50)
        reader, writer = self.clients[2], self.clients[1]
        page = reader.done("SCAN", prefix=prefix, limit=7)
        at, items = page["at"], page["items"]
        first = writer.done("SET", key=keys[30], value=b"later" * 1000)["revision"]
        writer.done("DELETE", start=keys[10], end=keys[20])
        while page["more"]:
            writer.done("SET", key=items[-1][0] + b"new", value=b"later")
            page = reader.done("SCAN", start=items[-1][0] + b"\0", end=prefix + b"\xff", limit=7, at=at)
            items += page["items"]
        self.assertEqual([item[:2] for item in items], [[key, key[-6:]] for key in keys])
        self.assertEqual(receive_events(self.watcher(3, prefix=prefix, **{"from": at + 1}), 1)[0]["revision"], first)
        gone = reader.ask("GET", key=self.key("not pinned"), at=at)
        self.assert_refused(gone, "COMPACTED", naming=["history"])
        self.assertGreater(gone["first"], at)
        for consistency in "linearizable", "local":
            self.assert_refused(reader.ask("GET", key="k", at=2**52, consistency=consistency), "BAD_REVISION")


class Values(OnStore):
    def test_previous_values(self):
        client, key = self.clients[2], self.key("k")
        changes = self.watcher(3, prefix=key, prev=True)
        deletes = self.watcher(1, prefix=key, only="delete")
        large = b"1" * 100_000
        first = client.done("SET", key=key, value=large, prev=True)
        self.assertIsNone(first["previous"])
        second = client.done("SET", key=key, value=b"2", prev=True, if_revision=first["revision"])
        self.assertEqual(second["previous"], {"value": large, "revision": first["revision"]})
        failed = client.ask("DELETE", key=key, prev=True, if_value=b"other")
        self.assert_refused(failed, "CONDITION_FAILED")
        self.assertEqual(failed["revision"], second["revision"])
        txn = client.done("TXN", prev=True, then=[op("SET", key=key, value=b"3"), op("DELETE", key=key)])
        previous = [{"value": b"2", "revision": second["revision"]}, {"value": b"3", "revision": txn["revision"]}]
        self.assertEqual([result["previous"] for result in txn["results"]], previous)
        self.assertEqual([event["previous"] for event in receive_events(changes, 4)],
                         [None, second["previous"], *previous])
        only = receive_events(deletes, 1)[0]
        self.assertEqual((only["event"], only["part"], "previous" in only), ("delete", 0, False))
        self.assert_refused(self.clients[2].ask("WATCH", key=key, prev=True, **{"from": first["revision"]}),
                            "COMPACTED", naming=["prev"])

    def test_progress_tells_the_age_of_the_leaders_word(self):
        for at in self.clients:
            self.assertIsInstance(self.watcher(at, key="quiet", progress_ms=100).receive()["leader_age_ms"], int)

    def test_counters_and_appends_happen_once_in_a_session(self):
        session, key = self.clients[1].done("SESSION")["session"], self.key("n")
        begin = self.clients[1].done("NO-OP")["revision"]
        for client in self.on_every_node():
            self.assertEqual(client.done("INCREMENT", key=key, by=-5, session=session, seq=1)["value"], b"-5")
            self.assertEqual(client.done("APPEND", key=key, value=b"0", session=session, seq=2)["size"], 3)
        self.assertEqual(self.clients[2].done("INCREMENT", key=key)["value"], b"-49")
        past = self.watcher(key=key, **{"from": begin})
        self.assertEqual([event["value"] for event in receive_events(past, 3)], [b"-5", b"-50", b"-49"])

    def test_what_cannot_be_counted_or_appended_changes_nothing(self):
        client, key = self.clients[3], self.key("n")
        for value in b"", b"x", b" 1", b"1.5", b"%d" % (2**63 - 1), b"1" * 5000:
            revision = client.done("SET", key=key, value=value)["revision"]
            steps = [op("SET", key=self.key("other"), value=b""), op("INCREMENT", key=key)]
            self.assert_refused(client.ask("TXN", then=steps), "BAD_REQUEST", naming=["64 bits"])
            self.assertEqual(client.done("SCAN", prefix=self.key(""))["items"], [[key, value, revision]])
        self.assertEqual(client.done("APPEND", key=key, value=b"x" * 1_000_000)["size"], 1_005_000)
        self.assert_refused(client.ask("APPEND", key=key, value=b"x" * 50_000), "TOO_LARGE", naming=[2**20])

    def test_sequential_names(self):
        replies = [client.done("SET", key=self.key("q-"), value=b"", sequence=True) for client in self.on_every_node()]
        names = [self.key("q-%016d" % reply["revision"]) for reply in replies]
        self.assertEqual([reply["key"] for reply in replies], names)
        self.assertEqual([item[0] for item in self.clients[1].done("SCAN", prefix=self.key(""))["items"]], names)

    def test_conditions_on_a_prefix(self):
        client = self.clients[2]

        def holds(**condition):
            return client.done("TXN", **{"if": [{"prefix": prefix, **condition}]})["succeeded"]

        prefix, keys = self.fill(600)
        self.assertEqual([holds(count=count) for count in (0, 599, 600, 601)], [False, False, True, False])
        for change in (op("SET", key=keys[599], value=b""), op("DELETE", key=keys[1]),
                       op("DELETE", start=keys[2], end=keys[9])):
            at = client.done("COUNT", prefix=prefix)["at"]
            client.done("TXN", then=[op("SET", key=self.key("l"), value=b""), op("DELETE", key=self.key("l"))])
            self.assertTrue(holds(unchanged_since=at))
            client.done("TXN", then=[change])
            self.assertFalse(holds(unchanged_since=at))
        self.assertFalse(holds(unchanged_since=2**50))

    def test_requests_that_make_no_sense_name_their_fault(self):
        step = op("SET", key="k", value="v")
        for name, fields, words in [
                ("SET", dict(key="k", value="v", lease=1, ttl_ms=5), "not both"),
                ("SET", dict(key="k", value="v", ephemeral=True), "session"),
                ("SET", dict(key="k", value="v", sequence=True, if_revision=0), "no condition"),
                ("DELETE", dict(key="k", prefix="k"), "not both"), ("DELETE", dict(start="k"), "'end'"),
                ("DELETE", dict(prefix="k", prev=True), "TXN"), ("COUNT", {}, "'prefix'"),
                ("GET", dict(key="k", at=0), "'at'"), ("INCREMENT", dict(key="k", by=2**63), "'by'"),
                ("APPEND", dict(key="k"), "'value'"), ("LEASE", {}, "'ttl_ms'"), ("REVOKE", {}, "'lease'"),
                ("RENEW", {}, "'leases'"), ("RENEW", dict(leases=["a"]), "'leases'"),
                ("WATCH", dict(key="k", only="put"), "'only'"), ("QUOTA", dict(prefix="k"), "'keys_max'"),
                ("CONFIG", dict(name="heartbeat", value=1), "value-bytes-max"),
                ("CONFIG", dict(name="watches-max", value=0), "from 1"),
                ("TXN", dict(then=[step] * 1025), "1024"), ("TXN", dict(then=[op("GET", key="k", at=1)]), "then[0]"),
                ("TXN", dict(then=[op("DELETE", prefix="k", limit=1)]), "'limit'"),
                ("TXN", dict(then=[{**step, "sequence": True}] * 2), "then[1]"),
                ("TXN", {"if": [{"prefix": "k"}]}, "unchanged_since"),
                ("TXN", {"if": [{"lease": 1, "count": 1}]}, "lease")]:
            self.assert_refused(self.clients[1].ask(name, **fields), "BAD_REQUEST", naming=[words])


class Limits(unittest.TestCase):
    def test_quotas_and_settings_hold_on_all_nodes_and_outlive_restarts(self):
        with Cluster() as cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                client.done("SET", key="app/1", value=b"x" * 5000)
                counted = client.done("QUOTA", prefix="app/", keys_max=2, bytes_max=6000)
                self.assertEqual((counted["keys"], counted["bytes"]), (1, 5005))
                client.done("SET", key="app/2", value=b"")
                changed = client.done("CONFIG", name="value-bytes-max", value=8 << 20)["revision"]
                client.done("SNAPSHOT")
            cluster.kill_all()
            cluster.start()
            cluster.wait_until_ready()
            for at in cluster.numbers():
                with cluster.client(at) as client:
                    self.check_limits(client, changed)
            with cluster.client(2) as client:
                client.done("TXN", then=[op("DELETE", key="app/1"), op("SET", key="app/3", value=b"x" * 5900)])
                client.done("QUOTA", prefix="app/", keys_max=0)
                client.done("SET", key="app/4", value=b"x" * 9000)
                client.done("CONFIG", name="value-bytes-max")
                self.assertEqual(client.ask("SET", key="big", value=b"x" * (2 << 20))["error"], "TOO_LARGE")

    def check_limits(self, client, changed):
        for name, fields, words in [("SET", dict(key="app/3", value=b""), "'app/' allows 2 keys"),
                                    ("APPEND", dict(key="app/2", value=b"x" * 991), "6000 bytes")]:
            reply = client.ask(name, **fields)
            self.assertEqual((reply["error"], reply["executed"]), ("QUOTA_EXCEEDED", "no"))
            self.assertIn(words, reply["message"])
        self.assertEqual(client.done("QUOTAS")["quotas"],
                         [{"prefix": b"app/", "keys_max": 2, "bytes_max": 6000, "keys": 2, "bytes": 5010}])
        client.done("SET", key="big", value=b"x" * (8 << 20), timeout_ms=19_000)
        self.assertIn({"name": "value-bytes-max", "value": 8 << 20, "source": "cluster", "revision": changed},
                      client.done("STATUS")["settings"])
