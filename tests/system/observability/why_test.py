# SPDX-License-Identifier: MPL-2.0
"""Incidents on real nodes: `raftbus trace why` names the first cause of each (docs/operations/tracing.md)."""

import glob
import json
import os
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from observability.diagnosis_test import ask_node
from raft.digest_test import diverged, spoil
from durability.full_disk_test import FullDisks, may_mount
from harness.secure import SecureCluster
from harness.timing import about_timing

CALM = ["--allow-faults", "--election-timeout", "1s-2s"]


@about_timing
class Why(unittest.TestCase):
    """A node that a busy machine stalls would be the true first cause of an incident."""

    def start(self, cluster=None):
        """The leader, and the followers."""
        self.cluster = self.enterContext(cluster or Cluster(options=CALM))
        leader = self.cluster.wait_until_ready()
        eventually(lambda: self.cluster.ask(leader, "NO-OP", needs_version=7)["ok"], "it has formed")
        self.cluster.wait_until_equal()
        return leader, *self.cluster.others(leader)

    def run_why(self, *words):
        endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        return subprocess.run([PROGRAM, "-e", endpoints, "--key-file", getattr(self.cluster, "key_file", "none"),
                               "trace", "why", *map(str, words)], capture_output=True, text=True, timeout=60, check=False)

    def why(self, question, cause, says):
        """`says`: a pattern for the sentences, with " < " between them."""
        done = self.run_why(*question.split(), "-o", "json")
        self.assertEqual(done.returncode, int(cause == "unknown"), done.stdout + done.stderr)
        answer = json.loads(done.stdout)
        chain = " < ".join(link["text"] for link in answer["chain"])
        self.assertEqual(answer["cause"], cause, chain)
        self.assertRegex(chain, says)
        times = [link["wall_us"] for link in answer["chain"] if link["wall_us"]]
        self.assertEqual(times, sorted(times, reverse=True), answer)

    def successor(self, old):
        """Once both others follow it."""
        def agreed():
            known = {(self.cluster.status(i) or {}).get("leader") for i in self.cluster.others(old)}
            return len(known) == 1 and old not in known and known.pop()
        return eventually(agreed, f"another node than n{old} leads")

    def fault(self, node, **fault):
        ask_node(self.cluster.node(node), ask="faults", **fault)

    def test_a_start_an_operator_and_a_membership_change(self):
        leader, one, _ = self.start()
        self.why("leader", "start", f"^n{leader} leads term .: elected by .* pre-vote < n{leader} had started")
        self.cluster.ask(one, "ELECT")
        self.assertEqual(self.successor(leader), one)
        self.why("leader", "operator", f"^n{one} leads .* < n{leader} handed over to n{one} < an operator asked")
        self.why("term", "operator", f"^the cluster is in term . < n{one} campaigned")
        self.why(f"leader --node {leader}", "start", f"^n{leader} does not lead now")
        self.cluster.ask(one, "REMOVE", node=one)
        self.successor(one)
        self.why("leader", "members", f"n{one} handed over .* < n{one} (was removed|is no longer a voter)")

    def test_a_leader_that_is_killed_restarted_and_stopped_and_no_majority(self):
        leader, *_ = self.start()
        self.cluster.node(leader).kill()
        second = self.successor(leader)
        self.why("leader", "down", f"^n{second} leads .* to its leader n{leader} broke < the process of n{leader} has ended")
        self.assertRegex(self.run_why("leader").stdout, r"(?m)^\d\d:\d\d:\d\d\.\d{3} (<-|←) the connection")
        self.cluster.start(leader)
        self.cluster.wait_until_equal()
        self.why("leader", "restarted", f"broke < the process of n{leader} had ended, and was started again")
        self.cluster.node(second).terminate()
        self.cluster.node(second).process.wait()
        third = self.successor(second)
        self.why("leader", "down", f"n{second} handed over to n{third} < .* has ended.* told to stop")
        self.cluster.node(third).kill()
        self.why("leader", "down", f"^no node leads < no quorum: only 1 of 3 voters respond.* n{third} has ended")
        self.why("commit", "down", f"^no node leads .* n{third} is unreachable")
        last = 6 - second - third
        self.assertFalse(self.cluster.ask(last, "GET", key="k", timeout_ms=500)["ok"])
        self.why("refused", "down", f"^n{last} refused .*NO_LEADER.* is without a leader .* n{third} has ended")

    def test_a_paused_leader(self):
        leader, *_ = self.start()
        self.cluster.node(leader).pause()
        self.successor(leader)
        self.why("leader", "unreachable", f"its leader n{leader}.* < n{leader} does not answer now either")
        self.cluster.node(leader).resume()
        self.cluster.wait_until_equal()
        self.why("leader", "stalled", f"its leader n{leader}.* < n{leader} did not run for up to")

    def test_links_that_are_cut_one_way_and_both_ways(self):
        leader, one, other = self.start()
        self.fault(leader, deaf_to=1 << one | 1 << other)
        second = self.successor(leader)
        self.why("leader", "cut-one-way", f"n{leader} had stepped down.* and heard it, but a network fault kept their replies from n{leader}")
        self.why(f"term --node {leader}", "cut", "no message of the newer term")
        self.fault(leader, deaf_to=0)
        self.cluster.wait_until_equal()
        for node in self.cluster.others(second):
            self.fault(node, deaf_to=1 << second)
        self.successor(second)
        self.why("leader", "cut", f"n{second} kept running, but a network fault blocked its messages")
        self.cluster.node(second).kill()
        self.why("leader", "unknown", f"n{second} has no journal for that time")
        self.why(f"refused --node {second}", "unknown", "did not return its journal")
        self.cluster.start(second)
        eventually(lambda: self.cluster.status(second), "it answers")
        self.why("leader", "unknown", f"n{second} has no journal for that time")

    def test_a_dead_follower_does_not_hide_a_cut(self):
        leader, one, other = self.start()
        self.cluster.node(one).kill()
        self.why("commit", "none", f"no entry has waited .* n{one} is unreachable: the process of n{one} has ended")
        self.fault(leader, deaf_to=1 << other)
        eventually(lambda: self.cluster.status(leader)["role"] != "leader", "it steps down")
        eventually(lambda: self.cluster.status(other)["leader"] == 0, "the other one notices")
        self.why("leader", "cut-one-way", f"^no node leads .* n{one} has ended.* kept their replies from n{leader}")

    def test_a_slow_disk_a_slow_follower_and_a_hung_disk(self):
        leader, one, other = self.start()
        self.why("commit", "none", "no entry has waited")
        self.fault(one, sync_us=1_500_000)
        request = self.cluster.ask(one, "SET", key="k", value="v", trace=True)["request"]
        self.why(f"slow {request}", "slow-disk", f"^{request} for k from [0-9.:]+ took .* SET.* < a sync of the disk of n{one} took")
        short = "{0}-{2}".format(*request.split("-"))
        self.why(f"slow {short}", "slow-disk", f"^{request} for k from [0-9.:]+ took")
        self.fault(one, sync_us=0)

        self.fault(leader, sync_us=4_000_000)
        self.cluster.ask(one, "NO-OP")
        second = self.successor(leader)
        self.why("leader", "disk-hangs", f"n{leader} handed over to n{second} < the disk of n{leader} did not answer")

        self.cluster.node(leader).kill()
        last = 6 - leader - second
        self.fault(last, sync_us=10_000_000)
        self.assertEqual(self.cluster.ask(second, "NO-OP", timeout_ms=500)["error"], "TIMEOUT")
        self.why(f"commit --node {last}", "disk-hangs", f"stays at .* < n{last} has acknowledged .* has not finished a write")
        self.assertRegex(self.run_why("commit").stdout, f"n{leader} has ended")
        self.assertRegex(self.run_why("refused").stdout, f"(?s)TIMEOUT.* 2 of 3 voters were delayed.* disk of n{last}")

    def test_a_snapshot_in_the_way(self):
        leader, one, other = self.start(Cluster(options=[*CALM, "--snapshot-rate", "1MiB", "--segment-bytes", "1MiB"]))
        self.cluster.node(one).kill()
        with self.cluster.client(leader) as client:
            for i in range(100):
                client.done("SET", key=str(i), value=os.urandom(500_000))
            client.done("SNAPSHOT", timeout_ms=19_000)
        self.cluster.start(one)
        eventually(lambda: "sending a snapshot" in self.cluster.node(leader).log_tail(), "the snapshot begins")
        self.cluster.node(other).kill()
        self.cluster.ask(leader, "NO-OP", timeout_ms=100)
        self.why(f"commit --node {one}", "snapshot", f"stays at .* n{leader} sent it a snapshot, which it has not installed")

    def test_a_full_disk(self):
        if not may_mount():
            self.skipTest("this user may not mount")
        disks = self.enterContext(FullDisks(1))
        self.cluster = disks.cluster
        self.cluster.wait_until_ready()
        eventually(lambda: disks.fill() or self.cluster.ask(1, "SET", key=os.urandom(8), value=os.urandom(60_000)).get("error") == "NO_SPACE",
                   "the disk is full")
        self.why("refused", "disk-full", "NO_SPACE.* < the disk of n1 had no space")

    def test_a_priority(self):
        # n3 must answer within two heartbeats, each time for ten election timeouts, also on a busy machine.
        cluster = Cluster(options=["--election-timeout", "700ms-800ms", "--heartbeat", "300ms", "--found-with-quorum"])
        cluster.node(3).options = ["--priority", "5"]
        self.cluster = cluster
        self.addCleanup(cluster.close)
        cluster.start(1, 2)
        cluster.wait_for_leader()
        cluster.start(3)
        eventually(lambda: cluster.leader() == 3, "n3 leads", 4 * PATIENCE)
        self.why("leader", "priority", "handed over to n3 < n3 has a higher --priority")

    def test_a_lease(self):
        leader, *_ = self.start(Cluster(options=[*CALM, "--lease-duration", "500ms"]))
        self.cluster.node(leader).kill()
        self.successor(leader)
        self.why("leader", "down", f"waited for the end of a lease .* n{leader} has ended")
        self.assertRegex(self.run_why("leader").stdout, r"(?m)^\d\d:.* waited .*\n\d\d:.* its leader")

    def test_a_diverged_state_an_overload_and_what_is_not_known(self):
        leader, one, other = self.start(Cluster(options=[*CALM, "--requests-max", "50"]))
        self.why("slow n1-1-1", "unknown", "no journal records that n1-1-1 took")
        spoil(self.cluster, one)
        eventually(lambda: diverged(self.cluster, one), "it knows that it differs")
        self.assertFalse(self.cluster.ask(one, "GET", key="k")["ok"])
        self.why(f"refused --node {one}", "state-wrong", f"BUSY.* < n{one} says: the state of this node differs")
        self.fault(other, sync_us=1_000_000)
        with self.cluster.client(other) as client:
            for _ in range(60):
                client.send("NO-OP")
            for _ in range(60):
                client.receive()
        self.why(f"refused --node {other}", "busy", "BUSY: .*50")
        for words, says in (["slwo", "n1-1"], "did you mean slow"), (["term", "n1-1-1"], "takes no request"), \
                           (["slow", "x"], "is not a request"), (["leader", "--node", "9"], "is not a member"):
            done = self.run_why(*words)
            self.assertEqual(done.returncode, 2)
            self.assertIn(says, done.stderr)

    def test_a_revoked_key_and_a_clock_that_jumps(self):
        cluster = SecureCluster(1)
        offset = cluster.directory / "offset"
        offset.write_text("+0")
        cluster.node(1).environment = {"LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME_CACHE_DURATION": "1",
                                       "FAKETIME_TIMESTAMP_FILE": str(offset), "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        self.start(cluster)
        revoked, brief = cluster.add("gone", "--read", "k"), cluster.add("brief", "--read", "k", "--expires", "1d")
        cluster.cli("keys", "revoke", "gone")
        with cluster.client(1, revoked) as client:
            self.assertEqual(client.ask("GET", key="k")["error"], "UNAUTHORIZED")
        self.why("refused", "key", "UNAUTHORIZED: the credential of gone was revoked")
        with cluster.client(1, brief) as client:
            client.done("GET", key="k")
            offset.write_text("+2d")
            cluster.node(1).wait_for_line("the wall clock jumped forward")
            self.assertEqual(client.ask("GET", key="k")["error"], "UNAUTHORIZED")
        self.why("refused", "clock", "expired.* < credentials expire by the clock of n1, where the wall clock jumped forward")


if __name__ == "__main__":
    unittest.main()
