# SPDX-License-Identifier: MPL-2.0
"""The commands that users of etcdctl and redis-cli type, and scripts that start before the cluster."""

import json
import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster
from harness.commands import WithClusters
from harness.terminal import Terminal


class Habits(WithClusters):
    def test_commands_on_keys(self) -> None:
        cluster = self.cluster()
        for key in "a/1", "a/2", "b", "c":
            self.cli(cluster, "put", key, "v")
        self.assertEqual(self.cli(cluster, "ls", "a/").stdout, "a/1\na/2\n")
        self.assertEqual(self.cli(cluster, "LS", "--keys-only", "b").stdout, "b\n")
        for typed in "scan --prefix a/", "scan --prefix=a/", "get a/ --prefix", "get --prefix a/":
            self.assertEqual(self.cli(cluster, *typed.split()).stdout, "a/1\tv\na/2\tv\n", typed)
        self.assertEqual(self.cli(cluster, "count", "--prefix", "a/").stdout, "2\n")
        self.assertIn("a/1", self.cli(cluster, "watch", "a/", "--prefix", "--from", 1, "-n", 1).stdout)
        self.assertEqual(self.cli(cluster, "exists", "b").stdout, "1\n")
        self.cli(cluster, "rm", "b")
        self.assertEqual(self.cli(cluster, "exists", "b", exits=1).stdout, "0\n")
        self.cli(cluster, "del", "", "--prefix", exits=2)
        erased = subprocess.run(self.command(cluster, "txn"), input='[{"op": "delete", "prefix": ""}]',
                                capture_output=True, text=True, check=False)
        self.assertIn("an empty prefix would delete every key", erased.stderr)
        self.cli(cluster, "del", "a/", "--prefix")
        self.assertEqual(self.contents(cluster), {b"c": b"v"})

    def test_scan_lists_one_level(self) -> None:
        cluster = self.cluster("--scan-items-max", 2, "--history", "1h")
        keys = ["a", "a/", "a//x", "a/1", *(f"a/b/{i}" for i in range(7)), "a/b0", "a/c/d/e", "b/1", "c"]
        revision = max(self.done(cluster, "SET", key=key, value="v")["revision"] for key in keys)

        def level(*words: object) -> list[str]:
            return self.cli(cluster, "scan", "--one-level", *words).stdout.split()

        for prefix in "", "a", "a/", "a/b", "a/b/", "a/c/", "none/":
            names = {prefix + "".join(key[len(prefix):].partition("/")[:2]) for key in keys if key.startswith(prefix)}
            self.assertEqual(level(prefix), sorted(names), prefix)
        self.assertEqual(level("--limit", 3), ["a", "a/", "b/"])
        self.assertEqual(json.loads("".join(level("-o", "json")))[2:],
                         [{"key": "b/", "revision": None}, {"key": "c", "revision": revision}])
        self.cli(cluster, "delete", "b/1")
        self.assertEqual((level("b"), level("b", "--at", revision)), ([], ["b/"]))
        self.assertIn("--reverse", self.cli(cluster, "scan", "--one-level", "--reverse", exits=2).stderr)

    def test_arguments_that_look_like_aliases_are_unchanged(self) -> None:
        cluster = self.cluster()
        for words in ["set", "put", "ls"], ["put", "--", "--prefix", "list"]:
            subprocess.run([*self.command(cluster), *words], check=True, capture_output=True)
        self.assertEqual(subprocess.check_output([*self.command(cluster), "get", "--", "--prefix"]), b"list")
        self.assertEqual(self.contents(cluster), {b"put": b"ls", b"--prefix": b"list"})

    def test_commands_on_the_cluster(self) -> None:
        cluster = self.cluster()
        for typed, meant in (("version", "--version"), ("members list", "members"),
                             ("member -o json list", "members -o json"),
                             ("health", "check ready"), ("endpoint health", "check ready")):
            self.assertEqual(self.cli(cluster, *typed.split()).stdout, self.cli(cluster, *meant.split()).stdout)
        self.assertIn("leader n1", self.cli(cluster, "ping").stdout)
        self.cli(cluster, "snapshot", "save", self.file)
        self.cli(cluster, "snapshot", "status", self.file)
        for typed, advice in (("snapshot restore f", "raftbus restore"), ("SETNX k v", "--if-absent"),
                              ("keys *", "raftbus scan")):
            self.assertIn(advice, self.cli(cluster, *typed.split(), exits=2).stderr)
        self.assertIn("Usage: raftbus set", subprocess.check_output([PROGRAM, "help", "put"], text=True))
        address = cluster.node(1).client.replace("tcp://", "http://")
        for endpoint in address, address + "/":
            subprocess.run([PROGRAM, "no-op", f"--endpoints={endpoint}"], check=True, capture_output=True)

    def test_a_script_ends_at_a_line_that_no_request_could_hold(self) -> None:
        cluster = self.cluster()
        for verb in "shell", "menu":
            done = subprocess.run(self.command(cluster, verb), input="a" * (65 << 20) + "\nset k v\n",
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn("longer than 64 MiB", done.stderr[-1000:])
        self.assertEqual(self.contents(cluster), {})

    def test_mistakes_get_specific_advice(self) -> None:
        cluster = self.cluster()
        for typed, advice in (("quota set x/ --keys 0", "means no limit"),
                              ("set k v --ttl 100000d", "at most 31 years"),
                              ("set b 2 EX 10", "--ttl"), ("set b 2 nx", "--if-absent"),
                              ("config set histroy 1h", 'Did you mean "history"?')):
            with self.subTest(typed):
                self.assertIn(advice, self.cli(cluster, *typed.split(), exits=2).stderr)
        for verb in "scan", "count":
            self.assertIn('is a prefix, not a pattern; try "r/"', self.cli(cluster, verb, "r/*").stderr)
        self.cli(cluster, "set", "r/*", "v")
        self.assertEqual(self.cli(cluster, "scan", "r/*").stderr + self.cli(cluster, "scan", "s/").stderr, "")

    def test_undo_warns_when_it_restores_a_key_that_expires(self) -> None:
        cluster = self.cluster("--history", "1h")
        for key, options, warns in ("plain", [], False), ("lock/job", ["--ttl", "1h"], True):
            self.cli(cluster, "set", key, "v", *options)
            deleted = self.done(cluster, "DELETE", key=key)["revision"]
            self.assertEqual(f'warning: restored key "{key}"' in self.cli(cluster, "undo", deleted).stderr, warns)

    def test_wait_ready_outlasts_the_start_of_the_cluster(self) -> None:
        cluster = Cluster(3)
        self.addCleanup(cluster.close)
        self.assertIn("did not become ready", self.cli(cluster, "get", "k", "--wait-ready", "200ms", exits=3).stderr)
        lease, health, cancelled = (self.enterContext(Terminal(self.command(cluster, *words, "--wait-ready", "1m")))
                                    for words in (["lease", "grant", "1m", "-o", "json"], ["health"], ["status"]))
        for waiting in lease, health, cancelled:
            waiting.read_until("for the cluster to become ready")
        cancelled.type("\x03")
        self.assertEqual(cancelled.finish()[0], 130)
        cluster.start()
        code, text = lease.finish()
        self.assertEqual(code, 0, text)
        self.assertEqual(json.loads(text)["ttl_ms"], 60_000)
        self.assertEqual(health.finish(), (0, "\nOK: 3 of 3 ready\n"))


if __name__ == "__main__":
    unittest.main()
