# SPDX-License-Identifier: MPL-2.0
"""Each test provokes advice of `raftbus etcd`, follows it, and expects one cluster with all acknowledged writes.

The advice concerns the first member, whose flags from kubeadm list nobody else. etcd_advice_soak.py repeats the tests
with other flags.
"""

import os
import re
import shutil
import subprocess
import unittest
import unittest.mock

from harness.cluster import PATIENCE, PROGRAM, eventually
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_port import JsonClient
from etcd_takeover.etcd_operator import Operator, advice_in, steps_in
from etcd_takeover.etcd_switch import RAFTBUS, Members, commands_under, etcdutl, run_tool
from etcd_takeover.etcd_takeover_test import QUICK

FORCE = "--force-new-cluster"


class Scene(unittest.TestCase):
    KUBEADM, WAL_DIRECTORIES, SIZE = True, True, 3

    def setUp(self):
        self.etcd, self.written = [etcd_program()], {}
        self.members = self.enterContext(Members(self.SIZE, wal_directories=self.WAL_DIRECTORIES))
        self.members.server_flags += QUICK
        self.first, *self.others = self.members.all
        self.last, self.snapshot = self.members.all[-1], self.members.directory / "back.db"
        self.database = self.first.data / "member/snap/db"

    def begin(self, command):
        self.members.start(command)
        if self.KUBEADM:
            self.members.use_flags_of_kubeadm()
        self.write("account", "amount=1000")
        self.assert_one_cluster()

    def begin_switched(self, command=RAFTBUS):
        self.begin(self.etcd)
        self.before_switch = dict(self.written)
        self.restart_as(command)
        self.write("account", "amount=2000")
        self.assert_one_cluster()

    def stop(self, *members):
        """A leader of etcd waits for seconds if its successor stops at the same time."""
        for member in members or self.members.all:
            self.members.stop(member)

    def restart_as(self, command):
        self.stop()
        self.members.start(command)

    def ctl(self, *words, at=None):
        return Operator(self.members, None, None, at or self.last).ctl(*words)

    def write(self, key, value="written", at=None):
        self.ctl("put", key, value, at=at)
        self.written[key] = value

    def leader(self):
        def leads(member):
            status = self.members.read("endpoint", "status", at=member)[0]["Status"]
            return status.get("leader") == status["header"]["member_id"]

        return eventually(lambda: next(filter(leads, self.members.all), None), "a member leads")

    def save(self):
        """Returns the writes that the snapshot has."""
        self.members.type_in(commands_under("Return to etcd")[0], self.last)
        return dict(self.written)

    def restore_one(self, member, snapshot, *flags):
        member.move_away()
        etcdutl("snapshot", "restore", snapshot, *self.members.cluster_flags(member), *flags)

    def await_health(self, member):
        eventually(lambda: not member.runs() or self.members.healthy(member), lambda: member.said()[-2000:])
        self.assertTrue(member.runs(), member.said())

    def assert_one_cluster(self):
        for member in self.members.all:
            self.await_health(member)
        self.write(f"probe{len(self.written)}", at=self.first)
        for member in self.members.all:
            lines = self.ctl("get", "", "--prefix", at=member).splitlines()
            self.assertEqual(dict(zip(lines[::2], lines[1::2])), self.written, member.name)
        eventually(lambda: self.members.roles() == {member.peer: True for member in self.members.all}, "all vote")

    def refusal(self, cause, *flags, member=None):
        log = self.members.refusal(member or self.first, *flags)
        self.assertRegex(log, cause)
        return log.splitlines()[-1]

    def logged(self, member, cause):
        member.logs(cause + ".*\n")
        return re.search(cause + ".*", member.said())[0]

    def follow(self, advice, *alike, command=RAFTBUS, member=None, through=None):
        """The messages `alike` were provoked beside the same cluster, and must have the same steps."""
        for other in alike:
            self.assertEqual(steps_in(other), steps_in(advice), other)
        Operator(self.members, member or self.first, command, through or self.last).follow(advice)
        self.await_health(member or self.first)

    def force_and_add_the_others(self, survivor):
        self.members.start(RAFTBUS, survivor, flags=[FORCE])
        advice = self.logged(survivor, "this member is the only voter")
        for member in self.members.all:
            if member is not survivor:
                self.follow(advice, member=member, through=survivor)

    def undo(self, *members):
        for member in members or self.members.all:
            self.members.type_in(*commands_under("Undo the switch"), member)

    def assert_that_etcd_exits(self, cause):
        self.members.launch(self.etcd, self.first)
        self.assertNotEqual(self.first.process.wait(PATIENCE), 0)
        self.assertIn(cause, self.first.said())


class AtTheSwitch(Scene):
    def setUp(self):
        super().setUp()
        self.begin(self.etcd)

    def test_unusable_files_beside_a_cluster_that_serves(self):
        self.save()
        self.stop()
        self.members.start(RAFTBUS, *self.others)
        self.write("later")
        self.first.damage(b"amount=1000", b"amount=9000")
        advice = [self.refusal("different data")]
        [wal] = (self.first.wal or self.first.data / "member/wal").glob("*.wal")
        wal = wal.rename(wal.with_name(f"{1:016x}-{1000:016x}.wal"))
        advice.append(self.refusal("lacks a file of later entries"))
        wal.unlink()
        advice.append(self.refusal("cannot find etcd's WAL"))
        os.truncate(self.database, 8192)
        advice.append(self.refusal("db is damaged"))
        self.first.move_away()
        etcdutl("snapshot", "restore", self.snapshot, *self.members.cluster_flags(self.first))
        self.follow(*advice, self.refusal("was restored from a snapshot"))
        self.assert_one_cluster()

    def test_a_newer_damaged_copy_loses_against_the_majority(self):
        behind = self.others[0]
        self.stop(behind)
        self.members.launch(RAFTBUS, behind)
        self.write("later", at=self.first)
        self.ctl("get", "later")
        self.stop(self.first)
        self.first.damage(b"amount=1000", b"amount=9000")
        self.members.launch(RAFTBUS, self.first)
        behind.logs("waiting for .*different data at revision")
        self.stop(self.last)
        self.members.start(RAFTBUS, self.last)
        self.assertEqual(self.first.process.wait(PATIENCE), 2)
        behind.logs(r"not verified .*the writes of revisions \d+ to \d+")
        self.follow(advice_in(self.first.said()))
        self.assert_one_cluster()

    def test_a_damaged_copy_that_no_majority_can_outvote(self):
        self.stop(self.others[0])
        self.write("later", "amount=3000", at=self.first)
        self.ctl("get", "later")
        self.stop()
        self.first.damage(b"amount=3000", b"amount=9000")
        self.members.launch(RAFTBUS, self.first, self.last)
        self.last.logs("waiting for .*different data")
        self.stop()
        os.truncate(self.database, 8192)
        advice = self.refusal("if the other members do not serve, start them again: .* otherwise with etcd")
        self.assertFalse(any(member.is_fenced() for member in self.others))
        self.members.start(self.etcd, *self.others)
        self.follow(advice, command=self.etcd)
        self.restart_as(RAFTBUS)
        self.assert_one_cluster()

    def test_a_damaged_copy_beside_switched_members_that_are_down(self):
        self.stop()
        self.first.damage(b"amount=1000", b"amount=9000")
        self.members.start(RAFTBUS, *self.others)
        self.write("later")
        self.stop(self.last)
        advice = self.refusal("start them again: with raftbus etcd if one of them has member/snap/db.before-raftbus")
        self.assertTrue(self.last.is_fenced())
        self.members.start(RAFTBUS, self.last)
        self.follow(advice)
        self.assert_one_cluster()

    def test_no_quorum_of_intact_members(self):
        saved = self.save()
        self.write("lost")
        self.stop()
        for member in self.first, self.last:
            os.truncate(member.data / "member/snap/db", 8192)
        self.refusal("restore a file from etcdctl snapshot save on all members, which loses all later writes")
        self.members.restore_as_documented()
        self.members.start(RAFTBUS)
        self.written = saved
        self.assert_one_cluster()

    def test_members_that_were_restored_differently_are_restored_again(self):
        older = self.members.directory / "older.db"
        self.ctl("snapshot", "save", older)
        self.write("later")
        self.save()
        self.stop()
        self.restore_one(self.first, self.snapshot)
        self.restore_one(self.others[0], older)
        self.restore_one(self.last, self.snapshot, "--initial-cluster-token", "another")
        self.members.launch(RAFTBUS)
        for member in self.members.all:
            member.logs("cannot form one cluster.*stop all members and restore the same snapshot")
        self.stop()
        self.members.restore_as_documented()
        self.members.start(RAFTBUS)
        self.assert_one_cluster()

    def test_a_member_that_was_restored_differently_from_a_cluster_that_serves(self):
        older = self.members.directory / "older.db"
        self.ctl("snapshot", "save", older)
        self.write("later")
        self.save()
        self.stop()
        self.members.restore(self.snapshot)
        self.restore_one(self.first, older)
        self.members.start(RAFTBUS, *self.others)
        self.write("after the restore")
        self.follow(self.refusal("cannot form one cluster.*to keep the data of members that serve"))
        self.assert_one_cluster()

    def test_the_alarm_corrupt(self):
        with JsonClient(self.last.client.removeprefix("http://")) as client:
            client.done("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT",
                        memberID=int(self.members.id_of(self.first), 16))
        self.stop(self.last)
        code, report = self.members.rehearse(self.last)
        self.assertEqual((code, "CORRUPT is raised for m1" in report), (2, True), report)
        advice = self.refusal("CORRUPT is raised for m1", member=self.last)
        self.members.launch(self.etcd, self.last)
        self.follow(advice, command=self.etcd)
        self.assert_one_cluster()
        self.restart_as(RAFTBUS)
        self.assert_one_cluster()

    def test_a_dead_voter_is_removed_and_returns_after_the_switch(self):
        self.stop(self.first)
        self.write("later")
        report = self.members.rehearse(self.last)[1]
        self.ctl(*re.search(r"remove it with etcdctl (member remove \w+)", report)[1].split())
        self.stop()
        self.members.start(RAFTBUS, *self.others)
        self.follow(self.refusal("not in the cluster's list of members"))
        self.assert_one_cluster()

    def test_a_member_that_etcd_has_removed(self):
        self.ctl("move-leader", self.members.id_of(self.first), at=self.leader())  # A leader applies its own removal.
        Operator(self.members, self.first, None, self.last).remove()
        self.first.process.wait(PATIENCE)
        self.write("later")
        self.stop()
        self.members.start(RAFTBUS, *self.others)
        self.follow(self.refusal("not in etcd's list of members.*skip its removal"))
        self.assert_one_cluster()

    def test_a_member_with_more_writes_than_an_older_release_has_converted(self):
        self.stop()
        older = {member: member.move_away() for member in self.others}
        for places in older.values():
            for path, place in places.items():
                shutil.copytree(place, path, ignore=shutil.ignore_patterns("*.tmp"))
        self.members.start(self.etcd)
        self.ctl("put", "lost", "write", at=self.first)
        self.stop()
        for member, places in older.items():
            member.put_back(places)
        self.members.start(RAFTBUS, *self.others)
        self.write("later")
        self.stop()
        for member in self.others:
            (member.data / "raftbus/etcd-choice").unlink()  # That release has not recorded its choice.
        self.members.start(RAFTBUS, *self.others)
        self.follow(self.refusal("to give up the writes that only this member has"))
        self.assert_one_cluster()

    def test_a_survivor_that_was_killed(self):
        self.stop(self.first)
        before = self.database.read_bytes()
        self.members.start(self.etcd, self.first)
        self.write("only in the WAL", at=self.first)
        self.write("account", "amount=1000", at=self.first)  # The WAL records a commit with the next entry.
        for member in self.members.all:
            member.kill()
        self.database.write_bytes(before)
        self.refusal(f"start etcd once with {FORCE}, and stop it with SIGTERM", FORCE)
        self.members.start(self.etcd, self.first, flags=[FORCE])
        self.stop()
        self.force_and_add_the_others(self.first)
        self.assert_one_cluster()

    def test_a_survivor_that_has_not_received_the_data(self):
        self.stop(self.first)
        self.ctl("put", "lost", "write")
        self.ctl("compact", self.members.read("get", "lost", at=self.last)["header"]["revision"], "--physical")
        self.stop()
        self.members.launch(RAFTBUS, self.last, flags=["--election-timeout", "50000"])  # It never campaigns.
        self.members.launch(RAFTBUS, self.first)
        self.first.logs("(?s)not verified .*all keys.*serves clients at")
        self.last.kill()
        self.stop()
        self.refusal("undo the switch on this one, which loses the writes since its etcd stopped", FORCE)
        self.undo(self.first)
        self.force_and_add_the_others(self.first)
        self.assert_one_cluster()


class AfterTheSwitch(Scene):
    def setUp(self):
        super().setUp()
        self.begin_switched()

    def offline(self, *words):
        done = subprocess.run([PROGRAM, *words, self.first.data], capture_output=True, text=True, check=False)
        return advice_in(done.stdout + done.stderr)

    def test_lost_or_damaged_data_is_put_back_or_replaced(self):
        self.stop(self.first)
        self.write("later")
        away = (self.first.data / "raftbus").rename(self.members.directory / "away")
        advice = [self.refusal("its data in .* is missing.*put that directory back")]
        away.rename(self.first.data / "raftbus")
        if self.first.wal:
            self.first.data.rename(away)
            advice.append(self.refusal("the WAL in .* shows that this member has run before"))
            shutil.rmtree(self.first.data)
            away.rename(self.first.data)
        places = self.first.move_away()
        advice.append(self.refusal("has run before", "--initial-cluster", self.members.initial_cluster))
        with unittest.mock.patch.dict(os.environ, RAFTBUS_EXPECT_EXISTING="true"):
            advice.append(self.refusal("has no data, which RAFTBUS_EXPECT_EXISTING needs"))
        self.first.put_back(places)
        self.members.launch(RAFTBUS, self.first)
        self.assert_one_cluster()

        self.stop(self.first)
        (self.first.data / "raftbus/state/CURRENT").write_text("damaged")
        advice += [self.refusal("is damaged"), self.offline("check"),
                   self.offline("repair", "-e", self.last.data)]
        self.undo(self.first)
        self.follow(*advice, self.refusal("has only etcd's older data"))
        self.assert_one_cluster()

        self.stop()
        self.undo(*self.others)
        self.members.start(self.etcd, *self.others)
        self.follow(advice[0], command=self.etcd)
        self.written = self.before_switch
        self.assert_one_cluster()

    def test_a_removed_member(self):
        self.ctl("member", "remove", self.members.id_of(self.first))
        self.assertEqual(self.first.process.wait(PATIENCE), 0)
        advice = self.logged(self.first, "was removed from the cluster, and stops")
        places = self.first.move_away()
        alike = self.refusal("but a cluster runs at", "--initial-cluster", self.members.initial_cluster)
        self.first.put_back(places)
        self.follow(advice, alike)
        self.assert_one_cluster()

    def test_emptied_members_have_formed_another_cluster(self):
        self.stop()
        emptied = self.members.all[:1 if self.KUBEADM else 2]
        for member in emptied:
            member.move_away()
        self.members.start(RAFTBUS, *emptied)
        self.members.launch(RAFTBUS, self.last)
        self.last.logs(f"have not converted the same keys.*data you do not need.*start an intact member with {FORCE}")
        self.stop()
        self.assertIn(FORCE, run_tool(PROGRAM, "recover", self.last.data, fails=True))
        self.force_and_add_the_others(self.last)
        self.assert_one_cluster()

    def test_a_restore_that_has_split_the_cluster_is_repeated(self):
        self.save()
        self.stop()
        self.members.restore(self.snapshot)
        self.restore_one(self.first, self.snapshot, "--initial-cluster", f"{self.first.name}={self.first.peer}")
        self.members.start(RAFTBUS, *self.others)
        self.members.start(RAFTBUS, self.first)
        self.first.logs("of another cluster; the log of that member has the cause")
        advice = "To end the split.*Alternatively, to restore the cluster.*restore the same snapshot"
        eventually(lambda: any(re.search(advice, member.said()) for member in self.others), "a refused member advises")
        self.stop()
        self.members.restore_as_documented()
        self.members.start(RAFTBUS)
        self.assert_one_cluster()

    def test_either_of_two_stores_in_one_directory(self):
        self.stop(self.first)
        self.database.with_suffix(".before-raftbus").rename(self.database)
        advice = self.refusal("both etcd and raftbus have run")
        away = self.members.directory / "away"
        os.rename(re.search(r"move (\S+) away to continue with the data of raftbus", advice)[1], away)
        self.members.launch(RAFTBUS, self.first)
        self.assert_one_cluster()

        self.stop()
        shutil.rmtree(self.first.data / "member")
        away.rename(self.first.data / "member")
        self.refusal("give the others their member/ in the same way as this one, and move .*/raftbus away on each")
        for member in self.others:
            (member.data / "member/snap/db.before-raftbus").rename(member.data / "member/snap/db")
        for member in self.members.all:
            (member.data / "raftbus").rename(member.data / "away")
            if member.wal:
                refusal = self.refusal("has the guard file of an earlier switch", member=member)
                shutil.rmtree(re.search(r"delete (\S+)", refusal)[1])
        self.members.launch(RAFTBUS)
        self.written = self.before_switch
        self.assert_one_cluster()

    def test_a_member_without_its_data_finds_no_cluster_to_join(self):
        self.stop()
        places = self.last.move_away()
        self.refusal("cannot join the cluster.*If this member has run before, put its data directory back",
                     "--initial-cluster-state", "existing", member=self.last)
        self.last.put_back(places)
        self.members.launch(RAFTBUS)
        self.assert_one_cluster()

    def test_the_return_to_etcd(self):
        self.ctl("del", "probe1")
        del self.written["probe1"]
        self.save()
        self.stop()
        if self.first.wal:
            self.first.data.rename(self.members.directory / "away")
            etcdutl("snapshot", "restore", self.snapshot, *self.members.cluster_flags(self.first), "--wal-dir=")
            self.assert_that_etcd_exits("is a directory")
            self.refusal("move both directories away, and restore it again with --wal-dir")
        self.members.restore_as_documented()
        self.members.launch(self.etcd)
        self.assert_one_cluster()

    def test_the_restore_of_a_backup(self):
        backup = self.members.directory / "backup.rbb"
        run_tool(PROGRAM, "backup", backup, "-e", self.first.data, "-t", f"{PATIENCE}s")
        self.ctl("put", "lost", "write")
        self.stop()
        for member in self.members.all:
            member.initial_flags = []
            member.move_away()
        self.members.start(RAFTBUS)
        run_tool(PROGRAM, "restore", backup, "-e", self.first.data, "-t", f"{PATIENCE}s")
        self.assert_one_cluster()


class RefusedByPeers(Scene):
    def setUp(self):
        super().setUp()
        self.begin(RAFTBUS)
        self.stop()
        self.list_of_all = ["--initial-cluster", self.members.initial_cluster, "--initial-cluster-state", "new"]

    def test_another_directory(self):
        self.first.move_away()
        self.members.launch(RAFTBUS, self.first, flags=self.list_of_all)
        self.first.logs("serves clients at")
        self.members.start(RAFTBUS, *self.others)
        self.follow(self.logged(self.first, "refuses this node: it has a different data directory"))
        self.assert_one_cluster()

    def test_another_cluster_with_the_same_flags(self):
        for member in self.others:
            member.move_away()
        self.members.start(RAFTBUS, *self.others, flags=self.list_of_all)
        self.members.launch(RAFTBUS, self.first)
        self.first.logs(f"a different cluster.*data you do not need.*start an intact member with {FORCE}")
        self.stop()
        self.force_and_add_the_others(self.first)
        self.assert_one_cluster()

    def test_a_member_that_was_removed_while_it_was_down(self):
        self.members.start(RAFTBUS, *self.others)
        Operator(self.members, self.first, None, self.last).remove()
        self.stop(*self.others)  # After this restart, no leader sends the member the entry that has removed it.
        self.members.start(RAFTBUS, *self.others)
        self.members.launch(RAFTBUS, self.first)
        advice = self.logged(self.first, "refuses this node: .*to run it again")
        self.assertEqual(self.first.process.wait(PATIENCE), 0)
        self.follow(advice)
        self.assert_one_cluster()

    def test_a_survivor_that_has_lost_its_log(self):
        for segment in self.first.data.glob("raftbus/seg-*"):
            segment.unlink()
        self.refusal(f"log files .* are missing.*start an intact member with {FORCE}")
        self.assertNotIn("raftbus repair", self.first.said())
        self.refusal(f"(?s)choose another surviving node.*{FORCE} has failed", FORCE)
        self.force_and_add_the_others(self.last)
        self.assert_one_cluster()

    def test_a_copy_of_a_member(self):
        copy = self.members.new_member("copy")
        shutil.copytree(self.first.data / "raftbus", copy.data / "raftbus")
        self.members.start(RAFTBUS)
        self.members.all.append(copy)
        self.members.launch(RAFTBUS, copy)
        self.follow(self.logged(copy, "is already running in this cluster"), member=copy)
        self.assert_one_cluster()


class OneMember(Scene):
    SIZE = 1

    def test_a_start_fences_the_wal_that_an_older_release_has_left(self):
        older = os.environ.get("RAFTBUS_OLD_ETCD_BIN")  # tests/soak.sh upgrade passes release b3a4c2c.
        self.begin_switched([older, "etcd"] if older else RAFTBUS)
        self.stop()
        if not older:
            shutil.rmtree(max(self.first.wal.glob("*.wal")))
        self.members.start(RAFTBUS)
        self.stop()
        (self.first.data / "member/snap/db.before-raftbus").rename(self.database)
        self.assert_that_etcd_exits("is a directory")
        self.database.unlink()
        min(self.first.wal.glob("*.wal")).unlink()
        self.members.start(RAFTBUS)
        self.assert_one_cluster()

    def test_the_return_with_a_directory_that_cannot_be_moved(self):
        self.begin_switched()
        self.save()
        self.stop()
        volume, self.first.data = self.first.data, self.first.data / "restored"
        self.first.data.mkdir()
        for name in "member", "raftbus":
            (volume / name).rename(self.first.data / name)
        self.members.restore_as_documented()
        (self.first.data / "member").rename(volume / "member")
        self.first.data = volume
        for command in self.etcd, RAFTBUS:
            self.restart_as(command)
            self.assert_one_cluster()

    def test_a_key_that_is_too_long(self):
        self.begin(self.etcd)
        self.ctl("put", "k" * 40_000, "lost")
        self.stop()
        self.refusal("start etcd again, delete that key, and stop etcd")
        self.members.start(self.etcd)
        self.ctl("del", "k" * 40_000)
        self.restart_as(RAFTBUS)
        self.assert_one_cluster()

    def test_the_return_with_a_snapshot_above_the_quota(self):
        quota, save = 100_000, commands_under("Return to etcd")[0]
        self.members.server_flags.append(f"--quota-backend-bytes={quota}")
        self.begin(RAFTBUS)
        with JsonClient(self.first.client.removeprefix("http://")) as client:
            for batch in range(30):
                keys = [f"k/{batch}/{number}" for number in range(100)]
                client.done("kv/txn", success=[{"request_put": {"key": key, "value": "v"}} for key in keys])
                self.written |= dict.fromkeys(keys, "v")
        for enough in {}, {"QUOTA": 0}, {"QUOTA": -1}, {"QUOTA": 100 * quota}:
            self.assertNotIn("quota", self.members.type_in(save, self.first, **enough))
        self.members.server_flags += re.findall(r"--quota\S+", self.members.type_in(save, self.first, QUOTA=quota))
        self.assertGreater(self.snapshot.stat().st_size, quota)
        self.stop()
        self.members.restore_as_documented()
        self.members.launch(self.etcd)
        self.assert_one_cluster()
