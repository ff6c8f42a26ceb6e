# SPDX-License-Identifier: MPL-2.0
"""What the etcd port reports is true at the revision in its header, also after a restart or a snapshot."""

import concurrent.futures
import itertools
import json
import os
import threading
import unittest

from harness.cluster import eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient

ITEMS = {"key": "item/", "range_end": "item0"}
SHORT_LOG = ["--segment-bytes", "64KiB", "--log-keep-bytes", "0"]
UNAVAILABLE = 14


def put_all(client, values):
    client.done("kv/txn", success=[{"request_put": {"key": key, "value": value}} for key, value in values.items()])


def write_beyond_window(cluster, node):
    """Writes more than a leader sends to a follower that does not answer, and returns the last revision."""
    with cluster.client(node) as client:
        return [client.done("SET", key=f"k{number}", value=os.urandom(500_000)) for number in range(24)][-1]["revision"]


def drop_logs(cluster, nodes):
    """Compacts the logs. The nodes restart, because they also keep their newest entries in memory."""
    for node in nodes:
        assert cluster.ask(node, "GET", key="any")["ok"]  # The node has now applied every write.
        assert cluster.ask(node, "SNAPSHOT")["ok"]
    for node in nodes:
        cluster.node(node).kill()
    cluster.start(*nodes)
    cluster.wait_for_leader(nodes)


class WithClients(unittest.TestCase):
    def client(self, node):
        return self.enterContext(JsonClient(node.etcd))

    def first_response(self, node, path, **fields):
        """Returns the response to the first call for which a starting node accepts a connection."""
        def attempt():
            try:
                return self.client(node).ask(path, **fields)
            except ConnectionRefusedError:
                return None
        return eventually(attempt, node.log_tail)


class Counts(WithClients):
    def test_a_count_of_several_turns_belongs_to_the_revision_in_its_header(self):
        node = self.enterContext(EtcdCluster(1)).node(1)
        reader, writer, keys, stop = self.client(node), self.client(node), 25_600, threading.Event()
        for first in range(0, keys, 128):
            put_all(writer, {f"item/{number}": "" for number in range(first, first + 128)})
        writer.put("total", str(keys))

        def add_items():
            for total in itertools.takewhile(lambda _: not stop.is_set(), itertools.count(keys + 1)):
                put_all(writer, {f"item/{total}": "", "total": str(total)})

        adding = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(add_items)
        self.addCleanup(stop.set)
        count = {**ITEMS, "count_only": True}
        for _ in range(5):
            counted = reader.done("kv/range", **count)
            total = reader.done("kv/range", key="total", revision=counted["header"]["revision"])
            self.assertEqual(counted["count"], int(total["kvs"][0]["value"]))
            txn = reader.done("kv/txn", success=[{"request_range": count}, {"request_range": {"key": "total"}}])
            counted, total = (one["response_range"] for one in txn["responses"])
            self.assertEqual(counted["count"], int(total["kvs"][0]["value"]))
        stop.set()
        adding.result()

    def test_a_remembered_count_ends_with_its_revision(self):
        client = self.client(self.enterContext(EtcdCluster(1)).node(1))
        put_all(client, dict.fromkeys(("item/a", "item/b", "item/c"), "v"))
        listed = client.done("kv/range", **ITEMS, limit=1)["header"]["revision"]
        rest = {**ITEMS, "key": "item/a\0", "count_only": True, "revision": listed}
        newest = client.put("item/d")
        counted = client.done("kv/range", **rest)
        self.assertEqual(counted["count"], 2)
        self.assertGreaterEqual(counted["header"]["revision"], newest)
        client.done("kv/compaction", revision=newest)
        self.assertIn("has been compacted", client.ask("kv/range", **rest).get("error", ""))


class Compactions(WithClients):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(EtcdCluster(1, ["--scan-items-max", "2"]))

    def test_reads_of_the_present_outlive_concurrent_compactions(self):
        reader, compactor = (self.client(self.cluster.node(1)) for _ in range(2))
        put_all(reader, {f"item/{number}": "v" for number in range(128)})

        def compact():
            for _ in range(30):
                compactor.done("kv/compaction", revision=compactor.put("item/99"))

        compacting = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(compact)
        while not compacting.done():
            self.assertEqual(len(reader.done("kv/range", **ITEMS)["kvs"]), 128)
            reader.done("maintenance/hashkv")
            txn = reader.done("kv/txn", success=[{"request_range": one} for one in ({"key": "item/99"}, ITEMS)])
            single, listed = (one["response_range"]["kvs"] for one in txn["responses"])
            self.assertEqual((len(listed), listed[-1:]), (128, single))
        compacting.result()

    def test_only_a_native_read_with_pin_passes_a_compaction(self):
        native = self.enterContext(self.cluster.client(1))
        written = native.done("SET", key="pinned", value="old")["revision"]
        at = native.done("GET", key="another", pin=True)["at"]
        native.done("DELETE", key="pinned")
        native.done("COMPACT", revision=native.done("SET", key="another", value="v")["revision"])
        items = [[b"pinned", b"old", written]]
        for op, keys, field, expected in (("GET", {"key": "pinned"}, "value", b"old"),
                                          ("GET", {"keys": ["pinned"]}, "items", items),
                                          ("SCAN", {"prefix": "pinned"}, "items", items),
                                          ("COUNT", {"prefix": "pinned"}, "count", 1)):
            self.assertEqual(native.done(op, **keys, at=at, pin=True)[field], expected)
            self.assertEqual(native.ask(op, **keys, at=at)["error"], "COMPACTED")
            self.assertEqual(native.ask(op, **keys, at=1, pin=True)["error"], "COMPACTED")


class QuietStores(WithClients):
    def revision(self, node):
        return eventually(lambda: self.first_response(node, "kv/range", key="k").get("header"),
                          node.log_tail)["revision"]

    def watch(self, node, start, progress):
        """Returns a watch on the key k, after it has reported that progress."""
        stream = self.client(node).stream("watch", {"create_request": {"key": "k", "start_revision": start}},
                                          {"progress_request": {}})
        created, report = next(stream), next(stream)
        self.assertEqual((created["header"]["revision"], report["header"]["revision"], report.get("watch_id")),
                         (progress, progress, -1), report)
        return stream

    def test_the_revision_outlives_a_compaction_a_restart_and_a_snapshot(self):
        cluster = self.enterContext(EtcdCluster(3, SHORT_LOG))
        leader = cluster.wait_until_ready()
        late = cluster.others(leader)[0]
        cluster.node(late).kill()
        client = self.client(cluster.node(leader))
        written = client.put("k")
        client.done("lease/grant", TTL=600)
        client.done("kv/compaction", revision=self.revision(cluster.node(leader)))
        drop_logs(cluster, cluster.others(late))
        cluster.start(late)
        eventually(lambda: "installed a snapshot" in cluster.node(late).log.read_text(), "a snapshot arrives")
        watches = []
        for node in cluster.nodes.values():
            self.assertEqual(self.revision(node), written)
            self.assertEqual(self.client(node).done("maintenance/hashkv")["hash_revision"], written)
            watches += [self.watch(node, start, written) for start in (0, written + 1)]
        changed = self.client(cluster.node(late)).put("k")
        self.assertEqual({next(watch)["events"][0]["kv"]["mod_revision"] for watch in watches}, {changed})

    def test_each_write_of_a_batch_reports_the_revision_at_its_own_index(self):
        native = self.enterContext(self.enterContext(EtcdCluster(1)).client(1))
        writes = [("SET", {"key": "k", "value": "v"}), ("DELETE", {"key": "absent"})] * 50
        replies = native.ask_all([(op, fields | {"with_last_change": True}) for op, fields in writes])
        changes = [reply["revision"] for reply in replies[::2]]
        self.assertEqual([reply.get("last_change") for reply in replies], sorted(changes * 2))
        self.assertNotIn("last_change", native.done("GET", key="k"))

    def test_a_native_revision_is_usable_and_raises_no_header(self):
        cluster = self.enterContext(EtcdCluster(1))
        node = cluster.node(1)
        client, native = self.client(node), self.enterContext(cluster.client(1))
        written = client.put("k")
        index = [native.done("NO-OP") for _ in range(3)][-1]["revision"]
        read = client.done("kv/range", key="k", revision=index)
        self.assertEqual((read["count"], read["header"]["revision"]), (1, written))

        def txn(revision):
            return client.ask("kv/txn", success=[{"request_range": {"key": "k", "revision": at}}
                                                 for at in (0, revision)])

        self.assertEqual(txn(index)["header"]["revision"], written)
        self.assertIn("future revision", txn(index + 1_000)["error"])
        self.assertEqual(client.done("maintenance/status")["header"]["revision"], written)
        native.done("COMPACT", revision=index)
        self.assertEqual(self.revision(node), index)
        self.watch(node, index, index)

    def test_a_jump_raises_the_revision_once(self):
        cluster = self.enterContext(EtcdCluster(1))
        node, native = cluster.node(1), self.enterContext(cluster.client(1))
        for skip_only in True, False:
            above = native.done("NO-OP")["revision"] + 1
            native.done("INCARNATE", above=above, skip_only=skip_only)
            raised = self.revision(node)
            self.assertGreater(raised, above)
            native.done("NO-OP")
            self.assertEqual(self.revision(node), raised)
            self.watch(node, raised, raised)

    def test_a_lock_waiter_needs_no_history(self):
        cluster = self.enterContext(EtcdCluster(1))
        node = cluster.node(1)
        self.assertTrue(cluster.ask(1, "CONFIG", name="history-bytes", value=0)["ok"])
        client = self.client(node)
        held = client.done("lock/lock", name="door")["key"]
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        waiter = pool.submit(self.client(node).done, "lock/lock", name="door")
        doors = {"key": "door/", "range_end": "door0"}
        eventually(lambda: client.done("kv/range", **doors)["count"] == 2, "the second client waits")
        revision = self.revision(node)
        cluster.wait_for_tick()
        read = client.ask("kv/range", **doors, revision=revision)
        unlocked = client.done("lock/unlock", key=held)
        self.assertEqual(read.get("count"), 2, read)
        self.assertEqual(waiter.result()["header"]["revision"], unlocked["header"]["revision"])


class Restarts(WithClients):
    def test_status_reports_no_revision_from_before_a_crash(self):
        cluster = self.enterContext(EtcdCluster(2))
        node = cluster.node(1)
        written = self.client(node).put("k")
        cluster.kill_all()
        cluster.start(1)
        alone = self.first_response(node, "maintenance/status")
        self.assertNotIn("revision", alone["header"])
        self.assertIn("the revision is unknown", " ".join(alone["errors"]))
        cluster.start(2)
        revision = eventually(lambda: self.client(node).done("maintenance/status")["header"].get("revision"),
                              "Status has a revision")
        self.assertGreaterEqual(revision, written)

    def test_a_restart_after_a_compaction_reports_no_lack_of_space(self):
        cluster = self.enterContext(EtcdCluster(1))
        node = cluster.node(1)
        client = self.client(node)
        client.put("a")
        self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
        tables = set(node.data.glob("state/*.sst"))
        client.done("kv/compaction", revision=client.put("b"))
        eventually(lambda: tables - set(node.data.glob("state/*.sst")), "the history's file is removed")
        node.kill()
        cluster.start()
        cluster.wait_until_ready()
        self.assertNotIn("history_cut", cluster.status(1))
        self.assertNotIn("shorter than configured", node.log.read_text())


class LaggingMembers(WithClients):
    def test_a_linearizable_member_list_is_current_and_needs_a_quorum(self):
        cluster = self.enterContext(EtcdCluster())
        leader = cluster.wait_until_ready()
        asked, removed = cluster.others(leader)
        client = self.client(cluster.node(asked))
        self.assertTrue(cluster.ask(leader, "REMOVE", node=removed)["ok"])

        def member_list(linearizable):
            return client.raw("/v3/cluster/member/list", json.dumps({"linearizable": linearizable}))[1]

        self.assertEqual({int(one["ID"]) for one in member_list(True)["members"]}, {leader, asked})
        cluster.node(leader).kill()
        self.assertEqual(member_list(True).get("code"), UNAVAILABLE)
        self.assertEqual(len(member_list(False)["members"]), 2)

    def test_a_watch_that_a_snapshot_overtakes_reports_the_real_compaction(self):
        cluster = self.enterContext(EtcdCluster(3, SHORT_LOG))
        leader = cluster.wait_until_ready()
        late = cluster.node(cluster.others(leader)[0])
        watcher = self.enterContext(cluster.client(late.number))
        watcher.done("WATCH", key="quiet")
        late.pause()
        compacted = write_beyond_window(cluster, leader)
        client = self.client(cluster.node(leader))
        client.done("kv/compaction", revision=compacted)
        client.put("later")
        drop_logs(cluster, cluster.others(late.number))
        late.resume()
        ended = watcher.receive()
        self.assertEqual((ended["error"], ended["first"]), ("COMPACTED", compacted))

    def test_a_watch_from_a_future_revision_outlives_an_earlier_compaction(self):
        cluster = self.enterContext(EtcdCluster(3, SHORT_LOG))
        leader = cluster.wait_until_ready()
        late = cluster.node(cluster.others(leader)[0])
        start = self.client(cluster.node(leader)).put("now") + 300

        def watch():
            stream = self.client(late).stream("watch", {"create_request": {"key": "watched", "start_revision": start}})
            return next(stream).get("created") and stream

        responses = eventually(watch, "the watch begins")
        late.pause()
        compacted = write_beyond_window(cluster, leader)
        client = self.client(cluster.node(leader))
        client.done("kv/compaction", revision=compacted)
        self.assertLess(client.put("later"), start)
        drop_logs(cluster, cluster.others(late.number))
        late.resume()
        eventually(lambda: "installed a snapshot" in late.log.read_text(), "a snapshot overtakes the watch")
        with cluster.client(late.number) as writer:
            while (revision := writer.done("SET", key="watched", value="v")["revision"]) < start:
                pass
        response = next(responses)
        # A port that notices the transfer of a snapshot ends its streams, and etcd's clients resume them.
        if response.get("error", {}).get("code") == UNAVAILABLE:
            response = next(eventually(watch, "the watch resumes"))
        self.assertEqual([event["kv"]["mod_revision"] for event in response.get("events", [])], [revision], response)


if __name__ == "__main__":
    unittest.main()
