# SPDX-License-Identifier: MPL-2.0
"""Create revisions and versions, comparisons, nested transactions and compaction, in the native protocol."""

import subprocess
import unittest

from harness.cluster import NEWEST, PROGRAM, Cluster, eventually
from etcd_api.etcd_port import configure
from harness.scene import OnThreeNodes

LARGE = b"x" * 300_000


def origin(reply):
    return reply["created"], reply["version"]


class KeyVersions(OnThreeNodes):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        configure(cls.cluster)

    def setUp(self):
        self.client = self.clients[1]

    def set(self, name, value=b"v", **fields):
        return self.client.done("SET", key=self.key(name), value=value, **fields)["revision"]

    def get(self, name, **fields):
        return self.client.done("GET", key=self.key(name), with_version=True, **fields)

    def holds(self, **condition):
        return self.client.done("TXN", **{"if": [condition]})["succeeded"]

    def sorted_names(self, sort, **fields):
        page = self.client.done("SCAN", prefix=self.key(""), sort=sort, keys_only=True, with_version=True, **fields)
        return [key[len(self.key("")):].rstrip(b"_").decode() for key, *_ in page["items"]], page["more"]

    def test_keys_are_sorted_by_their_revisions_and_versions(self):
        revisions = [self.set(name) for name in "cabcac"]
        self.assertEqual(self.sorted_names("created"), (["c", "a", "b"], False))
        self.assertEqual(self.sorted_names("revision", limit=2), (["b", "a"], True))
        self.assertEqual(self.sorted_names("version", reverse=True, limit=3), (["c", "a", "b"], False))
        self.assertEqual(self.sorted_names("version", reverse=True, at=revisions[2]), (["a", "b", "c"], False))
        printed = subprocess.run([PROGRAM, "-e", self.cluster.node(1).client, "scan", self.key(""), "--sort", "created",
                                  "--limit", "1"], capture_output=True, check=True).stdout
        self.assertEqual(printed.split(), [self.key("c")])
        scan = {"op": "SCAN", "prefix": "", "sort": "revision", "keys_only": True}
        for request, says in (({**scan, "sort": "size"}, "must be"), ({**scan, "keys_only": False}, "no values"),
                              ({**scan, "sort": "created"}, "with_version"), ({"op": "TXN", "then": [scan]}, "own")):
            self.assertIn(says, self.client.ask(**request)["message"])

    def test_a_sorted_scan_of_many_keys_leaves_no_gap_at_its_limits(self):
        names = [f"{number:05}" for number in range(20_000)]
        for first in range(0, len(names), 1000):
            self.client.done("TXN", then=[{"op": "SET", "key": self.key(name), "value": ""}
                                          for name in names[first:first + 1000]])
        self.assertEqual(self.sorted_names("revision", reverse=True, limit=5000), (names[-1000:], True))
        long_names = [f"0{number:02}" for number in reversed(range(40))]
        for name in long_names:
            self.set(name.ljust(4000 - len(self.key("")), "_"))
        self.assertEqual(self.sorted_names("created", reverse=True), (long_names[::-1][:32], True))

    def test_a_key_counts_its_writes_until_it_is_deleted(self):
        first = self.set("k")
        second = self.set("k", LARGE)
        self.set("k", b"1")
        self.client.done("INCREMENT", key=self.key("k"))
        for client in self.on_every_node():
            self.assertEqual(origin(client.done("GET", key=self.key("k"), with_version=True)), (first, 4))
        self.assertEqual(origin(self.get("k", at=second)), (first, 2))
        self.client.done("DELETE", key=self.key("k"))
        again = self.set("k")
        self.assertEqual(origin(self.get("k")), (again, 1))

    def get_all(self, names, **fields):
        """Returns the items of a GET of these keys, and the number of its requests."""
        keys, items, requests = [self.key(name) for name in names], [], 0
        while len(items) < len(keys):
            page = self.client.done("GET", keys=keys[len(items):], with_version=True, **fields)
            items += page["items"]
            self.assertEqual(page["more"], len(items) < len(keys))
            fields["at"], requests = page["at"], requests + 1
        self.assertEqual([item[0] for item in items], keys)
        return [item[1:] for item in items], requests

    def test_a_get_reads_a_list_of_keys_now_and_in_the_past(self):
        a, b = self.set("a", b"1"), self.set("b", LARGE)
        then = [[LARGE, b, b, 1, 0], [b"", 0, 0, 0, 0], [b"1", a, a, 1, 0], [LARGE, b, b, 1, 0]]
        self.assertEqual(self.get_all("bcab"), (then, 1))
        self.client.done("DELETE", key=self.key("b"))
        again, c = self.set("a", b"2"), self.set("c")
        self.assertEqual(self.get_all("abc")[0], [[b"2", again, a, 2, 0], [b"", 0, 0, 0, 0], [b"v", c, c, 1, 0]])
        self.assertEqual(self.get_all("bcab", at=b)[0], then)

    def test_a_get_of_large_values_takes_several_replies(self):
        self.set("k", LARGE)
        items, requests = self.get_all("k" * 20)
        self.assertEqual(([item[0] for item in items], requests), ([LARGE] * 20, 2))

    def test_a_get_refuses_a_wrong_list_of_keys(self):
        for keys in ([], [b""], [1], [[b"a"]], b"a", [b"a"] * 257, [b"a" * 40_000]):
            self.assertIn("field 'keys' must", self.client.ask("GET", keys=keys)["message"])
        self.assertIn("with_ttl", self.client.ask("GET", keys=[b"a"], with_ttl=True)["message"])
        self.assertIn("one GET with 'key'", self.client.ask("TXN", then=[{"op": "GET", "keys": [b"a"]}])["message"])

    def test_scans_watches_and_previous_values_have_versions_and_leases(self):
        lease = self.client.done("LEASE", ttl_ms=600_000)["lease"]
        first, second = self.set("a"), self.set("a", b"w", lease=lease)
        reply = self.client.done("SET", key=self.key("a"), value="x", prev=True, with_version=True)
        self.assertEqual(reply["previous"],
                         {"value": b"w", "revision": second, "created": first, "version": 2, "lease": lease})
        items = self.client.done("SCAN", prefix=self.key(""), with_version=True, at=second)["items"]
        self.assertEqual(items, [[self.key("a"), b"w", second, first, 2, lease]])
        self.client.done("WATCH", key=self.key("a"), with_version=True, **{"from": first})
        events = [self.client.receive() for _ in range(3)]
        self.assertEqual([(*origin(event), event["lease"]) for event in events],
                         [(first, 1, 0), (first, 2, lease), (first, 3, 0)])

    def test_a_comparison_holds_for_every_key_of_its_range(self):
        first, second = self.set("a", b"5"), self.set("b", b"7")
        both = {"start": self.key("a"), "end": self.key("c")}
        nothing = {"start": self.key("x"), "end": self.key("y")}
        for keys, target, relation, operand, expected in [
                ({"key": self.key("a")}, "created", "=", first, True),
                ({"key": self.key("a")}, "version", "!=", 1, False),
                ({"key": self.key("x")}, "version", "=", 0, True),
                ({"key": self.key("x")}, "value", "!=", b"5", False),
                (both, "revision", "<", second + 1, True), (both, "revision", "<", second, False),
                (both, "value", ">", b"4", True), (both, "value", ">", b"5", False),
                (both, "lease", "=", 0, True), (nothing, "created", "=", 0, True), (nothing, "created", ">", 0, False)]:
            self.assertEqual(self.holds(**keys, compare=target, to=operand, **{"is": relation}), expected,
                             (keys, target, relation, operand))

    def test_nested_conditions_see_the_state_before_the_transaction(self):
        def step(name):
            return {"op": "SET", "key": self.key(name), "value": "v"}
        inner = {"op": "TXN", "if": [{"key": self.key("a"), "present": True}], "then": [step("b")],
                 "else": [step("c"), {"op": "GET", "key": self.key("a")}]}
        reply = self.client.done("TXN", then=[step("a"), inner, step("d")])
        self.assertEqual(len(reply["results"]), 3)
        self.assertFalse(reply["results"][1]["succeeded"])
        self.assertTrue(reply["results"][1]["results"][1]["found"])
        self.client.done("WATCH", prefix=self.key(""), **{"from": reply["revision"]})
        self.assertEqual([self.client.receive()["key"] for _ in range(3)], [self.key(name) for name in "acd"])

    def test_transactions_nest_sixteen_levels_deep(self):
        steps = [{"op": "SCAN", "prefix": self.key("")}]
        for _ in range(16):
            steps = [{"op": "TXN", "then": steps}]
        self.client.done("TXN", then=steps)
        self.assert_refused(self.client.ask("TXN", then=[{"op": "TXN", "then": steps}]), "BAD_REQUEST", naming=[16])

    def test_a_set_can_keep_the_value_of_an_existing_key(self):
        self.assert_refused(self.client.ask("SET", key=self.key("k"), keep_value=True), "CONDITION_FAILED")
        self.assert_refused(self.client.ask("SET", key=self.key("k"), value="v", existing=True), "CONDITION_FAILED")
        first = self.set("k", LARGE)
        self.client.done("SET", key=self.key("k"), keep_value=True)
        reply = self.get("k")
        self.assertEqual((*origin(reply), reply["value"] == LARGE), (first, 2, True))

    def test_a_whole_scan_is_complete_or_refuses_its_transaction(self):
        steps = [{"op": "SET", "key": self.key("mark"), "value": "v"},
                 {"op": "SCAN", "prefix": self.key("large/"), "whole": True}]
        for i in range(15):
            self.set(f"large/{i}", LARGE)
        self.assert_refused(self.client.ask("TXN", then=steps), "TOO_LARGE")
        self.assertFalse(self.get("mark")["found"])
        steps[1]["keys_only"] = True
        self.assertEqual(len(self.client.done("TXN", then=steps)["results"][1]["items"]), 15)

    def test_a_client_can_choose_any_id_for_a_lease(self):
        chosen = 2**64 - 1
        self.assertEqual(self.client.done("LEASE", ttl_ms=600_000, lease_id=chosen)["lease"], chosen)
        self.assert_refused(self.client.ask("LEASE", ttl_ms=1_000, lease_id=chosen), "CONDITION_FAILED")
        for name in "abc":
            self.set(name, lease=chosen)
        self.client.done("RENEW", lease=chosen)
        page = self.client.done("LEASES", lease=chosen, prefix="", limit=2)
        self.assertEqual((page["keys"], page["more"]), ([self.key("a"), self.key("b")], True))
        for all_ids in True, False:
            listed = [one["lease"] for one in self.client.done("LEASES", all_ids=all_ids)["leases"]]
            self.assertEqual(chosen in listed, all_ids)
        self.assertEqual(self.client.done("REVOKE", lease=chosen)["deleted"], 3)

    def test_a_watch_on_a_range_reports_progress_behind_its_events(self):
        with self.cluster.client(1) as watcher:
            watcher.done("WATCH", start=self.key("b"), end=self.key("d"))
            last = [self.set(name) for name in "abcd"][-1]
            watcher.send("KEEPALIVE", with_progress=True)
            self.assertEqual([watcher.receive()["key"] for _ in range(2)], [self.key("b"), self.key("c")])
            self.assertGreaterEqual(watcher.receive()["revision"], last)

    def test_an_expiry_has_a_revision_of_its_own(self):
        with self.cluster.client(2) as watcher:
            watcher.done("WATCH", prefix=self.key("brief/"), only="delete")
            writes = {self.set(f"brief/{i}", ttl_ms=1 + i % 20) for i in range(200)}
            expiries = {watcher.receive()["revision"] for _ in range(200)}
        self.assertEqual(writes & expiries, set())


class Lifecycle(unittest.TestCase):
    def test_versions_are_refused_until_the_setting_is_on(self):
        cluster = self.enterContext(Cluster(1))
        eventually(lambda: cluster.ask(1, "STATUS")["cluster_version"] == NEWEST, "the cluster has formed")
        client = self.enterContext(cluster.client(1))
        old = [client.done("SET", key="k", value="v")["revision"] for _ in range(2)][-1]
        self.assertIn("config set key-versions on", client.ask("GET", key="k", with_version=True)["message"])
        configure(cluster)
        client.done("SET", key="k", value="v")
        self.assertEqual(origin(client.done("GET", key="k", with_version=True)), (old, 2))

    def test_versions_and_the_compaction_floor_survive_restarts_and_snapshots(self):
        cluster = self.enterContext(Cluster(options=["--segment-bytes", "64KiB"]))
        configure(cluster)
        cluster.node(3).kill()
        cluster.wait_until_ready()
        with cluster.client(1) as client:
            revisions = [client.done("SET", key=key, value=value, timeout_ms=19_000)["revision"]
                         for _ in range(3) for key, value in (("small", b"v"), ("large", LARGE))]
            client.done("COMPACT", revision=revisions[3])
            self.assertEqual(client.ask("COMPACT", revision=revisions[3])["error"], "COMPACTED")
            self.assertEqual(client.ask("COMPACT", revision=10**9)["error"], "BAD_REVISION")
            eventually(lambda: client.done("STATUS")["history_first"] == revisions[3], "the status shows the floor")
        for i in 1, 2:
            cluster.ask(i, "SNAPSHOT")
        cluster.kill_all()
        cluster.start()
        cluster.wait_until_ready()
        for i in cluster.nodes:
            with cluster.client(i) as client:
                def read(key, **fields):
                    return client.ask("GET", key=key, with_version=True, timeout_ms=19_000, **fields)
                self.assertEqual([origin(read("small")), origin(read("large"))], [(revisions[0], 3), (revisions[1], 3)])
                self.assertEqual(origin(read("large", at=revisions[3])), (revisions[1], 2))
                self.assertEqual(read("small", at=revisions[2])["first"], revisions[3])
                self.assertEqual(client.ask("WATCH", key="small", **{"from": revisions[2]})["first"], revisions[3])
