# SPDX-License-Identifier: MPL-2.0
"""Traces on a terminal of 80 columns: each step once, and names that work in the filters."""

import collections
import json
import re
import unittest

from harness.cluster import Cluster, eventually
from manual.help_pages import help_text
from harness.secure import SecureCluster
from harness.terminal import Terminal
from command_line.terminal_test import CTRL_C, OnTerminal, widest
from observability.diagnosis_test import ask_node

LOCALES = ("C", "C.UTF-8")
STEP = re.compile(r"^[\d:.]{12} (?P<request>\S*) +(?P<nodes>n\d(?:(?:→|->)n\d)?) +(?P<actor>\w+) +(?P<name>\w+)"
                  r"(?P<fields>.*(?:\n  .*)*)", re.MULTILINE)
CALM = ("--election-timeout", "2s-3s")


class Traces(OnTerminal):
    def assert_fits(self, text: str, locale: str = "C.UTF-8") -> None:
        self.assertLessEqual(widest(text), 80, text)
        self.assertNotRegex(text, r"\d{10}")
        self.assertTrue(text.isascii() or locale != "C", text)

    def live(self, cluster: Cluster, *words: object, locale: str = "C.UTF-8") -> Terminal:
        """Starts a trace, and waits until all nodes send their events to it."""
        terminal = self.terminal(cluster, "trace", "-n", 100_000, *words, locale=locale)
        self.read_up_to_now(cluster, terminal, "start")
        return terminal

    def read_up_to_now(self, cluster: Cluster, terminal: Terminal, word: str) -> str:
        text = ""
        for number in (number for number, node in cluster.nodes.items() if node.runs()):
            key = f"{word}-{number}"
            eventually(lambda: self.done(cluster, "GET", at=number, key=key, consistency="local") and
                       terminal.shows(key), key)
            text += terminal.read_until(key)
        return text

    def test_a_set_shows_each_step_once_with_the_fields_of_the_paper(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        terminals = {locale: self.live(cluster, locale=locale) for locale in LOCALES}
        everything = self.live(cluster, "--all")
        cluster.wait_until_equal()
        # The command opens a session first, and a delayed follower would store both entries in one Append.
        index = self.done(cluster, "SET", key="colour", value="blue")["revision"]
        cluster.wait_until_equal()
        self.cli(cluster, "delete", "colour")
        everything.read_until("AppendEntriesReply term=")
        self.assertRegex(everything.read_until("AskReport"), r"disk=\d+")
        everything.type(CTRL_C)
        for locale, terminal in terminals.items():
            text = self.read_up_to_now(cluster, terminal, "end")
            self.assert_fits(text, locale)
            self.assertNotIn("Session", text)
            [request] = [step["request"] for step in STEP.finditer(text) if step["name"] == "Set"]
            self.assertRegex(request, r"^n\d-\d+$")
            steps = [step for step in STEP.finditer(text)
                     if step["request"] == request and "Heartbeat" not in step["name"]]
            self.assertEqual(collections.Counter(step["name"] for step in steps),
                             {"Set": 1, "Propose": 1, "Append": 3, "AppendEntries": 2, "Appended": 3,
                              "AppendEntriesReply": 2, "Apply": 3, "Applied": 3, "OutcomesReady": 1, "Reply": 1}, text)
            fields = {step["name"]: " ".join(step["fields"].split()) for step in steps}
            self.assertRegex(fields["Set"], r"^colour \(4 B\) from 127\.0\.0\.1:\d+$")
            self.assertRegex(fields["AppendEntries"],
                             rf"^term=(\d+) entries=\[{index}\] prevLogIndex={index - 1} "
                             r"prevLogTerm=\1 leaderCommit=\d+$")
            self.assertRegex(fields["AppendEntriesReply"], r"^term=\d+ success=yes$")
        for name, shown in fields.items():
            for field in re.findall(r"(\w+)=", shown):
                self.assertIn(field, help_text("messages", name))

    def test_a_read_at_the_leader_shows_the_heartbeats_that_confirm_it(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        leader = cluster.wait_until_ready()
        terminal = self.live(cluster)

        def shows_them() -> bool:  # A read can also share a round that the leader's timer has begun.
            self.done(cluster, "GET", at=leader, key="k")
            return terminal.shows("HeartbeatReply")
        eventually(shows_them, "a read has caused heartbeats")
        steps = list(STEP.finditer(terminal.read_until("HeartbeatReply")))
        self.assertIn("ReadIndex", [step["name"] for step in steps])
        self.assertTrue(all(step["request"] for step in steps if "Heartbeat" in step["name"]))

    def test_every_printed_name_works_in_the_filters_of_the_past_and_of_a_file(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        for op, fields in (("SET", {"key": "a\tb", "value": "1"}), ("GET", {"key": "k"}), ("NO-OP", {}),
                           ("SCAN", {"prefix": "k"})):
            self.done(cluster, op, **fields)
        file = self.home / "past.rbt"
        self.cli(cluster, "trace", "last", "10m", "--heartbeats", "--type", "*", "-w", file)
        steps = list(STEP.finditer(self.screen(cluster, "trace", "read", file)))
        names = {step["name"] for step in steps}
        self.assertLessEqual({"Set", "Get", "NoOp", "Scan", "Reply", "RequestVote", "AppendEntries"}, names)
        write = next(step for step in steps if step["name"] == "Set")

        def selected(*words: object) -> list[re.Match[str]]:
            found = list(STEP.finditer(self.screen(cluster, "trace", *words)))
            self.assertTrue(found, words)
            return found
        for name in names:
            self.assertEqual({step["name"] for step in selected("read", file, "--type", name)}, {name})
            self.assertIn(f"{name}: ", help_text("messages", name))
        for option, column in ("--actor", "actor"), ("--node", "nodes"):
            for word in {step[column] for step in steps}:
                self.assertIn(word, {step[column] for step in selected("read", file, option, word)})
        for source in ("read", file), ("last", "10m"):
            for words in ("--request", write["request"]), ("--key", "a\tb"), ("--key", write["fields"].split()[0]):
                found = selected(*source, *words)
                self.assertEqual({step["request"] for step in found}, {write["request"]})
                self.assertEqual([step["name"] for step in found if step["name"] in ("Set", "OutcomesReady", "Reply")],
                                 ["Set", "OutcomesReady", "Reply"])
            self.assertEqual([step["name"] for step in selected(*source, "--type", "SET,no-op")], ["Set", "NoOp"])
            events = self.cli(cluster, "trace", *source, "--actor", "n1.storage", "-o", "json").stdout.splitlines()
            self.assertEqual({(event["node"], event["actor"]) for event in map(json.loads, events)}, {(1, "storage")})
        self.assertIn("Set", {step["name"] for step in selected("around", write["request"])})
        path = self.screen(cluster, "trace", "read", file, "--request", write["request"], "--view", "path")
        self.assertIn("slowest step", path)
        self.assertNotIn("Mark", self.cli(cluster, "trace", "read", file, "--type", "*Reply", "-o", "json").stdout)
        self.assertIn("did you mean Get?", self.cli(cluster, "trace", "--type", "Gte", exits=2).stderr)

    def test_a_live_trace_selects_requests_by_name(self) -> None:
        cluster = self.cluster()
        terminal = self.live(cluster, "--type", "Get,Set")
        self.done(cluster, "NO-OP")
        self.done(cluster, "SET", key="colour", value="red")
        self.assertEqual({step["name"] for step in STEP.finditer(terminal.read_until("colour"))} - {"Get"}, {"Set"})

    def test_a_busy_node_says_that_it_has_not_kept_all_requests(self) -> None:
        cluster = self.cluster()
        self.assertNotIn("missing", self.cli(cluster, "trace", "last", "10m", "--type", "Get").stderr)
        with cluster.client(1) as client:
            eventually(lambda: client.ask_all([("GET", {"key": "k" * 128, "consistency": "local"})] * 1000) and
                       "requests may be missing" in self.cli(cluster, "trace", "last", "10m", "--type", "Get").stderr,
                       "the node has skipped some requests")

    def test_a_secured_node_without_a_quorum_hides_the_keys_of_past_requests(self) -> None:
        cluster = self.enterContext(SecureCluster(2))
        cluster.done(1, "GET", key="formed")
        eventually(lambda: cluster.done(1, "SET", key="private", value="1") and
                   "Set private" in cluster.cli("trace", "last", "10m", "--type", "Set"), "n1 shows the key")
        cluster.node(2).kill()

        def hidden() -> str | None:
            text = cluster.cli("trace", "last", "10m", "--type", "Set", "--node", "1")
            return None if "private" in text else text
        self.assertIn(" Set ", eventually(hidden, "n1 hides the key", seconds=90))

    def test_a_secured_node_without_a_quorum_hides_the_names_in_its_journal(self) -> None:
        cluster = self.enterContext(SecureCluster(2))
        cluster.done(1, "GET", key="formed")

        def journal() -> str:
            return json.dumps(ask_node(cluster.node(1), cluster.key, ask="journal")["answer"])
        with cluster.client(1) as client:
            eventually(lambda: client.ask("GET", key="k", private=1, program="billing by night", pid=812) and
                       all(word in journal() for word in ("private", "billing")), journal)
        cluster.node(2).kill()
        hidden = eventually(lambda: "billing" not in (text := journal()) and text, journal, seconds=90)
        self.assertNotIn("private", hidden)
        self.assertRegex(hidden, r'"sender": "from 127\.0\.0\.1:\d+ user=\w+"')

    def test_an_idle_secured_cluster_shows_only_the_reads_of_clients(self) -> None:
        cluster = self.enterContext(SecureCluster(1))
        words = "trace", "last", "10m", "--key-file", cluster.key_file

        def unnamed_reads(*options: str) -> list[str]:
            return [step["name"] for step in STEP.finditer(self.screen(cluster, *words, *options))
                    if step["name"].startswith("ReadIndex") and not step["request"]]
        cluster.done(1, "GET", key="k")
        eventually(lambda: unnamed_reads("--type", "ReadIndex"), "the node has confirmed its keyring")
        self.assertEqual(unnamed_reads(), [])
        self.assertIn("ReadIndexReply", self.screen(cluster, *words))

    def test_an_election_of_five_nodes_fits_in_every_view(self) -> None:
        cluster = self.cluster(*CALM, size=5)
        leader = cluster.wait_until_ready()
        terminal = self.live(cluster)
        cluster.node(leader).kill()
        cluster.wait_until_ready()
        text = self.read_up_to_now(cluster, terminal, "end")
        self.assert_fits(text)
        self.assertRegex(text, r"RequestVote term=\d+\s+lastLogIndex=\d+\s+lastLogTerm=\d+\n")
        self.assertRegex(text, r"RequestVoteReply term=\d+\s+voteGranted=yes\n")
        for locale in LOCALES:
            ladder = self.screen(cluster, "trace", "last", "10m", "--view", "ladder", locale=locale)
            self.assertRegex(ladder, r"(?s) n1  n2  n3  n4  n5\n.*[<>◄►].* RequestVote term=")
            why = self.screen(cluster, "trace", "why", "leader", locale=locale)
            times = re.findall(r"^[\d:.]{12}", why, re.MULTILINE)
            self.assertGreater(len(times), 2)
            self.assertEqual(times, sorted(times))
            self.assertRegex(why, rf"(?s)n{leader} has ended.* campaigned .* leads term")
            for shown in ladder, why, self.screen(cluster, "trace", "last", "10m", "--view", "tree", locale=locale):
                self.assert_fits(shown, locale)
        self.assertIn(f"n{leader} is unreachable", self.screen(cluster, "trace", "why", "commit"))

    def test_a_traced_request_shows_its_whole_key(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        keys = ["services/payment/replicas", "services/größe/日本語/" + "x" * 15, "k " * 30 + "k", "k" * 120]
        for locale, key in zip(LOCALES * 2, keys):
            for words in ("set", key, "v" * 60), ("get", key):
                text = self.screen(cluster, *words, "--trace", locale=locale)
                self.assertLessEqual(widest(text), 80, text)
                self.assertLess(text.partition("time(ms)")[2].count("\n"), 24, text)
                self.assertIn(key, text if len(key) < 78 else text.replace("\n  ", ""))


if __name__ == "__main__":
    unittest.main()
