# SPDX-License-Identifier: MPL-2.0
"""The data directories, backups and archives that releases have written open with the same contents in this program.

freeze.py has written each file in fixtures/. The tests prove in two steps that this program replays an old log to the
release's digest. The node LEADER has flushed every committed command, so it continues from the digest that the
release has computed. The other nodes replay the log, and must then have the same digest as that node.

RAFTBUS_KILL_SEED selects other moments for the kills.
"""

import json
import os
import random
import shutil
import time
import unittest

from harness.cluster import NEWEST, PROGRAM, eventually
from upgrades.frozen_cluster import ABSENT, FIXTURES, FOLLOWER, LAGGING, LEADER, FrozenCluster, has_archive, outcome
from user_machine.machines import COUNTER

SEED = os.environ.get("RAFTBUS_KILL_SEED", "1")


def without_revisions(state):
    """A restore gives the keys new revisions."""
    return {**state, "keys": {key: value for key, (value, _) in state["keys"].items()}}


class Fixture:
    """The tests of one file. A subclass sets `file`, `kind` and `version`."""

    maxDiff = None

    def unpack(self, size=3):
        program = COUNTER if self.kind == "machine" else PROGRAM
        self.cluster = self.enterContext(FrozenCluster(self.kind, self.version, program, size))
        shutil.unpack_archive(self.file, self.cluster.directory)
        self.expected = json.loads((self.cluster.directory / "expected.json").read_text())

    def unpack_nodes(self):
        self.unpack()
        if "archive" in self.expected:
            self.cluster.keep_past()

    def state_with_any_part_of_the_tail(self):
        """The elections decide how much of the tail is committed. Checks the cluster's state, and returns it."""
        state = self.cluster.state(FOLLOWER)
        for part, found in state.items():
            before, after = self.expected["committed"][part], self.expected["with_tail"][part]
            for key in found | before | after:
                self.assertIn(found.get(key), (before.get(key), after.get(key)), key)
        return state

    def assert_replayed(self, state):
        """All three nodes reach the newest version with that state and with one digest."""
        cluster = self.cluster
        if self.version == 3:
            cluster.done(FOLLOWER, "REMOVE", node=ABSENT)
        for number in cluster.nodes:
            eventually(lambda: cluster.done(number, "STATUS")["cluster_version"] == NEWEST, cluster.log_tails)
        if self.kind == "store":
            # These keys were deleted after that revision. Before version 8, the state did not track deletions.
            unchanged = {"prefix": "many/", "unchanged_since": state["keys"]["second/once"][1]}
            self.assertFalse(cluster.done(LEADER, "TXN", **{"if": [unchanged]})["succeeded"])
        cluster.wait_until_equal()
        for number in cluster.nodes:
            self.assertEqual(cluster.state(number), state)
        self.assert_no_snapshot(FOLLOWER)

    def assert_no_snapshot(self, number):
        """A snapshot would give the node the right digest without a replay."""
        flushed = self.expected["flushed"][str(number)]["applied"]
        self.assertLessEqual(self.cluster.done(number, "STATUS")["first"], flushed + 1)

    def assert_quorum_serves(self, number, name):
        """The two running nodes have the named state and accept a write. The third node then follows them."""
        self.assertEqual(self.cluster.state(number), self.expected[name])
        self.cluster.done(number, "SET", key="new", value="written by two nodes")
        state = self.cluster.state(number)
        self.cluster.start()
        self.assert_replayed(state)

    def test_three_nodes_keep_their_keys_sessions_and_history(self):
        self.unpack_nodes()
        cluster, expected = self.cluster, self.expected
        cluster.start()
        state = self.state_with_any_part_of_the_tail()
        self.assert_replayed(state)
        for number in cluster.nodes:
            for request, first_outcome in expected["retries"]:
                self.assertEqual(outcome(cluster.answer(number, **request)), first_outcome, request)
        self.assertEqual(cluster.state(LEADER), state, "a retry was executed")
        cluster.wait_until_equal()
        if "archive" in expected:
            backup = expected["backup"]
            self.assertEqual(cluster.keys(LEADER, at=backup["revision"]), backup["state"]["keys"])

    def test_two_nodes_without_the_tail_keep_every_acknowledged_write(self):
        self.unpack_nodes()
        self.cluster.start(FOLLOWER, LAGGING)
        if self.kind == "etcd":
            response = self.cluster.etcd_range(LAGGING)
            self.assertEqual(response["kvs"], self.expected["etcd"]["kvs"])
            self.assertGreaterEqual(response["header"]["revision"], self.expected["etcd"]["revision"])
        self.assert_quorum_serves(LAGGING, "committed")
        self.assert_no_snapshot(LAGGING)

    def test_one_node_has_the_digest_of_its_release_and_two_commit_the_tail(self):
        self.unpack_nodes()
        self.assertEqual(self.cluster.flushed(LEADER), self.expected["flushed"][str(LEADER)])
        self.cluster.start(LAGGING)  # The other node has compacted its log, so it sends a snapshot of its old state.
        self.assert_quorum_serves(LAGGING, "with_tail")

    def test_nodes_are_killed_during_their_first_start(self):
        self.unpack_nodes()
        cluster, draw = self.cluster, random.Random(f"{SEED} {self.file.name}")

        def kill_each_within(seconds):
            began = time.monotonic()
            for moment, number in sorted((draw.uniform(0, seconds), number) for number in cluster.nodes):
                time.sleep(max(0, began + moment - time.monotonic()))
                self.assertTrue(cluster.node(number).runs(), cluster.node(number).log_tail())
                cluster.node(number).kill()

        def has_opened():
            return any(node.log.stat().st_size for node in cluster.nodes.values())

        def has_committed():
            old_end = self.expected["flushed"][str(LEADER)]["applied"]
            return any((cluster.status(number) or {}).get("commit", 0) > old_end for number in cluster.nodes)

        # The kills interrupt the opening of the directories, the repair of the logs, and then the replay and the
        # change of the cluster version.
        for stage in has_opened, cluster.leader, has_committed:
            cluster.start()
            eventually(stage, cluster.log_tails)
            kill_each_within(0.05)
        cluster.start()
        self.assert_replayed(self.state_with_any_part_of_the_tail())

    def restored(self, *options):
        self.cluster.start()
        self.cluster.wait_for_version()
        self.cluster.cli("restore", self.cluster.directory / "backup.rbb", *options)
        return without_revisions(self.cluster.state(LEADER))

    def unpack_beside_an_empty_node(self):
        self.unpack(size=1)
        shutil.rmtree(self.cluster.node(LEADER).data)

    def test_the_backup_is_restored(self):
        self.unpack_beside_an_empty_node()
        self.assertEqual(self.restored(), without_revisions(self.expected["backup"]["state"]))


class FixtureWithArchive(Fixture):
    def test_the_archive_is_restored(self):
        self.unpack_beside_an_empty_node()
        state = self.restored("--archive", self.cluster.directory / "archive",
                              "--at", self.expected["archive"]["revision"])
        self.assertEqual(state, without_revisions(self.expected["committed"]))


def define_classes():
    """Defines the class Store8 for store-8.tar.xz, and so on."""
    files = sorted(FIXTURES.glob("*.tar.xz"))
    assert files, f"{FIXTURES} has no fixtures"
    for file in files:
        kind, version = file.name.removesuffix(".tar.xz").split("-")
        name, tests = kind.capitalize() + version, FixtureWithArchive if has_archive(kind, int(version)) else Fixture
        globals()[name] = type(name, (tests, unittest.TestCase), {"file": file, "kind": kind, "version": int(version)})


define_classes()

if __name__ == "__main__":
    unittest.main()
