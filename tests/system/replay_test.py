# SPDX-License-Identifier: MPL-2.0
"""Recordings of real nodes under faults: they replay exactly, also in gdb, and hold no data (docs/replay.md).

RAFTBUS_REPLAY_SECONDS: how long the faults last (default: one of each kind).
"""

import itertools
import json
import os
import signal
import subprocess
import time
import unittest

import msgpack

from cluster import PROGRAM, Cluster, eventually


class Replay(unittest.TestCase):
    def start(self, *options, nodes=3):
        self.cluster = self.enterContext(Cluster(nodes, options))
        self.file = self.cluster.directory / "past.rbt"
        self.endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        return self.cluster.wait_until_ready()

    def cli(self, *words, exits=0, **more):
        done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=100, check=False,
                              env={**os.environ, "RAFTBUS_ENDPOINTS": self.endpoints}, **more)
        self.assertEqual(done.returncode, exits, done.stdout[-2000:] + done.stderr)
        return done.stdout + done.stderr if exits else done.stdout

    def test_under_load_and_faults_with_a_ring_that_wraps(self):
        self.start("--recording-bytes", "256KiB", "--segment-bytes", "1MiB", "--flush-bytes", "1MiB", "--log-keep-bytes", "1MiB")
        until = time.monotonic() + int(os.environ.get("RAFTBUS_REPLAY_SECONDS", "0"))
        for turn in itertools.count():
            node = self.cluster.node(self.cluster.wait_until_ready())
            load = subprocess.Popen([PROGRAM, "-e", self.endpoints, "bench", "--in-flight", "4", "--seconds", "2"],
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            (node.kill, node.pause, node.terminate)[turn % 3]()
            self.cluster.wait_for_leader(self.cluster.others(node.number))
            if turn % 3 == 2:
                node.process.wait()
            self.cluster.heal()
            self.cluster.wait_until_ready()
            checked = [json.loads(line) for line in self.cli("trace", "check", "-o", "json").splitlines()]
            self.assertEqual([one["node"] for one in checked if one["judged"] > 0], [1, 2, 3])
            load.wait()
            if turn >= 2 and time.monotonic() > until:
                break
        leader = self.cluster.wait_until_ready()
        with self.cluster.client(leader) as client:
            for _ in range(600):
                client.ask("NO-OP")
        self.cli("trace", "last", "-w", self.file)
        turns = self.cli("replay", self.file, "--node", leader, "-v")
        self.assertNotIn(" starts\n", turns, "the ring has wrapped, so it begins with a later picture")
        self.assertIn("turns replay exactly", turns)

    def test_from_an_election_to_a_breakpoint(self):
        old = self.start("--election-timeout", "1s-2s")
        self.cluster.ask(old, "SET", key="secret key", value="secret value" * 200)
        self.cluster.node(old).kill()
        new = self.cluster.wait_for_leader()
        term = self.cluster.status(new)["term"]
        self.cli("trace", "last", "-w", self.file)
        self.assertNotIn(b"secret", self.file.read_bytes())
        replay = ["replay", self.file, "--node", new, "--actor", "replicator"]
        stopped = json.loads(self.cli(*replay, "--break", f"Lead term={term}", "-o", "json"))
        self.assertRegex(stopped["next"], f"<- n{new}.election Lead term={term}$")
        self.assertRegex(stopped["replicator"], f"^follows, fence {term}")
        self.assertLess(json.loads(self.cli(*replay, "--until", stopped["next"].split()[0], "-o", "json"))["turns"],
                        json.loads(self.cli(*replay, "-o", "json"))["turns"])
        for state in (json.loads(self.cli(*replay, "--state")), json.loads(self.cli("top", "--state", "--node", new))[f"n{new}"]):
            self.assertEqual((state["replicator"]["fence"], state["replicator"]["role"][0]), (term, 1))
        self.assertRegex(self.cli(*replay, "--break", f"Lead term={term}", "--gdb", input="frame\nkill\nquit\n"),
                         r"\(gdb\) #\d+ .*raftbus::Replicator::on \(\)\s+at \S*replicator.cpp")
        for words, exits, says in ((["--break", "term=99"], 1, "no turn matches"), (["--until", "25:00:00"], 2, "not a time of day"),
                                   (["--gdb"], 2, "needs --break")):
            self.assertIn(says, self.cli(*replay, *words, exits=exits))
        self.assertIn("choose one", self.cli("replay", self.file, exits=2))
        self.assertIn("has no recording", self.cli("replay", self.file, "--node", old, exits=2))
        self.assertIn("is not recorded", self.cli("replay", self.file, "--actor", "gateway", exits=2))

    def test_a_signal_and_a_crash_leave_a_file(self):
        self.start(nodes=1)
        node = self.cluster.node(1)
        node.process.send_signal(signal.SIGUSR1)
        eventually(lambda: "wrote the recent past" in node.log.read_text(), "it dumps")
        node.process.send_signal(signal.SIGABRT)
        self.assertEqual(node.process.wait(30), -signal.SIGABRT)
        for name in ("dump.rbt", "crash.rbt"):
            self.assertIn("leader of term 1", self.cli("replay", node.data / name))
            self.assertIn("Lead term=1", self.cli("trace", "read", node.data / name))
        self.cluster.start()
        self.cluster.wait_until_ready()

        head, piece, *_ = msgpack.Unpacker(open(node.data / "crash.rbt", "rb"))
        self.file.write_bytes(msgpack.packb(head) + msgpack.packb({**piece, "steps": piece["steps"][:-1]}))
        self.assertIn("wrong checksum", self.cli("replay", self.file, exits=2))
        self.cli("trace", "check", self.file, exits=3)

    def test_a_node_that_records_nothing_says_so(self):
        self.start("--recording-bytes", "0", nodes=1)
        self.assertIn("it runs with --recording-bytes 0", self.cli("trace", "check", exits=3))


if __name__ == "__main__":
    unittest.main()
