# SPDX-License-Identifier: MPL-2.0
"""A command that has done less than it was asked exits with a failure. Exit code 0 means that it did everything."""

import json
import re
import shlex
import signal
import subprocess
import unittest

from harness.cluster import PROGRAM, ROOT, eventually
from harness.commands import HOUR_MS, WithClusters

KEYS = 1_500  # One reply holds 1,000 keys.
# Each row has a command, and words of its error. All commands run against one node with KEYS keys.
REFUSED = [
    ("set k @whole.jsonl", "--literal"),
    ("set k --file missing", "No such file"),
    ("set absent v --keep-ttl", "does not exist"),
    ("append k -", "--file -"),
    ("increment host/0001", "number"),
    ("delete absent", "not found"),
    ("delete --prefix absent/", ""),
    ("get absent", "not found"),
    ("exists absent", ""),
    ("ttl absent", "not found"),
    ("history absent", "no change"),
    ("scan host/ --sort revision", "--limit"),
    ("txn false.json", ""),
    ("undo 999999", ""),
    ("diff 999999", ""),
    ("count --at 999999", "BAD_REVISION"),
    ("apply anything", "UNSUPPORTED"),
    ("query anything", "UNSUPPORTED"),
    ("lease revoke 12345", "LEASE_EXPIRED"),
    ("lock job -- false", ""),
    ("config set history 24", "24revisions"),
    ("quota set host/", ""),
    ("members remove 1", ""),
    ("elect 9", ""),
    ("keys list", "without authentication"),
    ("backup backup.rbb", "--force"),
    ("backup --verify whole.jsonl", "export"),
    ("restore backup.rbb", "already holds"),
    ("restore backup.rbb --force --keep-revisions --above 5", "cannot be used"),
    ("export whole.jsonl", "--force"),
    ("export /dev/full", "No space"),
    ("import empty.jsonl", "no keys"),
    ("import cut.jsonl", "--accept-loss"),
    ("import end.jsonl", "its first line is missing"),
    (f"import --from redis {ROOT}/tests/system/dumps/redis-7.0.rdb", "--accept-loss"),
    (f"import --from etcd {ROOT}/tests/system/dumps/etcd-3.4.json", "--accept-loss"),
    (f"import --from zookeeper {ROOT}/tests/system/dumps/zookeeper-3.8.jsonl", "--accept-loss"),
    ("mirror 127.0.0.1:1 --once", ""),
]
# These commands need a quorum.
WITHOUT_QUORUM = ["no-op", "heartbeat", "check ready", "scan", "backup backup.rbb --force",
                  "export whole.jsonl --force"]
# These commands only report, or run until they are stopped. Their own tests cover their exit codes.
OTHERS = {"node", "etcd", "demo", "sim", "bench", "shell", "menu", "page", "top", "watch", "trace", "replay",
          "debug", "log", "log-level", "status", "audit", "snapshot", "repair", "recover", "help", "cheat",
          "completion"}


class PartialWork(WithClusters):
    def run_in_home(self, cluster, line):
        words = shlex.split(line)
        command = [PROGRAM, "-e", cluster.node(1).client, "-t", "2s" if line in WITHOUT_QUORUM else "20s", *words]
        return subprocess.run(command, cwd=self.home, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=120, check=False)

    def filled(self, size=1, keys=KEYS):
        cluster = self.cluster(size=size)
        lines = (json.dumps({"key": f"host/{number:04}", "value": "up"}) + "\n" for number in range(keys))
        self.file.write_text("".join(lines))
        self.cli(cluster, "import", self.file)
        self.cli(cluster, "export", self.home / "whole.jsonl")
        self.cli(cluster, "backup", self.file, "--force")
        return cluster

    def copies(self):
        return {name: (self.home / name).read_bytes() for name in ("whole.jsonl", "backup.rbb")}

    def test_the_table_has_every_command(self):
        reference = (ROOT / "docs/reference/cli.md").read_text()
        row = r"^\| `([a-z][a-z-]*)[^`|]*(?:\\\|[^`|]*)*` \| [^|]+ \|$"
        commands = set(re.findall(row, reference, re.MULTILINE))
        self.assertGreater(len(commands), 40)
        self.assertEqual(commands - OTHERS - {line.split()[0] for line in [*dict(REFUSED), *WITHOUT_QUORUM]}, set())

    def test_each_command_fails_and_changes_nothing(self):
        cluster = self.filled()
        (self.home / "empty.jsonl").touch()
        lines = (self.home / "whole.jsonl").read_text().splitlines(keepends=True)
        (self.home / "cut.jsonl").write_text("".join(lines[:-1]))
        (self.home / "end.jsonl").write_text("".join(lines[1:]))
        (self.home / "false.json").write_text(
            '{"if": [{"key": "absent", "present": true}], "then": [{"op": "DELETE", "key": "k"}]}')
        before = self.contents(cluster), self.copies()
        for line, words in REFUSED:
            with self.subTest(line):
                done = self.run_in_home(cluster, line)
                self.assertNotEqual(done.returncode, 0, done)
                self.assertIn(words, done.stderr)
        self.assertEqual((self.contents(cluster), self.copies()), before)
        self.assertLess(self.token(cluster), 100_000, "no refused import has raised the revisions")
        self.cli(cluster, "import", self.home / "cut.jsonl", "--accept-loss")

    def test_without_a_quorum_no_copy_is_replaced(self):
        cluster = self.filled(size=2)
        cluster.node(2).kill()
        before = self.copies()
        for line in WITHOUT_QUORUM:
            with self.subTest(line):
                self.assertNotEqual(self.run_in_home(cluster, line).returncode, 0)
        self.assertEqual(self.copies(), before)
        self.assertEqual(self.run_in_home(cluster, "export whole.jsonl --force --consistency local").returncode, 0)

    def test_a_pipe_gets_every_key(self):
        cluster = self.filled()
        for words in ["scan", "host/"], ["ls"], ["get", "host/", "--prefix"], ["scan", "-o", "json"]:
            self.assertEqual(self.cli(cluster, *words).stdout.count("host/"), KEYS, words)

    def test_a_killed_export_leaves_the_earlier_one(self):
        cluster = self.filled(keys=60_000)
        before = self.copies()

        def has_part():
            return any(self.home.glob("whole.jsonl.*.part"))

        def killed_while_it_writes():
            command = self.command(cluster, "export", self.home / "whole.jsonl", "--force", "--tmp", self.home)
            with subprocess.Popen(command) as export:
                while export.poll() is None and not has_part():
                    pass
                export.send_signal(signal.SIGKILL)
            return has_part()
        eventually(killed_while_it_writes, "an export is killed before its end")
        self.assertEqual(self.copies(), before)

    def test_an_import_into_an_emptied_store_keeps_its_history(self):
        cluster = self.cluster("--history", "1h")
        self.done(cluster, "SET", key="apples", value="12")
        self.cli(cluster, "export", self.file)
        newest = self.done(cluster, "SET", key="pears", value="3")["revision"]
        self.done(cluster, "DELETE", prefix="")
        self.cli(cluster, "import", self.file)
        self.assertEqual(self.cli(cluster, "get", "pears", "--at", newest).stdout, "3")

    def test_a_move_keeps_the_expiry_of_keys_and_a_later_mirror_renews_them(self):
        source, target = self.filled(), self.cluster()
        lease = self.done(source, "LEASE", ttl_ms=HOUR_MS)["lease"]
        self.done(source, "SET", key="service", value="up", lease=lease)
        self.done(source, "SET", key="lock/job", value="me", ttl_ms=HOUR_MS)
        self.cli(target, "mirror", source.node(1).client, "--once")
        self.assertEqual(set(self.ttls(target)), {"service", "lock/job"})
        self.assertGreater(min(self.ttls(target).values()), HOUR_MS // 2)
        self.assertEqual(self.contents(target), self.contents(source))

        self.done(target, "DELETE", key="service")  # It expires there, while its lease is renewed at the source.
        command = self.command(target, "mirror", source.node(1).client)
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as mirror:
            try:
                eventually(lambda: set(self.ttls(target)) == {"service", "lock/job"}, "the key is back, with a TTL")
            finally:
                mirror.kill()


if __name__ == "__main__":
    unittest.main()
