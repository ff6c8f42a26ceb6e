# SPDX-License-Identifier: MPL-2.0
"""Recordings of real nodes under faults: they replay exactly, also in gdb, and no data leaves the data
directory (docs/operations/replay.md).

RAFTBUS_REPLAY_SECONDS: how long the faults last (default: one of each kind). With it, nodes also idle for a minute.
"""

import itertools
import json
import os
import re
import signal
import subprocess
import time
import unittest

import msgpack

from harness.client import Client
from harness.cluster import PROGRAM, Cluster, eventually
from raft.digest_test import diverged, spoil
from harness.secure import SecureCluster

SECONDS = int(os.environ.get("RAFTBUS_REPLAY_SECONDS", "0"))


class Replay(unittest.TestCase):
    def start(self, *options, nodes=3):
        self.cluster = self.enterContext(Cluster(nodes, options))
        self.file = self.cluster.directory / "past.rbt"
        self.endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        return self.cluster.wait_until_ready()

    def cli(self, *words, exits=0, variables=(), **more):
        done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=100, check=False,
                              env={**os.environ, "RAFTBUS_ENDPOINTS": self.endpoints, **dict(variables)}, **more)
        self.assertEqual(done.returncode, exits, done.stdout[-2000:] + done.stderr)
        return done.stdout + done.stderr if exits else done.stdout

    def check_values(self, node, name="values.rbt"):
        """All four parts of what the node has written so far replay. The file may end within a piece."""
        done = subprocess.run([PROGRAM, "trace", "check", node.data / name, "-o", "json"], capture_output=True, text=True,
                              timeout=100, check=False)
        self.assertEqual(done.returncode, 3 * ("the rest cannot be read" in done.stderr), done.stderr)
        self.assertEqual([json.loads(line)["part"] for line in done.stdout.splitlines()],
                         ["raft", "storage", "state_machine", "gateway"])

    def dump(self, node):
        before = node.log.read_text().count("wrote the recording")
        node.process.send_signal(signal.SIGUSR1)
        eventually(lambda: node.log.read_text().count("wrote the recording") > before, "it dumps")

    def test_under_load_and_faults_with_a_ring_that_wraps(self):
        self.start("--recording-bytes", "256KiB", "--record-values", "256MiB" if SECONDS else "8MiB",
                   "--segment-bytes", "1MiB", "--flush-bytes", "1MiB", "--log-keep-bytes", "1MiB")
        until = time.monotonic() + SECONDS
        for turn in itertools.count():
            node = self.cluster.node(self.cluster.wait_until_ready())
            eventually(lambda: b"\xa4part\xa7gateway" in (node.data / "values.rbt").read_bytes(), "its file has begun")
            load = subprocess.Popen([PROGRAM, "-e", self.endpoints, "bench", "--in-flight", "4", "--seconds", "2"],
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            (node.kill, node.pause, node.terminate)[turn % 3]()
            self.cluster.wait_for_leader(self.cluster.others(node.number))
            if turn % 3 == 2:
                node.process.wait()
            self.check_values(node)
            self.cluster.heal()
            self.cluster.wait_until_ready()
            checked = [json.loads(line) for line in self.cli("trace", "check", "-o", "json").splitlines()]
            self.assertEqual([one["node"] for one in checked if one["judged"] > 0], [1, 2, 3])
            self.assertEqual([one["node"] for one in checked if one["part"] == "storage"], [1, 2, 3])
            for each in self.cluster.nodes.values():
                self.dump(each)
                self.cli("trace", "check", each.data / "dump-gateway.rbt")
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

    if SECONDS:
        def test_idle_nodes_keep_more_than_a_minute(self):
            leader = self.start(nodes=5)
            time.sleep(70)
            self.cli("trace", "last", "10m", "--heartbeats", "-w", self.file)
            self.assertIn("Lead term=", self.cli("trace", "read", self.file, "--node", leader))
            self.assertIn(" starts\n", self.cli("replay", self.file, "--node", leader, "-v"))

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
        self.assertIn("dump-gateway.rbt", self.cli("replay", self.file, "--node", new, "--actor", "gateway", exits=2))
        self.assertIn("--data", self.cli("replay", self.file, "--node", new, "--actor", "state_machine", exits=2))
        self.assertRegex(self.cli("replay", self.file, "--node", new, "--actor", "storage", "--break", f"SaveHardState term={term}",
                                  "--gdb", input="frame\nkill\nquit\n"), r"\(gdb\) #\d+ .*raftbus::StorageActor::on ?\(")
        self.assertFalse((self.cluster.node(new).data / "values.rbt").exists())

    def test_the_gateway_replays_from_a_ring_that_has_wrapped(self):
        """With keys, watches, sessions, leases and long values, which its pictures have to hold."""
        self.cluster = self.enterContext(SecureCluster(options=["--recording-bytes", "1MiB"]))
        self.endpoints, node = self.cluster.node(2).client, self.cluster.node(2)
        with self.cluster.client(2) as watcher, Client(node.client, key=self.cluster.add("app", "--write", "")) as app:
            watcher.done("WATCH", prefix="")
            session, lease = app.done("SESSION")["session"], app.done("LEASE", ttl_ms=60_000)["lease"]
            for turn in range(30):
                app.ask_all([("SET", {"key": f"k{i}", "value": "secret" * 3 * i, "session": session, "seq": 100 * turn + i + 1})
                             for i in range(100)] + [("SCAN", {"prefix": ""}), ("RENEW", {"lease": lease})])
                self.cluster.done(2, "LOG", limit=100)
            app.done("GET", key="colour")
            self.dump(node)
        self.assertNotIn(b"secret", (node.data / "dump.rbt").read_bytes())
        file = node.data / "dump-gateway.rbt"
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        replay = ["replay", file, "--actor", "gateway"]
        turns = self.cli(*replay, "-v")
        self.assertNotIn(" starts\n", turns)
        self.assertIn("-> n2.bus ClientReplies", turns)
        state = json.loads(self.cli(*replay, "--state"))["gateway"]
        self.assertEqual(len(state["watches"]["watches"]), 1, "it began long before the ring")
        self.assertRegex(self.cli(*replay, "--values", "--break", "ClientRequests *colour*", "--gdb", input="frame\nkill\nquit\n"),
                         r"\(gdb\) #\d+ .*raftbus::Gateway::on ?\(")
        self.assertIn("add --actor gateway", self.cli("replay", file, exits=2))

    def test_the_state_machine_replays_from_its_checkpoint_and_the_log(self):
        self.start("--segment-bytes", "1MiB", nodes=1)
        node = self.cluster.node(1)
        with self.cluster.client(1) as client:
            client.done("SET", key="old", value="v")
            flushed = client.done("SNAPSHOT", timeout_ms=19_000)["index"]
            client.done("SET", key="large", value=(large := os.urandom(100_000)))
            both = [{"key": "old", "value": "v"}, {"key": "large", "value": large}]  # in the checkpoint; in a segment
            self.assertTrue(client.done("TXN", then=[{"op": "DELETE", "key": "old"}], **{"if": both})["succeeded"])
            client.ask_all([("SET", {"key": f"k{i}", "value": "v" * 1000}) for i in range(3000)])
            client.done("DELETE", prefix="k")  # many turns
            client.done("SET", key="colour", value="red")
        self.dump(node)
        scratch = self.cluster.directory / "scratch"
        scratch.mkdir()
        replay, more = ["replay", node.data / "dump.rbt", "--actor", "state_machine"], {"TMPDIR": str(scratch)}
        self.assertRegex(self.cli(*replay, variables=more), rf"reapplied the log after entry {flushed}; [1-9][\d,]* recorded digests match")
        self.assertRegex(self.cli(*replay, "--values", "--break", "Apply *colour*", "--gdb", input="frame\nkill\nquit\n", variables=more),
                         r"\(gdb\) #\d+ .*raftbus::StateMachine::on ?\(")
        self.assertEqual(list(scratch.iterdir()), [], "no copy of the data is left")
        self.assertIn("not the data directory", self.cli(*replay, "--data", scratch, exits=2))
        self.assertTrue(self.cluster.ask(1, "SNAPSHOT", timeout_ms=19_000)["ok"], "the node has run all the while")
        self.assertIn("is flushed", self.cli(*replay, exits=2))

    def test_a_replay_names_the_entry_at_which_a_state_went_wrong(self):
        leader = self.start("--election-timeout", "1s-2s")
        wrong, sound = map(self.cluster.node, self.cluster.others(leader))
        spoil(self.cluster, wrong.number)
        eventually(lambda: diverged(self.cluster, wrong.number), "it knows that it differs")
        entry = self.cluster.ask(sound.number, "GET", key="forgotten")["revision"]
        self.cli("trace", "last", "-w", self.file)
        replay = ["replay", self.file, "--actor", "state_machine", "--data", sound.data, "--node"]
        self.assertIn("digests match", self.cli(*replay, sound.number))
        said = self.cli(*replay, wrong.number, exits=1)
        self.assertRegex(said, rf"n{wrong.number}.state_machine behaves differently from the recording:\n.*Apply .*\n +recorded: Applied index={entry} ")
        hint = re.search(r"raftbus (replay .* --gdb)", said)[1].split()
        self.assertRegex(self.cli(*hint, input="frame\nkill\nquit\n"), r"\(gdb\) #\d+ .*raftbus::StateMachine::on ?\(")

    def test_the_data_actors_replay_with_rocksdb_jobs_a_snapshot_and_an_audit(self):
        leader = self.start("--record-values", "1GiB", "--segment-bytes", "1MiB", "--flush-bytes", "1MiB",
                            "--log-keep-bytes", "1MiB", "--election-timeout", "1s-2s")
        eventually(lambda: self.cluster.ask(leader, "NO-OP", needs_version=7)["ok"], "it has formed")
        late, other = (self.cluster.node(i) for i in self.cluster.others(leader))
        late.kill()
        with self.cluster.client(leader) as client:
            client.done("SET", key="colour", value="vermilion")
            for i in range(40):
                client.done("SET", key=f"large/{i % 20}", value=os.urandom(100_000))
        for number in leader, other.number:  # either may lead next, and has to send a snapshot
            with self.cluster.client(number) as client:
                client.done("GET", key="colour", timeout_ms=19_000)
                client.done("SNAPSHOT", timeout_ms=19_000)
        self.cluster.node(leader).terminate()  # so that no memory has the entries
        self.cluster.node(leader).process.wait()
        other.kill()
        late.options = ["--audit", str(self.cluster.directory / "audit")]
        self.cluster.start()
        self.cluster.wait_until_ready()
        self.cluster.wait_until_equal()
        with self.cluster.client(late.number) as client:
            client.done("WATCH", prefix="none")
            client.done("SET", key="shade", value="dark")
            client.done("SCAN", prefix="")
            client.done("GET", key="colour")
            client.done("SNAPSHOT", timeout_ms=19_000)
        for node in self.cluster.nodes.values():
            node.terminate()
            node.process.wait()
            self.check_values(node)
        self.check_values(self.cluster.node(leader), "values.old.rbt")

        file = late.data / "values.rbt"
        self.assertEqual(file.stat().st_mode & 0o777, 0o600)
        machine = ["replay", file, "--actor", "state_machine"]
        plain = self.cli(*machine, "-v")
        self.assertLessEqual({"base.adopts", "base.install", "files.adopt", "files.read", "cursor.value", "base.write", "audit.append"},
                             set(re.findall(r"asks (\S+)", plain)))
        self.assertNotIn("vermilion", plain)
        self.assertRegex(self.cli(*machine, "-v", "--values"), r"asks base.(load|find_cached) .*vermilion")
        self.assertRegex(self.cli("replay", file, "--actor", "gateway", "--values", "--break", "ClientRequests *shade*", "--gdb",
                                  input="frame\nkill\nquit\n"), r"\(gdb\) #\d+ .*raftbus::Gateway::on ?\(")
        self.assertIn("without values", self.cli("replay", file, "--values", exits=2))

    def test_a_recording_with_values_ends_at_its_size(self):
        self.start("--record-values", "64KiB", nodes=1)
        node = self.cluster.node(1)
        self.cluster.ask(1, "SET", key="k", value="v" * 40_000)
        eventually(lambda: "values.rbt: it reached the size limit" in node.log.read_text(), "it says so")
        self.assertTrue(self.cluster.ask(1, "SET", key="k", value="v" * 40_000)["ok"])
        self.assertLess((node.data / "values.rbt").stat().st_size, 100_000)
        self.check_values(node)

    def test_a_stack_overflow_in_an_actor_leaves_a_file(self):
        self.start(nodes=1)
        node = self.cluster.node(1)
        node.kill()
        node.hooks = {"RAFTBUS_FAULT": "overflow-stack"}
        self.cluster.start()
        eventually(lambda: node.process.poll() is not None or self.cluster.status(1), "it runs")
        with self.cluster.client(1) as client:
            client.send("SET", key="k", value="overflow")
            self.assertEqual(node.process.wait(30), -signal.SIGSEGV)
        # It may have sent something in that turn: an early write shares an Apply with the entries of the start.
        handled = re.findall(r"state_machine +← \w+ +(\w+)", self.cli("trace", "read", node.data / "crash.rbt"))
        self.assertEqual(handled[-1], "Apply")
        self.cli("replay", node.data / "crash.rbt")
        self.cli("replay", node.data / "crash.rbt", "--actor", "state_machine", "--values", "--break", "Apply *overflow*")

    def test_a_signal_and_a_crash_leave_a_file(self):
        self.start(nodes=1)
        node = self.cluster.node(1)
        self.dump(node)
        node.process.send_signal(signal.SIGABRT)
        self.assertEqual(node.process.wait(30), -signal.SIGABRT)
        for name in ("dump.rbt", "crash.rbt"):
            self.assertIn("leader of term 1", self.cli("replay", node.data / name))
            self.assertIn("Lead term=1", self.cli("trace", "read", node.data / name))
            self.assertIn("storage, log to", self.cli("replay", node.data / name, "--actor", "storage"))
            self.cli("replay", node.data / name.replace(".", "-gateway."), "--actor", "gateway")
        self.cluster.start()
        self.cluster.wait_until_ready()

        head, piece, *_ = msgpack.Unpacker(open(node.data / "crash.rbt", "rb"))
        self.file.write_bytes(msgpack.packb(head) + msgpack.packb({**piece, "steps": piece["steps"][:-1]}))
        self.assertIn("checksum mismatch", self.cli("replay", self.file, exits=2))
        self.cli("trace", "check", self.file, exits=3)

    def test_a_node_that_records_nothing_says_so(self):
        self.start("--recording-bytes", "0", nodes=1)
        self.assertIn("it runs with --recording-bytes 0", self.cli("trace", "check", exits=3))


if __name__ == "__main__":
    unittest.main()
