# SPDX-License-Identifier: MPL-2.0
"""The limits of `raftbus etcd`: those that its flags set, and those that only memory sets."""

import concurrent.futures
import itertools
import json
import math
import os
import pathlib
import re
import socket
import subprocess
import unittest

from harness.cluster import PATIENCE, eventually
from harness.terminal import open_terminal
from etcd_api.etcd_members import WithMembers, cluster_of, fetch
from etcd_api.etcd_port import JsonClient
from etcd_api.grpc_client import MAX_CONCURRENT_STREAMS, GrpcClient, decode, encode

WATCHES = int(os.environ.get("RAFTBUS_WATCHES", "10001"))
WATCHES_PER_STREAM = 5_001
NO_SPACE = "etcdserver: mvcc: database space exceeded"
VALUE = "v" * 9_998  # With a key of two bytes, it counts as 10,000 bytes.


def address_of(member):
    return member.url.removeprefix("http://")


def ask(member, path, **fields):
    with JsonClient(address_of(member)) as client:
        return client.ask(path, **fields)


def error_of_put(member, key):
    return ask(member, "kv/put", key=key, value=VALUE).get("error")


def alarms_of(member):
    return [one["alarm"] for one in ask(member, "maintenance/alarm").get("alarms", [])]


def metric(member, name):
    return float(re.search(rf"(?m)^{name} (\S+)$", fetch(f"{member.url}/metrics")[1])[1])


class Quota(WithMembers):
    def fill(self, member):
        self.assertEqual([error_of_put(member, f"k{number}") for number in range(4)], [None] * 3 + [NO_SPACE])

    def restart(self, member, *flags):
        member.stop()
        member.options = list(flags)
        self.start(member)

    def test_a_refused_write_raises_the_alarm_on_all_members_until_keys_are_deleted(self):
        first, second, third = members = self.start(*(self.member("--quota-backend-bytes=35000") for _ in range(3)))
        self.assertEqual([error_of_put(first, "k0") for _ in range(5)], [None] * 5)  # The history does not count.
        self.fill(first)
        self.assertIn("alarm:NOSPACE", first.ctl("alarm", "list"))
        for member in members:
            eventually(lambda: alarms_of(member) == ["NOSPACE"], f"{member.name} has the alarm")
        self.assertEqual(fetch(f"{second.url}/health"), (503, '{"health":"false","reason":"ALARM NOSPACE"}'))
        before = [metric(second, f"etcd_server_health_{name}") for name in ("success", "failures")]
        queries = "?exclude=NOSPACE", "", ""
        self.assertEqual([fetch(f"{second.url}/health{query}")[0] for query in queries], [200, 503, 503])
        self.assertEqual([metric(second, f"etcd_server_health_{name}") for name in ("success", "failures")],
                         [before[0] + 1, before[1] + 2])
        status = ask(third, "maintenance/status")
        self.assertEqual((status["dbSize"], status["dbSizeQuota"]), (30_000, 35_000))
        self.assertIn("alarm:NOSPACE", status["errors"][0])
        self.assertEqual([metric(third, name) for name in ("etcd_mvcc_db_total_size_in_bytes",
                                                           "etcd_server_quota_backend_bytes")], [30_000, 35_000])
        puts = [{"request_put": {"key": "k3", "value": VALUE}}]
        self.assertEqual(ask(third, "kv/txn", success=puts)["error"], NO_SPACE)
        second.ctl("del", "k0")
        for member in members:
            eventually(lambda: alarms_of(member) == [], f"the alarm of {member.name} has ended")
        self.assertIsNone(error_of_put(third, "k3"))

    def test_the_alarm_can_be_disarmed_and_the_quota_follows_the_flag(self):
        member = self.one("--quota-backend-bytes=35000")
        self.fill(member)
        member.wait_for_line("alarm NOSPACE: the keys and values have 30000 bytes")
        self.assertIn("Delete keys, or raise `--quota-backend-bytes`", " ".join(member.tool("trace", "why").split()))
        self.assertIn("alarm:NOSPACE", member.ctl("alarm", "disarm"))
        member.wait_for_line("the alarm NOSPACE has ended")
        self.assertEqual(alarms_of(member), [])
        self.assertEqual((error_of_put(member, "k3"), alarms_of(member)), (NO_SPACE, ["NOSPACE"]))
        self.restart(member, "--quota-backend-bytes=45000")
        self.assertEqual([error_of_put(member, key) for key in ("k3", "k4")], [None, NO_SPACE])
        self.restart(member, "--quota-backend-bytes=-1")
        self.assertEqual((error_of_put(member, "k4"), alarms_of(member)), (None, []))
        member.wait_for_line("has changed the cluster's quota from 45000 bytes to none")
        self.assertNotIn("keys_max", member.tool("quota", "-o", "json"))

    def test_an_alarm_that_a_client_raises_lasts_until_it_is_disarmed(self):
        member = self.one()
        for flags in [], ["--quota-backend-bytes=35000"]:
            raised = ask(member, "maintenance/alarm", action="ACTIVATE", alarm="NOSPACE")
            self.assertEqual([one["alarm"] for one in raised["alarms"]], ["NOSPACE"])
            self.assertEqual(fetch(f"{member.url}/health")[0], 503)
            member.stop()
            member.options = flags
            member.start(f"{member.name}={member.peer_url}")
            eventually(lambda: fetch(f"{member.url}/health?exclude=NOSPACE")[0] == 200, "the member serves")
            self.assertEqual((error_of_put(member, f"k{len(flags)}"), alarms_of(member)), (NO_SPACE, ["NOSPACE"]))
            self.assertIn("alarm:NOSPACE", member.ctl("alarm", "disarm"))
            self.assertEqual((error_of_put(member, f"k{len(flags)}"), alarms_of(member)), (None, []))
        self.fill(member)
        refusal = ask(member, "maintenance/alarm", action="ACTIVATE", alarm="CORRUPT")
        self.assertIn("only the alarm NOSPACE", refusal["error"])

    def test_a_restore_keeps_the_quota_of_the_new_cluster(self):
        old, new = self.one("--quota-backend-bytes=35000"), self.one("--quota-backend-bytes=45000")
        self.fill(old)
        old.tool("backup", self.directory / "full.rbb")
        new.tool("restore", self.directory / "full.rbb")
        self.assertEqual(alarms_of(new), [])
        self.assertEqual([error_of_put(new, key) for key in ("k3", "k4")], [None, NO_SPACE])

    def test_a_store_that_has_outgrown_its_first_quota_only_warns(self):
        member = self.one()
        self.assertEqual([error_of_put(member, key) for key in ("k0", "k1")], [None, None])
        for key in "k2", "k3":
            self.restart(member, "--quota-backend-bytes=15000")
            self.assertEqual((error_of_put(member, key), alarms_of(member)), (None, []))
        member.wait_for_line(
            "--quota-backend-bytes 15000 is not enforced, because the keys and values already have 20000 bytes")

    def test_an_outgrown_quota_is_enforced_after_either_remedy(self):
        for deleted, quota, kept in ("k1", 15_000, ["k0"]), ("none", 25_000, ["k0", "k1"]):
            member = self.one()
            self.assertEqual([error_of_put(member, key) for key in ("k0", "k1")], [None, None])
            self.restart(member, "--quota-backend-bytes=15000")
            member.wait_for_line("raise the quota or delete keys, and restart a member")
            member.ctl("del", deleted)
            self.restart(member, f"--quota-backend-bytes={quota}")
            self.assertEqual(error_of_put(member, "k2"), NO_SPACE)
            self.assertEqual(member.ctl("get", "k", "--prefix", "--keys-only").split(), kept)

    def test_an_operators_quota_is_left_alone(self):
        member = self.one()
        member.tool("quota", "set", "", "--bytes", "35000")
        self.restart(member, "--quota-backend-bytes=15000")
        member.wait_for_line("--quota-backend-bytes has no effect")
        self.restart(member)
        self.fill(member)
        self.assertEqual(alarms_of(member), [])


class Flags(WithMembers):
    def test_progress_follows_the_interval(self):
        member = self.one("--experimental-watch-progress-notify-interval=1ms")
        member.wait_for_line("so 100ms applies")
        with JsonClient(address_of(member)) as client, concurrent.futures.ThreadPoolExecutor() as pool:
            responses = client.stream("watch", {"create_request": {"key": "idle", "progress_notify": True}})
            self.assertTrue(next(responses)["created"])
            # At the default interval, these reports would take longer than the test waits.
            reports = pool.submit(lambda: [next(responses) for _ in range(PATIENCE // 5 + 2)]).result(PATIENCE)
        self.assertEqual({tuple(report) for report in reports}, {("header",)})

    def test_the_idle_watches_of_a_stream_are_reported_together_if_they_ask_for_it(self):
        member = self.one("--watch-progress-notify-interval=100ms")
        watches = ({"create_request": {"key": f"k{n}", "watch_id": n, "progress_notify": n != 7}}
                   for n in range(1, 301))
        with JsonClient(address_of(member)) as client:
            responses = client.stream("watch", *watches)
            next(one for one in responses if one.get("created") and one["watch_id"] == 300)
            revision = ask(member, "kv/put", key="elsewhere")["header"]["revision"]
            first = next(one for one in responses if one["header"]["revision"] >= revision)
            reported = [one["watch_id"] for one in [first, *itertools.islice(responses, 2 * 299 - 1)]]
        self.assertEqual(reported, 2 * [n for n in range(1, 301) if n != 7])

    def test_a_stream_answers_its_renewals_in_order(self):
        member = self.one()
        first = ask(member, "lease/grant", TTL=600)["ID"]
        with GrpcClient(address_of(member)) as client:
            stream = client.begin("/etcdserverpb.Lease/LeaseKeepAlive", {1: first}, last=False)
            client.await_data(stream)
            others = [ask(member, "lease/grant", TTL=600)["ID"] for _ in range(30)]
            member.tool("set", "k", "v")  # This write does not pass the port.
            for lease in others:
                client.write(stream, {1: lease}, last=lease == others[-1])
            answers = [decode(message) for message in client.finish(stream)[0]]
        self.assertEqual([(one[2], one[3]) for one in answers], [([lease], [600]) for lease in [first, *others]])
        self.assertEqual(decode(answers[-1][1][0])[3][0], ask(member, "kv/range", key="k")["kvs"][0]["mod_revision"])

    def test_a_chain_of_transactions_finds_the_first_free_slot(self):
        member = self.one()

        def claim(slot, end):
            return {"compare": [{"key": f"slot/{slot}", "target": "CREATE"}],
                    "success": [{"request_put": {"key": f"slot/{slot}"}}],
                    "failure": [{"request_txn": claim(slot + 1, end)}] if slot + 1 < end else []}
        for _ in range(17):
            self.assertIn("header", ask(member, "kv/txn", **claim(0, 17)))
        self.assertEqual(ask(member, "kv/range", key="slot/", range_end="slot0", count_only=True)["count"], 17)
        self.assertIn("at most 16 levels", ask(member, "kv/txn", **claim(0, 18))["error"])

    def test_a_transaction_with_writes_returns_many_large_values(self):
        member, value = self.one(), "v" * 1_000_000
        for number in range(6):
            ask(member, "kv/put", key=f"big/{number}", value=value)
        deletion = {"request_delete_range": {"key": "big/", "range_end": "big0", "prev_kv": True}}
        result = ask(member, "kv/txn", success=[deletion])["responses"][0]["response_delete_range"]
        self.assertEqual([one["value"] for one in result["prev_kvs"]], [value] * 6)

    def test_a_connection_learns_its_limit_on_streams(self):
        with GrpcClient(address_of(self.one("--max-concurrent-streams=3"))) as client:
            self.assertEqual(client.settings[MAX_CONCURRENT_STREAMS], 3)

    def test_values_that_are_no_numbers_are_refused(self):
        for flag in "--quota-backend-bytes", "--max-concurrent-streams", "--watch-progress-notify-interval":
            self.assertRegex(self.refusal_of(flag, "much"), f"{flag}.* is not a")

    def test_the_log_can_go_to_stdout_and_has_a_fatal_error_as_json(self):
        member = self.member("--log-outputs", "stdout")
        with socket.create_server(("127.0.0.1", member.peer_port)):
            done = subprocess.run(member.command(cluster_of(member)), capture_output=True, text=True,
                                  timeout=PATIENCE, check=False)
        last = [json.loads(line) for line in done.stdout.splitlines()][-1]
        self.assertEqual((done.returncode, done.stderr, last["level"]), (2, "", "error"))
        self.assertIn("Address already in use", last["msg"])

    def test_the_log_is_json_except_on_a_terminal(self):
        member = self.one()
        member.wait_for_line("ready to serve")
        member.stop()
        lines = [json.loads(line) for line in member.log.read_text().splitlines()]
        self.assertTrue(all({"level", "ts", "msg"} <= set(line) for line in lines), lines)
        screen, terminal = open_terminal()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        member.log, file = pathlib.Path(os.ttyname(terminal)), member.log
        member.start(f"{member.name}={member.peer_url}")
        member.log = file
        with open(screen, closefd=False, encoding="utf-8") as shown:
            self.assertRegex(shown.readline(), r"^\d\d:\d\d:\d\d\.\d+ ")


class PagesInTransactions(WithMembers):
    def fill(self, member):
        """Stores 16 large values, which no Txn with writes can return, followed by 20 small ones."""
        self.client = self.enterContext(JsonClient(address_of(member)))
        for number in range(36):
            self.client.put(f"p/{number:02}", "v" * (1_000_000 if number < 16 else 1))

    def page(self, *before, **fields):
        """Returns the numbers of the keys and `more`, or the error's code."""
        read = {"request_range": {"key": "p/", "range_end": "p0", **fields}}
        reply = self.client.ask("kv/txn", success=[{"request_put": {"key": "written"}}, *before, read])
        if "error" in reply:
            return reply["code"]
        page = reply["responses"][-1]["response_range"]
        return [int(one["key"][2:]) for one in page["kvs"]], page.get("more", False)

    def test_a_page_is_complete_or_nothing_is_written(self):
        self.fill(self.one())
        small = {"request_delete_range": {"key": "p/16", "range_end": "p0"}}
        self.assertEqual(self.page(limit=17), 8)
        self.assertEqual(self.page(small, limit=17, sort_order="DESCEND"), 8)
        self.assertNotIn("kvs", self.client.done("kv/range", key="written"))
        self.assertEqual(self.page(limit=1), ([0], True))
        self.assertEqual(self.page(limit=17, sort_order="DESCEND"), (list(range(35, 18, -1)), True))
        self.assertEqual(self.page(limit=99, keys_only=True), (list(range(36)), False))
        large = {"request_delete_range": {"key": "p/01", "range_end": "p/16"}}
        self.assertEqual(self.page(large, limit=17), ([0, *range(16, 32)], True))


class Memory(WithMembers):
    def test_a_member_takes_over_more_watches_than_a_node_allows(self):
        # tests/soak.sh runs this test with 200,000 watches.
        member = self.one("--memory=4GiB")
        start = ask(member, "kv/put", key="before")["header"]["revision"]
        keys = ["shared", *(f"/services/{number}" for number in range(WATCHES_PER_STREAM - 2)), "shared"]
        requests = [{"create_request": {"key": key, "start_revision": start}} for key in keys]
        streams = [self.enterContext(JsonClient(address_of(member))).stream("watch", *requests)
                   for _ in range(math.ceil(WATCHES / WATCHES_PER_STREAM))]
        for responses in streams:
            self.assertEqual({next(responses).get("cancel_reason") for _ in keys}, {None})
        watches = len(streams) * len(keys)
        self.assertEqual(metric(member, "etcd_debugging_mvcc_watcher_total"), watches)
        revisions = [ask(member, "kv/put", key=key)["header"]["revision"] for key in keys[-2:]]
        for responses in streams:
            events = [next(responses)["events"][0]["kv"]["mod_revision"] for _ in range(3)]
            self.assertEqual(sorted(events), [revisions[0], revisions[1], revisions[1]])
        status = pathlib.Path(f"/proc/{member.process.pid}/status").read_text()
        peak = int(re.search(r"VmHWM:\s*(\d+) kB", status)[1]) << 10
        self.assertLess(peak, 2 << 30)
        if "RAFTBUS_WATCHES" in os.environ:
            print(f"{watches} watches: the member's peak memory is {peak >> 20} MiB")

    def test_a_connection_may_have_more_streams_than_on_a_node(self):
        member = self.one("--memory=1GiB")
        with GrpcClient(address_of(member)) as client:
            self.assertEqual(client.settings[MAX_CONCURRENT_STREAMS], 65_536)
            streams = [client.begin("/etcdserverpb.Watch/Watch", {1: encode({1: b"k"})}) for _ in range(4_200)]
            for stream in streams:
                client.await_data(stream)
            self.assertEqual(decode(bytes(client.bodies[streams[-1]][5:]))[3], [True])
        # The page omits this metric while the node is too busy to report it.
        eventually(lambda: "\netcd_debugging_mvcc_watcher_total 0\n" in fetch(f"{member.url}/metrics")[1],
                   "the watches have ended")


if __name__ == "__main__":
    unittest.main()
