# SPDX-License-Identifier: MPL-2.0
"""What the random sequences of moves_model_test do not reach: running mirrors, users, watches, clocks and files."""

import datetime
import glob
import json
import os
import re
import signal
import subprocess
import time
import unittest
import unittest.mock

from backups import bulk_outcomes_test, moves_test
from etcd_api.etcd_members import WithMembers
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from harness.commands import HOUR_MS, WithClusters
from harness.secure import SecureCluster
from harness.timing import about_timing

PLACE = ".raftbus/mirror/0-00000000/place"


class Mirrors(WithClusters):
    mirror, once = moves_test.Moves.mirror, moves_test.Moves.once

    def setUp(self):
        super().setUp()
        self.source, self.target = self.cluster(), self.cluster()
        self.done(self.source, "SET", key="k", value="v")

    def test_a_leased_key_lives_while_its_lease_is_renewed_and_expires_without_its_source(self):
        lease = self.done(self.source, "LEASE", ttl_ms=3_000)["lease"]
        self.done(self.source, "SET", key="service", value="up", lease=lease)
        self.mirror(self.source, self.target)
        copies = set()

        def was_rewritten_thrice():
            self.done(self.source, "RENEW", lease=lease)
            copy = self.done(self.target, "GET", key="service", with_ttl=True)
            self.assertLessEqual(copy["ttl_ms"], 3_000)
            copies.add(copy["revision"])
            time.sleep(0.1)
            return len(copies) > 3
        eventually(was_rewritten_thrice, "the copy follows the renewals")
        self.source.kill_all()
        eventually(lambda: self.contents(self.target) == {b"k": b"v"}, "the copy expires")

    def test_a_running_mirror_stops_at_the_write_of_another_client(self):
        mirror = self.mirror(self.source, self.target)
        self.done(self.target, "SET", key="own", value="v")
        self.assertIn('another client has written the key "own"', mirror.communicate(timeout=30)[1])
        self.assertIn("start the mirror with --replace", self.once(self.source, self.target, exits=2))
        self.assertIn('1  deleted: "own"', self.once(self.source, self.target, "--replace"))
        self.assertEqual(self.contents(self.target), {b"k": b"v"})

    def test_the_standby_of_release_2_gets_ttls_and_keeps_keys_of_unknown_origin(self):
        self.done(self.source, "SET", key="lock/job", value="me", ttl_ms=HOUR_MS)
        status = self.done(self.source, "STATUS")
        place = {"prefix": "", "cluster": status["cluster"], "incarnation": status["incarnation"],
                 "from": status["applied"] + 1, "from_part": 0}
        for key, value in {"k": "v", "lock/job": "me", "own": "v", PLACE: json.dumps(place)}.items():
            self.done(self.target, "SET", key=key, value=value)
        self.once(self.source, self.target)
        self.assertEqual(set(self.ttls(self.target)), {"lock/job"})
        self.done(self.source, "SET", key="k", value="lost")
        self.done(self.source, "COMPACT", revision=self.done(self.source, "SET", key="k", value="new")["revision"])
        self.assertIn("--replace deletes them", self.once(self.source, self.target, exits=2))
        self.assertIn(b"own", self.contents(self.target))
        self.once(self.source, self.target, "--replace")
        self.assertEqual(self.contents(self.target), self.contents(self.source))

    def test_a_watch_from_a_revision_of_the_source_is_told_that_it_has_missed_changes(self):
        with self.source.client(1) as client:
            seen = client.ask_all([("NO-OP", {})] * 50)[-1]["revision"]
        self.file.write_text(json.dumps({"key": "k", "value": "v", "revision": seen}))
        for options in [], ["--history", "1h"]:
            for is_used in False, True:
                with self.subTest(options=options, is_used=is_used):
                    target = self.cluster(*options)
                    own = self.done(target, "SET", key="own", value="v")["revision"] if is_used else 0
                    self.cli(target, "import", self.file)
                    for start in [seen + 1] if is_used else [2, seen + 1]:
                        with target.client(1) as watcher:
                            refusal = watcher.ask("WATCH", key="k", **{"from": start})
                            self.assertEqual(refusal.get("error"), "COMPACTED", refusal)
                    for start in [refusal["first"], *([own + 1] if is_used else [])]:
                        with target.client(1) as watcher:
                            watcher.done("WATCH", key="k", **{"from": start})
                            self.assertEqual(watcher.receive()["value"], b"v")


class Users(WithClusters):
    def test_a_dry_run_foresees_what_a_user_may_not_do(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("app", "--write", "app/")
        for keys, options, code in ((["app/k", "other/k"], ["--keep-revisions"], 6), (["app/k"], [], 2),
                                    (["app/k"], ["--keep-revisions"], 0)):
            self.file.write_text("".join(json.dumps({"key": key, "value": "v", "revision": 9}) for key in keys))
            for dry in ["--dry-run"], []:
                self.assertEqual(self.contents(cluster), {})
                said = cluster.cli("import", self.file, *options, *dry, key=cluster.file("app"), exits=code)
                self.assertEqual("not checked: the target's quotas" in said, code == 0 and bool(dry), said)

    def test_a_lock_that_is_taken_after_the_plan_keeps_its_holder(self):
        cluster = self.cluster()
        self.file.write_text('{"key": "lock/job", "value": "old", "ttl_ms": 60000}{"key": "k", "value": "v"}')
        code, message = bulk_outcomes_test.Outcomes.relayed(
            self, cluster, ["import", self.file], "SESSION", lose_reply=False,
            then=lambda: self.done(cluster, "SET", key="lock/job", value="holder", ttl_ms=HOUR_MS))
        self.assertEqual((code, self.contents(cluster)), (0, {b"k": b"v", b"lock/job": b"holder"}), message)

    def test_a_deletion_that_fails_halfway_has_printed_what_undo_needs(self):
        cluster = self.cluster("--history", "1h")
        self.done(cluster, "TXN", then=[dict(op="SET", key=f"k{number:04}", value="v") for number in range(1_000)])
        with subprocess.Popen(self.command(cluster, "delete", "--all", "--batch", 1, "-t", "3s"), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as deletion:
            printed = "".join(deletion.stdout.readline() for _ in range(3))
            self.stop(cluster)
            printed, message = printed + deletion.stdout.read(), deletion.stderr.read()
        self.assertEqual(deletion.returncode, 5, message)
        cluster.start()
        cluster.wait_until_ready()
        self.cli(cluster, "undo", *re.findall(r"revision (\d+)", printed))
        self.assertGreaterEqual(len(self.contents(cluster)), 999)  # The last batch may have got no reply.


class Passwords(WithMembers):
    def test_keys_with_passwords_reach_no_open_cluster_without_consent(self):
        member, snapshot, backup = self.one(), self.directory / "saved.db", self.directory / "saved.rbb"
        for line in "put secret x", "user add root:pw", "user grant-role root root", "auth enable":
            member.ctl(*line.split())
        member.ctl("--user", "root:pw", "snapshot", "save", snapshot)
        member.tool("backup", backup)
        for words in (["import", "--from", "etcd", snapshot], ["restore", backup],
                      ["mirror", member.data, "--once"]):
            with self.subTest(words[0]), Cluster(1) as target:
                target.wait_for_version()
                before = target.status(1)["applied"]
                command = [PROGRAM, *map(str, words), "-e", target.node(1).client, "-t", "20s"]
                refused = subprocess.run(command, capture_output=True, text=True, check=False)
                self.assertEqual((refused.returncode, "--without authentication" in refused.stderr), (2, True), refused)
                self.assertNotIn("users", target.ask(1, "KEYS"))
                self.assertLess(target.status(1)["applied"], before + 3)
                subprocess.run([*command, "--without", "authentication"], capture_output=True, check=True)
                self.assertEqual(target.ask(1, "GET", key="secret")["value"], b"x")


@about_timing
class Moments(WithClusters):
    """The node's clock is `self.offset` seconds ahead."""

    def setUp(self):
        super().setUp()
        self.old, self.new = Cluster(1, ["--archive", str(self.home / "archive")]), self.cluster()
        self.set_clock(0)
        self.old.node(1).environment = {
            "LD_PRELOAD": glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], "FAKETIME_NO_CACHE": "1",
            "FAKETIME_TIMESTAMP_FILE": str(self.home / "offset"), "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        self.enterContext(self.old).wait_for_version()
        self.cli(self.old, "backup", self.file)

    def set_clock(self, offset):
        (self.home / "next").write_text(f"{offset:+}")
        (self.home / "next").rename(self.home / "offset")
        self.offset = offset

    def write(self, value):
        """Returns the revision, and what the clock shows a little later. The archive gets a steady offset."""
        revision = self.done(self.old, "SET", key="k", value=value)["revision"]
        for _ in range(8):
            time.sleep(0.05)
            self.done(self.old, "NO-OP")
        return revision, datetime.datetime.fromtimestamp(time.time() + self.offset - 0.1, datetime.timezone.utc)

    def restore(self, *options, exits=0):
        said = self.cli(self.new, "restore", self.file, "--archive", self.home / "archive", "--force", *options,
                        exits=exits).stderr
        return [int(number) for number in re.findall(r"--at (\d+)", said)] if exits else self.contents(self.new)[b"k"]

    def until(self, moment, exits=0):
        return self.restore("--until", moment.strftime("%F %T.%f UTC"), exits=exits)

    def test_a_clock_that_was_set_back_blurs_only_the_time_that_it_showed_twice(self):
        _, early = self.write("early")
        self.set_clock(30)
        self.write("forward")
        time.sleep(2)
        good, twice = self.write("good")
        self.write("mistake")
        self.set_clock(28)
        later, _ = self.write("later")
        time.sleep(2.5)
        _, late = self.write("late")
        self.write("last")
        self.stop(self.old)
        self.assertEqual((self.until(early), self.until(late)), (b"early", b"late"))
        self.assertEqual(self.until(twice, exits=2)[0], good)
        self.assertEqual(self.restore("--at", good), b"good")
        self.assertGreaterEqual(self.until(twice, exits=2)[1], later)

    def test_a_clock_that_was_slow_hides_no_mistake(self):
        good, moment = self.write("good")
        mistake, _ = self.write("mistake")
        self.set_clock(100)
        for _ in range(3):
            self.write("later")
        self.stop(self.old)
        self.assertEqual(self.until(moment + datetime.timedelta(seconds=100), exits=2), [good, mistake])

    def test_a_repeated_local_time_is_refused_only_if_its_meanings_differ(self):
        good, first = self.write("good")
        time.sleep(2)
        mistake, second = self.write("mistake")
        time.sleep(4)
        self.write("last")
        self.stop(self.old)
        for moment, differs in (first, True), (second, False):
            # Summer time is three seconds ahead of UTC, and ends one or two seconds after the moment.
            end = moment + datetime.timedelta(seconds=5)
            day = end.timetuple().tm_yday - 1
            zone = f"WIN0SUM-0:00:03,{(day - 10) % 365},{day}/{end:%T}"
            local = f"{moment + datetime.timedelta(seconds=3):%F %T.%f}"
            with unittest.mock.patch.dict(os.environ, TZ=zone):
                self.assertEqual(self.restore("--until", local, exits=2 * differs),
                                 [good, mistake] if differs else b"mistake")


class Files(WithClusters):
    def test_each_job_has_its_own_part_and_the_parts_of_killed_jobs_are_removed(self):
        cluster, report = self.cluster(), self.home / "report"

        def begin():
            """An import opens its report, and then waits for its input."""
            count = len(list(self.home.iterdir()))
            job = self.enterContext(subprocess.Popen(self.command(cluster, "import", "--report", report),
                                                     stdin=subprocess.PIPE, stdout=subprocess.DEVNULL))
            eventually(lambda: len(list(self.home.iterdir())) > count, "the job has a part")
            return job
        first, second = begin(), begin()
        first.communicate(json.dumps({"key": PLACE, "value": ""}).encode())
        second.send_signal(signal.SIGKILL)
        second.wait()
        self.assertEqual((first.returncode, json.loads(report.read_text())["key"]), (0, PLACE))
        self.cli(cluster, "export", report, "--force")
        self.assertEqual(list(self.home.iterdir()), [report])

    def test_a_pipe_is_written_and_not_replaced_and_a_directory_is_refused(self):
        cluster = self.cluster()
        self.done(cluster, "SET", key="k", value="v")
        os.mkfifo(self.file)
        for command, head in ("backup", b"RBBACKUP"), ("export", b'{"key":"k"'):
            with subprocess.Popen(self.command(cluster, command, self.file, "--force")) as job:
                self.assertTrue(self.file.read_bytes().startswith(head))
            self.assertEqual((job.returncode, self.file.is_fifo()), (0, True))
            self.assertIn("is a directory", self.cli(cluster, command, self.home, "--force", exits=2).stderr)

    def test_an_export_of_consul_is_read_with_and_without_flags(self):
        cluster, export = self.cluster(), ROOT / "tests/system/dumps/consul-1.7.json"
        keys = {b"app/bytes": b"\0\xff\n", b"app/colour": "grün".encode(), b"app/empty": b"", b"app/flagged": b"on",
                b"app/folder/": b""}
        self.assertIn("--from consul", self.cli(cluster, "import", export, exits=2).stderr)
        self.assertIn("would skip 3 keys", self.cli(cluster, "import", "--from", "consul", export, exits=2).stderr)
        said = self.cli(cluster, "import", "--from", "consul", export, "--accept-loss").stdout
        self.assertIn('its flags are not carried over: "app/flagged"', said)
        self.assertEqual(self.contents(cluster), keys)
        self.file.write_text('[{"key": "typed", "value": "cmVk"}, {"Key": "null", "Value": null}]')
        self.cli(cluster, "import", "--from", "consul", self.file)
        self.assertEqual(self.contents(cluster), keys | {b"typed": b"red", b"null": b""})
        for text, cause in ('[{"key": "k", "value": "red"}]', "not base64"), ("[]", "has no keys"):
            self.file.write_text(text)
            self.assertIn(cause, self.cli(cluster, "import", "--from", "consul", self.file, exits=2).stderr)


if __name__ == "__main__":
    unittest.main()
