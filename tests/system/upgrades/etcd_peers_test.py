# SPDX-License-Identifier: MPL-2.0
"""A member refuses the peers that only older releases have accepted, and its log has the remedy."""

import unittest

from harness.certificates import Certificates
from etcd_api.etcd_members import WithMembers


class FaultyPeers(WithMembers):
    def test_each_refusal_has_its_remedy(self):
        certificates = Certificates(self.directory)
        flags = certificates.make("usual").server_flags(["peer-"])
        for kind, remedy in (("another-address", "add the address to its certificate"),
                             ("sha224", "reissue the certificate or its authority")):
            member, = self.start(self.member(*flags, peer_scheme="https"))
            self.assertFalse(member.admits_peer(certificates.context(kind)))
            member.wait_for_line(remedy)


if __name__ == "__main__":
    unittest.main()
