# SPDX-License-Identifier: MPL-2.0
"""Each test provokes advice about a backup, an archive or a mirror, follows it, and compares all keys."""

import gzip
import json
import re
import shutil

from backups import bulk_outcomes_test
from durability import large_values_test, rot_test
from harness.cluster import eventually
from harness.commands import WithClusters


class Advice(WithClusters):
    relayed = bulk_outcomes_test.Outcomes.relayed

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
        self.refused("start the mirror with --replace", *forth)
        self.refused("mirror in the other direction", *forth, "--replace")
        self.cli(self.old, "mirror", self.new.node(1).client, "--once")
        self.done(self.old, "SET", key="later", value="v")
        self.refused("--replace", *forth)
        self.cli(*forth, "--replace")
        for cluster in self.old, self.new:
            self.assertEqual(self.contents(cluster), {b"saved": b"v", b"later": b"v"})
