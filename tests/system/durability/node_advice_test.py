# SPDX-License-Identifier: MPL-2.0
"""Each test provokes advice about a node's directory, follows it, and expects one cluster with all acknowledged writes.

The cluster has grown from node 1, whose --peers lists nobody else, unless a test needs founders.
"""

import re
import shutil

from durability.repair_test import FIRST_RECORD, flip, raftbus
from harness.cluster import PATIENCE, Cluster, Node, eventually, free_ports
from harness.commands import WithClusters
from raft.digest_test import spoil


class Scene(WithClusters):
    def begin(self, founders=1, size=3):
        self.nodes, self.written = self.enterContext(Cluster(founders, spares=4 - founders)), {}
        self.first = self.nodes.node(1)
        self.nodes.wait_until_ready()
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

    def repair(self, command):
        """Runs the command as the advice spells it, on the directory of node 1."""
        self.stop_first()
        options = [word for word in command.split()[2:] if word not in ("DIR", str(self.first.data))]
        done = raftbus("repair", self.first.data, *options, "-e", self.nodes.node(2).client, "-t", "20s")
        if "use --force to rebuild the node" in done.stderr:
            return self.repair(command + " --force")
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
        self.repair(self.logged("stop that node and run (raftbus repair)", *self.nodes.nodes.values()))

    def test_a_diverged_state(self):
        self.stop_first()
        self.nodes.start(1)
        spoil(self.nodes, 1)
        command = self.logged("stop it and run (raftbus repair --force)")
        eventually(lambda: command in self.nodes.ask(1, "GET", key="key0").get("message", ""), "clients are told")
        self.repair(command)
        self.assertTrue(self.done(self.nodes, "GET", key="forgotten")["found"])

    def test_a_removed_node(self):
        self.stop_first()
        self.cli(self.nodes, "members", "remove", 1)
        self.nodes.start(1)
        self.logged("removed from the cluster. stop it and delete its data")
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
        flip(min(self.first.data.glob("seg-*")), FIRST_RECORD)
        self.assertIn("raftbus recover on an intact directory", raftbus("check", self.first.data).stdout)
        self.assertIn("see `raftbus recover`",
                      self.cli(self.nodes, "repair", self.first.data, "-t", "3s", exits=4).stderr)
        self.assertIn("choose another surviving node", raftbus("recover", self.first.data, "--yes").stderr)
        survivor.kill()
        self.assertIn("Start it, then add nodes with --join", raftbus("recover", survivor.data, "--yes").stdout)
        self.nodes.start(2)
        self.nodes.wait_until_ready()
        self.join(4, 2)
        self.assert_one_cluster()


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
        command = self.logged("stop this node and run (raftbus repair DIR --node 1)")
        self.logged(f"or rebuild the node: {command}", *self.nodes.nodes.values())
        self.repair(command)

    def test_another_cluster_with_the_same_peers(self):
        self.nodes.kill_all()
        for number in 2, 3:
            shutil.rmtree(self.nodes.node(number).data)
        self.nodes.start(2, 3)
        self.written = {}  # The operator does not need the data of node 1.
        self.stop_first()
        self.nodes.start(1)
        self.logged("move that data away, and rebuild them: raftbus repair DIR --node N")
        self.repair(self.logged("stop the node and run (raftbus repair --force)", *self.nodes.nodes.values()))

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
