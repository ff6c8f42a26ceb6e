# SPDX-License-Identifier: MPL-2.0
"""Data moves from a real etcd to raftbus, and back."""

import base64
import concurrent.futures
import json
import os
import shutil
import subprocess
import threading
import unittest

from cluster import PATIENCE, PROGRAM, Cluster, eventually
from etcd_differential_test import etcd_program
from etcd_port import JsonClient
from etcd_switch import RAFTBUS, Members, etcdutl, run_tool

needs_etcd_3_5 = unittest.skipUnless(shutil.which("etcdutl"), "etcd 3.5 or later is not in PATH")


class Switching(unittest.TestCase):
    SIZE = 1

    def setUp(self):
        self.etcd = [etcd_program()]
        self.members = self.enterContext(Members(self.SIZE))
        self.first, self.ctl = self.members.all[0], self.members.ctl
        self.database = self.first.data / "member/snap/db"
        self.snapshot = self.members.directory / "saved.db"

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

    def test_a_data_directory_keeps_its_revisions_and_leases_and_stays_untouched(self):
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
        self.assertEqual(self.first.etcd_files(), files)
        run_tool(PROGRAM, "check", self.first.data / "raftbus")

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
        self.assertRegex(self.members.refusal(self.first), r"(?s)WAL has 1 write .*a put.*start etcd again")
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

    def test_a_directory_on_which_both_programs_have_written_is_refused(self):
        for command, value in (RAFTBUS, "raftbus"), (self.etcd, "etcd"):
            self.members.stop()
            self.members.start(command)
            self.ctl("put", "writer", value)
        self.members.stop()
        self.assertIn("both etcd and raftbus have run", self.members.refusal(self.first))
        shutil.rmtree(self.first.data / "raftbus")
        self.members.start(RAFTBUS)
        self.assertEqual(self.ctl("get", "writer"), "writer\netcd\n")

    def test_import_reads_a_snapshot_a_pipe_and_a_directory(self):
        self.make_data()
        self.make_users()
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop()
        saved, dry_run = self.snapshot.read_bytes(), [PROGRAM, "import", "--from", "etcd", "--dry-run"]
        for source, typed in (self.snapshot, None), ("-", saved), (self.first.data, None), (self.database, None):
            self.assertRegex(run_tool(*dry_run, source, typed=typed),
                             rf'(?s)would write {len(self.keys) - 1} keys.*"leased".*a user of etcd')
        self.assertIn("SHA-256", run_tool(*dry_run, typed=saved[:-1] + bytes([saved[-1] ^ 1]), fails=True))
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            target = ["-e", cluster.node(1).client]
            self.assertIn("import --from etcd", run_tool(PROGRAM, "restore", self.snapshot, *target, fails=True))
            run_tool(PROGRAM, "import", "--from", "etcd", self.snapshot, *target)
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

    def stop_one_by_one(self):
        for member in self.members.all:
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

    def test_members_with_different_keys_refuse_each_other_until_etcd_has_run_again(self):
        behind, ahead = self.members.all[2], self.first
        self.members.stop(behind)
        self.ctl("put", "colour", "red")
        self.stop_one_by_one()
        self.members.launch(RAFTBUS, behind, ahead)
        eventually(lambda: "have not converted the same keys" in behind.said(), behind.said)
        self.assertFalse(self.members.healthy(behind) or self.members.healthy(ahead))
        self.members.stop(behind, ahead)
        self.members.start(self.etcd)
        self.members.keys(at=behind)
        self.stop_one_by_one()
        self.members.start(RAFTBUS)
        self.assertEqual(self.ctl("get", "colour", at=behind), "colour\nred\n")

    def test_a_member_that_lacks_keys_is_replaced_while_the_others_serve(self):
        behind = self.members.all[2]
        self.members.stop(behind)
        self.make_data()
        self.stop_one_by_one()
        self.members.launch(RAFTBUS, behind)
        self.members.start(RAFTBUS, *self.members.all[:2])
        eventually(lambda: "have not converted the same keys" in behind.said(), behind.said)
        self.members.stop(behind)
        shutil.rmtree(behind.data)
        listed = next(line for line in self.ctl("member", "list").splitlines() if behind.peer in line)
        self.ctl("member", "remove", listed.split(",")[0])
        self.ctl("member", "add", behind.name, "--peer-urls", behind.peer)
        self.members.start(RAFTBUS, behind, flags=["--initial-cluster-state", "existing"])
        self.check_data()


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
