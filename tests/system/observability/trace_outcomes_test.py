# SPDX-License-Identifier: MPL-2.0
"""Every request has a sender and an outcome in every view, and repetition hides no event."""

import collections
import json
import re
import signal
import subprocess
import unittest
from typing import Any

import zmq

from command_line.terminal_test import CTRL_C, OnTerminal, widest
from etcd_api.etcd_port import EtcdCluster, JsonClient, etcdctl
from harness.client import pack
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from harness.terminal import Terminal

ADDRESS = r"127\.0\.0\.1:\d+"
CALM = ("--election-timeout", "2s-3s")


def flat(text: str) -> str:
    return " ".join(text.split())


class Outcomes(OnTerminal):
    node: EtcdCluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(EtcdCluster(1))

    def marks(self, *words: object) -> list[dict[str, Any]]:
        lines = self.cli(self.node, "trace", "last", "10m", "--type", "Mark", "-o", "json", *words).stdout.splitlines()
        return [json.loads(line) for line in lines]

    def outcomes_of(self, address: str) -> list[str]:
        """Returns the outcome of each request of one connection, which must have exactly one."""
        requests = collections.defaultdict(list)
        for mark in self.marks():
            requests[mark["request"]].append(mark)
        own = [marks for marks in requests.values() if marks[0].get("client") == address]
        for marks in own:
            self.assertEqual(len(marks), 2, marks)
            self.assertRegex(marks[1]["text"], "^Reply " + marks[1].get("error", r"(OK|revision=\d+)"))
        return [reply.get("error", "OK") for _, reply in own]

    def test_no_other_code_ends_a_request(self) -> None:
        """A new way to answer a client must leave an outcome before it is listed here."""
        ending = re.compile(r"in_flight_?\.take\(|append_reply\(|\bClientReplies[ {]\w|responder_, nullptr\)->")
        found = collections.Counter(path.name for folder in ("actors/gateway", "etcd")
                                    for path in (ROOT / folder).rglob("*.?pp")
                                    for _ in ending.finditer(path.read_text()))
        self.assertEqual(dict(found), {
            "replies.hpp": 3, "replies.cpp": 3, "exchange.cpp": 2,  # These add the outcome.
            "watches.hpp": 1, "watches.cpp": 1,  # These follow Replies::settle(), or send events.
            "access.cpp": 1, "status.cpp": 1, "writes.cpp": 1})  # These answer no client.

    def test_every_native_reply_leaves_its_outcome(self) -> None:
        dialogue = json.loads((ROOT / "docs/protocol-vectors.json").read_text())["dialogue"]
        requests = [{"op": "GET", "key": "first"}, {"op": "WATCH", "key": "quiet", "id": "w"},
                    {"op": "KEEPALIVE", "with_progress": True}, {"op": "CANCEL", "id": "w"},
                    {"op": "SET", "key": "k", "value": "v" * 2_000_000}, {"op": "NO-OP", "needs_version": 999},
                    *({"op": step["request"]["op"], "timeout_ms": "soon"} for step in dialogue),
                    *({**step["request"], "timeout_ms": 2000} for step in dialogue
                      if step["request"]["op"] not in ("WATCH", "ADD", "CONFIG", "INCARNATE", "QUOTA", "UPDATE"))]
        messages = [[b"", pack(request)] for request in requests] + [[b"", b"\xc1"], [b"", b"a", b"b"]]
        expected = []
        with self.node.client(1) as client:
            for frames in messages:
                client.send_frames(*frames)
                reply = client.receive()
                if frames[-1].count(b"RENEW") and any(lease["ttl_ms"] == 0 for lease in reply.get("leases", [])):
                    reply["error"] = "LEASE_EXPIRED"
                expected.append("CONDITION_FAILED" if reply.get("succeeded") is False else reply.get("error", "OK"))
        address = next(mark["client"] for mark in self.marks() if mark["text"] == "Get first")
        self.assertEqual(self.outcomes_of(address), expected)

    def test_every_etcd_call_leaves_its_outcome(self) -> None:
        paths = re.findall(r'"(/v3/[\w/]+)"', (ROOT / "etcd/translator/methods.cpp").read_text())
        calls = {}
        for path in [*paths, "/v3/unknown"]:
            client = self.enterContext(JsonClient(self.node.node(1).etcd))
            client.connection.request("POST", path, '{"key": }')
            calls["%s:%d" % client.connection.sock.getsockname()] = path
            client.connection.getresponse().read()

        def untraced() -> list[str]:
            failed = {mark.get("client") for mark in self.marks("--errors")}
            return [path for address, path in calls.items() if address not in failed]
        eventually(lambda: not untraced(), lambda: f"these calls are traced: {untraced()}")

        with JsonClient(self.node.node(1).etcd) as client:
            client.put("e")
            client.ask("kv/put", key="")
            client.ask("kv/put", key="e", lease=7)
            false = [{"key": "e", "target": "VALUE", "value": "other"}]
            client.done("kv/txn", compare=false, success=[{"request_delete_range": {"key": "e"}}])
            client.done("kv/txn", compare=false, success=[{"request_range": {"key": "e"}}])
            client.put("e")
            outcomes = self.outcomes_of("%s:%d" % client.connection.sock.getsockname())
        self.assertEqual([outcome for outcome in outcomes if outcome != "OK"],
                         ["InvalidArgument", "LEASE_EXPIRED", "CONDITION_FAILED", "CONDITION_FAILED"])

    def test_the_renewal_of_an_ended_lease_is_a_failure_in_etcds_api_too(self) -> None:
        with JsonClient(self.node.node(1).etcd) as client:
            client.connection.request("POST", "/v3/lease/keepalive", '{"ID": 77}')
            address = "%s:%d" % client.connection.sock.getsockname()
            client.connection.getresponse().read()
            self.assertIn("LEASE_EXPIRED", self.outcomes_of(address))

    def test_the_filters_accept_printed_codes_methods_and_prefixes(self) -> None:
        with JsonClient(self.node.node(1).etcd) as client:
            client.ask("kv/put", key="")
            client.ask("kv/put", key="leased", lease=7)
        etcdctl(self.node.etcd_endpoints(), "del", "--prefix", "gone/")
        for name in "LEASE_EXPIRED", "/etcdserverpb.KV/Put":
            lines = self.cli(self.node, "trace", "last", "10m", "--type", name).stdout.splitlines()
            self.assertEqual({name in line for line in lines}, {True}, lines)
        self.assertIn("Delete gone/..gone0", self.cli(self.node, "trace", "last", "10m", "--key", "gone/*").stdout)

    def test_a_prefix_shows_who_writes_through_both_ports(self) -> None:
        revision = self.done(self.node, "SET", key="app/a", value="1")["revision"]
        self.done(self.node, "SET", key="apple", value="1")
        etcdctl(self.node.etcd_endpoints(), "put", "app/b", "2")
        for words in ("--prefix", "app/"), ("--key", "app/*"):
            text = flat(self.screen(self.node, "trace", "last", "10m", "--type", "Set,Txn,Reply", *words))
            self.assertRegex(text, rf"Set app/a \(1 B\) from {ADDRESS} .*Reply revision={revision} "
                                   rf".*app/b .*from {ADDRESS} via etcd")
            self.assertNotIn("apple", text)

    def test_a_client_that_reconnects_with_its_routing_id_has_its_new_address(self) -> None:
        def write_from(host: str) -> bool:
            with zmq.Context.instance().socket(zmq.REQ) as socket:
                socket.linger, socket.routing_id = 0, b"constant"
                socket.connect(self.node.node(1).client.replace("//", f"//{host}:0;"))
                socket.send(pack({"op": "SET", "key": "moved", "value": ""}))
                return bool(socket.poll(2000))
        for host in "127.0.0.2", "127.0.0.3":
            eventually(lambda: write_from(host), "the node answers")
            writes = [mark for mark in self.marks() if mark["text"].startswith("Set moved")]
            self.assertEqual(writes[-1]["client"].partition(":")[0], host)

    def test_every_view_shows_a_failure_and_its_sender(self) -> None:
        self.done(self.node, "SET", key="viewed", value="1")
        request = self.node.ask(1, "SET", key="viewed", value="22", if_value="0", trace=True)["request"]
        self.cli(self.node, "trace", "last", "10m", "--errors", "--key", "viewed", "-w", self.file)
        self.assertNotIn("viewed (1 B)", self.cli(self.node, "trace", "read", self.file).stdout)
        for view in "text", "ladder", "tree", "path", "mermaid", "shiviz", "otlp":
            words = "trace", "read", self.file, "--request", request, "--view", view
            for text in self.screen(self.node, *words), self.cli(self.node, *words).stdout:
                self.assertRegex(flat(text), r"viewed \(2 B\).* from 127\.0\.0\.1.*Reply CONDITION_FAILED", view)
        refused = self.node.ask(1, "SET", key="viewed", trace=True)["request"]
        self.assertRegex(self.cli(self.node, "trace", "why", "refused", refused).stdout, f"from {ADDRESS}: BAD_REQUEST")
        self.node.node(1).process.send_signal(signal.SIGUSR1)
        replay = [PROGRAM, "replay", self.node.node(1).data / "dump-gateway.rbt", "--actor", "gateway", "-v"]
        eventually(lambda: re.search(f"(?s)Reply BAD_REQUEST[^\n]*{refused}.*replay exactly",
                                     subprocess.run(replay, capture_output=True, text=True, check=False).stdout),
                   "the replay shows the outcome")

    def test_a_live_trace_of_errors_has_only_failed_requests_with_their_steps(self) -> None:
        terminal = self.terminal(self.node, "trace", "--errors")
        eventually(lambda: self.node.ask(1, "GET") and terminal.shows("BAD_REQUEST"), "the trace has begun")
        self.done(self.node, "SET", key="fine", value="1")
        self.node.ask(1, "SET", key="doomed", value="1", if_value="0")
        text = terminal.read_until("Reply CONDITION_FAILED")
        self.assertRegex(flat(text), "Set doomed .* Propose .* Apply ")
        self.assertNotIn("fine", text)
        self.assertLessEqual(widest(text), 80, text)

    def test_a_client_that_retries_hides_no_other_failure(self) -> None:
        with self.node.client(1) as client:
            for _ in range(30):
                client.ask("SET", key="retried")
            client.ask("GET", key="retried", consistency="lease")
        text = self.screen(self.node, "trace", "last", "10m", "--errors", "--key", "retried")
        self.assertRegex(flat(text), r"BAD_REQUEST .* 30 times .* Get retried")
        self.assertLess(text.count("\n"), 24, text)

    def test_a_busy_node_keeps_its_failures(self) -> None:
        cluster = self.cluster()
        with cluster.client(1) as client:
            for last in [], [], [("SET", {"key": "late"})]:
                client.ask_all([("GET", {"key": "k" * 128, "consistency": "local"})] * 500 + last)
        self.assertRegex(self.cli(cluster, "trace", "last", "10m", "--errors").stdout, f"Set late from {ADDRESS}")


class LostNodes(OnTerminal):
    def test_the_messages_to_a_dead_node_are_counted_and_drawn(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        dead = cluster.wait_until_ready()
        cluster.node(dead).kill()
        leader = cluster.wait_until_ready()
        ladder = self.terminal(cluster, "trace", "--node", dead, "--view", "ladder", "-n", 2,
                               "--type", "Heartbeat*")
        ladder.read_until("not traced")
        heartbeats = "trace", "--node", dead, "--type", "Heartbeat"
        text = self.terminal(cluster, *heartbeats).read_until(" times in ")
        self.assertIn(len(re.findall(f"→n{dead} +replicator +Heartbeat", text)), (1, 2), text)
        piped = self.cli(cluster, *heartbeats, "-n", 5, "-o", "json").stdout
        self.assertEqual([json.loads(line)["other"] for line in piped.splitlines()], [f"n{dead}.replicator"] * 5)
        past = self.screen(cluster, "trace", "last", "10m", "--node", dead)
        self.assertRegex(flat(past), rf"n{leader}→n{dead} replicator Heartbeat term=\d+ \| \d+ times")
        [follower] = set(cluster.nodes) - {dead, leader}
        self.assertIn(f"AppendEntriesReply from n{follower}", self.screen(cluster, "set", "k", "v", "--trace"))
        cluster.start(dead)
        self.assertRegex(flat(ladder.finish()[1]), r"\?.* Heartbeat term=.* \d+ times in")

    def test_a_frozen_node_is_shown_by_its_peers_and_a_stalled_write_by_its_steps(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        leader = cluster.wait_until_ready()
        frozen, other = cluster.others(leader)
        terminal = self.terminal(cluster, "trace", "--node", frozen)
        eventually(lambda: self.done(cluster, "NO-OP") and terminal.shows("Appended"), "the trace has begun")
        cluster.node(frozen).pause()
        terminal.read_until("fallen silent")
        terminal.read_until(f"→n{frozen}  replicator    Heartbeat")
        terminal.type(CTRL_C)
        cluster.node(other).kill()
        code, text = self.terminal(cluster, "set", "k", "v", "--trace", "-t", "3s").finish()
        self.assertNotEqual(code, 0)
        self.assertRegex(flat(text), rf"n{leader} gateway Session .*it was waiting for a (quorum|leader)")

    def test_a_write_without_a_leader_shows_its_whole_wait(self) -> None:
        cluster = self.cluster(size=2)
        cluster.node(2).kill()
        eventually(lambda: cluster.ask(1, "STATUS")["leader"] == 0, "n1 knows that it has no leader")
        text = flat(self.terminal(cluster, "set", "k", "v", "--trace", "-t", "3s").finish()[1])
        times = re.search(r" in ([\d.]+) ms .*no leader.* ([\d.]+) \+([\d.]+) n1 gateway Reply NO_LEADER", text)
        self.assertTrue(times, text)
        total, attempt, step = map(float, times.groups())
        self.assertTrue(total >= attempt >= step > 0, text)
        self.assertIn("the path shows one attempt", text)

    def test_a_write_without_a_quorum_names_the_nodes_that_have_stored_it(self) -> None:
        cluster = self.enterContext(Cluster(2, ["--election-timeout", "40s-50s"]))
        eventually(cluster.has_connected, "the nodes are connected")
        eventually(lambda: cluster.ask(1, "ELECT").get("leader") == 1, "n1 leads")
        cluster.wait_for_version()
        cluster.node(2).pause()
        for words, awaited in (("set", "k", "v"), "a quorum: only n1 stored"), (("get", "k"), "a quorum to confirm"):
            with Terminal([PROGRAM, *words, "--trace", "-t", "4s", "-e", cluster.node(1).client]) as terminal:
                self.assertIn(f"it was waiting for {awaited}", flat(terminal.finish()[1]))

    def test_a_replay_accepts_the_fields_of_every_view(self) -> None:
        cluster = self.cluster(*CALM, size=3)
        leader = cluster.wait_until_ready()
        follower = cluster.others(leader)[0]
        cluster.wait_until_equal()
        index = self.done(cluster, "SET", at=follower, key="k", value="v")["revision"]
        self.cli(cluster, "trace", "last", "-w", self.file)
        for field in f"prevLogIndex={index - 1}", f"previous={index - 1}/*", f"from n{leader} entries=[{index}]":
            with Terminal([PROGRAM, "replay", str(self.file), "--node", str(follower),
                           "--break", f"AppendEntries {field}"]) as terminal:
                self.assertRegex(terminal.finish()[1], f"stopped before .* prevLogIndex={index - 1} prevLogTerm=")


if __name__ == "__main__":
    unittest.main()
