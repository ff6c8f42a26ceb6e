# SPDX-License-Identifier: MPL-2.0
"""Mirrors, imports and scans at their edges: revisions, lost sources, loops and limits."""

import re
import shutil
import subprocess
import unittest
import urllib.request

from harness.cluster import Cluster, eventually
from harness.commands import HOUR_MS, WithClusters

LONG_KEY = b"\xff" * 200


class Moves(WithClusters):
    def mirror(self, source: Cluster, target: Cluster, *options: str) -> subprocess.Popen[str]:
        command = self.command(target, "mirror", source.node(1).client, "--every=20ms", *options)
        mirror = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(mirror.kill)
        next(line for line in mirror.stdout if line.startswith("following"))
        return mirror

    def once(self, source: Cluster, target: Cluster, *options: str, exits: int = 0) -> str:
        return self.cli(target, "mirror", source.node(1).client, "--once", *options, exits=exits).stderr

    def test_tokens_and_sequence_keys_rise_and_the_target_keeps_its_watches(self) -> None:
        source, mirrored, imported = (self.cluster() for _ in range(3))
        for _ in range(20):
            newest = self.done(source, "SET", key="jobs/", value="old", sequence=True)["key"]
        self.cli(source, "export", self.home / "export")
        token = self.token(source)
        watcher = self.enterContext(imported.client(1))
        watcher.done("WATCH", key="watched")
        self.once(source, mirrored)
        self.cli(imported, "import", self.home / "export")
        for target in mirrored, imported:
            self.assertGreater(self.token(target), token)
            self.assertGreater(self.done(target, "SET", key="jobs/", value="new", sequence=True)["key"], newest)
        self.done(imported, "SET", key="watched", value="v")
        self.assertEqual(watcher.receive().get("key"), b"watched")

    def test_an_import_keeps_revisions_within_14_digits_and_a_repeated_one_raises_them(self) -> None:
        (self.home / "export").write_text('{"key":"k","value":"v","revision":5000}\n')
        first, second = self.cluster(), self.cluster()
        command = ["import", self.home / "export"]
        self.assertIn("can raise the cluster's revision", self.cli(first, *command, "--dry-run").stderr)
        self.assertNotIn("revision", self.cli(first, *command, "--dry-run", "--keep-revisions").stderr)
        for target in first, second:
            self.assertRegex(self.cli(target, *command).stderr, r"raised the cluster's revision from \d+ to \d{13}")
        self.assertNotIn("raised", self.cli(first, *command).stderr)
        self.assertTrue(5_000 < self.token(first) < self.token(second) < 10**14)

    def test_skipped_revisions_do_not_count_against_the_history(self) -> None:
        cluster = self.cluster("--history", "50revisions")
        old = self.done(cluster, "SET", key="k", value="old")["revision"]
        self.done(cluster, "DELETE", key="k")
        for above in 2**41, 2**42:
            self.done(cluster, "INCARNATE", above=above, skip_only=True)
        self.done(cluster, "SNAPSHOT")
        cluster.kill_all()
        cluster.start()
        cluster.wait_until_ready()
        with cluster.client(1) as client:
            self.assertEqual(client.done("GET", key="k", at=old)["value"], b"old")
            client.ask_all([("SET", {"key": "other", "value": "v"})] * 50)
            eventually(lambda: client.ask("GET", key="k", at=old).get("error") == "COMPACTED", "the limit applies")

    def test_the_log_continues_before_a_jump(self) -> None:
        cluster = self.cluster()
        for key, above in ("first-key", 2**41), ("second-key", 2**42):
            self.done(cluster, "SET", key=key, value="v")
            self.done(cluster, "INCARNATE", above=above, skip_only=True)
        for options in [], ["--all"], ["-o", "json"], ["-o", "table"]:
            shown = self.cli(cluster, "log", *options).stdout
            self.assertRegex(shown, "(?s)first-key.*gap.*second-key.*gap")
            self.assertEqual(shown.count("gap"), 2, shown)

    def test_a_mirror_stays_above_a_source_whose_revisions_jump(self) -> None:
        source, target = self.cluster(), self.cluster(size=3)
        self.mirror(source, target)
        self.done(source, "INCARNATE", above=self.token(target) + 2**41, skip_only=True)
        token = self.done(source, "SET", key="lock", value="v")["revision"]
        eventually(lambda: self.contents(target), "the key arrives")
        self.assertGreater(self.token(target), token)
        target.kill_all()
        target.start()
        target.wait_until_ready()
        self.assertGreater(self.token(target), token)
        target.wait_until_equal()

    def test_a_wiped_source_never_empties_the_target(self) -> None:
        source, target = self.cluster(), self.cluster()
        self.done(source, "SET", key="k", value="v")
        mirror = self.mirror(source, target, "--replace")
        source.kill_all()
        shutil.rmtree(source.node(1).data)
        source.start()
        next(line for line in mirror.stderr if "belongs to another cluster" in line)
        mirror.kill()
        self.assertIn("would empty the target", self.once(source, target, "--replace", exits=2))
        self.assertEqual(self.contents(target), {b"k": b"v"})

    def test_a_first_mirror_replaces_the_keys_of_a_prefix_that_the_source_lacks(self) -> None:
        source, target = self.cluster(), self.cluster()
        self.done(target, "SET", key="p/stale", value="v")
        self.once(source, target, "--replace", "--prefix=p/")
        self.assertEqual(self.contents(target), {})

    def test_an_import_refuses_a_revision_that_no_cluster_can_reach(self) -> None:
        target = self.cluster()
        self.file.write_text('{"key": "k", "value": "v", "revision": 1800000000000000000}')
        self.assertIn("cannot be raised", self.cli(target, "import", self.file, exits=2).stderr)
        self.cli(target, "import", self.file, "--keep-revisions")
        self.assertEqual(self.contents(target), {b"k": b"v"})

    def test_a_loop_of_mirrors_stops_and_disjoint_prefixes_are_no_loop(self) -> None:
        a, b, c = (self.cluster() for _ in range(3))
        mirrors = [self.mirror(*pair, "--prefix=x/") for pair in ((a, b), (b, c), (c, a))]
        mirrors.append(self.mirror(b, a, "--prefix=y/"))
        self.done(a, "SET", key="x/k", value="v")
        self.assertRegex(mirrors.pop(2).communicate(timeout=30)[1], "mirrors form a loop|another client has written")
        self.done(b, "SET", key="y/k", value="v")
        eventually(lambda: b"y/k" in self.contents(a), "the other prefix is mirrored")
        self.assertEqual([mirror.poll() for mirror in mirrors], [None] * 3)

    def test_the_plan_finds_a_loop_among_the_waiting_changes(self) -> None:
        a, b = self.cluster(), self.cluster()
        self.done(a, "SET", key="k", value="mirrored")
        self.once(a, b)
        self.done(a, "SET", key="k", value="discarded")  # This change waits in front of the one that comes from b.
        self.once(b, a, "--replace")
        revision = self.done(b, "STATUS")["applied"]
        for options in ["--dry-run"], []:
            self.assertIn("mirrors form a loop", self.once(a, b, *options, exits=2))
        self.assertEqual(self.done(b, "STATUS")["applied"], revision)
        self.once(a, b, "--replace")
        self.assertEqual(self.contents(b), {b"k": b"mirrored"})

    def test_a_revision_above_the_size_of_a_request_is_mirrored(self) -> None:
        source, target = (self.cluster("--value-bytes-max", "15MiB") for _ in range(2))
        self.done(source, "SET", key="b", value=bytes(14 << 20))
        self.once(source, target)
        self.done(source, "TXN", then=[dict(op="SET", key="a", value=bytes(3 << 20)),
                                       dict(op="APPEND", key="b", value="x")])
        self.once(source, target)
        self.assertTrue(self.contents(target) == self.contents(source))

    def test_ranges_reach_the_last_key_under_a_lowered_key_limit(self) -> None:
        source, target = self.cluster("--scan-items-max", "1"), self.cluster()
        for key in b"a", b"k" * 200, LONG_KEY:
            self.done(source, "SET", key=key, value="v")
        self.done(source, "CONFIG", name="key-bytes-max", value=48)
        self.assertEqual(len(self.cli(source, "scan", "--keys-only").stdout.splitlines()), 3)
        self.assertEqual(self.cli(source, "count", "--start", "b").stdout, "2\n")
        self.once(source, target)
        self.assertEqual(list(self.contents(target)), [b"a", b"k" * 200, LONG_KEY])
        for fields in dict(start="a"), dict(start="a", end="b", no_end=True), dict(prefix="", no_end=True):
            self.assertEqual(source.ask(1, "DELETE", **fields)["error"], "BAD_REQUEST")
        self.assertIn("deleted 2", self.cli(source, "delete", "--start", "b").stdout)

    def test_an_import_checks_its_input_against_the_limits_of_the_cluster(self) -> None:
        cluster = self.cluster("--value-bytes-max", "100")
        lines = self.home / "lines"
        lines.write_text("".join(f'{{"key": "k{n}", "value": "{"v" * (n // 2)}"}}\n' for n in range(300)))
        self.assertIn("line 203", self.cli(cluster, "import", lines, exits=2).stderr)
        self.assertEqual(self.contents(cluster), {})


class ManyKeys(WithClusters):
    """After about a thousand keys, a move learns from a view which keys expire. The keys under z/ come after those."""

    KEYS = 5_000
    once = Moves.once

    def setUp(self) -> None:
        super().setUp()
        keys = [*(f"k/{number:04}" for number in range(self.KEYS)), "z/leased", "z/permanent", "z/timed"]
        self.file.write_text("".join(f'{{"key": "{key}", "value": "v"}}\n' for key in keys))
        self.store = self.filled()
        lease = self.done(self.store, "LEASE", ttl_ms=HOUR_MS)["lease"]
        self.done(self.store, "SET", key="z/leased", value="v", lease=lease)
        self.done(self.store, "SET", key="z/timed", value="v", ttl_ms=HOUR_MS)

    def filled(self) -> Cluster:
        cluster = Cluster(1)
        cluster.node(1).options = ["--http", cluster.node(1).http]
        self.enterContext(cluster).wait_until_ready()
        cluster.wait_for_version()
        self.cli(cluster, "import", self.file)
        return cluster

    def gets(self, cluster: Cluster) -> int:
        def counts() -> list[str]:
            with urllib.request.urlopen(f"http://{cluster.node(1).http}/metrics", timeout=60) as page:
                return re.findall(r'request_duration_seconds_count\{op="GET".* (\d+)', page.read().decode())
        return sum(map(int, eventually(counts, "the node reports its GETs")))

    def test_an_import_finds_the_expiring_keys_without_a_get_for_each_key(self) -> None:
        refusal = self.cli(self.store, "import", self.file, "--dry-run", exits=2).stderr
        self.assertRegex(refusal, r'\b2  with a TTL or lease on either side: "z/leased", "z/timed"')
        self.assertLess(self.gets(self.store), self.KEYS)

    def test_a_mirror_corrects_the_lifetimes_of_equal_keys_without_a_get_for_each_key(self) -> None:
        target = self.filled()
        self.done(target, "SET", key="z/permanent", value="v", ttl_ms=HOUR_MS)
        self.once(self.store, target, "--replace")
        self.assertEqual(set(self.ttls(target)), {"z/leased", "z/timed"})
        self.assertLess(max(self.gets(self.store), self.gets(target)), self.KEYS)


if __name__ == "__main__":
    unittest.main()
