# SPDX-License-Identifier: MPL-2.0
"""Applications of all five clients live through every procedure. tests/soak.sh applications runs this file.

RAFTBUS_OLD_BIN names the previous release, with which the nodes begin. Without it, the upgrade is only a restart.
"""

import os
import signal

from harness.cluster import PROGRAM
from manual import applications_test
from security import invitations_test


class Everything(applications_test.WithApplications):
    def test_all_procedures(self):
        self.begin(os.environ.get("RAFTBUS_OLD_BIN", PROGRAM))
        self.upgrade()
        self.restart_with_new_addresses()
        self.drop_the_packets_of_each_host()
        self.rotate_the_users_credential()
        self.restore()
        self.follow("Rotate a node's credential")
        self.assert_all_work("the rotation of a node's credential")
        self.follow("Change the server key")
        self.deploy_key_file()
        self.assert_all_work("the change of the server key")
        self.output("raftbus backup backup.rbb --force")
        self.restore_with_new_node_keys()
        self.assert_all_have_moved("a restore with new node keys")
        self.recover_from_quorum_loss()

    def test_the_replacement_of_a_member(self):
        self.begin()
        self.lose("db2")
        self.follow("Replace a node", slice(1))
        self.output("scp -p raftbus.conf invitation db4:/etc/raftbus/")
        host, entry = self.hosts["db4"], self.network.on("db4")
        for step in invitations_test.STEPS:
            host.move_into(entry + invitations_test.killer(step, 4, host.path("/var/lib/raftbus-keys/node.key"),
                                                           host.path("/var/lib/raftbus")))
            self.assertIn("exit code -9", self.output("! ssh db4 systemctl start raftbus 2>&1"))
            self.assert_all_work(f"a kill at {step}")
        host.move_into(entry)
        self.follow("Replace a node", slice(1, 2))
        host.signal(signal.SIGKILL)
        self.follow("Replace a node", slice(1, 3))
        self.wait_for_credentials(1, 3, 4)
        self.assert_all_work("the replacement of a member")

    def upgrade(self):
        installed = self.hosts["db1"].top / "raftbus"
        installed.unlink()
        installed.symlink_to(os.path.abspath(PROGRAM))
        self.restart_one_by_one()
        self.assert_all_work("an upgrade")

    def drop_the_packets_of_each_host(self):
        for name in "db1", "db2", "db3":
            self.network.drop_packets(name)
            self.assert_all_work(f"the loss of {name}'s packets")
            self.network.drop_packets(name, drop=False)
            self.output("SECONDS=0; until raftbus check ready; do sleep 1; done")

    def restore(self):
        self.output("raftbus backup backup.rbb")
        self.follow("Restore")
        self.assert_all_have_moved("a restore")
