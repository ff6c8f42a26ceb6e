# SPDX-License-Identifier: MPL-2.0
"""Each test provokes advice about a node's directory, follows it, and expects one cluster with all acknowledged writes.

The cluster has grown from node 1, whose --peers lists nobody else, unless a test needs founders.
"""

import os
import pathlib
import re
import shutil
import subprocess
import unittest

from durability import rot_test
from durability.full_disk_test import FullDisks, may_mount
from durability.repair_test import FIRST_RECORD, flip, raftbus
from harness.cluster import PATIENCE, Cluster, Node, eventually, free_ports
from harness.commands import WithClusters, refusal_without_quorum
from harness.secure import SecureCluster
from raft.digest_test import spoil
from security.key_changes_test import rotate_node

MEMBERS_MAX = 64


def unused_addresses(port, host=1):
    return {"peer": f"tcp://127.0.0.{host}:{port}", "client": f"tcp://127.0.0.{host}:{port + 1}"}


def delete(*patterns):
    def lose(data):
        for path in [path for pattern in patterns for path in data.glob(pattern)]:
            (shutil.rmtree if path.is_dir() else os.unlink)(path)
    return lose


def overwrite_log(byte):
    def lose(data):
        for path in data.glob("seg-*"):
            path.write_bytes(byte * path.stat().st_size)
    return lose


class Scene(WithClusters):
    def use(self, cluster):
        self.nodes, self.first, self.written = cluster, cluster.node(1), {}
        cluster.wait_until_ready()

    def begin(self, founders=1, size=3, options=()):
        self.use(self.enterContext(Cluster(founders, options, spares=4 - founders)))
        for number in range(founders + 1, size + 1):
            self.join(number, 1)
        self.assert_one_cluster()

    def join(self, number, at):
        self.nodes.join(number, at)
        eventually(lambda: number in self.nodes.voters(at), self.nodes.log_tails)

    def write(self):
        key = f"key{len(self.written)}"
        self.cli(self.nodes, "set", key, "value")
        self.written[key.encode()] = b"value"

    def assert_one_cluster(self):
        numbers = self.nodes.numbers()
        self.nodes.wait_until_ready()
        self.assertTrue(all(node.runs() for node in self.nodes.nodes.values()), self.nodes.log_tails())
        eventually(lambda: all(self.nodes.voters(at) == numbers for at in numbers), self.nodes.log_tails)
        self.write()
        for at in numbers:
            items = self.done(self.nodes, "SCAN", at, prefix="key")["items"]
            self.assertEqual({key: value for key, value, _ in items}, self.written)

    def logged(self, pattern, *nodes):
        """Returns the pattern's last group from the log of one of the nodes."""
        found = eventually(lambda: re.search(pattern, "".join(node.log.read_text() for node in nodes or [self.first])),
                           lambda: f"a log has {pattern}: {self.nodes.log_tails()}")
        return found[found.lastindex or 0]

    def refusal(self, pattern, *options):
        self.first.log.unlink()
        self.first.start(self.nodes.peers, options)
        self.assertEqual(self.first.process.wait(PATIENCE), 2)
        return self.logged(pattern)

    def refused(self, advice, *words):
        self.assertIn(advice, self.cli(self.nodes, *words, exits=2).stderr)

    def diagnosed(self, pattern):
        """Returns the pattern's last group from the output of `raftbus status`."""
        def status():
            done = subprocess.run(self.command(self.nodes, "status"), capture_output=True, text=True, check=False)
            return " ".join((done.stdout + done.stderr).split())

        found = eventually(lambda: re.search(pattern, status()), status)
        return found[found.lastindex or 0]

    def back_up(self):
        """Returns the writes that the backup has."""
        self.cli(self.nodes, "backup", self.file)
        return dict(self.written)

    def restore_into_a_new_cluster(self, saved):
        self.nodes.kill_all()
        self.use(self.enterContext(Cluster(1, spares=1)))
        self.cli(self.nodes, "restore", self.file)
        self.written = saved
        self.assert_one_cluster()

    def repair(self, command):
        """Runs the command as the advice spells it, on the directory of node 1."""
        self.stop_first()
        options = [word for word in command.split()[2:] if word not in ("DIR", "DIRECTORY", str(self.first.data))]
        done = raftbus("repair", self.first.data, *options, "-e", self.nodes.node(2).client, "-t", "20s")
        self.assertEqual(done.returncode, 0, done)
        self.nodes.start(1)
        self.assert_one_cluster()

    def stop_first(self):
        if self.first.runs():
            self.stop(self.nodes)
        self.nodes.wait_until_ready()
        self.write()

    def put_back(self, directory):
        self.first.kill()
        shutil.rmtree(self.first.data, ignore_errors=True)
        directory.rename(self.first.data)
        self.nodes.start(1)
        self.assert_one_cluster()


class Grown(Scene):
    def setUp(self):
        super().setUp()
        self.begin()

    def test_a_directory_that_disappears(self):
        away = self.first.data.rename(self.home / "away")
        self.logged("while the node ran. Put it back and restart the node")
        self.first.process.wait(PATIENCE)
        self.refusal("put the original directory back", "--expect-existing")
        self.put_back(away)
        self.stop_first()
        shutil.rmtree(self.first.data)
        self.repair(self.refusal("if its data is lost, run (raftbus repair .*?);", "--expect-existing"))

    def test_a_damaged_log(self):
        self.stop_first()
        segment = min(self.first.data.glob("seg-*"))
        flip(segment, FIRST_RECORD)
        self.refusal("You may put back an exact copy of the file")
        flip(segment, FIRST_RECORD)
        self.nodes.start(1)
        self.assert_one_cluster()
        self.stop_first()
        flip(segment, FIRST_RECORD)
        self.assertIn(f"Next: raftbus repair {self.first.data} -e", raftbus("check", self.first.data).stdout)
        self.repair(self.refusal("`(raftbus repair)` rebuilds this node"))

    def test_missing_files_and_a_damaged_state(self):
        self.done(self.nodes, "SNAPSHOT")
        self.stop_first()
        moved = {path: path.rename(self.home / path.name) for path in list(self.first.data.glob("seg-*"))}
        self.refusal("put them back, or .*`raftbus repair`")
        for path, place in moved.items():
            place.rename(path)
        self.nodes.start(1)
        self.assert_one_cluster()
        self.stop_first()
        (self.first.data / "state/CURRENT").write_text("damaged")
        self.repair(self.refusal("let `(raftbus repair)` rebuild it"))

    def test_an_older_copy(self):
        self.stop_first()
        shutil.copytree(self.first.data, self.home / "older")
        self.nodes.start(1)
        self.assert_one_cluster()
        self.assert_one_cluster()  # The leader has now received the acknowledgement of the first write.
        self.put_back(self.home / "older")
        command = self.logged("give n1 a new copy of the data; stop the node and run (raftbus repair.*) on its",
                              *self.nodes.nodes.values())
        self.stop_first()
        self.refused("use --force to rebuild the node", "repair", self.first.data)
        self.repair(command)

    def test_a_log_that_is_lost_before_the_first_flush(self):
        for _ in "as a founder", "after a repair":
            self.first.kill()
            delete("seg-*")(self.first.data)
            self.repair(self.refusal("are missing or erased.*let `(raftbus repair)` rebuild"))

    def test_a_damaged_state_for_which_no_snapshot_arrives(self):
        with self.nodes.client(1) as client:
            client.ask_all([("SET", {"key": key, "value": rot_test.value_of(key)}) for key in rot_test.KEYS])
        self.done(self.nodes, "SNAPSHOT")
        self.nodes.empty_caches()
        for number in 2, 3:
            self.nodes.node(number).kill()
        rot_test.rot(self.nodes, 1)
        with self.nodes.client(1) as client:
            eventually(lambda: "is damaged" in str(rot_test.read_by_scan(client)), "the damage is found")
        command = self.diagnosed("does not fix the damage, stop the node and run `(.*?)`")
        self.stop(self.nodes)
        self.nodes.start(2, 3)
        self.repair(command)
        self.assertLess({key.encode() for key in rot_test.KEYS}, self.contents(self.nodes).keys())

    def test_a_diverged_state(self):
        self.stop_first()
        self.nodes.start(1)
        spoil(self.nodes, 1)
        command = self.logged("from the others again, stop the node and run (raftbus repair --force)")
        eventually(lambda: "the server log has" in self.nodes.ask(1, "GET", key="key0").get("message", ""),
                   "clients are told")
        self.assertEqual(self.diagnosed("rebuild it from its peers: `(.*?)`").replace(" DIRECTORY", ""), command)
        self.repair(command)
        self.assertTrue(self.done(self.nodes, "GET", key="forgotten")["found"])

    def test_a_removed_node(self):
        self.stop_first()
        self.cli(self.nodes, *self.diagnosed("Only if its machine is lost: `raftbus (members remove 1)`").split())
        self.nodes.empty_caches()  # After this restart, no leader sends the node the entry that has removed it.
        self.nodes.start(1)
        self.logged("node 1 was removed from the cluster; stop it and move its data away")
        self.logged("says that this node was removed from the cluster: stop it and move its data away")
        self.stop(self.nodes)
        del self.nodes.nodes[1]
        self.assertIn("empty the directory, and start a node with --join and a new --id",
                      self.cli(self.nodes, "repair", self.first.data, "--force", exits=2).stderr)
        shutil.rmtree(self.first.data)
        self.join(4, 2)
        self.assert_one_cluster()

    def test_a_lost_quorum(self):
        for number in 1, 3:
            self.nodes.nodes.pop(number).kill()
        survivor = self.nodes.node(2)
        self.diagnosed("If they are lost permanently, read `raftbus recover --help`")
        flip(min(self.first.data.glob("seg-*")), FIRST_RECORD)
        self.assertIn("raftbus recover on an intact directory", raftbus("check", self.first.data).stdout)
        self.assertIn("see `raftbus recover`", refusal_without_quorum(survivor, "repair", self.first.data))
        self.assertIn("choose another surviving node", raftbus("recover", self.first.data, "--yes").stderr)
        survivor.kill()
        self.assertIn("Start it, then add nodes with --join", raftbus("recover", survivor.data, "--yes").stdout)
        self.nodes.start(2)
        self.nodes.wait_until_ready()
        self.join(4, 2)
        self.assert_one_cluster()

    def test_a_local_backup_that_lacks_the_end_of_the_log(self):
        self.nodes.kill_all()
        del self.nodes.nodes[2], self.nodes.nodes[3]
        self.nodes.start(1)
        eventually(lambda: self.nodes.status(1), self.nodes.log_tails)
        self.assertIn("raftbus recover keeps them",
                      self.cli(self.nodes, "backup", self.file, "--consistency", "local").stderr)
        self.stop(self.nodes)
        self.assertEqual(raftbus("recover", self.first.data, "--yes").returncode, 0)
        self.nodes.start(1)
        self.assert_one_cluster()


class Alone(Scene):
    def setUp(self):
        super().setUp()
        self.begin(size=1, options=["--segment-bytes", "1MiB"])

    def test_lost_files_are_put_back(self):
        missing = r"log files \(seg-\*\) are missing or erased; put them back"
        for name, lose, advice in (("the log", delete("seg-*"), missing),
                                   ("log and state", delete("seg-*", "state"), missing),
                                   ("zeros", overwrite_log(b"\0"), missing),
                                   ("other bytes", overwrite_log(b"x"), missing),
                                   ("empty files", overwrite_log(b""), "put back an exact copy"),
                                   ("log and identity", delete("seg-*", "identity"), "put back an exact copy")):
            with self.subTest(name):
                self.first.kill()
                intact = shutil.copytree(self.first.data, self.home / name, ignore=shutil.ignore_patterns("reserve"))
                lose(self.first.data)
                self.refusal(advice)
                self.refusal(f"{advice}|but --cluster is", "--cluster", "another")
                for command in ["check"], ["recover", "--yes"]:
                    self.assertNotEqual(raftbus(*command, self.first.data).returncode, 0)
                shutil.copytree(intact, self.first.data, dirs_exist_ok=True)
                self.nodes.start(1)
                self.assert_one_cluster()

    def test_an_earlier_release_has_not_marked_its_log(self):
        self.stop(self.nodes)
        delete("seg-*", "has-log-*")(self.first.data)
        self.refusal("are missing or erased")
        delete("applied")(self.first.data)  # An interrupted initialization can leave the remaining files.
        self.nodes.start(1)
        self.logged("no log files, so the node starts empty")
        self.nodes.wait_until_ready()

    def test_lost_files_without_a_copy(self):
        saved, loss = self.back_up(), "restore a backup .*, which loses all later writes"
        self.write()
        self.first.kill()
        (self.first.data / "state/CURRENT").write_text("damaged")
        self.refusal(f"the state in .* if it has none, {loss}")
        delete("seg-*")(self.first.data)
        self.refusal(f"log files .* if it has none, {loss}")
        self.assertRegex(raftbus("recover", self.first.data).stderr, loss)
        self.restore_into_a_new_cluster(saved)

    def test_the_only_voter_beside_a_learner(self):
        self.nodes.join(2, 1, "--learner")
        self.done(self.nodes, "NO-OP", 2)
        saved = self.back_up()
        self.write()
        self.first.kill()
        flip(min(self.first.data.glob("seg-*")), FIRST_RECORD)
        self.refused("restore a backup into a new cluster, which loses all later writes", "repair", self.first.data)
        self.restore_into_a_new_cluster(saved)

    def test_the_maximum_of_members(self):
        port = free_ports(2)
        for number in range(3, MEMBERS_MAX + 2):
            self.done(self.nodes, "ADD", node=number, learner=True, **unused_addresses(port, number))
        self.refused("remove one first", "members", "add", 2, *unused_addresses(port).values())
        self.cli(self.nodes, "members", "remove", 3)
        self.join(2, 1)
        self.assert_one_cluster()

    def test_a_directory_with_a_literal_tilde(self):
        self.stop(self.nodes)
        (self.home / "~").mkdir()
        self.first.data.rename(self.home / "~/data")
        self.first.data, self.first.prefix = pathlib.Path("~/data"), ["env", "-C", self.home, f"HOME={self.home}"]
        self.refusal("rename that path to the intended one")
        (self.home / "~/data").rename(self.home / "data")
        self.nodes.start(1)
        self.assert_one_cluster()


class Secured(Scene):
    def setUp(self):
        super().setUp()
        self.use(self.enterContext(SecureCluster()))
        self.assert_one_cluster()

    def command(self, cluster, *words):
        return super().command(cluster, *words, "--key-file", cluster.key_file)

    def test_the_revocation_of_a_member(self):
        self.refused("run raftbus members remove first, or replace its credential", "keys", "revoke", "n3")
        self.assertIn("remove it first", self.nodes.ask(1, "CHANGE-KEY", action="revoke", name="n3")["message"])
        rotate_node(self.nodes, 3)
        self.assert_one_cluster()
        self.cli(self.nodes, "members", "remove", 3)
        self.nodes.nodes.pop(3).kill()
        self.cli(self.nodes, "keys", "revoke", "n3")
        self.assert_one_cluster()

    def test_a_rotation_while_a_node_is_down(self):
        self.stop_first()
        self.refused("add --force, and run raftbus keys refresh on its key file before it starts",
                     "keys", "rotate", "n2", "--node-file", self.nodes.file("n2"), "--grace", "1h")
        rotate_node(self.nodes, 2, "--force")
        self.cli(self.nodes, "keys", "refresh", "--node-file", self.nodes.file("n1"))
        self.nodes.start(1)
        self.assert_one_cluster()


@unittest.skipUnless(may_mount(), "mounting a small file system needs root")
class FullDisk(Scene):
    def test_keys_are_deleted_or_space_is_freed(self):
        disks = self.enterContext(FullDisks(nodes=1, reserve="7MiB"))
        self.use(disks.cluster)
        disks.leave(8 << 20)
        value = os.urandom(25_000).hex()

        def write(**fields):
            return self.nodes.ask(1, "SET", key="large/", value=value, **fields)

        def complaint():
            command = self.command(self.nodes, "set", f"large/{os.urandom(8).hex()}", value)
            return subprocess.run(command, capture_output=True, text=True, check=False).stderr

        for remedy in lambda: self.cli(self.nodes, "delete", "--prefix", "large/"), disks.free:
            self.assert_one_cluster()
            eventually(lambda: "delete keys or free space" in write(sequence=True).get("message", "") and
                       "delete keys, or free space" in complaint(), "the disk is full")
            self.logged("free some space, or delete keys")
            remedy()
            eventually(lambda: write()["ok"], "writes resume")
        self.assert_one_cluster()

    def test_a_divergence_that_cannot_be_stored(self):
        disks = self.enterContext(FullDisks())
        self.use(disks.cluster)
        self.assert_one_cluster()
        spoil(self.nodes, 1, before_the_write=disks.fill)
        command = self.logged("free some space, then stop the node and run (.*) on its directory")
        disks.free()
        self.repair(command)
        self.assertTrue(self.done(self.nodes, "GET", key="forgotten")["found"])


class Founders(Scene):
    def setUp(self):
        super().setUp()
        self.begin(founders=3)

    def test_another_directory(self):
        self.stop_first()
        away = self.first.data.rename(self.home / "away")
        self.nodes.start(1)
        self.logged("Restore the original directory, or stop this node")
        self.put_back(away)
        self.stop_first()
        shutil.rmtree(self.first.data)
        self.first.log.unlink()
        self.nodes.start(1)
        command = self.logged("stop this node and run (raftbus repair DIR --node 1.*?), or start")
        self.logged("Restore the original directory, or stop the node and run raftbus repair --force")
        self.diagnosed("has on record.*rebuild it from its peers: `raftbus repair DIRECTORY --force`")
        self.logged(f"or rebuild the node: {command}", *self.nodes.nodes.values())
        self.repair(command)

    def meet_another_cluster(self):
        self.nodes.kill_all()
        for number in 2, 3:
            shutil.rmtree(self.nodes.node(number).data)
            self.nodes.node(number).options = ["--found-with-quorum"]
        self.nodes.start(2, 3)
        self.written = {}  # The operator does not need the data of node 1.
        self.stop_first()
        self.nodes.start(1)

    def test_the_data_of_another_cluster_is_moved_away(self):
        self.meet_another_cluster()
        command = self.logged("move that data away, and rebuild them: (raftbus repair DIR --node) N")
        self.stop_first()
        self.first.data.rename(self.home / "away")
        self.repair(command + " 1")

    def test_another_cluster_with_the_same_peers(self):
        self.meet_another_cluster()
        self.repair(self.logged("that data, stop the node and run (raftbus repair --force)",
                                *self.nodes.nodes.values()))

    def test_a_copy_of_a_node(self):
        self.stop_first()
        copy = Node(1, self.home, free_ports(5))
        self.addCleanup(copy.kill)
        shutil.copytree(self.first.data, copy.data)
        self.nodes.start(1)
        self.assert_one_cluster()
        copy.start(self.nodes.peers, ["--peer-bind", copy.peer])
        self.logged("needs an empty data directory, --join and a new --id", copy)
        self.logged("give it an empty data directory, --join and a new --id", *self.nodes.nodes.values())
        copy.kill()
        self.join(4, 2)
        self.assert_one_cluster()
