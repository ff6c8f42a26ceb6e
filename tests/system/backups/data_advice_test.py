# SPDX-License-Identifier: MPL-2.0
"""Each test provokes advice about a backup, an archive or a mirror, follows it, and compares all keys."""

import gzip
import json
import re
import shutil

from backups import bulk_outcomes_test, moves_test
from durability import large_values_test, rot_test
from harness.cluster import Cluster, eventually
from harness.commands import WithClusters
from user_machine.machines import COUNTER, MachineClient, run, with_machine

SHORT_REVISION_END = 10**14


class Advice(WithClusters):
    relayed = bulk_outcomes_test.Outcomes.relayed
    mirror = moves_test.Moves.mirror

    def setUp(self):
        super().setUp()
        self.archive = self.home / "archive"
        self.old, self.new = self.cluster("--archive", self.archive), self.cluster()
        self.done(self.old, "SET", key="saved", value="v")
        self.cli(self.old, "backup", self.file)

    def refused(self, advice, cluster, *words):
        self.assertIn(advice, self.cli(cluster, *words, exits=2).stderr)

    def test_no_node_has_an_intact_state(self):
        with self.old.client(1) as client:
            client.ask_all([("SET", {"key": key, "value": rot_test.value_of(key)}) for key in rot_test.KEYS])
        self.refused("replace this one with --force", self.old, "backup", self.file)
        self.cli(self.old, "backup", self.file, "--force")
        saved = self.contents(self.old)
        self.done(self.old, "SNAPSHOT")
        self.old.empty_caches()
        rot_test.rot(self.old, 1)
        with self.old.client(1) as client:
            eventually(lambda: "restore a backup" in str(rot_test.read_by_scan(client)), "clients are told")
        eventually(lambda: "restore the last backup into a new cluster" in self.old.log_tails(), self.old.log_tails)
        self.cli(self.new, "restore", self.file)
        self.assertEqual(self.contents(self.new), saved)

    def test_a_damaged_value_without_a_copy(self):
        cluster, keys = self.cluster(*large_values_test.SMALL), large_values_test.KEYS
        large_values_test.write(cluster, 1, keys)
        self.done(cluster, "SNAPSHOT")
        self.stop(cluster)
        kept, node = {key: large_values_test.value_of(key) for key in keys[::10]}, cluster.node(1)
        value = kept.pop(keys[40])
        [file] = (path for path in node.data.glob("val-*") if value in path.read_bytes())
        file.write_bytes(file.read_bytes().replace(value, value[::-1]))
        cluster.start()
        cluster.wait_until_ready()
        large_values_test.delete(cluster, 1, set(keys) - set(keys[::10]))  # A collection then reads the value.
        pattern = r"(?:revision|entry) (\d+).*find its key with raftbus (.*?), and set it again or delete it"
        advice = eventually(lambda: self.done(cluster, "SNAPSHOT") and re.search(pattern, node.log.read_text()),
                            node.log_tail)
        items = json.loads(self.cli(cluster, *advice[2].split()).stdout)
        self.cli(cluster, "delete", *(item["key"] for item in items if item["revision"] == int(advice[1])))
        self.assertEqual(self.contents(cluster), kept)

    def test_a_cluster_that_has_keys(self):
        for key in "saved", "own":
            self.done(self.new, "SET", key=key, value="new")
        self.refused("read it with raftbus restore", self.new, "import", self.file)
        self.refused("use --force to overwrite the keys that are in the backup", self.new, "restore", self.file)
        self.cli(self.new, "restore", self.file, "--force")
        self.assertEqual(self.contents(self.new), {b"saved": b"v", b"own": b"new"})

    def test_an_incomplete_restore(self):
        self.done(self.old, "SET", key="leased", value="v", lease=self.done(self.old, "LEASE", ttl_ms=10**7)["lease"])
        self.cli(self.old, "backup", self.file, "--force")
        _, message = self.relayed(self.new, ["restore", self.file], "LEASE", lose_reply=False,
                                  then=lambda: self.done(self.new, "QUOTA", prefix="", keys_max=1))
        self.assertIn("repeat the restore with --force", message)
        self.refused("raise or remove the quota", self.new, "restore", self.file, "--force")
        self.cli(self.new, "quota", "remove", "")
        self.cli(self.new, "restore", self.file, "--force")
        self.assertEqual(self.contents(self.new), self.contents(self.old))

    def test_a_revision_that_only_an_archive_has(self):
        wanted = self.done(self.old, "SET", key="later", value="v")["revision"]
        self.done(self.old, "DELETE", key="saved")
        self.cli(self.old, "backup", self.home / "newer.rbb")
        self.stop(self.old)
        restore = "restore", self.file, "--at", wanted
        self.refused("restore an older backup with the --archive", self.new, "restore", self.home / "newer.rbb",
                     "--at", wanted)
        self.refused("later revisions with the --archive", self.new, *restore)
        [file] = self.archive.glob("*.tsv")
        self.refused("pass its directory to raftbus restore", self.new, "import", file)
        packed = file.rename(file.with_suffix(".tsv.gz"))
        packed.write_bytes(gzip.compress(packed.read_bytes()))
        self.refused("decompress or rename it", self.new, *restore, "--archive", self.archive)
        packed.write_bytes(gzip.decompress(packed.read_bytes()))
        packed.rename(file)
        self.cli(self.new, *restore, "--archive", self.archive)
        self.assertEqual(self.contents(self.new), {b"saved": b"v", b"later": b"v"})

    def test_a_mirror_whose_source_has_lost_its_data(self):
        forth = self.new, "mirror", self.old.node(1).client, "--once"
        self.cli(*forth)
        self.old.kill_all()
        for directory in self.old.node(1).data, self.archive:
            shutil.rmtree(directory)
        self.old.start()
        self.old.wait_until_ready()
        self.refused("--replace then makes the target equal", *forth)
        self.refused("mirror in the other direction", *forth, "--replace")
        self.cli(self.old, "mirror", self.new.node(1).client, "--once")
        self.done(self.old, "SET", key="later", value="v")
        self.refused("--replace", *forth)
        self.cli(*forth, "--replace")
        for cluster in self.old, self.new:
            self.assertEqual(self.contents(cluster), {b"saved": b"v", b"later": b"v"})

    def test_a_loop_of_mirrors(self):
        forth = self.mirror(self.old, self.new, "--prefix=p/")
        back = self.mirror(self.new, self.old, "--prefix=p/")
        self.done(self.old, "SET", key="p/first", value="v")
        self.assertRegex(back.communicate(timeout=30)[1], "start (this one|the mirror) with --replace")
        forth.terminate()
        forth.wait()
        self.done(self.new, "SET", key="p/second", value="v")
        self.cli(self.old, "mirror", self.new.node(1).client, "--prefix=p/", "--once", "--replace")
        self.assertEqual(self.contents(self.old), dict.fromkeys([b"saved", b"p/first", b"p/second"], b"v"))

    def test_the_restore_command_of_etcdctl(self):
        self.refused("use raftbus restore FILE", self.new, "snapshot", "restore", self.file)
        self.cli(self.new, "restore", self.file)
        self.assertEqual(self.contents(self.new), self.contents(self.old))

    def test_a_quota_that_is_used_up(self):
        self.done(self.old, "SET", key="unwanted", value="v")
        self.cli(self.old, "quota", "set", "", "--keys", 2)
        for key, remedy in ("first", ["delete", "unwanted"]), ("second", ["quota", "set", "", "--keys", 3]):
            self.refused("delete keys there, or raise the quota", self.old, "set", key, "v")
            self.cli(self.old, *remedy)
            self.cli(self.old, "set", key, "v")
        self.assertEqual(self.contents(self.old), dict.fromkeys([b"saved", b"first", b"second"], b"v"))

    def test_revisions_that_are_too_long_for_lua(self):
        self.cli(self.old, "restore", self.file, "--force", "--above", 20 * SHORT_REVISION_END)
        self.stop(self.old)
        node = self.old.node(1)
        node.options = ["--etcd", node.etcd]
        self.old.start()
        self.done(self.old, "SET", key="later", value="v")
        advice = "take a backup, and restore it into a new cluster with --keep-revisions"
        eventually(lambda: advice in node.log.read_text(), node.log_tail)
        self.cli(self.old, "backup", self.file, "--force")
        self.cli(self.new, "restore", self.file, "--keep-revisions")
        self.assertEqual(self.contents(self.new), {b"saved": b"v", b"later": b"v"})
        self.assertLess(self.token(self.new), SHORT_REVISION_END)

    def test_a_cluster_that_is_older_than_its_source(self):
        self.cli(self.new, "restore", self.file, "--above", SHORT_REVISION_END // 2)  # Its epoch moves back.
        self.assertIn("restore one of its own backups, or pass --above",
                      self.cli(self.new, "restore", self.file, "--force").stderr)
        self.cli(self.new, "backup", self.home / "own.rbb")
        token = self.token(self.new)
        for words in [self.home / "own.rbb"], [self.file, "--above", token]:
            replacement = self.cluster()
            self.cli(replacement, "restore", *words)
            self.assertEqual(self.contents(replacement), {b"saved": b"v"})
            self.assertGreater(self.token(replacement), token)


class OtherClusters(WithClusters):
    def test_the_archive_of_a_node_that_stopped_early(self):
        old, new = Cluster(), self.cluster()
        for number, node in old.nodes.items():
            node.options = ["--archive", str(self.home / f"archive{number}")]
        self.enterContext(old).wait_until_ready()
        self.cli(old, "backup", self.file)
        self.cli(old, "set", "deleted", "v")
        old.wait_until_equal()
        self.stop(old, 1)
        self.cli(old, "delete", "deleted")
        self.cli(old, "set", "later", "v")
        old.wait_until_equal()
        self.stop(old, 2)
        self.assertIn("restore from the archive of another one, into an empty cluster",
                      self.cli(new, "restore", self.file, "--archive", self.home / "archive1").stderr)
        empty = self.cluster()
        self.cli(empty, "restore", self.file, "--archive", self.home / "archive2")
        self.assertEqual(self.contents(empty), {b"later": b"v"})

    def test_the_backup_of_a_machine(self):
        archive = ["--archive", str(self.home / "archive")]
        old, new = (self.enterContext(with_machine(Cluster(1, options))) for options in (archive, []))
        MachineClient(old).apply("add 5")
        self.cli(old, "set", "saved", "v")
        self.cli(old, "backup", self.file)
        self.cli(old, "set", "lost", "v")
        self.stop(old)
        self.assertIn("restore it into a cluster that runs the same program",
                      self.cli(self.cluster(), "restore", self.file, exits=2).stderr)
        refusal = run(COUNTER, "restore", self.file, *archive, cluster=new, exits=2)
        advice = re.search(r"restore with (--at \d+), and without --archive, which loses all later writes", refusal)
        self.assertTrue(advice, refusal)
        self.cli(new, "restore", self.file, *advice[1].split())
        self.assertEqual((MachineClient(new).query("total"), self.contents(new)), ("5", {b"saved": b"v"}))

    def test_a_refusal_that_cluster_version_8_has_stored(self):
        cluster = Cluster(1)
        cluster.node(1).hooks = {"RAFTBUS_FAKE_VERSIONS": "8"}
        self.enterContext(cluster).wait_until_ready()
        self.cli(cluster, "set", "saved", "v")
        eventually(lambda: cluster.ask(1, "QUOTA", prefix="", keys_max=1)["ok"], "the cluster has its version")
        write = dict(key="later", value="v", session=self.done(cluster, "SESSION")["session"])
        _, repeated = (cluster.ask(1, "SET", seq=1, **write) for _ in range(2))
        self.assertIn("delete keys there, or have it raised", repeated["message"])
        self.cli(cluster, "quota", "set", "", "--keys", 2)
        self.done(cluster, "SET", seq=2, **write)
        self.assertEqual(self.contents(cluster), {b"saved": b"v", b"later": b"v"})
