# SPDX-License-Identifier: MPL-2.0
"""`raftbus trace` on real nodes: what is left out at the source, the past, and files."""

import json
import signal
import subprocess
import sys
import unittest

import zmq

from harness.client import pack, unpack
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from observability.diagnosis_test import ask_node
from harness.secure import SecureCluster
from harness.terminal import Terminal

SEQUENCE, TYPE, TEXT = 1, 7, 14  # places in an event


class Trace(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(options=["--allow-faults", "--election-timeout", "1s-2s"]))
        self.leader = self.cluster.wait_until_ready()
        self.client = self.enterContext(self.cluster.client(self.leader))
        self.command = [PROGRAM, "-e", ",".join(node.client for node in self.cluster.nodes.values()), "trace"]

    def trace(self, *words, exits=0):
        done = subprocess.run([*self.command, *map(str, words)], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, exits, done.stderr)
        return done

    def events(self, *words):
        return [json.loads(line) for line in self.trace(*words, "-o", "json").stdout.splitlines()]

    def listen(self, number, rate):
        """The marks of the leader's gateway."""
        socket = self.enterContext(zmq.Context.instance().socket(zmq.SUB))
        socket.linger, socket.rcvtimeo = 0, 20_000
        socket.subscribe(f"!{number}.")
        socket.subscribe(b"?" + pack([number, ["gateway"], ["Mark"], 0, [0, 0], rate, 0]))
        socket.connect(self.cluster.node(self.leader).trace)
        return iter(lambda: unpack(socket.recv_multipart()[1]), None)

    def test_the_path_of_a_past_request_needs_no_file(self):
        first = self.client.done("SET", key="colour", value="red", trace=True)["request"]
        self.client.done("SET", key="size", value="4")
        for key, *filters in ["size"], ["colour", "--key", "colour"], ["colour", "--request", first]:
            self.assertRegex(self.trace("last", "10m", "--view", "path", *filters).stdout,
                             rf"(?s)Set +{key} .*AppendEntries.*Reply .*slowest step")
        self.assertIn("no request matches", self.trace("last", "--view", "path", "--key", "other", exits=1).stderr)
        self.assertIn("trace last --view path", self.trace("--view", "path", exits=2).stderr)

    def test_every_view_shows_why_a_vote_was_refused(self) -> None:
        file = self.cluster.directory / "refusal.rbt"
        recorder = self.enterContext(subprocess.Popen([*self.command, "record", "-w", file], stderr=subprocess.DEVNULL))
        self.addCleanup(recorder.kill)

        def is_refused() -> bool:  # A follower that does not hear the leader asks the other follower in vain.
            leader = max((self.cluster.status(number) or {}).get("leader", 0) for number in self.cluster.nodes)
            for number, node in self.cluster.nodes.items():
                ask_node(node, ask="faults", deaf_to=1 << leader if number == leader % 3 + 1 else 0)
            return file.exists() and b"why=has-leader" in file.read_bytes()
        eventually(is_refused, "a refusal is recorded")
        recorder.send_signal(signal.SIGINT)
        recorder.wait()
        for source in ["read", file], ["last", "10m"]:
            for view in "text", "ladder", "tree", "mermaid", "perfetto", "shiviz":
                with self.subTest(source=source[0], view=view):
                    shown = subprocess.check_output([*self.command, *source, "--type", "*Vote*", "--view", view],
                                                    stderr=subprocess.DEVNULL)
                    self.assertIn(b"why=has-leader", shown)
        for view in "text", "ladder", "tree":
            with Terminal([*self.command, "read", file, "--type", "*Vote*", "--view", view]) as terminal:
                self.assertRegex(terminal.finish()[1], r"voteGranted=no[\s│|]+why=has-leader")

    def test_each_listener_has_its_own_rate_and_an_exact_count_of_the_rest(self):
        listeners = {rate: self.listen(1 + rate, rate) for rate in (0, 5)}
        for events in listeners.values():
            self.assertEqual(next(events)[TYPE], "Progress")
        self.client.ask_all([("GET", {"key": "k", "consistency": "local"})] * 200)
        for rate, events in listeners.items():
            types = ["Progress"]
            for event in events:
                types.append(event[TYPE])
                if (wanted := event[SEQUENCE] - types.count("Progress")) >= 400 or len(types) > 430:
                    break
                self.assertLess(types.count("Progress"), 30)
            self.assertEqual((wanted, set(types)), (400, {"Mark", "Progress"}))
            if rate:
                self.assertLessEqual(types.count("Mark"), rate * types.count("Progress"))
            else:
                self.assertEqual(types.count("Mark"), 400)
        self.assertEqual([next(self.listen(100 + i, 0))[TEXT] for i in range(30)],
                         [""] * 29 + ["it has too many trace subscribers; try again later"])

    def test_the_command_says_that_the_rate_was_reached(self):
        eventually(lambda: "reached --rate" in self.trace("--heartbeats", "--rate", 1, "--for", "500ms").stderr,
                   "a heartbeat falls into that time")

    def test_an_election_can_be_looked_at_afterwards(self):
        request = self.client.done("SET", key="k", value="v", trace=True)["request"]
        around = self.events("around", request, "--actor", "storage")
        self.assertIn(("Append", request), [(event["type"], event["request"]) for event in around])
        self.trace("around", "n9-1-1", exits=1)
        self.cluster.node(self.leader).kill()
        term = self.cluster.status(self.cluster.wait_for_leader())["term"]

        events = self.events("last", "10m", "--type", "RequestVote*", "--term", term)
        self.assertEqual({event["node"] for event in events}, set(self.cluster.others(self.leader)))
        for place, event in enumerate(events):
            if event["kind"] == "handled":
                self.assertIn(event["message"], [earlier["message"] for earlier in events[:place]])
        self.assertEqual(self.events("last", "1us", "--type", "RequestVote", "--term", term), [])
        ladder = self.trace("last", "10m", "--view", "ladder")
        self.assertRegex(ladder.stdout, r"[-─]RequestVote[-─]")
        self.assertIn(f"n{self.leader}: not traced", ladder.stderr)
        self.assertIn(f"n{self.leader}.", self.trace("--node", self.leader, "-n", 5).stdout)
        self.assertIn("is not a member", self.trace("--node", 9, exits=2).stderr)

    def test_a_remembered_message_has_the_time_at_which_it_was_sent(self):
        ask_node(self.cluster.node(self.leader), ask="faults", sync_us=200_000)
        request = self.client.done("SET", key="k", value="v", trace=True)["request"]

        def steps():
            events = self.events("last", "1m", "--request", request, "--node", self.leader, "--actor", "storage")
            times = {event["type"]: event["steady_us"] for event in events}
            return "Appended" in times and times
        times = eventually(steps, "the leader has synced the entry")
        self.assertGreaterEqual(times["Appended"] - times["Append"], 200_000, "the injected delay lies between them")

    def test_a_trace_context_reaches_watchers_now_and_from_the_past(self):
        parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
        eventually(lambda: self.client.ask("NO-OP", needs_version=7)["ok"], "it speaks version 7")
        now, later = (self.enterContext(self.cluster.client(i)) for i in self.cluster.others(self.leader))
        now.done("WATCH", prefix="")
        first = self.client.done("SET", key="a", value="1", traceparent=parent)["revision"]
        self.client.done("TXN", then=[{"op": "SET", "key": "b", "value": "2"}, {"op": "DELETE", "key": "a"}], traceparent=parent)
        self.client.done("SET", key="c", value="3", ttl_ms=1, traceparent=parent)
        later.done("WATCH", prefix="", **{"from": first})
        for watcher in (now, later):
            events = (reply for reply in iter(watcher.receive, None) if "event" in reply)
            self.assertEqual([(event["event"], event.get("traceparent")) for _, event in zip(range(5), events)],
                             [("set", parent), ("set", parent), ("delete", parent), ("set", parent), ("expire", None)])
        for wrong in ("", parent.upper(), parent + "-more", "ff" + parent[2:], f"00-{0:032}{parent[35:]}", "01" + parent[2:] + "-\n", 7):
            self.assertEqual(self.client.ask("SET", key="a", value="1", traceparent=wrong)["error"], "BAD_REQUEST")
        self.client.done("GET", key="a", traceparent="01" + parent[2:] + "-more")

    def test_top_names_peers_busy_clients_and_slow_requests(self):
        def top():
            return json.loads(subprocess.check_output([*self.command[:-1], "top", "--every", "100ms", "-o", "json"]))
        self.client.done("NO-OP")
        eventually(lambda: [peer["credit_bytes"] for peer in top()["peers"]] == [8 << 20] * 2, "both have all their credit")
        for i in self.cluster.others(self.leader):
            self.cluster.node(i).kill()
        late = self.client.ask("NO-OP", timeout_ms=1500, trace=True)["request"]
        for _ in range(3):
            self.client.send("NO-OP", timeout_ms=60_000)
        report = eventually(lambda: (seen := top())["clients"] and seen, "the requests have arrived")
        self.assertEqual(report["clients"][0]["in_flight"], 3)
        self.assertEqual((report["slowest"][0]["request"], report["slowest"][0]["what"]), (late, "NO-OP"))

    def test_top_shows_a_disk_that_hangs_in_80_columns_and_what_each_actor_reports(self):
        def top(*words):
            return subprocess.check_output([*self.command[:-1], "top", *map(str, words)], text=True)
        revision = self.client.done("SET", key="k", value="v")["revision"]
        self.cluster.wait_until_equal()
        for actor, name, least in ("storage", "raft_durable_index", revision), ("state_machine", "keys", 1), ("gateway", "clients", 1):
            state = json.loads(top("--state", "--actor", actor, "--node", self.leader))
            self.assertEqual(list(state), [f"n{self.leader}"])
            self.assertGreaterEqual(state[f"n{self.leader}"][actor][name], least)
        slow = self.cluster.others(self.leader)[0]
        ask_node(self.cluster.node(slow), ask="faults", sync_us=10_000_000)
        eventually(lambda: self.client.done("NO-OP") and
                   (json.loads(top("--every", "100ms", "--node", slow, "-o", "json"))["nodes"][0]["disk_ms"] or 0) >= 100,
                   "top shows the age")
        tables = top("--every", "100ms").partition("node  ")[2]
        self.assertIn("disk_ms", tables)
        self.assertLessEqual(max(map(len, tables.splitlines())), 74)

    def test_a_file_is_read_again_also_by_others_and_when_it_breaks_off(self):
        file = self.cluster.directory / "run.rbt"
        recorder = self.enterContext(subprocess.Popen([*self.command, "record", "-w", file, "--rate", "0"],
                                                      stderr=subprocess.PIPE, text=True))
        self.addCleanup(recorder.kill)

        def wait_for(at, key):
            eventually(lambda: self.cluster.ask(at, "GET", key=key) and file.exists() and key in file.read_bytes(),
                       key)
        for i in self.cluster.nodes:
            wait_for(i, b"beginning %d" % i)
        request = self.client.done("SET", key="colour", value="private", trace=True)["request"]
        wait_for(self.leader, b"the end")
        recorder.send_signal(signal.SIGINT)
        self.assertIn("the trace is saved", recorder.stderr.read())
        self.assertEqual(recorder.wait(), 130)
        self.cluster.kill_all()

        self.assertNotIn(b"private", file.read_bytes())
        self.assertEqual({event["request"] for event in self.events("read", file, "--key", "colour")}, {request})
        self.assertIn("slowest step", self.trace("read", file, "--request", request, "--view", "path").stdout)
        events = self.events("read", file)
        reader = ROOT / "clients/examples/traces/read_trace.py"
        lines = subprocess.check_output([sys.executable, reader, file], text=True).splitlines()
        self.assertEqual([line for line in lines if "left out" not in line],
                         ["{node} {actor} {kind} {text}".format(**event) for event in events])
        self.assertIn("exists", self.trace("read", file, "-w", file, exits=2).stderr)
        file.write_bytes(file.read_bytes().partition(b"the end")[0].replace(b"colour", b"col\aur"))
        before = next(place for place, event in enumerate(events) if "the end" in event["text"])
        self.assertEqual(len(self.events("read", file)), before)
        self.assertIn("col\\x07ur", self.trace("read", file).stdout)
        self.assertIn("is truncated", self.trace("read", file).stderr)
        self.assertIn("is not a trace", self.trace("read", ROOT / "README.md", exits=2).stderr)


class Values(unittest.TestCase):
    def test_only_a_listener_that_asks_and_may_read_the_log_gets_values(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("reader", "--read", "")
        self.assertIn("lacks the permission", cluster.cli("trace", "--values", "--for", "1s", key=cluster.file("reader"), exits=6))
        self.assertIn("does not accept --values", cluster.cli("trace", "last", "--values", exits=2))
        files = [cluster.directory / name for name in ("with.rbt", "without.rbt")]
        for file, more in zip(files, (["--values"], [])):
            listener = self.enterContext(subprocess.Popen(
                [PROGRAM, "-e", cluster.node(1).client, "--key-file", cluster.key_file, "trace", "record", "-w", file, *more]))
            self.addCleanup(listener.kill)
        eventually(lambda: cluster.done(1, "SET", key="colour", value="vermilion") and
                   all(file.exists() and b"Apply" in file.read_bytes() for file in files), "both have seen a write")
        self.assertRegex(cluster.cli("trace", "read", files[0]), r"Apply batches=\[(\d+)/1 \d+B\] \| \1 set colour = vermilion")
        self.assertNotIn(b"vermilion", files[1].read_bytes())


if __name__ == "__main__":
    unittest.main()
