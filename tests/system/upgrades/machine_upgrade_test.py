# SPDX-License-Identifier: MPL-2.0
"""The images, journals and backups of a machine that was linked with a released library.

RAFTBUS_OLD_MACHINE names raftbus-test-machine of that release.
"""

import os
import unittest

from harness.cluster import NEWEST, OLDEST, PROGRAM, Cluster, eventually
from user_machine.machines import COUNTER, MachineClient, run, with_machine

OLD = os.environ.get("RAFTBUS_OLD_MACHINE")


@unittest.skipUnless(OLD, "RAFTBUS_OLD_MACHINE names no program of a release")
class ReleasedMachine(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(with_machine(Cluster(spares=1), OLD))
        self.cluster.wait_until_ready()
        self.client, self.total = MachineClient(self.cluster), 0
        self.client.apply("grow 3000000")
        # The first addition is in the image, the second in the journal, and the third only in the log.
        for _ in range(2):
            self.add()
            for number in self.cluster.nodes:
                self.assertTrue(self.cluster.ask(number, "SNAPSHOT", timeout_ms=19_000)["ok"])
        self.add()

    def add(self):
        self.total += 1200
        self.assertEqual(self.client.apply("add 1200"), str(self.total))
        self.assert_total(self.cluster)

    def assert_total(self, cluster):
        for number in cluster.nodes:
            eventually(lambda: cluster.ask(number, "QUERY", value="total").get("value") == b"%d" % self.total,
                       cluster.log_tails)

    def restart(self, program, *numbers):
        for number in numbers:
            self.cluster.node(number).kill()
            self.cluster.node(number).program = program
        self.cluster.start(*numbers)
        self.cluster.wait_until_ready()
        self.add()

    def test_a_rolling_upgrade_with_a_step_back_and_a_new_member(self):
        if self.cluster.status(1)["speaks"][1] < OLDEST:
            self.skipTest("only the previous release can be upgraded node by node")
        for program, number in (COUNTER, 1), (OLD, 1), (COUNTER, 1), (COUNTER, 2), (COUNTER, 3):
            self.restart(program, number)
            self.assertTrue(self.cluster.ask(number, "SNAPSHOT", timeout_ms=19_000)["ok"])
        eventually(lambda: self.cluster.status(1)["cluster_version"] == NEWEST, "the cluster version has risen")
        self.cluster.join(4, at=1, program=COUNTER)
        self.add()
        self.restart(COUNTER, 1, 2, 3, 4)
        self.cluster.wait_until_equal()

    def test_all_nodes_are_upgraded_after_a_kill(self):
        self.restart(COUNTER, 1, 2, 3)
        self.cluster.wait_until_equal()

    def test_a_backup_is_restored_into_a_new_cluster(self):
        backup = self.cluster.directory / "counter.rbb"
        run(OLD, "backup", backup, cluster=self.cluster)
        with with_machine(Cluster(1)) as new:
            new.wait_until_ready()
            run(PROGRAM, "restore", backup, cluster=new)
            self.assert_total(new)
