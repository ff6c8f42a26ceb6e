# SPDX-License-Identifier: MPL-2.0
"""A restore brings back the whole state, or fails before it writes."""

import itertools
import json
import shutil
import stat
import subprocess
import time
import unittest

from harness.cluster import Cluster, eventually
from harness.commands import HOUR_MS, WithClusters, refusal_without_quorum
from harness.secure import SecureCluster

SHORT_REVISION_END = 10**14  # Lua's JSON encoder rounds longer numbers.
YEAR_US = 365 * 24 * 3_600 * 10**6


class Restores(WithClusters):
    def limits(self, cluster: Cluster) -> tuple[list[dict], dict[str, int]]:
        settings = self.done(cluster, "STATUS")["settings"]
        return (self.done(cluster, "QUOTAS")["quotas"],
                {one["name"]: one["value"] for one in settings if one["source"] == "cluster"})

    def test_leases_quotas_and_settings_come_back_also_when_repeated(self) -> None:
        old, new = self.cluster(), self.cluster()
        shared, _, longest = (self.done(old, "LEASE", ttl_ms=ttl)["lease"] for ttl in (HOUR_MS, HOUR_MS, 2**53 - 1))
        for key, lease in ("a/1", shared), ("a/2", shared), ("b", longest):
            self.done(old, "SET", key=key, value="v", lease=lease)
        self.done(old, "RENEW", lease=longest)
        self.done(old, "CONFIG", name="value-bytes-max", value=4 << 20)
        self.done(old, "SET", key="large", value=bytes(2 << 20))
        self.done(old, "CONFIG", name="value-bytes-max", value=100)  # both limits are below what is stored
        self.done(old, "QUOTA", prefix="a/", keys_max=1)
        self.cli(old, "backup", self.file)
        for options in [], ["--force"]:
            self.cli(new, "restore", self.file, *options)
            for part in self.contents, self.leases, self.limits:
                self.assertEqual(part(new), part(old))
            self.assertLessEqual(self.ttls(new)["a/1"], HOUR_MS)
        self.assertEqual(self.done(new, "REVOKE", lease=shared)["deleted"], 2)

    def test_an_ephemeral_key_gets_a_time_to_live_and_parts_can_be_left_out(self) -> None:
        old, new = self.cluster(), self.cluster()
        session = self.done(old, "SESSION", ttl_ms=HOUR_MS)["session"]
        self.done(old, "SET", key="ephemeral", value="v", ephemeral=True, session=session, seq=1)
        self.done(old, "SET", key="leased", value="v", lease=self.done(old, "LEASE", ttl_ms=HOUR_MS)["lease"])
        self.done(old, "QUOTA", prefix="a/", keys_max=1)
        self.cli(old, "backup", self.file)
        self.cli(new, "restore", self.file, "--without", "leases,quotas")
        self.assertEqual((set(self.ttls(new)), self.leases(new), self.limits(new)),
                         ({"ephemeral", "leased"}, {}, ([], {})))
        self.cli(new, "restore", self.file, "--force")
        self.assertEqual(set(self.leases(new)), set(self.leases(old)) - {session})

    def test_a_limit_or_quota_of_the_cluster_refuses_it_before_any_write(self) -> None:
        old, new = self.cluster("--value-bytes-max", "2MiB"), self.cluster()
        for key, value in ("a", b""), ("b", b""), ("m", bytes(2 << 20)):
            self.done(old, "SET", key=key, value=value)
        self.cli(old, "backup", self.file)
        self.assertIn("config set value-bytes-max 2097152", self.cli(new, "restore", self.file, exits=2).stderr)
        self.done(new, "CONFIG", name="value-bytes-max", value=2 << 20)
        self.done(new, "QUOTA", prefix="", keys_max=2)
        self.assertIn("allows 2 keys, but the restore needs 3", self.cli(new, "restore", self.file, exits=2).stderr)
        self.assertEqual(self.contents(new), {})
        self.done(new, "QUOTA", prefix="", keys_max=3)
        self.cli(new, "restore", self.file)
        self.cli(new, "restore", self.file, "--force")

    def test_a_key_that_shrinks_makes_room_in_a_quota_for_a_later_one(self) -> None:
        old, new = self.cluster(), self.cluster()
        self.done(old, "SET", key="a", value="")
        self.done(old, "SET", key="b", value="x" * 90)
        self.cli(old, "backup", self.file)
        self.done(new, "SET", key="a", value="x" * 90)
        self.done(new, "QUOTA", prefix="", bytes_max=100)
        self.cli(new, "restore", self.file, "--force")
        self.assertEqual(self.contents(new), self.contents(old))

    def test_keys_share_transactions_but_contenders_for_a_lock_do_not(self) -> None:
        old, new = self.cluster(), self.cluster()
        lease = self.done(old, "LEASE", ttl_ms=HOUR_MS)["lease"]
        lifetimes: list[dict[str, int]] = [{}, {"ttl_ms": HOUR_MS}]
        self.done(old, "TXN", then=[dict(op="SET", key=f"k/{number:03}", value=f"{number}", **lifetimes[number % 2])
                                    for number in range(300)])
        for contender in "mutex/1", "mutex/2":
            self.done(old, "SET", key=contender, value="", lease=lease)
        self.cli(old, "backup", self.file)
        for options, transactions in ([], 3), (["--force", "--window", "50"], 6):
            restored = json.loads(self.cli(new, "restore", self.file, "-o", "json", *options).stdout)
            self.assertEqual((restored["written"], restored["with_ttl"], restored["keys"]), (302, 152, 302))
            self.assertEqual((self.contents(new), self.leases(new), set(self.ttls(new))),
                             (self.contents(old), self.leases(old), set(self.ttls(old))))
            revisions = {revision for _, _, revision in self.done(new, "SCAN", prefix="")["items"]}
            self.assertEqual(len(revisions), transactions + 2)
            self.done(new, "DELETE", prefix="mutex/")  # A restore never overwrites a held lock.

    def test_revisions_that_cannot_be_raised_stop_it_unless_they_are_kept(self) -> None:
        old, new = self.cluster(), self.cluster()
        self.done(old, "SET", key="k", value="v")
        self.cli(old, "backup", self.file)
        self.done(new, "INCARNATE", above=2**52 - 1)
        self.assertIn("nothing was written", self.cli(new, "restore", self.file, "--above", 5, exits=2).stderr)
        self.assertIn("--keep-revisions", self.cli(new, "restore", self.file, exits=2).stderr)
        self.cli(new, "restore", self.file, "--keep-revisions")
        self.assertEqual(self.contents(new), {b"k": b"v"})

    def test_options_without_an_effect_and_a_revision_out_of_range_are_named(self) -> None:
        source, target = self.cluster(), self.cluster()
        self.cli(source, "backup", self.file)
        self.assertIn("check --above", self.cli(target, "restore", self.file, "--above", 2**53, exits=2).stderr)
        self.assertIn("cannot be used with --above",
                      self.cli(target, "restore", self.file, "--above", 5, "--keep-revisions", exits=2).stderr)

    def test_a_past_revision_has_the_times_and_leases_of_then(self) -> None:
        old, new = self.cluster("--history", "1h"), self.cluster()
        lease = self.done(old, "LEASE", ttl_ms=HOUR_MS)["lease"]
        self.done(old, "SET", key="leased", value="v", lease=lease)
        at = self.done(old, "SET", key="brief", value="v", ttl_ms=1200)["revision"]
        self.done(old, "REVOKE", lease=lease)
        self.done(old, "LEASE", ttl_ms=HOUR_MS)
        eventually(lambda: not self.contents(old), "the key expires")
        self.cli(old, "backup", self.file, "--at", at)
        lines = map(json.loads, self.cli(old, "export", "--backup", self.file).stdout.splitlines())
        self.assertEqual(next(lines)["ttl_ms"], 1200)
        self.assertIn("quotas and settings are those of", self.cli(new, "restore", self.file).stderr)
        self.assertEqual(self.leases(new), {lease: (HOUR_MS, 1)})

    def test_a_lease_keeps_its_owner_and_only_an_admin_chooses_its_id(self) -> None:
        old, new = (self.enterContext(SecureCluster(1)) for _ in range(2))
        new.add("other", "--write", "b/")
        keys = [cluster.add("app", "--write", "a/") for cluster in (old, new)]
        with old.client(1, keys[0]) as app:
            lease = app.done("LEASE", ttl_ms=HOUR_MS)["lease"]
            self.assertEqual(app.ask("LEASE", lease=7, ttl_ms=9, left_ms=9).get("error"), "UNAUTHORIZED")
        old.cli("backup", self.file)
        new.cli("restore", self.file)
        with new.client(1, keys[1]) as app:
            self.assertEqual(app.done("RENEW", lease=lease)["ttl_ms"], HOUR_MS)

    def test_tokens_rise_through_repeated_restores_recoveries_and_second_generations(self) -> None:
        clusters = [self.cluster() for _ in range(4)]
        self.cli(clusters[0], "backup", self.file)
        second = self.home / "second.rbb"
        for _ in range(2):
            self.cli(clusters[1], "restore", self.file)
        self.cli(clusters[1], "backup", second)
        tokens = [self.token(clusters[1])]
        for cluster, file in (clusters[2], second), (clusters[3], second), (clusters[0], self.file):
            self.cli(cluster, "restore", file)
            tokens.append(self.token(cluster))
        self.stop(clusters[0])
        subprocess.run([self.command(clusters[0])[0], "recover", clusters[0].node(1).data, "--yes"],
                       check=True, capture_output=True)
        clusters[0].start()
        clusters[0].wait_until_ready()
        tokens.append(self.token(clusters[0]))
        self.cli(clusters[1], "restore", self.file)
        tokens.append(self.token(clusters[1]))
        self.assertEqual(tokens, sorted(tokens))
        self.assertLess(tokens[-1], SHORT_REVISION_END)

    def cluster_formed_earlier(self, years: float) -> Cluster:
        cluster = self.cluster()
        self.done(cluster, "INCARNATE", skip_only=True, above=1_000, epoch=self.epoch(cluster) - int(years * YEAR_US))
        return cluster

    def epoch(self, cluster: Cluster) -> int | None:
        return self.done(cluster, "STATUS").get("epoch")

    def test_restores_and_mirrors_inherit_the_epoch_of_an_older_cluster(self) -> None:
        old, restored, again, mirrored = self.cluster_formed_earlier(1), self.cluster(), self.cluster(), self.cluster()
        self.done(old, "SET", key="k", value="v")
        self.cli(old, "backup", self.file)
        self.cli(restored, "restore", self.file)
        tokens = [self.token(restored)]
        self.cli(restored, "backup", self.home / "second.rbb")
        self.cli(again, "restore", self.home / "second.rbb")
        tokens.append(self.token(again))
        self.cli(mirrored, "mirror", old.node(1).client, "--once")
        tokens.append(self.token(mirrored))
        self.stop(again)
        again.start()
        again.wait_until_ready()
        self.assertEqual({self.epoch(one) for one in (restored, again, mirrored)}, {self.epoch(old)})
        self.assertEqual(tokens, sorted(tokens))
        self.assertTrue(YEAR_US < tokens[0] and tokens[-1] < SHORT_REVISION_END, tokens)

    def secured_with_every_record(self, name: str) -> SecureCluster:
        records = ["--audit", f"{self.home}/{name}-audit", "--archive", f"{self.home}/{name}-archive"]
        return self.enterContext(SecureCluster(1, ["--history", "1h", *records]))

    def test_the_epoch_survives_restores_from_archives_with_roles_and_quotas(self) -> None:
        clusters = [self.secured_with_every_record(str(number)) for number in range(3)]
        epoch = self.epoch(clusters[0]) - YEAR_US
        self.done(clusters[0], "INCARNATE", skip_only=True, above=1_000, epoch=epoch)
        self.done(clusters[0], "QUOTA", prefix="", keys_max=10)
        revisions = []
        for number, (source, target) in enumerate(itertools.pairwise(clusters)):
            source.cli("backup", self.file, "--force")
            revisions.append(self.done(source, "SET", key=f"after-backup/{number}", value="v")["revision"])
            self.stop(source)
            target.cli("restore", self.file, "--archive", self.home / f"{number}-archive")
            self.assertEqual(self.epoch(target), epoch)
        revisions.append(self.token(clusters[-1]))
        self.assertEqual(set(self.contents(clusters[-1])), {b"after-backup/0", b"after-backup/1"})
        self.assertEqual([quota["keys_max"] for quota in self.done(clusters[-1], "QUOTAS")["quotas"]], [10])
        self.assertTrue(revisions[0] < YEAR_US < revisions[1] < revisions[2] < SHORT_REVISION_END, revisions)

    def test_an_older_target_takes_the_epoch_only_while_it_is_unused(self) -> None:
        source, unused, used = self.cluster(), self.cluster_formed_earlier(1), self.cluster_formed_earlier(1)
        self.cli(source, "backup", self.file)
        self.assertNotIn("warning", self.cli(unused, "restore", self.file).stderr)
        self.assertEqual(self.epoch(unused), self.epoch(source))
        self.done(used, "SET", key="k", value="v")
        self.assertIn("this cluster is older", self.cli(used, "restore", self.file, "--force").stderr)
        self.assertLess(self.epoch(used), self.epoch(source))

    def test_revisions_keep_rising_after_a_restore_far_above_the_clock(self) -> None:
        source, first, second = (self.cluster() for _ in range(3))
        self.cli(source, "backup", self.file)
        self.cli(first, "restore", self.file, "--above", SHORT_REVISION_END // 2)
        self.assertGreater(self.token(first), SHORT_REVISION_END // 2)
        self.cli(first, "backup", self.home / "second.rbb")
        self.cli(first, "restore", "--volumes")
        token = self.token(first)
        self.cli(second, "restore", self.home / "second.rbb")
        self.assertTrue(token < self.token(second) < SHORT_REVISION_END)

    def test_data_without_an_epoch_counts_from_1970(self) -> None:
        source, target = self.cluster(), self.cluster()
        # An earlier release restores like this.
        self.done(source, "INCARNATE", above=time.time_ns() // 1_000)
        self.assertIsNone(self.epoch(source))
        self.cli(source, "backup", self.file)
        self.cli(target, "restore", self.file)
        self.assertIsNone(self.epoch(target))
        self.assertGreater(self.token(target), self.token(source))

    def test_an_epoch_in_the_future_is_ignored(self) -> None:
        source, first, second = self.cluster_formed_earlier(-5), self.cluster(), self.cluster()
        self.cli(source, "backup", self.file)
        for target in first, second:
            self.cli(target, "restore", self.file)
        self.assertGreater(self.token(second), self.token(first))
        self.assertGreater(self.token(first), time.time_ns() // 1_000)


class Copies(WithClusters):
    def test_files_and_the_temporary_directory_are_private(self) -> None:
        cluster = self.cluster()
        for key in "secret", "second":
            self.done(cluster, "SET", key=key, value="x" * 500_000)
        export, report, tmp = self.home / "export", self.home / "report", self.home / "tmp"
        export.touch(0o644)
        tmp.mkdir()
        self.cli(cluster, "backup", self.file)
        self.cli(cluster, "export", export, "--force")
        self.cli(cluster, "import", export, "--report", report)
        with subprocess.Popen(self.command(cluster, "export", "--backup", self.file, "--tmp", tmp),
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, umask=0o022) as blocked:
            blocked.stdout.read(1)
            modes = [stat.S_IMODE(path.stat().st_mode) for path in (self.file, export, report, *tmp.iterdir())]
            blocked.communicate()
        self.assertEqual(modes, [0o600, 0o600, 0o600, 0o700])
        self.assertEqual(list(tmp.iterdir()), [])

    def test_a_node_without_a_quorum_is_backed_up_also_after_a_restart(self) -> None:
        cluster, new = self.cluster(size=2), self.cluster()
        self.done(cluster, "SET", key="k", value="v")
        cluster.node(2).kill()
        eventually(lambda: cluster.ask(1, "STATUS")["leader"] == 0, "the survivor knows that it has no leader")
        refusal_without_quorum(cluster.node(1), "backup", self.file)
        made = self.cli(cluster, "backup", self.file, "--consistency", "local", "-o", "json")
        self.assertIn("without a quorum", made.stderr)
        self.assertIs(json.loads(made.stdout)["local"], True)
        self.assertIn("without a quorum", self.cli(new, "restore", self.file).stderr)
        self.assertEqual(self.contents(new), {b"k": b"v"})
        shutil.rmtree(cluster.node(2).data)
        cluster.node(1).kill()
        cluster.start(1)
        eventually(lambda: cluster.status(1), "the node answers")
        self.assertIn('"k"', self.cli(cluster, "export", "--consistency", "local", "-t", "2s").stdout)


if __name__ == "__main__":
    unittest.main()
