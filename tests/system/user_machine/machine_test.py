# SPDX-License-Identifier: MPL-2.0
"""Real nodes that replicate a user's state machine (docs/reference/machine.md).

RAFTBUS_MACHINE_MIB: the size of the large machine (default 24).
"""

import json
import os
import re
import unittest
import urllib.request

from harness.cluster import PROGRAM, Cluster, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient
from user_machine.machines import COUNTER, MachineClient, run, with_machine
from harness.secure import SecureCluster
from raft.snapshot_test import SMALL

LARGE_MIB = int(os.environ.get("RAFTBUS_MACHINE_MIB", "24"))
MIB = 1 << 20


def metric(node, name):
    with urllib.request.urlopen(f"http://{node.http}/metrics", timeout=30) as reply:
        return float(re.search(rf"^raftbus_{name} (\S+)", reply.read().decode(), re.MULTILINE)[1])


class Scene(unittest.TestCase):
    def start(self, size=3, options=(), spares=0, **variables):
        cluster = with_machine(Cluster(size, options, spares), **variables)
        for node in cluster.nodes.values():
            node.options = ["--http", node.http]
        self.enterContext(cluster).wait_until_ready()
        return cluster

    def assert_stops(self, node, words):
        eventually(lambda: not node.runs(), lambda: f"node {node.number} stops: {node.log_tail()}")
        self.assertGreater(node.process.returncode, 0, "the node reports a failure, and does not crash")
        self.assertRegex(node.log.read_text().replace('\\"', '"'), words)


class Requests(Scene):
    def test_every_node_serves_commands_and_queries(self):
        cluster = self.start()
        for number in 1, 2, 3:
            applied = cluster.ask(number, "APPLY", value="add 2")
            answer = cluster.ask(number % 3 + 1, "QUERY", value="total")
            self.assertEqual((applied["value"], applied["rejected"]), (b"%d" % (2 * number), False))
            self.assertEqual(answer["value"], applied["value"])
            self.assertGreaterEqual(answer["at"], applied["revision"])
        self.assertEqual(run(PROGRAM, "apply", "add", "4", cluster=cluster), "10\n")
        self.assertEqual(run(COUNTER, "query", "total", cluster=cluster), "10\n")
        self.assertIn("rejected: unknown command", run(PROGRAM, "apply", "fly", cluster=cluster, exits=1))
        self.assertIn("| apply add 4 |", run(PROGRAM, "log", cluster=cluster))
        self.assertRegex(run(PROGRAM, "apply", "add 1", "--trace", cluster=cluster), "state_machine +Apply")
        self.assertRegex(run(PROGRAM, "query", "total", "--trace", cluster=cluster), "gateway +Reply")
        self.assertIn("machine counter: version 1 is in force", run(PROGRAM, "status", cluster=cluster))
        self.assertRegex(run(PROGRAM, "top", "--every", "100ms", cluster=cluster), r"\n *n?1 +counter +1 +1 ")
        self.assertIn("machine counter, version 1\n", run(COUNTER, "menu", cluster=cluster))
        run(PROGRAM, "set", "key", "beside the machine", cluster=cluster)
        self.assertEqual(run(PROGRAM, "get", "key", cluster=cluster), "beside the machine")
        cluster.wait_until_equal()
        eventually(lambda: metric(cluster.node(2), "machine_commands_total") == 6, "the metric counts them")
        run(COUNTER, "trace", "check", cluster=cluster)

    def test_a_retry_receives_the_first_reply_also_after_a_restart(self):
        cluster = self.start()
        fields = {"value": "add 5", "session": cluster.ask(1, "SESSION")["session"], "seq": 1}
        first = cluster.ask(1, "APPLY", **fields)
        cluster.ask(2, "SNAPSHOT")
        cluster.kill_all()
        cluster.start()
        cluster.wait_until_ready()
        for number in 1, 2, 3:
            self.assertEqual(cluster.ask(number, "APPLY", **fields), first)
        self.assertEqual(MachineClient(cluster).query("additions"), "1")

    def test_idle_time_survives_a_restart_of_all_nodes(self):
        cluster = self.start(1)
        before = int(MachineClient(cluster).apply("time"))
        index = cluster.status(1)["applied"]
        eventually(lambda: cluster.status(1)["applied"] >= index + 3, "the idle leader logs the time")
        cluster.kill_all()
        cluster.start()
        self.assertGreater(int(MachineClient(cluster).apply("time")), before + 1500)

    def test_limits_and_bad_requests_stop_no_node(self):
        cluster = self.start(1)

        def outcome(op, **fields):
            reply = cluster.ask(1, op, **fields)
            return reply.get("error"), reply.get("executed")
        self.assertEqual(outcome("APPLY", value=bytes(MIB)), (None, None))
        self.assertEqual(outcome("APPLY", value=bytes(MIB + 1)), ("TOO_LARGE", "no"))
        self.assertEqual(outcome("APPLY", value=f"reply {MIB}"), (None, None))
        self.assertEqual(outcome("APPLY", value=f"reply {MIB + 1}"), ("TOO_LARGE", "unknown"))
        self.assertEqual(outcome("QUERY", value=f"reply {MIB}"), (None, None))
        self.assertEqual(outcome("QUERY", value=f"reply {MIB + 1}"), ("TOO_LARGE", "no"))
        self.assertEqual(outcome("APPLY"), ("BAD_REQUEST", "no"))
        self.assertEqual(outcome("TXN", then=[{"op": "APPLY", "value": "add 1"}]), ("BAD_REQUEST", "no"))
        self.assertIn("a bad question", cluster.ask(1, "QUERY", value="throw")["message"])
        self.assertTrue(cluster.ask(1, "LOAD", offset=0, value="nonsense", image_bytes=8)["rejected"])
        self.assertEqual(MachineClient(cluster).apply("add 1"), "1")

    def test_a_cluster_without_a_machine_says_so(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            for op in "APPLY", "QUERY":
                reply = cluster.ask(1, op, value="add 1")
                self.assertEqual((reply["error"], reply["executed"]), ("UNSUPPORTED", "no"))


class Mistakes(Scene):
    def test_an_exception_stops_every_node_and_a_corrected_program_continues(self):
        cluster = self.start(MACHINE_FLAW="throws")
        self.assertEqual(MachineClient(cluster).apply("add 7"), "7")
        with cluster.client(1) as client:
            client.send("APPLY", value="boom")
            for node in cluster.nodes.values():
                self.assert_stops(node, "it went boom")
        with_machine(cluster).start()
        self.assertEqual(MachineClient(cluster).apply("add 1"), "8")
        cluster.wait_until_equal()
        [index] = [entry["index"] for entry in cluster.ask(1, "LOG")["entries"] if entry["value"] == b"boom"]
        for node in cluster.nodes.values():
            node.wait_for_line(f"apply() at entry {index}: it went boom")

    def test_a_failure_of_save_or_load_stops_the_node_and_loses_nothing(self):
        cluster = self.start(1, MACHINE_FLAW="fails_to_save")
        MachineClient(cluster).apply("add 7")
        with cluster.client(1) as client:
            client.send("SNAPSHOT")
            self.assert_stops(cluster.node(1), r"save\(\): it cannot save")
        with_machine(cluster).start()
        self.assertEqual(MachineClient(cluster).query("total"), "7")
        self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
        cluster.kill_all()
        with_machine(cluster, MACHINE_FLAW="fails_to_load").start()
        self.assert_stops(cluster.node(1), r"load\(\): it cannot load")
        with_machine(cluster).start()
        self.assertEqual(MachineClient(cluster).query("total"), "7")

    def test_another_machine_refuses_the_directory_the_peers_and_the_backup(self):
        cluster = self.start(spares=1)
        MachineClient(cluster).apply("add 7")
        backup = cluster.directory / "counter.rbb"
        run(PROGRAM, "backup", backup, cluster=cluster)
        self.assertIn("machine counter version 1", run(PROGRAM, "backup", "--verify", backup))
        node = cluster.node(3)
        node.kill()
        for node.program, own in (COUNTER, 'the machine "other"'), (PROGRAM, "no machine"):
            node.environment = {"MACHINE_NAME": "other"}
            cluster.start(3)
            self.assert_stops(node, f'the machine "counter", but this program has {own}')
        node.data = cluster.directory / "empty"
        cluster.start(3)
        eventually(lambda: "but this node runs no machine" in node.log.read_text(), node.log_tail)
        cluster.join(4, at=1)
        self.assert_stops(cluster.node(4), 'it runs the machine "counter", but this program has no machine')
        other = self.start(1, MACHINE_NAME="other")
        self.assertIn('the backup has the machine "counter", but the cluster has the machine "other"',
                      run(PROGRAM, "restore", backup, cluster=other, exits=2))

    def test_a_new_version_is_in_force_once_all_members_have_it(self):
        cluster = self.start()
        client = MachineClient(cluster)
        for node in cluster.nodes.values():
            self.assertEqual(client.apply("version"), "1")
            node.kill()
            node.environment = {"MACHINE_VERSION": "2"}
            cluster.start()
            cluster.wait_until_ready()
        eventually(lambda: client.apply("version") == "2", "version 2 is in force")
        cluster.wait_until_equal()
        cluster.node(1).kill()
        cluster.node(1).environment = {}
        cluster.start()
        self.assert_stops(cluster.node(1), "uses version 2 .* but this program has version 1")
        self.assertEqual(client.apply("add 1"), "1")

    def test_the_simulator_names_each_mistake_and_repeats_it(self):
        self.assertRegex(run(COUNTER, "sim", "--seeds", "1..2", "--duration", "5s"), r"machine +[1-9].* checked")
        for flaw, cause in {"replies_time": "reads the system clock", "stores_time": "reads the system clock",
                            "omits_field": "save() omits a field", "shares_variable": "not deterministic",
                            "breaks_invariant": "the total exceeds 200", "throws": "it went boom"}.items():
            with self.subTest(flaw):
                report = run(COUNTER, "sim", "--seed", "3", exits=10, MACHINE_FLAW=flaw)
                self.assertIn(cause, report)
                again = run(*re.search("To replay it: (.*)", report)[1].split(), exits=10, MACHINE_FLAW=flaw)
                self.assertIn(next(line for line in report.splitlines() if cause in line), again)

    def test_the_simulator_names_a_command_that_crashes_or_hangs(self):
        self.assertRegex(run(COUNTER, "sim", "--seeds", "3..4", "-j", "1", exits=12, MACHINE_FLAW="crashes"),
                         r"has crashed in apply\(boom\)\nTo replay it: .* sim --seed [34]")
        self.assertRegex(run(COUNTER, "sim", "--seed", "3", exits=11, MACHINE_FLAW="hangs"),
                         r"CPU time in apply\(boom\)\nTo replay it: .* sim --seed 3")


class LargeAndSlow(Scene):
    def terms(self, cluster):
        return {cluster.status(number, seconds=30)["term"] for number in cluster.nodes}

    def test_a_slow_command_and_a_slow_save_cause_no_election(self):
        cluster = self.start(options=["--election-timeout", "1s-1500ms"], MACHINE_SAVE_MS="3000")
        leader, terms = cluster.wait_until_ready(), self.terms(cluster)
        self.assertTrue(cluster.ask(leader, "APPLY", value="sleep 3000", timeout_ms=19_000)["ok"])
        self.assertTrue(cluster.ask(leader, "SNAPSHOT", timeout_ms=19_000)["ok"])
        self.assertEqual(MachineClient(cluster).apply("add 1"), "1")
        self.assertEqual(self.terms(cluster), terms)

    def test_a_large_machine_is_saved_rarely_and_reaches_a_new_member(self):
        cluster = self.start(options=[*SMALL, "--election-timeout", "1s-2s"], spares=1)
        leader = cluster.wait_until_ready()
        with cluster.client(leader) as client:
            def apply_all(commands):
                replies = client.ask_all([("APPLY", {"value": one, "timeout_ms": 600_000}) for one in commands], 600)
                self.assertTrue(all(reply["ok"] for reply in replies))
            apply_all([f"grow {LARGE_MIB * MIB}"])
            client.done("SNAPSHOT", seconds=600, timeout_ms=600_000)
            eventually(lambda: metric(cluster.node(leader), "machine_image_bytes") > LARGE_MIB * MIB, "it is saved")
            cluster.wait_until_ready()  # The leader may have handed over for a slow save.
            saves, terms = metric(cluster.node(leader), "machine_saves_total"), self.terms(cluster)
            for _ in range(4):
                apply_all(["add 1".ljust(1000)] * 500)
            eventually(lambda: metric(cluster.node(leader), "machine_journal_bytes") > 2_000_000, "the journal grows")
            self.assertEqual(metric(cluster.node(leader), "machine_saves_total"), saves)
            expected = client.done("QUERY", value="ballast")["value"]
        self.assertEqual(self.terms(cluster), terms)
        cluster.empty_caches()
        terms = self.terms(cluster)
        cluster.join(4, at=leader, program=COUNTER)
        eventually(lambda: 4 in cluster.voters(leader), "the new member votes", seconds=600)
        cluster.wait_until_equal(seconds=600)
        cluster.node(4).wait_for_line("installed a snapshot")
        self.assertEqual(cluster.ask(4, "QUERY", value="ballast", consistency="local")["value"], expected)
        self.assertEqual(cluster.ask(4, "QUERY", value="total", consistency="local")["value"], b"2000")
        self.assertEqual(self.terms(cluster), terms)


class WithEveryFeature(unittest.TestCase):
    def start(self):
        cluster = with_machine(SecureCluster(options=[*SMALL, "--history", "16MiB", "--record-values", "8MiB"]))
        for number, node in cluster.nodes.items():
            node.options += ["--audit", cluster.directory / f"audit{number}",
                             "--archive", cluster.directory / f"archive{number}"]
        return self.enterContext(cluster)

    def test_roles_audit_quotas_replay_a_restart_and_a_restore(self):
        cluster = self.start()
        cluster.cli("quota", "set", "", "--keys", "1")
        cluster.cli("set", "key", "value")
        cluster.add("teller", "--write", "machine")
        cluster.add("auditor", "--role", "watcher", "--read", "machine")
        cluster.add("shop", "--write", "shop/", "--write", "m")  # A mere prefix does not reach the machine.
        self.assertEqual(cluster.cli("apply", "add 5", key=cluster.file("teller")), "5\n")
        self.assertEqual(cluster.cli("query", "total", key=cluster.file("auditor")), "5\n")
        for verb, user in ("apply", "auditor"), ("apply", "shop"), ("query", "shop"):
            self.assertIn("UNAUTHORIZED", cluster.cli(verb, "add 1", key=cluster.file(user), exits=6))
        cluster.wait_until_equal()
        records = map(json.loads, cluster.cli("audit", "-o", "json").splitlines())
        self.assertEqual([one["by"] for one in records if one["what"] == "apply"], ["teller"])

        cluster.cli("apply", "grow 2000000")
        cluster.restart(2)
        cluster.wait_until_ready()
        self.assertEqual(MachineClient(cluster).apply("add 1"), "6")
        cluster.wait_until_equal()
        cluster.node(1).terminate()
        cluster.node(1).process.wait()
        self.assertIn("state_machine", run(COUNTER, "trace", "check", cluster.node(1).data / "values.rbt"))
        run(PROGRAM, "check", cluster.node(1).data)
        backup = cluster.directory / "all.rbb"
        cluster.cli("backup", backup)

        new = self.start()
        new.cli("restore", backup)
        for question in "total", "additions", "ballast":
            self.assertEqual(new.cli("query", question), cluster.cli("query", question))
        self.assertEqual(new.cli("get", "key"), "value")
        new.cli("apply", "add 1")
        new.cli("delete", "key")
        self.assertIn("has already executed commands", new.cli("restore", backup, exits=2))
        new.cli("restore", backup, "--force")
        new.kill_all()
        new.start()
        new.wait_until_ready()
        self.assertEqual(new.cli("query", "total"), "6\n")

    def test_the_etcd_port_serves_only_the_keys_across_a_compaction_and_a_restart(self):
        cluster = self.enterContext(with_machine(EtcdCluster()))
        machine, revisions = MachineClient(cluster), []
        with JsonClient(cluster.node(1).etcd) as etcd:
            for value in "abc":
                revisions.append(etcd.put("machine", value))
                machine.apply("add 1")
            etcd.done("kv/compaction", revision=revisions[1])
        self.assertTrue(cluster.ask(2, "SNAPSHOT")["ok"])
        cluster.node(2).kill()
        cluster.start(2)
        cluster.wait_until_ready()
        cluster.wait_until_equal()
        with JsonClient(cluster.node(2).etcd) as etcd:
            [old] = etcd.done("kv/range", key="\0", range_end="\0", revision=revisions[2] - 1)["kvs"]
            self.assertEqual((old["key"], old["value"], old["version"]), ("machine", "b", 2))
            etcd.put("machine", "d")
            values = []
            for result in etcd.stream("watch", {"create_request": {"key": "machine", "start_revision": revisions[1]}}):
                values += [event["kv"]["value"] for event in result.get("events", [])]
                if "d" in values:
                    break
        self.assertEqual(values, ["b", "c", "d"])
        self.assertEqual(cluster.ask(2, "QUERY", value="total")["value"], b"3")


if __name__ == "__main__":
    unittest.main()
