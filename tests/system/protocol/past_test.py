# SPDX-License-Identifier: MPL-2.0
"""The past on real nodes: reads as of a revision, the verbs on it, and restores to a revision or a moment."""

import datetime
import json
import os
import subprocess
import time
import unittest
from unittest import mock

from harness.cluster import PROGRAM, Cluster
from protocol.store_test import op
from protocol.watch_test import receive_events

LARGE = bytes(range(256)) * 100


class WithCommands(unittest.TestCase):
    def cli(self, cluster, *words, exits=0):
        """What the command prints, on stdout if it succeeds and on stderr if not."""
        done = subprocess.run([PROGRAM, *map(str, words), "-e", cluster.node(1).client, "-t", "20s"],
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, exits, done)
        return done.stderr if exits else done.stdout

    def json(self, cluster, *words):
        return json.loads(self.cli(cluster, *words, "-o", "json"))


class History(WithCommands):
    def test_every_revision_can_be_read_at_every_node_also_after_a_restart(self):
        with Cluster(options=["--history", "1h"]) as cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                states = {}
                for name, fields in [("SET", dict(key="a", value=LARGE)), ("SET", dict(key="b", value=b"1")),
                                     ("INCREMENT", dict(key="b")), ("SET", dict(key="a", value=b"small")),
                                     ("DELETE", dict(prefix="")), ("SET", dict(key="b", value=LARGE))]:
                    revision = client.done(name, **fields)["revision"]
                    states[revision] = client.done("SCAN", prefix="")["items"]
                client.done("SNAPSHOT")
            cluster.kill_all()
            cluster.start()
            cluster.wait_until_ready()
            for at in cluster.numbers():
                with cluster.client(at) as client:
                    self.check_states(client, states)

    def check_states(self, client, states):
        for at, items in states.items():
            self.assertEqual(client.done("SCAN", prefix="", at=at)["items"], items)
            self.assertEqual(client.done("SCAN", prefix="", at=at, reverse=True)["items"], items[::-1])
            self.assertEqual(client.done("COUNT", prefix="", at=at)["count"], len(items))
            got = client.done("GET", key="a", at=at, consistency="local")
            self.assertEqual((got["value"], got["at"]), ({k: v for k, v, _ in items}.get(b"a"), at))
        history = client.done("HISTORY", key="b")
        self.assertEqual([(e["event"], e["value"]) for e in history["events"]],
                         [("set", LARGE), ("delete", None), ("set", b"2"), ("set", b"1")])

    def test_long_pages_and_counts_keep_their_revision_while_keys_change(self):
        with Cluster(1, options=["--history", "1h"]) as cluster, cluster.client(1) as client:
            cluster.wait_until_ready()

            def write(name, numbers, **fields):
                replies = client.ask_all((name, {"key": b"%04d" % number, **fields}) for number in numbers)
                self.assertEqual([reply for reply in replies if not reply["ok"]], [])

            write("SET", range(0, 1_600, 2), value=b"old")
            whole = client.done("SCAN", prefix="")
            write("SET", range(0, 1_600, 5), value=b"new")
            client.done("SNAPSHOT")  # The flush moves these changes into a segment.
            listed, more = [], True
            while more:
                rest = dict(start=listed[-1][0] + b"\0" if listed else b"", no_end=True, at=whole["at"])
                self.assertEqual(client.done("COUNT", **rest)["count"], 800 - len(listed))
                page = client.done("SCAN", **rest, limit=70)
                listed, more = listed + page["items"], page["more"]
                write("DELETE", range(len(listed), 1_600, 97))
            self.assertEqual(listed, whole["items"])

    def test_a_history_ends_at_its_limit_and_lets_a_watch_with_previous_values_begin_in_the_past(self):
        with Cluster(1) as cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            self.cli(cluster, "config", "set", "history", "50revisions")
            revisions = [client.done("SET", key="k", value=b"%d" % i)["revision"] for i in range(100)]
            gone = client.ask("GET", key="k", at=revisions[48])
            self.assertEqual((gone["error"], gone["first"]), ("COMPACTED", revisions[49]))
            self.assertEqual(client.done("GET", key="k", at=revisions[49])["value"], b"49")
            client.send("WATCH", key="k", prev=True, **{"from": revisions[50]})
            self.assertEqual([e["previous"]["value"] for e in receive_events(client, 50)],
                             [b"%d" % i for i in range(49, 99)])
            self.assertIn("set at revision", self.cli(cluster, "config"))
            self.cli(cluster, "config", "unset", "history")
            self.assertEqual(client.ask("GET", key="other", at=revisions[-1])["error"], "COMPACTED")

    def test_the_history_command_reads_on_after_a_reply_that_is_full(self):
        with Cluster(1, ["--history", "1h"]) as cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            revisions = [client.done("SET", key="k", value="x" * 1_000_000)["revision"] for _ in range(10)]
            changes = self.json(cluster, "history", "k", "--at", revisions[-2], "--limit", 7)
            self.assertEqual([change["revision"] for change in changes], revisions[-2:1:-1])

    def test_history_diff_and_undo(self):
        with Cluster(1, ["--history", "1h"]) as cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            keys = [b"user/%04d" % i for i in range(1000)]
            before = client.done("TXN", then=[op("SET", key=key, value=key) for key in keys])["revision"]
            mistake = self.json(cluster, "delete", "--prefix", "user/")["revision"]
            self.assertEqual([e["event"] for e in self.json(cluster, "history", "user/0007")], ["delete", "set"])
            self.assertEqual(self.json(cluster, "diff", before, "--prefix", "user/0007"),
                             [{"change": "deleted", "key": "user/0007", "before": "user/0007", "after": None}])
            self.assertEqual(self.cli(cluster, "get", "user/0007", "--at", before), "user/0007")
            self.assertEqual(self.json(cluster, "undo", mistake)["undone"], len(keys))
            self.assertEqual([item[:2] for item in client.scan_all(b"user/")], [[key, key] for key in keys])
            self.assertIn("was written again", self.cli(cluster, "undo", mistake, exits=1))
            added = self.json(cluster, "set", "new", "1")["revision"]
            self.cli(cluster, "undo", added)
            self.cli(cluster, "get", "new", exits=1)


class Verbs(WithCommands):
    def test_leases_counters_ranges_and_quotas(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            lease = self.cli(cluster, "lease", "grant", "1h").strip()
            self.assertRegex(self.cli(cluster, "set", "q/", "v", "--sequence", "--lease", lease), r"key q/\d{16}")
            self.assertEqual(self.json(cluster, "lease")[0]["keys"], 1)
            self.cli(cluster, "lease", "renew", lease)
            self.assertIn("deleted 1", self.cli(cluster, "lease", "revoke", lease))
            self.assertIn("LEASE_EXPIRED", self.cli(cluster, "lease", "keep-alive", lease, exits=1))
            self.assertEqual(self.cli(cluster, "increment", "a/n", "-3"), "-3\n")
            self.assertIn("size 3", self.cli(cluster, "append", "a/n", "0"))
            self.assertIn('was "-30"', self.cli(cluster, "set", "a/n", "1", "--prev"))
            self.assertIn("holds 1 keys", self.cli(cluster, "quota", "set", "a/", "--keys", "2"))
            self.cli(cluster, "set", "a/o", "2")
            self.assertIn("QUOTA_EXCEEDED", self.cli(cluster, "set", "a/p", "3", exits=2))
            self.assertEqual(self.cli(cluster, "scan", "--reverse", "--keys-only"), "a/o\na/n\n")
            self.assertEqual(self.cli(cluster, "count", "a/"), "2\n")
            self.assertIn("--all", self.cli(cluster, "delete", "--prefix", "", exits=2))
            self.assertIn("deleted 2", self.cli(cluster, "delete", "--all", "--batch", "1"))
            self.assertIn("watches-max", self.cli(cluster, "config", "set", "wotches-max", "1", exits=2))


class Restores(WithCommands):
    def restored(self, *words):
        with Cluster(1) as new:
            new.wait_until_ready()
            self.cli(new, "restore", *words)
            return {key: value for key, value, _ in new.ask(1, "SCAN", prefix="")["items"]}

    def test_a_backup_goes_back_in_its_history_and_on_with_an_archive(self):
        cluster = Cluster(1, ["--history", "1h"])
        archive, file = cluster.directory / "archive", cluster.directory / "backup.rbb"
        cluster.options += ["--archive", str(archive)]
        with cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            early = client.done("SET", key="a", value=LARGE)["revision"]
            client.done("TXN", then=[op("DELETE", key="a"), op("SET", key="b", value=b"1")])
            self.cli(cluster, "backup", file)
            self.cli(cluster, "backup", file.with_name("early.rbb"), "--at", early)
            later = client.done("SET", key=LARGE[:256], value=LARGE)["revision"]
            client.done("INCREMENT", key="b")
            time.sleep(0.01)
            moment = datetime.datetime.now(datetime.timezone.utc)
            time.sleep(0.01)
            last = client.done("DELETE", prefix="")["revision"]
            client.done("SNAPSHOT")  # the archive is written before the state is
            self.assertEqual(self.restored(file.with_name("early.rbb")), {b"a": LARGE})
            self.assertEqual(self.restored(file, "--at", early), {b"a": LARGE})
            self.assertEqual(self.restored(file, "--archive", archive, "--at", later), {b"b": b"1", LARGE[:256]: LARGE})
            local = moment + datetime.timedelta(hours=3)
            for text in f"{moment:%FT%T.%f}Z", f"{moment:%F %T.%f}000 UTC", f"{local:%F %T.%f}":
                with self.subTest(text), mock.patch.dict(os.environ, TZ="MSK-3"):
                    self.assertEqual(self.restored(file, "--archive", archive, "--until", text),
                                     {b"b": b"2", LARGE[:256]: LARGE})
            self.assertEqual(self.restored(file, "--archive", archive), {})
            self.check_refusals(cluster, file, archive, last)

    def check_refusals(self, cluster, file, archive, last):
        def refusal(*words):
            return self.cli(cluster, "restore", file, *words, exits=2)

        self.assertIn("--archive", refusal("--at", last))
        self.assertIn(f"ends with revision {last}", refusal("--archive", archive, "--at", last + 1))
        self.assertIn("older backup", refusal("--archive", archive, "--until", "2001-01-01 00:00:00"))
        for text in "noon", "2026-02-30 00:00:00", "26-12-25 14:02:11", "infinite-future":
            self.assertIn("not a date and time", refusal("--archive", archive, "--until", text))
        self.assertIn("does not reach", refusal("--archive", cluster.directory))
        only, = archive.glob("archive-*")
        sound = only.read_text()
        only.write_text(sound.replace("\tb\t2\t", "\tb\t3\t"))
        self.assertIn("damaged", refusal("--archive", archive))
        only.write_text(sound.replace("# incarnation ", "# incarnation 1"))
        self.assertIn("another cluster", refusal("--archive", archive))

    def test_without_a_history_no_backup_goes_back_and_leased_keys_keep_a_time(self):
        with Cluster(1) as old, Cluster(1) as new:
            old.wait_until_ready()
            new.wait_until_ready()
            lease = old.ask(1, "LEASE", ttl_ms=3_600_000)["lease"]
            revision = old.ask(1, "SET", key="k", value="v", lease=lease)["revision"]
            file = old.directory / "backup.rbb"
            self.assertIn("no history", self.cli(old, "backup", file, "--at", revision - 1, exits=2))
            self.assertFalse(file.exists())
            self.cli(old, "backup", file)
            self.assertEqual(self.json(new, "restore", file)["with_ttl"], 1)
