# SPDX-License-Identifier: MPL-2.0
"""`raftbus etcd` takes over the data directories of etcd releases that Debian does not have.

Each archive in dumps/ is the directory of a single member that has stopped with SIGTERM, without the zeros at the end
of its WAL. The member has executed these commands of etcdctl:

    put /shop/a first, put /shop/a second, compact 3, lease grant 600, put leased yes --lease ID, put gone v, del gone,
    user add root:top, user grant-role root root, role add sales, role grant-permission sales --prefix read /shop/,
    user add shop:till, user grant-role shop sales, auth enable
"""

import base64
import tarfile
import unittest

from harness.cluster import PROGRAM, ROOT
from etcd_takeover.etcd_switch import RAFTBUS, Members, run_tool


class NewerReleases(unittest.TestCase):
    def unpack(self, version):
        members = self.enterContext(Members())
        members.client_flags = ["--user", "root:top"]
        with tarfile.open(ROOT / f"tests/system/dumps/etcd-{version}.tar.xz") as archive:
            archive.extractall(members.all[0].data)
        return members

    def check_takeover(self, version):
        members = self.unpack(version)
        code, report = members.rehearse(members.all[0])
        self.assertEqual(code, 0, report)
        members.start(RAFTBUS)
        keys = members.keys()
        self.assertEqual([(base64.b64decode(key["key"]), base64.b64decode(key["value"]), key["create_revision"],
                           key["mod_revision"], key["version"]) for key in keys],
                         [(b"/shop/a", b"second", 2, 3, 2), (b"leased", b"yes", 4, 4, 1)])
        self.assertRegex(members.ctl("lease", "timetolive", f"{keys[1]['lease']:x}", "--keys"),
                         r"TTL\(600s\).*\[leased\]")
        self.assertGreater(members.read("put", "new", "v")["header"]["revision"], 6)
        self.assertEqual(members.ctl("--user", "shop:till", "get", "/shop/a").split(), ["/shop/a", "second"])
        self.assertIn("permission denied", members.ctl("--user", "shop:till", "get", "leased", fails=True))

    def test_a_directory_of_etcd_3_6_keeps_its_keys_leases_and_users(self):
        self.check_takeover("3.6")

    def test_a_directory_of_etcd_3_7_keeps_its_keys_leases_and_users(self):
        self.check_takeover("3.7")

    def test_an_unknown_storage_version_is_refused_and_left_unchanged(self):
        members = self.unpack("3.7")
        member = members.all[0]
        database = member.data / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"storageVersion3.7.0", b"storageVersion3.8.0"))
        files = member.etcd_files()
        code, report = members.rehearse(member)
        self.assertEqual(code, 2, report)
        imported = run_tool(PROGRAM, "import", "--from", "etcd", "--dry-run", member.data, fails=True)
        for text in report, imported, members.refusal(member):
            self.assertRegex(text, r"has the storage version \W+3\.8\.0")
        self.assertEqual(member.etcd_files(), files)


if __name__ == "__main__":
    unittest.main()
