# SPDX-License-Identifier: MPL-2.0
"""An embedded node tolerates what its host does, and tells the host when it cannot serve."""

import re
import shutil
import stat
import unittest

from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from user_machine import machine_examples_test
from user_machine.machines import MachineClient, run, with_machine


def printed(node):
    return re.findall("(?m)^host: (.*)", node.log.read_text())


class Host(machine_examples_test.Installed):
    """machine_user/host.cpp has the scenes."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run("cmake", "-S", ROOT / "tests/system/user_machine/machine_user", "-B", cls.folder, "-G", "Ninja",
            f"-DCMAKE_PREFIX_PATH={cls.prefix}")
        run("cmake", "--build", cls.folder, "--target", "host")
        cls.program = cls.folder / "host"

    def cluster(self, size):
        cluster = with_machine(Cluster(size), self.program, SCENE="health")
        self.addCleanup(cluster.close)
        return cluster

    def play(self, cluster, scene, exits=0, **variables):
        """Runs node 1 until its host ends, and returns the lines that the host has printed."""
        node = cluster.node(1)
        with_machine(cluster, self.program, SCENE=scene, **variables).start(1)
        self.assertEqual(node.process.wait(120), exits, node.log_tail())
        return printed(node)

    def assert_reports(self, node, error):
        """The callback, a command and a query must all have the error."""
        eventually(lambda: len(printed(node)) == 3, node.log_tail, seconds=120)
        self.assertEqual(printed(node), [error] * 3)
        self.assertTrue(node.runs())

    def repair_third(self, cluster, total):
        """Follows the advice of DIVERGED and DATA_LOST."""
        node = cluster.node(3)
        node.kill()
        cluster.start(1, 2)
        cluster.wait_until_ready()
        run(PROGRAM, "repair", node.data, "--force", cluster=cluster)
        with_machine(cluster, self.program, SCENE="health").start(3)
        eventually(lambda: cluster.voters(3) == [1, 2, 3], cluster.log_tails)
        self.assertEqual(cluster.ask(3, "APPLY", value="add", timeout_ms=19_000).get("value"), total)

    def test_a_global_node_stops_in_order_after_main(self):
        cluster = self.cluster(1)
        self.assertEqual(self.play(cluster, "count"), ["1200"])
        self.assertIn("msg=stopped", cluster.node(1).log.read_text())

    def test_state_and_keys_depend_on_no_locale_directory_or_umask(self):
        cluster = self.cluster(1)
        run(PROGRAM, "keys", "init", cluster.directory / "keys", "--nodes", 1)
        cluster.node(1).options = ["--keys", str(cluster.directory / "keys/n1.key")]
        self.play(cluster, "change")
        self.assertEqual([path for path in cluster.node(1).data.iterdir() if path.stat().st_mode & stat.S_IWOTH], [])
        self.assertEqual(self.play(cluster, "count"), ["1200", "2400"])

    def test_a_child_of_fork_neither_uses_nor_stops_the_node(self):
        self.assertEqual(self.play(self.cluster(1), "fork"), ["1200", "BAD_CALL", "7", "2400"])

    def test_a_blocking_call_keeps_its_timeout_while_a_callback_waits(self):
        self.assertEqual(self.play(self.cluster(3), "wait"), ["not executed"])

    def test_a_stop_ends_callbacks_that_always_retry(self):
        cluster = self.cluster(1)
        self.assertEqual(self.play(cluster, "retry"), ["flat"])
        self.assertEqual(cluster.node(1).log.read_text().count("do not repeat a call after the error STOPPED"), 1)

    def test_any_handler_may_call_exit(self):
        for place in "callback", "on_failure", "on_log", "apply":
            with self.subTest(place):
                self.play(self.cluster(1), "exit", exits=7, PLACE=place)

    def test_a_diverged_node_reports_that_also_after_a_restart_and_still_votes(self):
        cluster = self.cluster(3)
        node = cluster.node(3)
        node.environment["MISCOUNT"] = "1"
        cluster.start()
        cluster.wait_until_ready()
        MachineClient(cluster).apply("add")
        self.assert_reports(node, "DIVERGED")
        node.kill()
        node.log.unlink()
        cluster.start(3)
        self.assert_reports(node, "DIVERGED")
        cluster.node(2).kill()
        self.assertEqual(MachineClient(cluster).apply("add"), "2400")
        self.repair_third(cluster, b"3600")

    def test_a_node_reports_the_loss_of_its_data(self):
        cluster = self.cluster(3)
        cluster.start()
        cluster.wait_until_ready()
        MachineClient(cluster).apply("add")
        cluster.wait_until_equal()
        cluster.node(3).kill()
        shutil.rmtree(cluster.node(3).data)
        cluster.start(3)
        self.assert_reports(cluster.node(3), "DATA_LOST")
        self.repair_third(cluster, b"2400")

    def test_a_node_reports_its_removal(self):
        cluster = self.cluster(3)
        cluster.start()
        cluster.wait_until_ready()
        MachineClient(cluster).apply("add")
        eventually(lambda: cluster.ask(1, "REMOVE", node=3)["ok"], "the node is removed")
        self.assert_reports(cluster.node(3), "REMOVED")
        self.assertEqual(printed(cluster.node(1)), [])
        cluster.node(3).kill()
        shutil.rmtree(cluster.node(3).data)
        self.assertEqual(MachineClient(cluster).apply("add"), "2400")


if __name__ == "__main__":
    unittest.main()
