# SPDX-License-Identifier: MPL-2.0
"""Data moves from a real etcd to raftbus, and back."""

import base64
import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import socket
import stat
import subprocess
import threading
import unittest
import unittest.mock

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_port import JsonClient, encoded
from etcd_takeover.etcd_switch import RAFTBUS, Members, commands_under, etcdutl, run_tool

needs_etcd_3_5 = unittest.skipUnless(shutil.which("etcdutl"), "etcd 3.5 or later is not in PATH")
QUICK = ["--heartbeat-interval", "50", "--election-timeout", "500", "--bcrypt-cost", "4",
         "--strict-reconfig-check=false"]


class Switching(unittest.TestCase):
    SIZE = 1

    def setUp(self):
        self.etcd = [etcd_program()]
        self.members = self.enterContext(Members(self.SIZE))
        self.members.server_flags += QUICK
        self.first, self.ctl = self.members.all[0], self.members.ctl
        self.database = self.first.data / "member/snap/db"
        self.snapshot = self.members.directory / "saved.db"

    def undo_the_switch(self):
        for member in self.members.all:
            self.members.type_in(*commands_under("Undo the switch"), member)

    def assert_that_etcd_exits(self):
        self.members.launch(self.etcd, self.first)
        self.assertNotEqual(self.first.process.wait(PATIENCE), 0)
        self.assertIn("invalid database", self.first.said())

    def json_client(self):
        return JsonClient(self.first.client.removeprefix("http://"))

    def grant(self, seconds):
        return self.ctl("lease", "grant", seconds).split()[1]

    def put_many(self, count, value):
        with self.json_client() as client:
            for first in range(0, count, 100):
                client.done("kv/txn", success=[{"request_put": {"key": f"many/{number * 7919 % count}", "value": value}}
                                               for number in range(first, first + 100)])

    def make_data(self):
        """The newest revision is a deletion, so no key has it."""
        self.lease, self.empty_lease = self.grant(600), self.grant(500)
        self.put_many(1000, "old")
        self.ctl("compact", self.members.revision(), "--physical")
        self.put_many(500, "v" * 3000)
        self.past = self.members.revision()
        self.ctl("put", "leased", "yes", "--lease", self.lease)
        self.ctl("put", "large", typed=bytes(range(256)) * 4000)
        self.ctl("put", "empty", "")
        self.ctl("del", "many/1", "--prefix")
        self.keys, self.newest = self.members.keys(), self.members.revision()

    def check_data(self):
        for member in self.members.all:
            self.assertTrue(self.members.keys(at=member) == self.keys, f"the keys of {member.name} have changed")
        self.assertIn("compacted", self.ctl("get", "many/0", "--rev", self.past, fails=True))
        self.assertRegex(self.ctl("lease", "timetolive", self.lease, "--keys"),
                         r"TTL\(600s\), remaining\((5\d\d|600)s\).*\[leased\]")
        self.assertIn("TTL(500)", self.ctl("lease", "keep-alive", "--once", self.empty_lease))
        before = self.members.read("get", "many/0")["kvs"][0]
        self.ctl("put", "many/0", "newer")
        after = self.members.read("get", "many/0")["kvs"][0]
        self.assertEqual((after["create_revision"], after["version"]), (before["create_revision"], 3))
        self.assertIn(after["mod_revision"] - self.newest, range(1, 1000))
        self.ctl("lease", "revoke", self.lease)
        self.assertEqual(self.ctl("get", "leased"), "")

    def make_users(self):
        for command in ("user add root:top", "role add root", "user grant-role root root", "role add sales",
                        "role grant-permission sales --prefix readwrite /shop/",
                        "role grant-permission sales read /notice", "user add shop:till",
                        "user grant-role shop sales", "user add robot --no-password", "auth enable"):
            self.ctl(*command.split())
        self.members.client_flags = ["--user", "root:top"]

    def check_users(self):
        self.assertEqual(self.ctl("user", "list").split(), ["robot", "root", "shop"])
        shop = ["--user", "shop:till"]
        self.ctl(*shop, "put", "/shop/a", "1")
        self.ctl(*shop, "get", "/notice")
        self.assertIn("permission denied", self.ctl(*shop, "put", "/notice", "1", fails=True))
        self.assertIn("authentication failed", self.ctl("--user", "shop:wrong", "get", "/notice", fails=True))
        self.assertIn("user name is empty", self.ctl("--user", "", "get", "/notice", fails=True))


class MovingIn(Switching):
    def setUp(self):
        super().setUp()
        self.members.start(self.etcd)

    def test_a_data_directory_keeps_its_revisions_and_leases_and_can_be_recovered(self):
        self.make_data()
        self.members.stop()
        files = self.first.etcd_files()
        self.members.start(RAFTBUS)
        self.assertEqual(len(self.members.read("get", "", "--prefix", "--rev", self.newest)["kvs"]), len(self.keys))
        self.check_data()
        keys = self.members.keys()
        self.first.process.kill()
        self.first.process.wait()
        self.members.start(RAFTBUS)
        self.assertTrue(self.members.keys() == keys)
        with self.json_client() as client:  # A watch of the old cluster continues.
            events = client.stream("watch", {"create_request": {"key": "many/0", "start_revision": self.newest + 1}})
            self.assertEqual(next(one for one in events if "events" in one)["events"][0]["kv"]["value"], "newer")
        self.members.stop()
        run_tool(PROGRAM, "check", self.first.data / "raftbus")
        self.assertEqual([path for path in self.first.data.rglob("*") if stat.S_IMODE(path.stat().st_mode) & 0o077
                          and path not in files], [])
        self.assert_that_etcd_exits()
        self.undo_the_switch()
        self.assertEqual(self.first.etcd_files(), files)

    def test_a_restored_snapshot_continues_above_a_deletion_that_was_compacted(self):
        self.make_data()
        self.ctl("compact", self.newest, "--physical")
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop()
        self.members.restore(self.snapshot)
        self.members.start(RAFTBUS)
        self.check_data()

    def test_users_keep_their_passwords_and_roles(self):
        self.make_users()
        self.members.stop()
        self.members.start(RAFTBUS)
        self.check_users()

    @needs_etcd_3_5
    def test_requests_without_an_effect_may_end_the_wal(self):
        self.ctl("put", "colour", "red")
        self.ctl("del", "absent")
        self.ctl("put", "colour", "blue", "--lease", "abc", fails=True)
        self.ctl("user", "delete", "nobody", fails=True)
        self.ctl("txn", typed=b'value("colour") = "green"\n\nput colour blue\n\n\n')
        self.members.stop()
        self.members.start(RAFTBUS)
        self.assertEqual(self.ctl("get", "colour"), "colour\nred\n")

    def test_a_lease_still_expires(self):
        self.ctl("put", "short", "lived", "--lease", self.grant(4))
        self.members.stop()
        self.members.start(RAFTBUS)
        eventually(lambda: not self.members.keys(), "the key has expired")

    def test_a_running_etcd_is_refused(self):
        second = subprocess.run([*RAFTBUS, *map(str, self.members.cluster_flags(self.first))], capture_output=True,
                                text=True, timeout=PATIENCE, check=False)
        self.assertIn("etcd is still running", second.stderr)

    def test_a_write_that_is_only_in_the_wal_is_refused_until_etcd_has_applied_it(self):
        self.members.stop()
        self.members.start(self.etcd, flags=["--backend-batch-interval", "1h"])
        self.ctl("put", "colour", "red")
        self.first.process.kill()
        self.first.process.wait()
        self.assertRegex(self.members.refusal(self.first), r"(?s)was killed.*WAL has 1 write .*a put.*start etcd again")
        code, report = self.members.rehearse(self.first)
        self.assertEqual((code, "WAL has 1 write" in report), (2, True), report)
        self.assertIn("WAL has 1 write", run_tool(PROGRAM, "import", "--from", "etcd", "--dry-run", self.first.data,
                                                  fails=True))
        self.members.start(self.etcd)
        self.members.stop()
        self.members.start(RAFTBUS)
        self.assertEqual(self.ctl("get", "colour"), "colour\nred\n")

    def test_damaged_files_are_refused_and_an_unfinished_conversion_is_repeated(self):
        self.make_data()
        self.members.stop()
        intact = self.database.read_bytes()
        page = intact.index(bytes(range(256)) * 4000) // 4096 * 4096
        for damaged, cause in (intact[:len(intact) // 8], "cut short"), (b"", "no valid meta page"), (
                intact[:page - 65536] + bytes(69632) + intact[page + 4096:], "wrong header"):
            self.database.write_bytes(damaged)
            self.assertRegex(self.members.refusal(self.first), f"(?s)db is damaged: .*{cause}.*snapshot save")
            self.assertFalse((self.first.data / "raftbus").exists())
        self.database.write_bytes(intact)
        (self.first.data / "member/wal").rename(self.first.data / "elsewhere")
        self.assertIn("--wal-dir", self.members.refusal(self.first))
        unfinished = self.first.data / "raftbus-converting"
        (unfinished / "state").mkdir(parents=True, exist_ok=True)
        for name in "identity", "seg-0000000000000001", "state/CURRENT":
            (unfinished / name).write_text("half")
        self.members.start(RAFTBUS, flags=["--wal-dir", self.first.data / "elsewhere"])
        self.check_data()

    def test_a_deletion_of_a_user_that_is_only_in_the_wal_is_refused(self):
        self.make_users()
        self.members.stop()
        self.members.start(self.etcd, flags=["--backend-batch-interval", "1h"])
        before = self.database.read_bytes()
        self.ctl("user", "delete", "shop")
        self.first.kill()
        self.database.write_bytes(before)
        self.assertIn("a change of users or roles", self.members.refusal(self.first))

    def test_a_wal_that_ends_before_the_database_is_damaged(self):
        self.ctl("put", "colour", "red")
        [wal] = (self.first.data / "member/wal").glob("*.wal")
        with open(wal, "rb") as file:
            start = file.read(1 << 16)
        self.ctl("put", "colour", "blue")
        self.members.stop()
        wal.write_bytes(start)
        self.assertRegex(self.members.refusal(self.first), "WAL in .* is damaged: it ends at Raft entry")

    def test_a_restore_leaves_no_former_member_and_a_second_one_is_not_ignored(self):
        self.ctl("member", "add", "gone", "--learner", "--peer-urls", "http://127.0.0.1:1")
        self.ctl("put", "colour", "saved")
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop()
        self.members.restore(self.snapshot)
        shutil.copytree(self.first.data / "member", self.members.directory / "restored")
        self.members.start(RAFTBUS)
        self.assertEqual(self.members.roles(), {self.first.peer: True})
        self.ctl("put", "colour", "spoilt")
        self.members.stop()
        shutil.rmtree(self.first.data / "member")
        (self.members.directory / "restored").rename(self.first.data / "member")
        self.assertIn("both etcd and raftbus have run", self.members.refusal(self.first))
        shutil.rmtree(self.first.data / "raftbus")
        self.members.start(RAFTBUS)
        self.assertEqual(self.ctl("get", "colour"), "colour\nsaved\n")

    def test_a_promoted_learner_votes_whatever_the_database_says(self):
        mark = b'"isLearner":true,'
        second = self.members.add_learner(self.etcd, "m2" + "x" * len(mark))
        self.members.promote(second)
        self.ctl("put", "colour", "red")
        self.members.stop()
        for member in self.members.all:
            database, name = member.data / "member/snap/db", b'"name":"%s"' % second.name.encode()
            # etcd 3.5.16 keeps the learner's first record, which has no name. Other versions need this edit.
            stale = database.read_bytes().replace(name, mark + b'"name":"m2"')
            self.assertNotIn(second.name.encode(), stale)
            self.assertIn(b'"isLearner":true', stale)
            database.write_bytes(stale)
        self.members.start(RAFTBUS)
        self.assertEqual(self.members.roles(), {self.first.peer: True, second.peer: True})

    def test_an_incomplete_raft_snapshot_is_skipped(self):
        self.members.stop()
        self.members.start(self.etcd, flags=["--snapshot-count", "5"])
        learner = "http://127.0.0.1:1"
        self.ctl("member", "add", "late", "--learner", "--peer-urls", learner)
        self.put_many(2000, "v")
        self.members.stop()
        os.truncate(max(self.first.data.glob("member/snap/*.snap")), 100)
        self.members.start(RAFTBUS)
        self.assertEqual(self.members.roles(), {self.first.peer: True, learner: False})

    def test_a_rehearsal_beside_etcd_reports_the_member_and_changes_nothing(self):
        self.make_data()
        self.ctl("snapshot", "save", self.snapshot)  # etcd commits its database first.
        names = set(self.first.data.rglob("*"))
        code, report = self.members.rehearse(self.first, "--snapshot-count", "5")
        self.assertEqual(code, 0, report)
        for line in ("ignoring .*--snapshot-count", "etcd is running", f"m1 .{self.first.peer}., voter",
                     f"{len(self.keys)} keys at revision {self.newest}, 2 leases", "free, .* needed",
                     "downtime +about"):
            self.assertRegex(report, line)
        self.assertEqual(set(self.first.data.rglob("*")), names)
        certificate, key = self.members.use_one_certificate()
        self.members.server_flags = []
        tls = ["--listen-client-urls", "https://127.0.0.1:1", "--cert-file", certificate, "--key-file"]
        for flags, expected, text in (([*tls, key], 0, "tls.pem for clients, valid until"),
                                      ([*tls, "absent.pem"], 2, "absent.pem"),
                                      (["--proxy=on", "--enable-v2v3=x"], 2, "(?s)--proxy.*--enable-v2v3"),
                                      ([*tls[:2], "--auto-tls"], 0, "an automatic one for clients"),
                                      (["--log-outputs", certificate / "log"], 2, "correct --log-outputs"),
                                      (["--data-dir", self.members.directory / "absent"], 2, "has no data of etcd")):
            code, report = self.members.rehearse(self.first, *flags)
            self.assertEqual(code, expected, report)
            self.assertRegex(report, text)
        with unittest.mock.patch.dict(os.environ, TMPDIR=str(self.members.directory / "absent")):
            self.assertEqual(self.members.rehearse(self.first)[0], 4)
        for parent, expected in (certificate, 2), (self.members.directory, 0):
            with unittest.mock.patch.dict(os.environ, RAFTBUS_AUDIT=str(parent / "audit")):
                self.assertEqual(self.members.rehearse(self.first)[0], expected)
        self.ctl("put", "k" * 40_000, "too long")
        self.ctl("snapshot", "save", self.snapshot)
        code, report = self.members.rehearse(self.first)
        self.assertEqual((code, "delete that key" in report), (2, True), report)

    def test_a_conversion_extends_the_start_timeout_of_systemd(self):
        self.members.stop()
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(self.members.directory / "notify"))
            manager.settimeout(PATIENCE)
            self.members.launch(["env", f"NOTIFY_SOCKET={manager.getsockname()}", *RAFTBUS])
            self.assertRegex(manager.recv(1000), rb"EXTEND_TIMEOUT_USEC=\d+\nSTATUS=converting")

    def test_import_reads_a_snapshot_a_pipe_and_a_directory(self):
        self.make_data()
        self.make_users()
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop()
        saved, dry_run = self.snapshot.read_bytes(), [PROGRAM, "import", "--from", "etcd", "--dry-run"]
        for source, typed in (self.snapshot, None), ("-", saved), (self.first.data, None), (self.database, None):
            self.assertRegex(run_tool(*dry_run, "--accept-loss", source, typed=typed),
                             rf'(?s)would write {len(self.keys) - 1} keys.*"leased".*a user of etcd')
        self.assertIn("SHA-256", run_tool(*dry_run, typed=saved[:-1] + bytes([saved[-1] ^ 1]), fails=True))
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            target = ["-e", cluster.node(1).client]
            self.assertIn("import --from etcd", run_tool(PROGRAM, "restore", self.snapshot, *target, fails=True))
            run_tool(PROGRAM, "import", "--from", "etcd", "--accept-loss", "--without", "authentication", self.snapshot,
                     *target)
            for key in self.keys[:2]:
                with cluster.client(1) as client:
                    reply = client.done("GET", key=base64.b64decode(key["key"]))
                self.assertEqual(reply["value"], base64.b64decode(key.get("value", "")))
                self.assertGreater(reply["revision"], self.newest)


class ThreeMembers(Switching):
    SIZE = 3

    def setUp(self):
        super().setUp()
        self.members.start(self.etcd)

    def stop_one_by_one(self, *members):
        for member in members or self.members.all:
            if member.runs():
                self.members.stop(member)

    def test_members_with_different_entries_and_leases_form_one_cluster(self):
        self.make_data()
        self.members.keys(at=self.members.all[2])
        self.members.stop(self.members.all[2])
        self.grant(700)
        self.stop_one_by_one()
        self.members.initial_cluster = f"{self.first.name}={self.first.peer}"  # As kubeadm's first node has it.
        self.members.start(RAFTBUS)
        self.assertEqual(len(self.members.read("member", "list")["members"]), 3)
        self.assertEqual(len({frozenset(self.ctl("lease", "list", at=one).split()) for one in self.members.all}), 1)
        self.check_data()
        self.members.stop(self.first)
        eventually(lambda: self.members.healthy(self.members.all[1]), "the others have a leader")
        self.assertNotIn("diverged", "".join(member.said() for member in self.members.all))

    def store_all_writes(self):
        """A snapshot makes etcd commit its database."""
        for member in self.members.all:
            self.members.keys(at=member)
            self.ctl("snapshot", "save", self.snapshot, at=member)

    def stop_member_and_write(self, member, *words):
        self.members.stop(member)
        other = next(one for one in self.members.all if one.runs())
        eventually(lambda: self.members.healthy(other), "the others have a leader")
        self.ctl(*words, at=other)

    def test_members_that_are_behind_or_late_receive_the_newest_state(self):
        newest, late, behind = self.members.all
        self.ctl("user", "add", "root:old")
        self.stop_member_and_write(behind, "user", "grant-role", "root", "root")
        self.members.launch(RAFTBUS, behind)
        behind.logs(r"waiting for m\d .* and m\d .*only a quorum")
        self.assertFalse(self.members.healthy(behind))
        with socket.create_connection(("127.0.0.1", int(behind.peer.rpartition(":")[2])), PATIENCE) as link, \
                contextlib.suppress(ConnectionError):  # etcd 3.4 does not stop before such a request has ended.
            link.sendall(b"GET /version HTTP/1.1\r\nHost: peer\r\nUser-Agent: Go-http-client/1.1\r\n\r\n")
            link.settimeout(PATIENCE / 2)
            link.makefile("rb").read()
        self.make_data()
        self.ctl("user", "passwd", "root", "--interactive=false", typed=b"top")
        self.ctl("auth", "enable")
        self.members.client_flags = ["--user", "root:top"]
        self.members.keys(at=late)
        self.stop_one_by_one(newest, late)
        self.members.start(RAFTBUS, newest)
        behind.logs("will receive from the leader")
        self.members.start(RAFTBUS, late)
        late.logs("has the data with which")
        eventually(lambda: self.members.healthy(behind), behind.said)
        self.check_data()
        newest.kill()
        eventually(lambda: self.members.healthy(behind), "the others have a leader")
        self.assertNotIn("diverged", "".join(member.said() for member in self.members.all))

    def test_a_member_without_the_data_takes_no_calls(self):
        newest, _, behind = self.members.all
        self.stop_member_and_write(behind, "put", "colour", "red")
        self.stop_one_by_one()
        # The only member with the data never campaigns within the test.
        self.members.launch(RAFTBUS, newest, flags=["--election-timeout", "50000"])
        self.members.launch(RAFTBUS, behind)
        behind.logs("serves clients at")
        with JsonClient(behind.client.removeprefix("http://")) as client:
            self.assertIn("error", client.ask("kv/range", key="colour", serializable=True))
        self.members.stop(behind)
        self.assertIn("has not received the cluster's data", self.members.refusal(behind, "--force-new-cluster"))

    def test_a_write_in_a_wal_makes_a_quorum_wait_for_the_last_member(self):
        self.ctl("put", "colour", "red")
        self.store_all_writes()
        status = {one: self.members.read("endpoint", "status", at=one)[0]["Status"] for one in self.members.all}
        leader, *followers = sorted(status, key=lambda one: status[one]["header"]["member_id"] != status[one]["leader"])
        with JsonClient(leader.client.removeprefix("http://")) as client:
            client.done("kv/range", key="colour")
            for follower in followers:
                follower.process.send_signal(signal.SIGSTOP)
                os.waitid(os.P_PID, follower.process.pid, os.WSTOPPED)
            client.connection.request("POST", "/v3/kv/put", json.dumps(encoded({"key": "a", "value": "only proposed"})))
            [wal] = (leader.data / "member/wal").glob("*.wal")
            with open(wal, "rb") as file:
                eventually(lambda: b"only proposed" in os.pread(file.fileno(), 1 << 16, 0), "the leader has logged it")
        for member in leader, *followers:
            member.kill()
        self.assertEqual(self.members.rehearse(leader)[0], 5)
        self.members.launch(RAFTBUS, leader, followers[0])
        leader.logs(f"waiting for {followers[1].name} .*may have acknowledged that write")
        self.members.start(RAFTBUS, followers[1])
        self.assertEqual([key["key"] for key in self.members.keys(at=followers[1])], ["Y29sb3Vy"])

    def test_different_data_at_one_index_and_a_restored_member_are_refused(self):
        first, second, third = self.members.all
        self.ctl("put", "colour", "scarlet")
        self.store_all_writes()
        for member in self.members.all:
            member.kill()  # After SIGTERM, a new leader could raise the index of only two members.
        database = third.data / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"scarlet", b"crimson"))
        self.members.start(RAFTBUS, first, second)
        self.assertIn("cannot form one cluster", self.members.refusal(third))
        shutil.rmtree(third.data)
        etcdutl("snapshot", "restore", self.snapshot, *self.members.cluster_flags(third))
        self.assertIn("was restored from a snapshot, but the running member at", self.members.refusal(third))
        shutil.rmtree(third.data)
        self.members.start(RAFTBUS, third)
        self.assertEqual(self.ctl("get", "colour", at=third), "colour\nscarlet\n")

    def test_a_higher_index_from_before_a_restore_does_not_win(self):
        first, second, old = self.members.all
        self.ctl("snapshot", "save", self.snapshot)
        with self.json_client() as client:
            for _ in range(20):
                client.put("colour", "discarded")
        self.members.keys(at=old)
        self.members.stop()
        for member in first, second:
            shutil.rmtree(member.data)
            etcdutl("snapshot", "restore", self.snapshot, *self.members.cluster_flags(member))
        self.members.start(self.etcd, first, second)
        self.ctl("put", "colour", "restored")
        self.stop_one_by_one()
        self.members.launch(RAFTBUS, first, old)
        old.logs("different histories")
        self.members.start(RAFTBUS, second)
        self.assertEqual(old.process.wait(PATIENCE), 2)
        self.assertEqual(self.ctl("get", "colour", at=second), "colour\nrestored\n")

    def test_empty_members_found_no_cluster_beside_a_member_with_data(self):
        survivor, *emptied = self.members.all
        self.ctl("put", "colour", "red")
        self.members.stop(*emptied)
        for member in emptied:
            shutil.rmtree(member.data)
        self.members.launch(RAFTBUS, *emptied)
        for member in emptied:
            member.logs("its port is open, but raftbus does not answer")
        self.members.stop(*emptied)
        self.members.stop(survivor)
        self.members.launch(RAFTBUS, survivor)
        survivor.logs("converted revision")
        self.members.launch(RAFTBUS, *emptied)
        for member in emptied:
            member.logs("it has etcd's data")
        self.members.stop(*emptied)
        self.members.stop(survivor)
        self.members.start(RAFTBUS, survivor, flags=["--force-new-cluster"])
        self.assertEqual(self.ctl("get", "colour"), "colour\nred\n")
        self.assertIn("this data directory is empty, but a cluster runs", self.members.refusal(emptied[0]))


class WithoutQuorum(Switching):
    SIZE = 3

    def test_the_last_member_saves_its_own_state(self):
        self.members.start(RAFTBUS)
        self.make_data()
        for member in self.members.all[1:]:
            self.members.stop(member)
        eventually(lambda: not self.members.healthy(self.first), "the member has lost its leader")
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop(self.first)
        self.members.restore(self.snapshot)
        self.members.start(self.etcd)
        self.check_data()


class MovingBack(Switching):
    def setUp(self):
        super().setUp()
        self.members.start(RAFTBUS)

    def move_to(self, command):
        self.members.stop()
        self.members.restore(self.snapshot)
        self.members.start(command)

    def test_etcd_serves_a_snapshot_and_can_rewrite_all_of_it(self):
        self.make_data()
        self.ctl("snapshot", "save", self.snapshot)
        status = json.loads(etcdutl("snapshot", "status", self.snapshot, "-w", "json"))
        self.assertGreaterEqual(status["revision"], self.newest)
        self.move_to(self.etcd)
        self.check_data()
        self.ctl("del", "many/", "--prefix")
        self.ctl("compact", self.members.revision(), "--physical")
        self.ctl("defrag")
        self.assertEqual([base64.b64decode(key["key"]) for key in self.members.keys()], [b"empty", b"large"])

    def test_a_founded_directory_is_fenced_too(self):
        self.members.stop()
        self.assert_that_etcd_exits()
        refusal = run_tool(PROGRAM, "import", "--from", "etcd", "--dry-run", self.database, fails=True)
        self.assertIn("a guard file of raftbus etcd", refusal)
        shutil.rmtree(self.first.data / "raftbus")
        self.assertIn("but its data in", self.members.refusal(self.first))

    @needs_etcd_3_5
    def test_revisions_rise_with_each_documented_restore_of_an_old_snapshot(self):
        self.ctl("put", "colour", "red")
        self.members.type_in(commands_under("Return to etcd")[0], self.first)
        for command in RAFTBUS, RAFTBUS, self.etcd:
            self.members.stop()
            self.members.start(RAFTBUS, flags=["--force-new-cluster"])
            last = self.members.read("put", "colour", "lost")["header"]["revision"]
            self.members.stop()
            self.members.restore_as_documented()
            self.members.start(command)
            self.assertEqual(self.ctl("get", "colour"), "colour\nred\n")
            self.assertGreater(self.members.revision(), last)

    @needs_etcd_3_5
    def test_raftbus_takes_its_own_snapshot_over(self):
        self.make_data()
        self.ctl("snapshot", "save", self.snapshot)
        self.move_to(RAFTBUS)
        self.check_data()

    def test_only_root_saves_a_snapshot_and_it_has_the_users(self):
        self.make_users()
        self.ctl("role", "grant-permission", "sales", "--prefix", "read", "")
        for user, error in ("shop:till", "permission denied"), ("", "user name is empty"):
            self.assertIn(error, self.ctl("--user", user, "snapshot", "save", self.snapshot, fails=True))
        self.ctl("snapshot", "save", self.snapshot)
        self.move_to(self.etcd)
        self.check_users()

    def test_a_snapshot_has_one_revision_while_a_client_writes(self):
        self.put_many(9000, "v" * 500)
        stopping = threading.Event()

        def write():
            with self.json_client() as client:
                while not stopping.is_set():
                    value = os.urandom(8).hex() * (1 + os.urandom(1)[0])
                    client.done("kv/txn", success=[{"request_put": {"key": key, "value": value}} for key in "az"])

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writing = pool.submit(write)
            try:
                eventually(lambda: self.ctl("get", "a"), "the writer has begun")
                self.ctl("snapshot", "save", self.snapshot)
            finally:
                stopping.set()
            writing.result()
        self.move_to(self.etcd)
        first, *others, last = self.members.keys()
        self.assertEqual((first["mod_revision"], first["value"], len(others)),
                         (last["mod_revision"], last["value"], 9000))

    def test_a_slow_reader_delays_only_its_own_snapshot(self):
        self.put_many(4000, "v" * 10_000)
        with self.json_client() as slow, self.json_client() as other:
            messages = slow.stream("maintenance/snapshot", {})
            size = next(messages)["remaining_bytes"]
            other.put("many/999", "short")
            other.done("kv/deleterange", key="many/", range_end="many0")
            self.assertGreater(size, 40_000_000)
            self.assertGreater(sum(len(message["blob"]) for message in messages), size)
