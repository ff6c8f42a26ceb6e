# SPDX-License-Identifier: MPL-2.0
"""Restores from an archive: what it carries, and that a missing part is never passed over."""

import datetime
import json
import re
import shutil
import time
import unittest

from harness.cluster import Cluster, eventually
from harness.commands import HOUR_MS, WithClusters


def moment() -> str:
    """A time of day that differs from those of the writes around it by more than the rounding."""
    time.sleep(0.02)
    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    time.sleep(0.02)
    return now


class Archives(WithClusters):
    def begin(self, *options: object) -> Cluster:
        self.archive = self.home / "archive"
        old = self.cluster("--archive", self.archive, *options)
        self.done(old, "SET", key="first", value="v")
        self.cli(old, "backup", self.file)
        return old

    def write(self, cluster: Cluster, *keys: str) -> int:
        """Sets each key in a write of the archive of its own, and returns the last revision."""
        for key in keys:
            revision = self.done(cluster, "SET", key=key, value="v")["revision"]
            self.done(cluster, "SNAPSHOT")
        return revision

    def restore(self, new: Cluster, *options: object, exits: int = 0) -> str:
        return self.cli(new, "restore", self.file, "--archive", self.archive, "--force", *options, exits=exits).stderr

    def test_an_orderly_stop_leaves_everything_in_the_archive_and_the_audit(self) -> None:
        old, new = self.begin("--audit", self.home / "audit"), self.cluster()
        kept, revoked = (self.done(old, "LEASE", ttl_ms=HOUR_MS)["lease"] for _ in range(2))
        self.done(old, "SET", key="leased", value="v", lease=kept)
        self.done(old, "SET", key="revoked", value="v", lease=revoked)
        self.done(old, "RENEW", leases=[kept, revoked])
        self.done(old, "REVOKE", lease=revoked)
        self.done(old, "QUOTA", prefix="a; \t/", keys_max=5)
        self.done(old, "CONFIG", name="watches-max", value=77)
        self.done(old, "SET", key="timed", value="v", ttl_ms=HOUR_MS)
        quotas = self.done(old, "QUOTAS")["quotas"]
        time.sleep(0.02)  # this much of the key's time to live is used up
        for key in "leased", "timed":
            self.done(old, "SET", key=key, value="edited", keep_ttl=True)
        self.done(old, "SET", key="last", value="v")
        before_stop = moment()
        self.stop(old)
        self.assertIn("\tlast\n", next((self.home / "audit").glob("*.tsv")).read_text())
        self.assertIn("the archive ends with revision", self.restore(new, "--until", before_stop))
        self.assertEqual(set(self.contents(new)), {b"first", b"leased", b"timed", b"last"})
        self.assertEqual(self.contents(new)[b"timed"], b"edited")
        self.assertEqual(self.leases(new), {kept: (HOUR_MS, 1)})
        self.assertLessEqual(self.ttls(new)["timed"], HOUR_MS - 20)
        self.assertEqual(self.done(new, "QUOTAS")["quotas"], quotas)
        self.assertIn(77, [setting["value"] for setting in self.done(new, "STATUS")["settings"]])
        self.assertIn("before that moment", self.restore(new, "--until", moment(), exits=2))

    def test_one_revision_that_exceeds_a_page_is_whole_in_the_archive_and_the_audit(self) -> None:
        old, new = self.begin("--audit", self.home / "audit"), self.cluster()
        keys = [f"long/{number:04}".ljust(4_000, "k") for number in range(5_000)]
        for begin in range(0, len(keys), 1_000):
            self.done(old, "TXN", then=[{"op": "SET", "key": key, "value": ""} for key in keys[begin:begin + 1_000]])
        revision = self.done(old, "DELETE", prefix="long/")["revision"]
        self.write(old, "last")

        def audited(*options: object) -> list[str]:
            lines = self.cli(old, "audit", "--since", revision, "-o", "json", *options).stdout.splitlines()
            return [json.loads(line)["subject"] for line in lines]

        self.assertEqual(audited(), [*keys, "last"])
        self.assertEqual(audited("--audit", self.home / "audit"), [*keys, "last"])
        page = self.done(old, "AUDIT", **{"from": revision})  # as a client that does not know `offset`
        self.assertEqual((page["records"][-1]["what"], page["next"]), ("gap", revision + 1))
        self.restore(new)
        self.assertEqual(set(self.contents(new)), {b"first", b"last"})

    def test_an_archive_that_ends_early_or_is_damaged_is_refused(self) -> None:
        old, new = self.begin(), self.cluster()
        early = self.write(old, "a")
        last = self.write(old, "b", "c", "d")
        late = moment()
        old.kill_all()
        only, = self.archive.glob("*.tsv")
        sound = re.sub(rb"# confirmed\n.*\n", b"", only.read_bytes())
        only.write_bytes(sound)
        self.assertIn(f"ends with revision {last}", self.restore(new, "--until", late, exits=2))
        writes = [b"# incarnation" + part for part in sound.split(b"# incarnation")[1:]]
        lines = sound.splitlines(keepends=True)
        for damaged, words in [(sound.replace(b"\tc\tv", bytes(4)), "damaged"),
                               (sound[:-30] + bytes(30), "damaged"),
                               (b"".join(line for line in lines if b"\tc\tv" not in line), "damaged"),
                               (b"".join(one for one in writes if b"\tc\tv" not in one), "lacks revisions")]:
            only.write_bytes(damaged)
            self.assertIn(words, self.restore(new, exits=2))
        self.assertEqual(self.contents(new), {})
        self.restore(new, "--at", early)
        self.assertEqual(set(self.contents(new)), {b"first", b"a"})
        only.write_bytes(sound.replace(b"\tfirst\tv", bytes(8)))  # the backup has this change
        old.start()
        old.wait_until_ready()
        self.write(old, "e")
        self.restore(new)
        self.assertEqual(len(self.contents(new)), 6)

    def confirmed_ms(self) -> int:
        text = "".join(file.read_text() for file in self.archive.glob("*.tsv"))
        return max(map(int, re.findall(r"# confirmed\n# through \d+\t\d+\t(\d+)\t\d+\n", text)), default=0)

    def test_the_archive_of_a_quiet_cluster_is_complete_only_while_it_has_a_quorum(self) -> None:
        self.archive = self.home / "archive"
        old, new = self.cluster(size=3), self.cluster()
        follower = old.others(old.wait_until_ready())[0]
        old.node(follower).kill()
        old.node(follower).options = ["--archive", str(self.archive)]
        old.start(follower)
        self.cli(old, "backup", self.file)
        self.done(old, "SET", at=follower, key="last", value="v")
        quiet, now_ms = moment(), time.time() * 1_000
        eventually(lambda: self.confirmed_ms() > now_ms, "a quorum has confirmed the archive")
        self.assertNotIn("warning", self.restore(new, "--until", quiet))
        self.assertEqual(set(self.contents(new)), {b"last"})

        old.kill_all()
        isolated = moment()
        old.start(follower)
        eventually(lambda: (old.status(follower) or {}).get("uptime_ms", 0) > 5_000, "the node has asked twice")
        self.assertIn("known to be complete only up to", self.restore(new, "--until", isolated, exits=2))

    def test_a_new_node_does_not_hide_the_archive(self) -> None:
        old = self.begin()
        self.write(old, "a", "b")
        for _ in range(2):
            old.kill_all()
            shutil.rmtree(old.node(1).data)
            old.start()
            old.wait_until_ready()
            self.restore(old)
            self.assertEqual(set(self.contents(old)), {b"first", b"a", b"b"})

    def test_after_a_volume_was_put_back_the_user_chooses_the_history(self) -> None:
        old, new = self.begin(), self.cluster()
        self.stop(old)
        shutil.copytree(old.node(1).data, self.home / "copy")
        old.start()
        old.wait_until_ready()
        self.write(old, *"abcde")
        old.kill_all()
        shutil.rmtree(old.node(1).data)
        shutil.copytree(self.home / "copy", old.node(1).data)
        old.start()
        old.wait_until_ready()
        self.write(old, "other")
        aside, = self.archive.glob("undone-*")
        self.assertIn(aside.name, self.restore(new, exits=2))
        self.archive = aside
        self.restore(new)
        self.assertEqual(set(self.contents(new)), {b"first", b"a", b"b", b"c", b"d", b"e"})

    def test_changes_that_a_node_applied_late_count_from_when_they_were_made(self) -> None:
        self.archive = self.home / "archive"
        old, new = self.cluster(size=3), self.cluster()
        leader = old.wait_until_ready()
        late = old.others(leader)[0]
        old.node(late).kill()
        old.node(late).options = ["--archive", str(self.archive)]
        self.cli(old, "backup", self.file)
        self.done(old, "SET", at=leader, key="before", value="v")
        until = moment()
        self.done(old, "SET", at=leader, key="mistake", value="v")
        old.start(late)
        old.wait_until_equal()
        for _ in range(5):  # it applies these without delay
            self.done(old, "NO-OP", at=late)
        self.stop(old, late)
        as_audit_prints_it = until.replace("T", " ").replace("Z", " UTC")
        self.restore(new, "--until", as_audit_prints_it)
        self.assertEqual(set(self.contents(new)), {b"before"})

    def test_an_archive_of_an_older_release_is_read_and_its_limits_are_named(self) -> None:
        old, new = self.begin(), self.cluster()
        self.done(old, "SET", key="timed", value="v", ttl_ms=HOUR_MS)
        self.stop(old)
        only, = self.archive.glob("*.tsv")
        lines = [line.split("\t") for line in only.read_text().splitlines()]
        if lines[-2][0] == lines[-1][0]:
            lines.pop()  # the mark of the stop
        only.write_text("".join(("\t".join(fields) if fields[0][0] != "#" else fields[0]) + "\n"
                                for fields in lines if fields[0][0] == "#" or fields[4]))
        self.assertIn("leases, quotas and settings are missing", self.restore(new))
        self.assertEqual(set(self.ttls(new)), {"timed"})


if __name__ == "__main__":
    unittest.main()
