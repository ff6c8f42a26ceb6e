# SPDX-License-Identifier: MPL-2.0
"""A user's machine that changes, is slow, crashes, differs between nodes, or acts by itself."""

import concurrent.futures
import sys
import time
import unittest

from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from raft.digest_test import diverged
from user_machine.machine_test import Scene, metric
from user_machine.machines import COUNTER, MachineClient, run, with_machine

sys.path.insert(0, str(ROOT / "clients/python"))
import raftbus  # noqa: E402


def log_of(node):
    return node.log.read_text().replace('\\"', '"')


def total_at(cluster, number):
    """Returns the node's own total, or None if the node does not serve."""
    reply = cluster.ask(number, "QUERY", value="total", consistency="local")
    return int(reply["value"]) if reply["ok"] else None


def fill_the_table(cluster, number):
    """Makes the nodes flush, if they run with FLUSHES, without asking them to save."""
    flushed = cluster.status(number)["applied"]
    with cluster.client(number) as client:
        client.ask_all([("SET", {"key": f"filler/{flushed}/{i}", "value": bytes(900)}) for i in range(40)])
    eventually(lambda: metric(cluster.node(number), "state_flushed_index") > flushed, "the node flushes")


def keep_a_journal(cluster):
    """Saves a large state on every node, so that the next flushes only extend the journal."""
    MachineClient(cluster).apply("grow 100000")
    for number in cluster.nodes:
        cluster.ask(number, "QUERY", value="total")
        assert cluster.ask(number, "SNAPSHOT", timeout_ms=19_000)["ok"]


FLUSHES = ["--flush-bytes", "16KiB"]


class ChangedProgram(Scene):
    def assert_refuses_until_accepted(self, cluster, index):
        node = cluster.node(1)
        cluster.kill_all()
        with_machine(cluster, MACHINE_FLAW="doubles").start()
        self.assert_stops(node, f'"counter" gives entry {index} another reply .* --accept-new-replies')
        with_machine(cluster).start()
        self.assertEqual(MachineClient(cluster).query("total"), "7")
        cluster.kill_all()
        node.options.append("--accept-new-replies")
        with_machine(cluster, MACHINE_FLAW="doubles").start()
        self.assertEqual(MachineClient(cluster).query("total"), "14")
        eventually(lambda: metric(node, "machine_saves_total") > 0, "the node saves the accepted state")
        cluster.ask(1, "SNAPSHOT")
        cluster.kill_all()
        node.options.pop()
        cluster.start()
        self.assertEqual(MachineClient(cluster).query("total"), "14")

    def test_a_command_in_the_raft_log_must_get_its_first_reply(self):
        cluster = self.start(1)
        self.assert_refuses_until_accepted(cluster, cluster.ask(1, "APPLY", value="add 7")["revision"])

    def test_a_command_in_the_journal_must_get_its_first_reply_also_in_a_restore(self):
        cluster = self.start(1, FLUSHES)
        keep_a_journal(cluster)
        index = cluster.ask(1, "APPLY", value="add 7")["revision"]
        backup = cluster.directory / "journal.rbb"
        run(PROGRAM, "backup", backup, cluster=cluster)
        self.assertGreater(metric(cluster.node(1), "machine_journal_bytes"), 0)
        self.assert_refuses_until_accepted(cluster, index)

        new = self.start(1, MACHINE_FLAW="doubles")
        self.assertIn(f"entry {index} another reply", run(PROGRAM, "restore", backup, cluster=new, exits=5))
        run(PROGRAM, "restore", backup, "--accept-new-replies", cluster=new)
        self.assertEqual(MachineClient(new).query("total"), "14")

    def test_a_restore_refuses_a_state_with_another_hash(self):
        cluster, new = self.start(1, MACHINE_FLAW="omits_field"), self.start(1)
        MachineClient(cluster).apply("add 7")
        self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
        backup = cluster.directory / "image.rbb"
        run(PROGRAM, "backup", backup, cluster=cluster)
        self.assertIn("hash() differs after load()", run(PROGRAM, "restore", backup, cluster=new, exits=5))
        run(PROGRAM, "restore", backup, "--accept-new-replies", cluster=new)
        self.assertEqual(MachineClient(new).query("total"), "7")

    def test_an_orderly_stop_saves_so_that_a_start_replays_nothing(self):
        cluster = self.start(1)
        MachineClient(cluster).apply("add 7")
        cluster.node(1).terminate()
        self.assertEqual(cluster.node(1).process.wait(), 0)
        with_machine(cluster, MACHINE_FLAW="doubles").start()
        self.assertEqual(MachineClient(cluster).query("total"), "7")


class BadQueries(Scene):
    def connect(self, cluster):
        """A client repeats a query only if it knows that all other nodes are connected, so this waits for that."""
        eventually(lambda: not any(cluster.status(number)["unreachable"] for number in cluster.nodes),
                   "all nodes are connected to each other")
        client = self.enterContext(raftbus.SyncClient([node.client for node in cluster.nodes.values()], timeout=30))
        for node in cluster.nodes.values():
            client.status(node.client)
        client.query("total")
        return client

    def test_a_slow_query_runs_once_and_is_logged(self):
        cluster = self.start()
        self.assertEqual(self.connect(cluster).query("sleep 1500").value, b"slept")
        self.assertEqual(run(PROGRAM, "query", "sleep 3500", cluster=cluster), "slept\n")
        logs = "".join(map(log_of, cluster.nodes.values()))
        self.assertEqual(logs.count("a slow query begins"), 2)
        self.assertIn('the machine "counter" has been in query()', logs)

    def test_a_crashing_query_leaves_a_quorum(self):
        for size, crashes in (3, 1), (5, 2):
            with self.subTest(size=size):
                cluster = self.start(size)
                index = cluster.ask(1, "APPLY", value="add 1")["revision"]
                client = self.connect(cluster)
                with self.assertRaisesRegex(raftbus.Error, "may have crashed that node"):
                    client.query("crash")
                self.assertEqual(client.apply("add 1").value, b"2")
                logs = "".join(map(log_of, cluster.nodes.values()))
                self.assertEqual(logs.count(f'"counter" has crashed in query() after entry {index}'), crashes)
                cluster.kill_all()

    def test_the_command_does_not_repeat_a_crashing_query(self):
        cluster = self.start()
        self.assertIn("may have crashed that node", run(PROGRAM, "query", "crash", cluster=cluster, exits=5))
        self.assertEqual(MachineClient(cluster).apply("add 1"), "1")

    def test_a_node_without_a_leader_returns_a_query_early(self):
        cluster = self.start()
        cluster.node(2).kill()
        cluster.node(3).kill()
        eventually(lambda: cluster.status(1)["leader"] == 0, "node 1 knows no leader")
        reply = cluster.ask(1, "QUERY", value="crash", confirm_ms=200, timeout_ms=60_000)
        self.assertEqual((reply["error"], reply["executed"]), ("NO_LEADER", "no"))


class Divergence(Scene):
    def test_one_node_survives_unequal_replies_and_its_own_restart(self):
        cluster = self.start()
        leader = cluster.wait_until_ready()
        with cluster.client(leader) as client:
            replies = client.ask_all([("APPLY", {"value": one}) for one in ("add 1", "pid", "pid", "add 1")])
        first = min(replies[1]["revision"], replies[2]["revision"])
        for number in cluster.others(leader):
            found = eventually(lambda: "first_to" in (diverged(cluster, number) or {}) and diverged(cluster, number),
                               "the follower finds the entry")
            self.assertEqual((found["first_from"], found["first_to"], found["cause"]), (first, first, "reply"))
            self.assertIn(f'(machine "counter"): the first unequal entry is {first},', log_of(cluster.node(number)))
        self.assertIn(f"first unequal reply: {first}", run(PROGRAM, "status", cluster=cluster))
        cluster.node(leader).terminate()
        cluster.node(leader).process.wait()
        cluster.wait_for_leader(cluster.others(leader), seconds=120)
        cluster.start(leader)
        eventually(lambda: (cluster.status(leader) or {}).get("role") == "leader", "the sound node leads again")
        applied = cluster.status(leader)["applied"]
        eventually(lambda: cluster.status(leader)["applied"] > applied + 2, "the leader compares the digests")
        self.assertEqual([total_at(cluster, number) for number in (leader, *cluster.others(leader))], [2, None, None])

    def test_hashes_reveal_a_field_that_save_omits(self):
        cluster = self.start(MACHINE_FLAW="omits_field")
        node = cluster.node(cluster.others(cluster.wait_until_ready())[0])
        index = cluster.ask(node.number, "APPLY", value="add 1")["revision"]
        self.assertTrue(cluster.ask(node.number, "SNAPSHOT")["ok"])
        node.kill()
        cluster.start(node.number)
        self.assert_stops(node, "loads another state than it has saved.* --accept-new-replies")
        node.options = [*node.options, "--accept-new-replies"]
        cluster.start(node.number)
        eventually(lambda: "after which hash() differs" in log_of(node), node.log_tail)
        found = diverged(cluster, node.number)
        self.assertEqual((found["cause"], found["first_to"], found["by_majority"]), ("hash", index, True))
        self.assertIsNone(total_at(cluster, node.number))

    def test_a_crash_names_its_entry_also_during_a_start(self):
        cluster = self.start(1, FLUSHES)
        keep_a_journal(cluster)
        index = cluster.ask(1, "APPLY", value="boom")["revision"]
        run(PROGRAM, "backup", cluster.directory / "flushes.rbb", cluster=cluster)
        cluster.kill_all()
        with_machine(cluster, MACHINE_FLAW="crashes").start()
        node = cluster.node(1)
        eventually(lambda: not node.runs(), "the node crashes")
        self.assertIn(f'the machine "counter" has crashed in apply() at entry {index}.', log_of(node))


class Saving(Scene):
    def test_nodes_take_turns_and_the_leader_hands_over_first(self):
        cluster = self.start(options=FLUSHES, MACHINE_SAVE_MS="1200")
        leader, seen = cluster.wait_until_ready(), []
        MachineClient(cluster).apply("add 1")
        fill_the_table(cluster, leader)

        def all_have_saved():
            # A node that saves both before and after the others are asked has saved all the while.
            rounds = [{number: cluster.status(number, seconds=30) for number in cluster.nodes} for _ in range(2)]
            seen.append([i for i in cluster.nodes if all(one[i].get("machine_saving") for one in rounds)])
            return all("saved the machine" in log_of(node) for node in cluster.nodes.values())
        eventually(all_have_saved, "each node saves", seconds=120)
        self.assertEqual(max(map(len, seen)), 1, seen)
        self.assertIn("about to save its machine, which is slow: handing over", log_of(cluster.node(leader)))

    def test_the_time_of_its_commands_bounds_the_journal_and_a_long_start_logs_its_progress(self):
        cluster = self.start(1)
        node, commands = cluster.node(1), [("APPLY", {"value": "sleep 200", "timeout_ms": 60_000})]
        with cluster.client(1) as client:
            client.ask_all(commands * 15)
        saves = metric(node, "machine_saves_total")
        cluster.kill_all()
        cluster.start()
        MachineClient(cluster).query("total")
        if saves == 0:  # On a busy host, the commands may already have taken long enough for a save.
            self.assertRegex(log_of(node), r'"counter" is replaying its commands: at entry \d+ of \d+')
        with cluster.client(1) as client:
            client.ask_all(commands * 11)
        eventually(lambda: saves + metric(node, "machine_saves_total") > 0, "the node saves by itself")


class Actions(Scene):
    def events(self, cluster, number, count, **fields):
        with cluster.client(number) as client:
            client.done("WATCH", prefix="machine/", **fields)
            return [(one["key"], one["value"], one["revision"]) for one in (client.receive() for _ in range(count))]

    def test_a_timer_fires_in_an_idle_cluster_after_a_failover_and_its_event_can_be_resumed(self):
        cluster = self.start(options=FLUSHES)
        keep_a_journal(cluster)
        leader = cluster.wait_until_ready()
        one, other = cluster.others(leader)
        published = cluster.ask(one, "APPLY", value="publish 2")["revision"]
        with cluster.client(one) as watcher:
            watcher.done("WATCH", key="machine/rang")
            due = int(cluster.ask(one, "APPLY", value="alarm 1500")["value"])
            cluster.node(leader).kill()
            rang = watcher.receive(seconds=60)
        self.assertGreaterEqual(int(rang["value"]), due)
        expected = [(b"machine/news/0", b"0", published), (b"machine/news/1", b"1", published),
                    (b"machine/rang", rang["value"], rang["revision"])]
        run(PROGRAM, "backup", cluster.directory / "flushes.rbb", cluster=cluster)
        cluster.kill_all()
        cluster.start()
        cluster.wait_until_ready()
        for number in leader, one, other:
            self.assertEqual(self.events(cluster, number, 3, **{"from": published}), expected)
            self.assertEqual(cluster.ask(number, "QUERY", value="total")["value"], b"100")
        self.assertIn("machine/rang", run(PROGRAM, "audit", cluster=cluster))
        cluster.wait_until_equal()
        run(COUNTER, "trace", "check", cluster=cluster)

    def test_a_quorum_of_a_new_cluster_has_commands_timers_and_events(self):
        cluster = with_machine(Cluster(options=["--found-with-quorum"]))
        self.addCleanup(cluster.close)
        cluster.start(1, 2)
        cluster.wait_for_leader([1, 2])
        MachineClient(cluster).apply("alarm 1")
        eventually(lambda: cluster.ask(1, "GET", key="machine/rang").get("found"), "the timer publishes its event")
        cluster.start(3)
        cluster.wait_until_ready()
        eventually(lambda: total_at(cluster, 3) == 100, "the third node catches up")

    def test_the_simulator_finds_a_timer_that_acts_before_its_version(self):
        sim = (COUNTER, "sim", "--seed", 1, "--machine-only", "--machine-commands", 2000)
        self.assertIn("warning: wake() has an effect in version 1", run(*sim, MACHINE_VERSION="2"))
        self.assertNotIn("wake()", run(*sim, "--timer-since", 1, MACHINE_VERSION="2"))
        report = run(*sim, "--timer-since", 2, exits=10, MACHINE_VERSION="2")
        self.assertRegex(report, "(?s)in version 1, which has no timer.*To replay it: .* --timer-since 2")

    def test_a_timer_fires_under_load_and_events_have_a_limit(self):
        cluster = self.start(1, ["--history", "16MiB"])
        client = MachineClient(cluster)
        client.apply("alarm 300")
        with concurrent.futures.ThreadPoolExecutor() as pool, cluster.client(1) as writer:
            rang = pool.submit(self.events, cluster, 1, 1, **{"from": 1})
            while not rang.done():
                writer.done("SET", key="busy", value="")
        self.assertEqual(rang.result()[0][0], b"machine/rang")
        self.assertEqual(client.apply("publish 5000"), "4096")
        self.assertEqual(cluster.ask(1, "GET", key="machine/news/0")["value"], b"4095")
        eventually(lambda: metric(cluster.node(1), "machine_events_total") == 4097, "the metric counts the events")

    def test_a_command_has_the_wall_clock_and_keeps_it_in_the_journal(self):
        cluster = self.start(1)
        keep_a_journal(cluster)
        before = time.time_ns() // 1_000_000
        wall = int(MachineClient(cluster).apply("wall"))
        self.assertTrue(before <= wall <= time.time_ns() // 1_000_000)
        run(PROGRAM, "backup", cluster.directory / "flushes.rbb", cluster=cluster)
        cluster.kill_all()
        cluster.start()
        self.assertEqual(MachineClient(cluster).query("total"), "0", "the replayed reply is the same")

    def test_the_time_does_not_decrease_in_a_cluster_that_is_behind_the_backup(self):
        ahead, behind = self.start(1), self.start(1)
        tomorrow_ms = time.time_ns() // 1_000_000 + 86_400_000
        loaded = ahead.ask(1, "LOAD", offset=0, value="7 1 0", image_bytes=5, time_us=tomorrow_ms * 1_000)
        self.assertFalse(loaded["rejected"])
        before = int(MachineClient(ahead).apply("time"))
        self.assertGreaterEqual(before, tomorrow_ms)
        run(PROGRAM, "backup", ahead.directory / "ahead.rbb", cluster=ahead)
        run(PROGRAM, "restore", ahead.directory / "ahead.rbb", cluster=behind)
        self.assertTrue(behind.ask(1, "SNAPSHOT")["ok"])
        behind.kill_all()
        behind.start()
        self.assertGreaterEqual(int(MachineClient(behind).apply("time")), before)
        MachineClient(behind).apply("alarm 1")
        eventually(lambda: behind.ask(1, "GET", key="machine/rang")["found"], "a timer follows the machine's time")


if __name__ == "__main__":
    unittest.main()
