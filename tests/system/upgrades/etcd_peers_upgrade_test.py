# SPDX-License-Identifier: MPL-2.0
"""An upgraded cluster keeps the peers that etcd would refuse, until the operator has followed the warning.

RAFTBUS_LENIENT_BIN names the program of release b3a4c2c. Without it, this release forms the cluster with compliant
flags, and the test removes the file that the older release does not write.
"""

import os
import unittest

from harness.certificates import Certificates
from harness.cluster import PROGRAM
from etcd_api.etcd_members import WithMembers, cluster_of

OLD = os.environ.get("RAFTBUS_LENIENT_BIN")
SKIP_HOSTS = "--peer-skip-client-san-verification"
ENFORCES = "which this member now enforces"


class LenientPeers(WithMembers):
    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.directory)
        self.usual = self.certificates.make("usual").server_flags(["peer-"])

    def as_client(self, kind):
        return self.certificates.make(kind).server_flags(["peer-client-"])[:2]

    def start_old_cluster(self, *flags_of_last):
        self.all = [self.member(*self.usual, peer_scheme="https") for _ in range(3)]
        if OLD:
            self.all[-1].options += flags_of_last
        for member in self.all:
            member.program = OLD or PROGRAM
        self.start(*self.all)
        self.all[-1].options = [*self.usual, *flags_of_last]
        self.install_new_release()
        return self.all

    def install_new_release(self):
        for member in self.all:
            member.program = PROGRAM
            if not OLD:
                (member.data / "raftbus/strict-peers").unlink()

    def restart(self, *members):
        for member in members:
            member.stop()
            member.start(cluster_of(*self.all))
            for one in self.all:
                one.wait()
            member.tool("set", "restarted", member.name)

    def upgrade(self):
        if OLD:
            self.restart(*self.all)
            return
        for member in self.all:  # A running member of this release would be strict.
            member.stop()
        self.start(*self.all)

    def admits(self, member, kind):
        return member.admits_peer(self.certificates.context(kind))

    def test_a_cluster_with_compliant_peers_becomes_strict_for_good(self):
        first, *_ = self.start_old_cluster()
        self.upgrade()
        for member in self.all:
            member.wait_for_line(ENFORCES)
            self.assertFalse(self.admits(member, "another-address"))
        self.all.pop().kill()
        self.restart(first)
        self.assertFalse(self.admits(first, "another-address"))

    def test_a_peer_with_the_certificate_of_another_host_stays_even_if_it_was_down(self):
        first, second, third = self.start_old_cluster(*self.as_client("another-domain"))
        self.upgrade()
        first.wait_for_line(f"add the address to its certificate, or set {SKIP_HOSTS} on all members")
        self.assertFalse(self.admits(first, "unknown-authority"))
        self.all.pop().kill()
        self.restart(first, second)
        self.all.append(third)
        third.start(cluster_of(*self.all))
        self.assertEqual(third.wait().value("restarted"), second.name)
        self.assertNotIn(ENFORCES, first.log.read_text())
        for member in self.all:
            member.options.append(SKIP_HOSTS)
        self.restart(*self.all)
        first.wait_for_line(ENFORCES)

    def test_a_certificate_that_go_refuses_stays_until_it_is_reissued(self):
        first, second, third = self.start_old_cluster(*self.as_client("sha224"))
        self.upgrade()
        first.wait_for_line("/CN=sha224 or its authority is faulty")
        third.options = self.usual
        self.restart(third, first, second)
        first.wait_for_line(ENFORCES)
        self.assertFalse(self.admits(first, "sha224"))

    def test_a_member_without_a_certificate_keeps_a_plain_peer_that_is_listed_with_https(self):
        self.all = first, second = [self.member(*self.usual), self.member()]
        first.program = second.program = OLD or PROGRAM
        self.start(*self.all)
        update = "member", "update", first.id_of(first), "--peer-urls"
        first.ctl(*update, first.peer_url.replace("http", "https"))
        self.install_new_release()
        self.upgrade()
        second.wait_for_line("or correct the URL with etcdctl member update; then restart")
        first.ctl(*update, first.peer_url)
        self.restart(*self.all)
        second.wait_for_line(ENFORCES)


if __name__ == "__main__":
    unittest.main()
