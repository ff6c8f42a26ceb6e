# SPDX-License-Identifier: MPL-2.0
"""etcd's API on real nodes, through etcdctl and the JSON gateway."""

import concurrent.futures
import itertools
import json
import socket
import subprocess
import time
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient, encoded, etcdctl
from etcd_api.grpc_client import GrpcClient, encode
from observability.metrics_test import get

PROBES = "/livez", "/health?serializable=true", "/readyz?exclude=linearizable_read", "/readyz"


def keys_in(response):
    return [one["key"] for one in response.get("kvs", [])]


def events_of(responses, count):
    events = (event for response in responses for event in response.get("events", []))
    return list(itertools.islice(events, count))


class OnEtcdPort(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(EtcdCluster())

    def setUp(self):
        self.client = self.connect()
        self.prefix = f"{self.id()}/"
        self.all_keys = {"key": self.prefix, "range_end": f"{self.id()}0"}

    def connect(self, number=1):
        return self.enterContext(JsonClient(self.cluster.node(number).etcd))

    def ctl(self, *words, **options):
        return etcdctl(self.cluster.etcd_endpoints(), *words, **options)

    def assert_error(self, response, code, text):
        self.assertEqual(response.get("code"), code, response)
        self.assertIn(text, response["message"])


class Etcdctl(OnEtcdPort):
    def test_keys_have_revisions_and_versions(self):
        key = self.prefix + "k"
        first, second = (json.loads(self.ctl("put", key, value, "-w", "json"))["header"]["revision"] for value in "ab")
        [found] = json.loads(self.ctl("get", key, "-w", "json"))["kvs"]
        self.assertEqual((found["create_revision"], found["mod_revision"], found["version"]), (first, second, 2))
        self.assertEqual(self.ctl("get", key, "--rev", first, "--print-value-only"), "a\n")
        self.assertEqual(self.cluster.ask(2, "GET", key=key)["value"], b"b")
        self.assertEqual(self.ctl("del", key, "--prev-kv").split(), ["1", key, "b"])

    def test_a_transaction_takes_the_branch_of_its_comparison(self):
        script = f'create("{self.prefix}") = "0"\n\nput {self.prefix} new\n\nget {self.prefix}\n\n'
        self.assertEqual(self.ctl("txn", typed=script).split(), ["SUCCESS", "OK"])
        self.assertEqual(self.ctl("txn", typed=script).split(), ["FAILURE", self.prefix, "new"])

    def test_a_lease_takes_its_keys_along(self):
        lease = self.ctl("lease", "grant", 600).split()[1]
        self.ctl("put", self.prefix, "v", "--lease", lease)
        self.assertIn(f"[{self.prefix}]", self.ctl("lease", "timetolive", lease, "--keys"))
        self.assertIn("TTL(600)", self.ctl("lease", "keep-alive", "--once", lease))
        self.ctl("lease", "revoke", lease)
        self.assertEqual(self.ctl("get", self.prefix), "")
        self.assertIn("etcdserver: requested lease not found", self.ctl("lease", "revoke", lease, fails=True))

    def test_leases_are_listed_in_the_order_of_their_remaining_time(self):
        granted = [self.ctl("lease", "grant", ttl).split()[1] for ttl in range(1000, 7000, 1000)]
        self.assertEqual([one for one in self.ctl("lease", "list").split() if one in granted], granted)

    def test_the_native_command_lists_leases_with_negative_ids(self):
        self.client.done("lease/grant", ID=-1, TTL=600)
        listed = subprocess.check_output([PROGRAM, "-e", self.cluster.node(1).client, "lease", "list"], text=True)
        self.assertIn(str(2**64 - 1), listed)

    def test_a_lock_admits_one_command_at_a_time(self):
        held = self.cluster.directory / "held"
        script = f"mkdir {held} && sleep 0.1 && rmdir {held} && echo alone"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = list(pool.map(lambda _: self.ctl("lock", self.id(), "--", "sh", "-c", script), range(4)))
        self.assertEqual(said, ["alone\n"] * 4)

    def test_the_members_are_listed_and_the_leader_moves(self):
        eventually(lambda: all(node.etcd in self.ctl("member", "list") for node in self.cluster.nodes.values()),
                   "every member is listed with its URL")
        target = self.cluster.others(self.cluster.wait_until_ready())[0]
        self.ctl("move-leader", target)
        self.assertEqual(self.cluster.wait_until_ready(), target)
        statuses = json.loads(self.ctl("endpoint", "status", "--cluster", "-w", "json"))
        self.assertEqual([one["Status"]["leader"] for one in statuses], [target] * 3)

    def test_other_methods_name_the_command_that_does_their_job(self):
        self.assertIn("raftbus members", self.ctl("member", "remove", 2, fails=True))

    def test_only_the_leader_moves_the_leadership(self):
        follower = self.cluster.others(self.cluster.wait_until_ready())[0]
        with JsonClient(self.cluster.node(follower).etcd) as client:
            response = client.ask("maintenance/transfer-leadership", targetID=follower)
        self.assertEqual((response.get("code"), response.get("error")), (9, "etcdserver: not leader"))

    def test_members_have_equal_hashes_for_equal_keys(self):
        def hash_at(revision):
            self.cluster.wait_until_equal()
            replies = json.loads(self.ctl("endpoint", "hashkv", "--rev", revision, "-w", "json"))
            hashes = [one["HashKV"]["hash"] for one in replies]
            self.assertEqual(hashes, hashes[:1] * 3)
            return hashes[0]
        client = self.enterContext(JsonClient(self.cluster.node(1).etcd))
        first, second = client.put(self.prefix + "a", "1"), client.put(self.prefix + "b", "1")
        undone = client.done("kv/deleterange", key=self.prefix + "b")["header"]["revision"]
        last = client.put(self.prefix + "a", "2")
        self.assertEqual(len({hash_at(first), hash_at(second), hash_at(last)}), 3)
        self.assertEqual(hash_at(undone), hash_at(first))
        response = client.raw("/v3/maintenance/hashkv", json.dumps({"revision": first}))[1]
        self.assertEqual((response["hash"], response["hash_revision"]), (hash_at(first), str(first)))
        self.assertGreaterEqual(int(response["header"]["revision"]), last)
        newest = client.done("maintenance/hash")
        self.assertEqual(newest["hash"], hash_at(newest["header"]["revision"]))
        self.assertIn("future revision", client.ask("maintenance/hashkv", revision=2**40)["error"])

    def test_the_status_has_the_fields_of_its_version(self):
        status = self.enterContext(JsonClient(self.cluster.node(1).etcd)).done("maintenance/status")
        self.assertEqual((status["storageVersion"], status["downgradeInfo"]), (status["version"], {}))
        self.assertGreater(status["dbSizeQuota"], status["dbSize"])

    def test_a_watch_from_a_negative_revision_is_refused_and_its_stream_continues(self):
        client = self.enterContext(JsonClient(self.cluster.node(1).etcd))
        responses = client.stream("watch", {"create_request": {"key": "k", "start_revision": -1}},
                                  {"create_request": {"key": "k"}})
        self.assertEqual(next(responses) | {"header": None},
                         {"header": None, "watch_id": -1, "created": True, "canceled": True,
                          "cancel_reason": "etcdserver: mvcc: required revision has been compacted"})
        self.assertEqual(set(next(responses)), {"header", "created"})

    def test_a_request_may_have_one_and_a_half_megabytes(self):
        self.ctl("put", self.prefix, typed="x" * 1_500_000)
        self.assertEqual(len(self.ctl("get", self.prefix, "--print-value-only")), 1_500_001)
        self.assertIn("request is too large", self.ctl("put", self.prefix, typed="x" * 1_600_000, fails=True))


class Ranges(OnEtcdPort):
    def fill(self, count, value="v"):
        keys = [f"{self.prefix}{i:05}" for i in range(count)]
        with self.cluster.client(1) as native:
            replies = native.ask_all([("SET", {"key": key, "value": value, "timeout_ms": 60_000}) for key in keys])
        self.assertTrue(all(reply["ok"] for reply in replies))
        return keys

    def test_a_range_is_complete_beyond_the_native_page_sizes(self):
        keys = self.fill(11_000, "x" * 500)
        self.assertEqual(keys_in(self.client.done("kv/range", **self.all_keys)), keys)

    def test_pages_at_one_revision_count_the_remaining_keys_exactly(self):
        keys = self.fill(10)
        revision = self.client.done("kv/range", **self.all_keys, count_only=True)["header"]["revision"]
        for first in 0, 4, 8:
            self.client.put(self.prefix + f"late{first}")
            start = keys[first - 1] + "\0" if first else self.prefix
            page = self.client.done("kv/range", **self.all_keys | {"key": start}, limit=4, revision=revision)
            self.assertEqual((keys_in(page), page["count"], "more" in page),
                             (keys[first:first + 4], 10 - first, first < 8))

    def test_a_range_that_starts_beyond_the_end_of_a_paged_one_counts_no_key(self):
        keys = self.fill(10)
        revision = self.client.done("kv/range", key=keys[0], range_end=keys[5], limit=1)["header"]["revision"]
        self.client.done("kv/range", key=keys[0], range_end=keys[5], limit=1, revision=revision)
        self.assertNotIn("count", self.client.done("kv/range", key=keys[9], range_end=keys[5], revision=revision,
                                                   count_only=True))

    def test_filters_and_the_order_apply_before_the_limit(self):
        revisions = [self.client.put(self.prefix + name, value) for name, value in ("c1", "a3", "b2", "c4")]
        for options, expected in [({"sort_target": "CREATE"}, "ca"), ({"sort_target": "VALUE"}, "ba"),
                                  ({"sort_order": "DESCEND"}, "cb"), ({"min_mod_revision": revisions[2]}, "bc"),
                                  ({"sort_target": "VERSION", "sort_order": "DESCEND"}, "ca")]:
            request = {**self.all_keys, "limit": 2, **options}
            inside = self.client.done("kv/txn", success=[{"request_range": request}])["responses"][0]["response_range"]
            for response in self.client.done("kv/range", **request), inside:
                self.assertEqual((keys_in(response), response["count"]), ([self.prefix + one for one in expected], 3))

    def test_a_deletion_returns_all_previous_keys_however_large_they_are(self):
        keys = self.fill(7, "x" * 1_000_000)
        for first, expected in (keys[5], keys[5:]), (keys[0], keys[:5]):
            response = self.client.done("kv/deleterange", **self.all_keys | {"key": first}, prev_kv=True)
            self.assertEqual([(one["key"], len(one["value"])) for one in response["prev_kvs"]],
                             [(key, 1_000_000) for key in expected])
            self.assertEqual(response["deleted"], len(expected))
        self.assertEqual(keys_in(self.client.done("kv/range", **self.all_keys)), [])


class Transactions(OnEtcdPort):
    def test_a_txn_without_writes_takes_no_revision(self):
        written = self.client.put(self.prefix + "a", "1")
        self.client.put(self.prefix + "b", "2")
        all_after = {**self.all_keys, "target": "MOD", "result": "GREATER", "mod_revision": written}
        inner = {"compare": [all_after], "failure": [{"request_range": {**self.all_keys, "limit": 1}}]}
        before = self.cluster.status(1)["last"]
        for _ in range(50):
            response = self.client.done("kv/txn", compare=[{"key": self.prefix + "a", "target": "VALUE", "value": "1"}],
                                        success=[{"request_txn": inner}])
        self.assertLess(self.cluster.status(1)["last"] - before, 25)
        found = response["responses"][0]["response_txn"]["responses"][0]["response_range"]
        self.assertEqual((keys_in(found), found["count"]), ([self.prefix + "a"], 2))
        self.assertEqual(found["header"], response["header"])

    def test_each_result_has_the_revision_that_its_step_saw(self):
        self.client.put(self.prefix, "old")
        read = {"request_range": {"key": self.prefix}}
        write = {"request_put": {"key": self.prefix, "value": "new"}}
        response = self.client.done("kv/txn", success=[read, write, read])
        for step, value in (0, "old"), (2, "new"):
            result = response["responses"][step]["response_range"]
            again = self.client.done("kv/range", key=self.prefix, revision=result["header"]["revision"])
            self.assertEqual((result["kvs"][0]["value"], again["kvs"][0]["value"]), (value, value))

    def test_a_range_beside_a_write_applies_its_limit_first(self):
        for name in "abcde":
            self.client.put(self.prefix + name, "x" * 1_000_000)
        last = {"request_range": {**self.all_keys, "limit": 1, "sort_order": "DESCEND"}}
        response = self.client.done("kv/txn", success=[{"request_put": {"key": self.prefix}}, last])
        found = response["responses"][1]["response_range"]
        self.assertEqual((keys_in(found), found["count"], found["more"]), ([self.prefix + "e"], 6, True))


class Watches(OnEtcdPort):
    def watch(self, number=2, **options):
        responses = self.connect(number).stream("watch", {"create_request": {**self.all_keys, **options}})
        self.assertTrue(next(responses)["created"])
        return responses

    def test_the_events_of_a_revision_share_a_response(self):
        first = self.client.put(self.prefix + "a", "old")
        responses = self.watch(start_revision=first + 1, prev_kv=True)
        self.client.done("kv/txn", success=[{"request_put": {"key": self.prefix + "b"}},
                                            {"request_delete_range": {"key": self.prefix + "a"}}])
        put, deletion = next(responses)["events"]
        self.assertEqual((put["kv"]["version"], "prev_kv" in put), (1, False))
        self.assertEqual((deletion["type"], deletion["prev_kv"]["value"]), ("DELETE", "old"))

    def test_an_expired_lease_deletes_its_keys(self):
        responses = self.watch(filters=["NOPUT"])
        while True:
            lease = self.client.done("lease/grant", TTL=2)["ID"]
            if "error" not in self.client.ask("kv/put", key=self.prefix, lease=lease):
                break
        self.assertEqual(events_of(responses, 1)[0]["type"], "DELETE")
        self.assertEqual(self.client.done("lease/timetolive", ID=lease)["TTL"], -1)

    def test_a_compacted_revision_ends_reads_and_watches(self):
        first, second = self.client.put(self.prefix), self.client.put(self.prefix)
        self.client.done("kv/compaction", revision=second)
        self.assert_error(self.client.ask("kv/range", key=self.prefix, revision=first), 11, "has been compacted")
        self.assertEqual(next(self.watch(1, start_revision=first))["compact_revision"], second)
        self.assertEqual(events_of(self.watch(start_revision=second), 1)[0]["kv"]["mod_revision"], second)

    def test_progress_follows_the_events_of_a_watch_from_the_past(self):
        revisions = [self.client.put(self.prefix, "x" * 100_000) for _ in range(20)]
        creation = {"create_request": {**self.all_keys, "start_revision": revisions[0]}}
        responses = self.connect().stream("watch", creation, {"progress_request": {}})
        before = itertools.takewhile(lambda response: response.get("watch_id") != -1, responses)
        self.assertEqual([event["kv"]["mod_revision"] for event in events_of(before, 99)], revisions)

    def test_a_reader_that_pauses_delays_nobody_and_misses_nothing(self):
        responses = self.watch(1)
        # Under the sanitizers, writes in JSON could outlast the minute for which a socket may stall.
        with self.cluster.client(1) as native:
            revisions = [native.done("SET", key=self.prefix, value="x" * 500_000, timeout_ms=25_000)["revision"]
                         for _ in range(60)]
        time.sleep(12)  # The gateway ends a native watch that is not read for 10 seconds.
        self.assertEqual([event["kv"]["mod_revision"] for event in events_of(responses, 60)], revisions)


class GrpcHealth(OnEtcdPort):
    SERVING, SERVICE_UNKNOWN = encode({1: 1}), encode({1: 3})

    def setUp(self):
        self.grpc = self.enterContext(GrpcClient(self.cluster.node(1).etcd))

    def test_a_check_knows_only_the_whole_server(self):
        self.assertEqual(self.grpc.call("/grpc.health.v1.Health/Check", {}), ([self.SERVING], 0, ""))
        self.assertEqual(self.grpc.call("/grpc.health.v1.Health/Check", {1: b"other"}), ([], 5, "unknown service"))

    def test_a_watch_begins_with_the_current_status(self):
        for request, status in ({}, self.SERVING), ({1: b"other"}, self.SERVICE_UNKNOWN):
            stream = self.grpc.begin("/grpc.health.v1.Health/Watch", request)
            self.grpc.await_data(stream)
            self.assertEqual(self.grpc.bodies[stream], b"\0" + len(status).to_bytes(4) + status)


class Coordination(OnEtcdPort):
    def test_an_election_has_a_leader_until_that_candidate_resigns(self):
        lease = self.client.done("lease/grant", TTL=600)["ID"]
        leader = self.client.done("election/campaign", name=self.id(), lease=lease, value="one")["leader"]
        self.assertEqual(self.connect(2).done("election/leader", name=self.id())["kv"]["value"], "one")
        self.client.done("election/resign", leader=leader)
        self.assert_error(self.client.ask("election/leader", name=self.id()), 2, "election: no leader")

    def test_candidates_lead_in_the_order_of_their_campaigns(self):
        def campaign(client, value):
            lease = client.done("lease/grant", TTL=600)["ID"]
            return client.done("election/campaign", name=self.id(), lease=lease, value=value)["leader"]
        first = campaign(self.client, "one")
        observed = self.connect(3).stream("election/observe", {"name": self.id()})
        self.assertEqual(next(observed)["kv"]["value"], "one")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            second = pool.submit(campaign, self.connect(2), "two")
            eventually(lambda: self.client.done("kv/range", **self.all_keys)["count"] == 2, "the second one waits")
            self.client.done("election/proclaim", leader=first, value="uno")
            self.assertFalse(second.done())
            self.client.done("election/resign", leader=first)
            self.assertGreater(second.result(PATIENCE)["rev"], first["rev"])
        self.assertEqual([next(observed)["kv"]["value"] for _ in range(2)], ["uno", "two"])
        self.assert_error(self.client.ask("election/proclaim", leader=first, value="late"), 2, "not leader")

    def test_a_waiter_that_disconnects_gives_up_its_place(self):
        held = self.client.done("lock/lock", name=self.id())["key"]
        with JsonClient(self.cluster.node(2).etcd) as waiter:
            waiter.connection.request("POST", "/v3/lock/lock", json.dumps(encoded({"name": self.id()})))
            eventually(lambda: self.client.done("kv/range", **self.all_keys)["count"] == 2, "the waiter has a key")
        eventually(lambda: keys_in(self.client.done("kv/range", **self.all_keys)) == [held], "its key is gone")

    def test_a_waiter_gives_up_at_its_deadline(self):
        held = self.client.done("lock/lock", name=self.id())["key"]
        status, response = self.client.raw("/v3/lock/lock", json.dumps(encoded({"name": self.id()})),
                                           {"Grpc-Timeout": "2S"})
        self.assertEqual((status, response["code"]), (504, 4))
        eventually(lambda: keys_in(self.client.done("kv/range", **self.all_keys)) == [held], "the waiter has left")

    def test_a_cancelled_call_leaves_the_key_of_its_retry(self):
        first = self.client.done("lock/lock", name=self.id())["key"]
        request = {"name": self.id(), "lease": self.client.done("lease/grant", TTL=600)["ID"]}

        def writes():
            keys = self.client.done("kv/range", **self.all_keys)["kvs"]
            return sum(key["version"] for key in keys if key["key"] != first)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            with JsonClient(self.cluster.node(2).etcd) as cancelled:
                cancelled.connection.request("POST", "/v3/lock/lock", json.dumps(encoded(request)))
                eventually(lambda: writes() == 1, "the first call waits")
                retry = pool.submit(self.connect(3).done, "lock/lock", **request)
                eventually(lambda: writes() == 2, "the retry waits")
                applied = self.client.done("kv/range", key="k")["header"]["revision"]
            eventually(lambda: self.cluster.status(1)["applied"] > applied, "the first call has cleaned up")
            self.client.done("lock/unlock", key=first)
            held = retry.result(PATIENCE)["key"]
        self.assertEqual(keys_in(self.client.done("kv/range", **self.all_keys)), [held])


class MovingIn(unittest.TestCase):
    DUMP = json.dumps({"header": {"revision": 40}, "kvs": [{"key": "aw==", "value": "dg=="}], "count": 1})

    def import_into(self, cluster, *options):
        subprocess.run([PROGRAM, "import", "--from", "etcd", "-e", cluster.node(1).client, "--key-file", "none",
                        *options], input=self.DUMP, text=True, check=True, capture_output=True)

    def test_the_revisions_of_the_source_are_compacted(self):
        with EtcdCluster(size=1) as cluster, JsonClient(cluster.node(1).etcd) as client:
            self.import_into(cluster)
            self.assertIn("compacted", client.ask("kv/range", key="k", revision=40)["message"])

    def test_a_target_with_keys_keeps_its_past(self):
        with EtcdCluster(size=1) as cluster, JsonClient(cluster.node(1).etcd) as client:
            revision = client.done("kv/put", key="k", value="own")["header"]["revision"]
            self.import_into(cluster)
            self.assertEqual(client.done("kv/range", key="k", revision=revision)["kvs"][0]["value"], "own")

    def test_an_emptied_target_keeps_its_past_if_it_keeps_its_revisions_or_gets_no_key(self):
        for options in ["--keep-revisions"], ["--prefix", "nothing"]:
            with EtcdCluster(size=1) as cluster, JsonClient(cluster.node(1).etcd) as client:
                revision = client.put("k", "own")
                client.done("kv/deleterange", key="k")
                self.import_into(cluster, *options)
                self.assertEqual(client.done("kv/range", key="k", revision=revision)["kvs"][0]["value"], "own")

    def test_a_node_refuses_a_data_directory_of_etcd(self):
        cluster = Cluster(size=1)
        self.addCleanup(cluster.close)
        node = cluster.node(1)
        (node.data / "member/wal").mkdir(parents=True)
        ended = subprocess.run(node.command(cluster.peers), capture_output=True, text=True, timeout=PATIENCE,
                               check=False)
        self.assertIn("start raftbus etcd on that directory", ended.stderr)
        self.assertEqual([path.name for path in node.data.iterdir()], ["member"])


class BadInput(OnEtcdPort):
    def test_invalid_requests_have_the_errors_of_etcd(self):
        put = {"request_put": {"key": self.prefix}}
        for path, request, code, text in [
                ("kv/put", {}, 3, "key is not provided"),
                ("kv/put", {"key": self.prefix, "ignore_value": True}, 3, "key not found"),
                ("kv/put", {"key": self.prefix, "ignore_value": True, "lease": 77}, 5, "requested lease not found"),
                ("kv/put", {"key": self.prefix, "lease": -3}, 5, "requested lease not found"),
                ("kv/range", {"key": "k", "revision": 2**62}, 11, "mvcc: required revision is a future revision"),
                ("kv/txn", {"success": [put, put]}, 3, "duplicate key given in txn request"),
                ("kv/txn", {"success": [{"request_range": {"key": "k"}}] * 129}, 3, "too many operations in txn"),
                ("lease/grant", {"TTL": 2**40}, 11, "too large lease TTL")]:
            self.assert_error(self.client.ask(path, **request), code, f"etcdserver: {text}")

    def test_a_native_limit_is_named(self):
        self.assert_error(self.client.ask("kv/put", key="k" * 4097), 3, "4096")

    def test_malformed_bodies_are_refused_on_a_connection_that_stays_usable(self):
        for body in "{", "[]", '{"key": 5}', '{"key": "%%"}', '{"limit": "x"}', '{"a":' * 50_000 + "1" + "}" * 50_000:
            status, response = self.client.raw("/v3/kv/range", body)
            self.assertEqual((status, response["code"]), (400, 3), body[:20])
        self.assertEqual(self.client.raw("/health"), (200, {"health": "true"}))

    def test_other_protocols_are_told_what_the_port_speaks(self):
        with socket.create_connection(self.cluster.node(1).etcd.split(":"), PATIENCE) as connection:
            connection.sendall(b"*1\r\n$4\r\nPING\r\n")
            self.assertIn(b"neither gRPC nor valid HTTP/1.1", connection.makefile("rb").read())

    def test_a_whole_number_may_have_a_point_or_an_exponent(self):
        for text, ttl in ("30.0", "30"), ("3e1", "30"), ('"3e1"', "30"), ("30.5", None), ("1e300", None):
            self.assertEqual(self.client.raw("/v3/lease/grant", f'{{"TTL": {text}}}')[1].get("TTL"), ttl, text)

    def test_head_gets_no_body_and_http_1_0_gets_no_chunks(self):
        def answer(request):
            host, port = self.cluster.node(1).etcd.split(":")
            with socket.create_connection((host, int(port)), PATIENCE) as connection:
                connection.sendall(request)
                return connection.makefile("rb").read().split(b"\r\n\r\n", 1)
        head, body = answer(b"HEAD /health HTTP/1.0\r\n\r\n")
        self.assertEqual((head.split()[1], body), (b"200", b""))
        head, body = answer(b'POST /v3/lease/keepalive HTTP/1.0\r\nContent-Length: 9\r\n\r\n{"ID": 7}')
        self.assertEqual((b"chunked" in head, json.loads(body)["result"]["ID"]), (False, "7"))
        self.assertEqual(self.client.raw("/nothing")[0], 404)

    def test_a_web_page_cannot_write(self):
        body = json.dumps(encoded({"key": self.prefix}))
        self.assertEqual(self.client.raw("/v3/kv/put", body, {"Origin": "http://example.invalid"})[0], 403)
        self.assertEqual(keys_in(self.client.done("kv/range", key=self.prefix)), [])


class Conditions(unittest.TestCase):
    def test_a_node_without_a_quorum_is_unhealthy_and_serves_serializable_reads(self):
        cluster = self.enterContext(EtcdCluster())
        client = self.enterContext(JsonClient(cluster.node(1).etcd))
        client.put("k")
        for i in 2, 3:
            cluster.node(i).kill()
        eventually(lambda: cluster.status(1)["leader"] == 0, "the node has no leader")
        self.assertEqual(client.raw("/health"), (503, {"health": "false"}))
        self.assertEqual(keys_in(client.done("kv/range", key="k", serializable=True)), ["k"])
        read = {"request_range": {"key": "k", "serializable": True}}
        self.assertEqual(keys_in(client.done("kv/txn", success=[read])["responses"][0]["response_range"]), ["k"])
        self.assertEqual([get(cluster.node(1).etcd, path)[0] for path in PROBES], [200, 200, 200, 503])
        response = client.raw("/v3/kv/put", '{"key": "aw=="}', {"Grpc-Metadata-Hasleader": "true"})[1]
        self.assertEqual(response["message"], "etcdserver: no leader")
