# SPDX-License-Identifier: MPL-2.0
"""The upgrade from a release that shares no cluster version with this one: the operator stops all nodes.

RAFTBUS_OLD_BIN names such a release, which `tests/soak.sh upgrade` builds. Without it, this program pretends to be one.
"""

import os
import subprocess
import unittest

from durability.full_disk_test import FullDisks, delete_values, may_mount, write_values
from harness.cluster import NEWEST, OLDEST, PATIENCE, PROGRAM, Cluster, eventually

OLD = os.environ.get("RAFTBUS_OLD_BIN")
ADVICE = "these releases cannot run in one cluster: stop all nodes, and start each with the newer release"


def install_old_release(cluster):
    for node in cluster.nodes.values():
        node.program, node.hooks = (OLD, {}) if OLD else (PROGRAM, {"RAFTBUS_FAKE_VERSIONS": str(OLDEST - 1)})


def start_this_release(cluster, *numbers):
    for number in numbers:
        cluster.node(number).program, cluster.node(number).hooks = PROGRAM, {}
    cluster.start(*numbers)


def command(node, *words):
    return subprocess.run([PROGRAM, *words, "-e", node.client, "--key-file", "none"],
                          capture_output=True, text=True, timeout=PATIENCE, check=False)


def version_at(cluster, number):
    return (cluster.status(number) or {}).get("cluster_version")


def old_release_has_option(name):
    return not OLD or name in subprocess.run([OLD, "help", "node"], capture_output=True, text=True, check=False).stdout


class OlderRelease(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster()
        install_old_release(self.cluster)
        self.enterContext(self.cluster).wait_until_ready()
        self.keys = []
        self.write(1, b"k/before")
        self.cluster.wait_until_equal()

    def write(self, number, key):
        eventually(lambda: self.cluster.ask(number, "SET", key=key, value=key)["ok"], self.cluster.describe)
        self.keys.append(key)

    def assert_all_nodes_have_all_keys(self):
        for number in self.cluster.nodes:
            eventually(lambda: version_at(self.cluster, number) == NEWEST, self.cluster.log_tails)
            with self.cluster.client(number) as client:
                self.assertEqual([item[0] for item in client.scan_all(b"k/")], sorted(self.keys))
        self.cluster.wait_until_equal()

    def test_two_of_three_nodes_reach_the_oldest_supported_version(self):
        self.cluster.kill_all()
        start_this_release(self.cluster, 1, 2)
        self.write(1, b"k/two nodes")
        self.assertEqual(version_at(self.cluster, 1), OLDEST)
        self.assertTrue(self.cluster.ask(2, "LEASE", ttl_ms=60_000)["ok"])
        start_this_release(self.cluster, 3)
        self.assert_all_nodes_have_all_keys()

    def test_a_mixed_cluster_is_refused_with_the_advice_and_loses_nothing(self):
        self.cluster.node(3).kill()
        start_this_release(self.cluster, 3)
        self.cluster.node(3).wait_for_line(ADVICE)
        self.write(1, b"k/two old nodes")
        self.assertEqual(self.cluster.ask(3, "SET", key="k/alone", value="", timeout_ms=300)["error"], "NO_LEADER")
        status = command(self.cluster.node(1), "status", "-t", "30s")
        self.assertIn("Stop all nodes, and start each with the newer release", status.stdout + status.stderr)
        for wrong_advice in "downgrade", "firewalls", "Restart the node":
            self.assertNotIn(wrong_advice, status.stdout + status.stderr)
        # An operator who overlooks the advice continues node by node.
        self.cluster.node(2).kill()
        start_this_release(self.cluster, 2)
        self.write(3, b"k/two new nodes")
        self.cluster.kill_all()
        start_this_release(self.cluster, 1, 2, 3)
        self.assert_all_nodes_have_all_keys()

    def test_a_lone_node_can_be_read_and_saved_and_holds_a_write(self):
        self.assertTrue(self.cluster.ask(1, "SNAPSHOT")["ok"])
        self.cluster.kill_all()
        start_this_release(self.cluster, 1)
        self.assertLess(eventually(lambda: version_at(self.cluster, 1), "the node answers STATUS"), OLDEST)
        reply = self.cluster.ask(1, "GET", key="k/before", consistency="local", with_ttl=True, needs_version=9)
        self.assertEqual(reply.get("value"), b"k/before", reply)
        saved = command(self.cluster.node(1), "backup", self.cluster.directory / "lone.rbb", "--consistency", "local")
        self.assertEqual(saved.returncode, 0, saved.stderr)
        reply = self.cluster.ask(1, "LEASE", ttl_ms=60_000, timeout_ms=2_500)
        self.assertEqual((reply["error"], reply["executed"]), ("NO_LEADER", "no"))


@unittest.skipUnless(may_mount(), "mounting a small file system needs root")
@unittest.skipUnless(old_release_has_option("--disk-reserve"), "the release keeps no reserve on a full disk")
class OnFullDisks(unittest.TestCase):
    def test_two_of_three_nodes_raise_the_version_and_delete_keys(self):
        with FullDisks(reserve="7MiB", prepare=install_old_release) as disks:
            cluster = disks.cluster
            cluster.wait_until_ready()
            written = write_values(cluster, 0)
            if not OLD:  # The first release may leave a follower with a full disk behind for ever.
                cluster.wait_until_equal()
            cluster.kill_all()
            disks.fill()
            start_this_release(cluster, 1, 2)
            eventually(lambda: version_at(cluster, 1) == OLDEST, cluster.log_tails)
            self.assertGreaterEqual(cluster.ask(1, "COUNT", prefix="k/")["count"], written)
            delete_values(cluster)
            eventually(lambda: cluster.ask(1, "SET", key="after", value="v")["ok"], cluster.log_tails)


if __name__ == "__main__":
    unittest.main()
