# SPDX-License-Identifier: MPL-2.0
"""`raftbus etcd --check` passes beside a real etcd only if the peers, certificates and listeners allow the switch."""

import fcntl
import signal
import socket
import tempfile
import unittest

from harness.certificates import ACCEPTED, WEAK, Certificates
from harness.cluster import free_ports
from etcd_api.etcd_differential_test import etcd_program
from etcd_takeover.etcd_switch import RAFTBUS, Members

QUICK = ["--heartbeat-interval=50", "--election-timeout=500", "--strict-reconfig-check=false"]


class Rehearsals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.certificates = Certificates(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="raftbus-test-")))

    def start_etcd(self, size, kind=None, flags=()):
        self.members = self.enterContext(Members(size, "https" if kind else "http"))
        if kind:
            self.members.server_flags += self.certificates.make(kind).server_flags()
            self.members.client_flags += self.certificates.make(kind).client_flags()
        self.members.server_flags += [*QUICK, *flags]
        self.members.start([etcd_program()])
        self.members.ctl("put", "colour", "red")
        self.commit_databases()
        return self.members.all

    def commit_databases(self):
        for member in self.members.all:
            self.members.keys(at=member)
            self.members.ctl("snapshot", "save", self.members.directory / "saved.db", at=member)

    def assert_report(self, code, pattern, *flags):
        actual, report = self.members.rehearse(self.members.all[0], *flags)
        self.assertEqual(actual, code, report)
        self.assertRegex(report, pattern)
        return report

    def switch(self):
        self.members.stop()
        self.members.start(RAFTBUS)
        self.assertEqual(self.members.ctl("get", "colour"), "colour\nred\n")

    def assert_refusal_leaves_etcd_intact(self, pattern, *flags):
        [member] = self.members.all
        files = member.etcd_files()
        self.assertRegex(self.members.refusal(member, *flags), pattern)
        self.assertEqual(member.etcd_files(), files)

    def test_the_rehearsal_and_the_switch_name_the_jobs_that_copy_the_database(self):
        [member] = self.start_etcd(1)
        warning = f"{member.data}/member/snap/db is a guard file.*change each such job to etcdctl snapshot save"
        self.assert_report(0, warning)
        self.switch()
        member.logs(warning)
        self.assertTrue((member.data / "member/snap/db").is_file())
        self.members.ctl("snapshot", "save", self.members.directory / "backup.db")
        self.assertIn(b"colour", (self.members.directory / "backup.db").read_bytes())

    def test_only_the_database_of_a_stopped_etcd_is_certain_to_be_damaged(self):
        [member] = self.start_etcd(1)
        self.members.stop()
        with open(member.data / "member/snap/db", "r+b") as database:
            database.truncate(8192)
            fcntl.flock(database, fcntl.LOCK_EX)  # A running etcd holds this lock.
            self.assertNotIn("replace", self.assert_report(2, r"(?s)either the running etcd .*stop etcd on this"))
        self.assertIn("replace", self.assert_report(2, "db is damaged"))

    def test_a_voter_must_answer_until_it_is_removed(self):
        first, second, third = self.start_etcd(3)
        self.assert_report(0, r"peer +m3 .* answers")
        third.process.send_signal(signal.SIGSTOP)
        self.assert_report(2, "the voter m3 .* does not answer")
        third.kill()
        self.assert_report(0, "removes all other members", "--force-new-cluster")
        with Members() as others:
            others.all[0].peer = third.peer
            others.list_members()
            others.start([etcd_program()], flags=QUICK)
            self.assert_report(2, "the voter m3 .* not a member of this cluster")
        removal = "remove", self.members.id_of(third)
        self.assert_report(2, f"the voter m3 .* connection refused.*etcdctl member {' '.join(removal)}")
        self.members.change_members(*removal)
        self.members.all = [first, second]
        self.commit_databases()
        self.assert_report(0, "is ready")
        self.switch()

    def test_only_a_learner_may_never_have_started(self):
        self.start_etcd(2)
        for role, flags, code in ("learner", ["--learner"], 0), ("voter", [], 2):
            self.members.change_members("add", role, *flags, "--peer-urls", f"http://127.0.0.1:{free_ports(1)}")
            self.commit_databases()
            self.assert_report(code, f"the {role} .* has never started")

    def test_a_member_that_was_added_has_its_name(self):
        self.start_etcd(1)
        self.members.promote(self.members.add_learner([etcd_program()], "added"))
        self.commit_databases()
        self.members.stop()
        self.assert_report(0, r"member +\w+ added .* voter")

    def test_listeners_must_not_collide(self):
        [member] = self.start_etcd(1)
        named = member.client.replace("127.0.0.1", "localhost")
        path = f"unix://{self.members.directory}/socket"
        for flags in ([f"--listen-metrics-urls={member.client}"], [f"--listen-client-http-urls={member.peer}"],
                      [f"--listen-client-urls={member.client},{named}"],
                      [f"--listen-client-urls={path}", f"--listen-metrics-urls={path}"]):
            self.assert_report(2, "collides with", *flags)
        self.assert_report(0, "is ready", "--listen-metrics-urls", member.client.replace("127.0.0.1", "127.0.0.2"))
        self.assert_report(2, "cannot write to its directory", f"--listen-metrics-urls={path}/below")
        self.members.stop()
        with socket.create_server(("127.0.0.1", int(member.client.rpartition(":")[2]))):
            self.assert_report(2, "cannot listen on .* in use")
        self.assert_refusal_leaves_etcd_intact("collides with", f"--listen-metrics-urls={member.client}")

    def test_certificates_are_tried_in_each_role(self):
        bundle = self.certificates.bundle(ACCEPTED)
        self.start_etcd(2, "kubernetes-recipe", [f"--peer-trusted-ca-file={bundle}"])

        def files(side, kind):
            return self.certificates.make(kind).server_flags([side])[:2]

        for kind in ACCEPTED:
            with self.subTest(kind):
                self.assert_report(0, "(?s)as a client for peers.*m2 .* answers.*not checked +the clients' cert",
                                   *files("", kind), *files("peer-", kind))
        for flags, text in ((files("peer-client-", "server-only"), "the server reports: .*purpose"),
                            (files("peer-client-", "another-address"), "the voter m2 .* closes the connection"),
                            (files("peer-", "no-host"), "the client reports: IP address mismatch"),
                            (files("peer-", "unknown-authority"), "unable to get local issuer"),
                            (files("peer-", "sha1"), "weak.*SHA-256"),
                            (["--peer-cert-allowed-cn=other"], "the voter m2 .* certificate rejected"),
                            (["--tls-max-version=TLS1.2", "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"],
                             "clients cannot connect .* no shared cipher")):
            with self.subTest(text):
                report = self.assert_report(2, text, *flags)
                if "a handshake of peers fails" in report:
                    self.assertNotIn("etcdctl member remove", report)
        self.switch()

    def test_a_single_member_needs_no_certificate_for_connections_to_peers(self):
        self.start_etcd(1, "second-of-twin-authorities", self.certificates.make("server-only").server_flags(["peer-"]))
        self.assert_report(0, "warning +a handshake of peers fails")
        self.switch()
        self.members.all[0].logs("issue it with the extended key usage clientAuth")

    def test_weak_keys_are_refused_by_name_while_etcd_can_still_start(self):
        for kind in WEAK:
            self.start_etcd(1, kind)
            reason = r"/CN=weak-\w+ in \S+ has a weak key \(RSA with 1024 bits\)"
            self.assert_report(2, reason)
            self.members.stop()
            self.assert_refusal_leaves_etcd_intact(reason)


if __name__ == "__main__":
    unittest.main()
