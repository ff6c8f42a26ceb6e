# SPDX-License-Identifier: MPL-2.0
"""Clusters of `raftbus etcd`: members, recovery, and TLS for clients and peers."""

import contextlib
import hashlib
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, eventually
from etcd_api.etcd_members import WithMembers, cluster_of, fetch
from etcd_api.etcd_port import JsonClient
from harness.slow_link import SlowLink

EXISTING = ("--initial-cluster-state", "existing")
QUIET = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL, "text": True}


class Members(WithMembers):
    def test_a_quorum_of_the_founders_serves_and_the_last_one_catches_up(self):
        members = [self.member() for _ in range(3)]
        for member in members[:2]:
            member.start(cluster_of(*members))
        members[0].wait().ctl("put", "k", "v")
        self.assertNotIn("name", members[0].members()[members[2].peer_url])
        members[2].start(cluster_of(*reversed(members)))
        self.assertEqual(members[2].wait().value("k"), "v")
        for member in members:
            member.kill()
        for member in members[:2]:
            member.start("not even=a list", EXISTING)
        self.assertEqual({(one["name"], *one["clientURLs"]) for one in members[0].wait().members().values()},
                         {(member.name, member.url) for member in members})

    def test_a_member_that_joins_has_the_peer_url_of_the_initial_cluster(self):
        first, second = self.one(), self.member()
        first.ctl("member", "add", second.name, "--learner", "--peer-urls", second.peer_url)
        second.arguments = second.command(cluster_of(first, second), EXISTING)
        flag = second.arguments.index("--initial-advertise-peer-urls")
        del second.arguments[flag:flag + 2]
        second.start("")
        second.wait().wait_for_line(f"the other members will connect to {second.peer_url}")
        self.assertEqual(first.members()[second.peer_url]["name"], second.name)

    def test_the_leader_forgets_a_dead_member_whose_url_a_new_one_takes(self):
        members = self.start(*(self.member("--election-timeout", "1000") for _ in range(3)))
        leader = next(one for one in members if "etcd_server_is_leader 1" in fetch(f"{one.url}/metrics")[1])
        lost = next(one for one in members if one is not leader)
        lost.kill()
        leader.ctl("member", "remove", leader.id_of(lost))
        shutil.rmtree(lost.data)
        leader.ctl("member", "add", lost.name, "--peer-urls", lost.peer_url)
        lost.start(cluster_of(*members), EXISTING)
        lost.wait()
        self.assertNotIn("refused node", lost.log.read_text())
        self.assertNotIn("refuses this node", leader.tool("status"))

    def test_a_member_that_was_added_with_tls_cannot_join_without(self):
        first, second = self.one("--peer-auto-tls"), self.member("--peer-auto-tls")
        first.ctl("member", "add", second.name, "--learner", "--peer-urls", second.peer_url.replace("http", "https"))
        second.start(cluster_of(first, second), EXISTING)
        self.assertIn("the cluster has this member with the peer URL https", second.refusal())

    def test_a_learner_can_be_promoted_as_soon_as_it_reports_that_it_is_ready(self):
        members = [self.one()]
        with JsonClient(members[0].url.removeprefix("http://")) as client:
            for learner in self.member(), self.member():
                members[0].ctl("member", "add", learner.name, "--learner", "--peer-urls", learner.peer_url)
                request = json.dumps({"ID": int(members[0].id_of(learner), 16)})
                members[0].wait_for_line(f"{learner.peer_port} cannot be reached")
                members.append(learner)
                learner.start(cluster_of(*members), EXISTING)
                learner.wait_for_line("ready to serve client requests")
                status, body = client.raw("/v3/cluster/member/promote", request)
                self.assertEqual(status, 200, body)

    def test_a_learner_joins_over_tls_and_is_promoted_moved_and_removed(self):
        first, second = self.tls_peer(), self.tls_peer()
        self.start(first)
        first.ctl("put", "k", "v")
        first.ctl("member", "add", second.name, "--learner", "--peer-urls", second.peer_url)
        second_id = first.id_of(second)
        self.assertIn("in sync with leader", first.ctl("member", "promote", second_id, fails=True))
        second.start(cluster_of(first, second), EXISTING)
        self.assertEqual(second.wait().value("k"), "v")
        self.assertTrue(first.members()[second.peer_url]["isLearner"])
        with JsonClient(first.url.removeprefix("http://")) as client:
            request = json.dumps({"ID": int(second_id, 16)})
            eventually(lambda: client.raw("/v3/cluster/member/promote", request)[0] == 200, "the learner is in sync")
        self.assertIn("can only promote a learner member", first.ctl("member", "promote", second_id, fails=True))

        second.peer_url = second.spare_url.replace("http", "https")
        first.ctl("member", "update", second_id, "--peer-urls", second.peer_url)
        second.stop()
        second.start("")
        second.wait().ctl("put", "k", "moved")
        self.assertEqual(first.members()[second.peer_url]["name"], second.name)

        first.ctl("member", "remove", second_id)
        self.assertEqual(second.process.wait(PATIENCE), 0)
        second.start("")
        self.assertEqual(second.process.wait(PATIENCE), 0)
        second.wait_for_line("this member was removed from the cluster, and stops")
        self.assertEqual(eventually(first.healthy, "the first member leads") and first.value("k"), "moved")
        first.ctl("member", "add", second.name, "--peer-urls", second.peer_url)
        self.assertNotEqual(first.id_of(second), second_id)
        self.assertNotIn("isLearner", first.members()[second.peer_url])

    def test_faulty_changes_have_the_errors_of_etcd(self):
        member = self.one()
        with JsonClient(member.url.removeprefix("http://")) as client:
            for path, request, error in (("add", {"peerURLs": [member.peer_url]}, "Peer URLs already exists"),
                                         ("add", {}, "given member URLs are invalid"),
                                         ("add", {"peerURLs": ["http://0.0.0.0:1"]}, "given member URLs are invalid"),
                                         ("add", {"peerURLs": ["http://" + "a" * 5000]}, "member URLs are invalid"),
                                         ("add", {"peerURLs": ["https://127.0.0.1:1"]}, "--peer-cert-file"),
                                         ("remove", {"ID": 1}, "not enough started members"),
                                         ("remove", {"ID": 2**32 + 1}, "member not found"),
                                         ("update", {"ID": 7, "peerURLs": [member.spare_url]}, "member not found"),
                                         ("promote", {}, "member not found")):
                self.assertIn(error, client.ask(f"cluster/member/{path}", **request)["error"], request)

    def test_only_root_changes_the_members(self):
        member = self.one("--bcrypt-cost", "4")
        for words in (("user", "add", "root:top"), ("user", "grant-role", "root", "root"), ("user", "add", "eve:x"),
                      ("auth", "enable")):
            member.ctl(*words)
        add = ("member", "add", "m2", "--learner", "--peer-urls", member.spare_url)
        self.assertIn("user name is empty", member.ctl(*add, fails=True))
        self.assertIn("permission denied", member.ctl(*add, "--user", "eve:x", fails=True))
        member.ctl(*add, "--user", "root:top")
        member.stop()
        member.name = "renamed"
        self.start(member)
        self.assertIn("renamed", member.ctl("member", "list", "--user", "root:top"))

    def test_a_member_without_its_data_is_refused_and_a_survivor_can_continue_alone(self):
        first, second = self.start(self.member(), self.member())
        first.ctl("put", "k", "v")
        second.kill()
        shutil.rmtree(second.data)
        second.start(cluster_of(first, second), EXISTING)
        self.assertRegex(second.refusal(), "(?s)has run before, but this data directory is empty.*--force-new-cluster")
        first.kill()
        for _ in range(2):
            first.start(cluster_of(first, second), ["--force-new-cluster"])
            self.assertEqual(first.wait().value("k"), "v")
            self.assertEqual([one["name"] for one in first.members().values()], [first.name])
            first.stop()
        self.assertNotRegex(first.log.read_text(), "--peers|--join|raftbus keys")

    def test_a_forgotten_force_new_cluster_removes_no_quorum(self):
        members = first, second, _ = self.start(self.member(), self.member(), self.member())
        first.ctl("put", "k", "old")
        first.stop()
        second.wait().ctl("put", "k", "new")
        first.start(cluster_of(*members), ["--force-new-cluster"])
        self.assertRegex(first.refusal(), "(?s)form a quorum.*remove the flag")
        first.start(cluster_of(*members))
        self.assertEqual(first.wait().value("k"), "new")
        self.assertEqual(len(first.members()), 3)

    def recovered_pair(self):
        """Returns a survivor that still runs with --force-new-cluster, and a member that has joined it."""
        survivor, lost = self.start(self.member(), self.member())
        for member in survivor, lost:
            member.kill()
        survivor.start(cluster_of(survivor, lost), ["--force-new-cluster"])
        joiner = self.member(*EXISTING)
        survivor.wait().ctl("member", "add", joiner.name, "--peer-urls", joiner.peer_url)
        joiner.start(cluster_of(survivor, joiner))
        joiner.wait().ctl("put", "k", "v")
        return survivor, joiner

    def test_a_forgotten_force_new_cluster_is_refused_after_a_power_cut(self):
        members = survivor, _ = self.recovered_pair()
        for member in members:
            member.kill()
        for _ in range(2):
            survivor.start(cluster_of(*members), ["--force-new-cluster"])
            self.assertRegex(survivor.refusal(), "(?s)has been applied already.*one start without the flag permits")
        self.start(*members)
        self.assertEqual((survivor.value("k"), len(survivor.members())), ("v", 2))

    def test_one_start_without_force_new_cluster_permits_a_second_recovery(self):
        members = survivor, _ = self.recovered_pair()
        self.assertEqual(survivor.value("k"), "v")
        for member in members:
            member.kill()
        survivor.start(cluster_of(*members))
        eventually(lambda: fetch(f"{survivor.url}/metrics")[0] == 200, survivor.log_tail)
        survivor.stop()
        survivor.start(cluster_of(*members), ["--force-new-cluster"])
        self.assertEqual((survivor.wait().value("k"), len(survivor.members())), ("v", 1))

    def test_the_flags_of_a_first_start_that_has_found_no_peer_can_be_corrected(self):
        member = self.member()
        member.start(cluster_of(member, self.member()))
        member.wait_for_line("serves clients at")
        member.kill()
        self.assertEqual(list(self.start(member)[0].members()), [member.peer_url])

    def test_members_with_different_flags_get_advice_in_the_terms_of_etcd(self):
        first, second = self.member(), self.member("--initial-cluster-token", "other")
        for member in first, second:
            member.start(cluster_of(first, second))
        for text in "refuses this node: it belongs to cluster", "use the same --initial-cluster", "of another cluster":
            first.wait_for_line(text)
        self.assertNotRegex(first.log.read_text(), "--peers|--cluster|--join|raftbus keys")

    def test_a_damaged_member_gets_advice_in_the_terms_of_etcd(self):
        member = self.one()
        member.ctl("put", "k", "a value to damage")
        member.ctl("put", "later", "v")
        member.kill()

        def run(*words):
            done = subprocess.run([PROGRAM, *words, member.data], capture_output=True, text=True, timeout=PATIENCE)
            return done.returncode, done.stdout + done.stderr

        self.assertEqual(run("check")[0], 0)
        segment = min(member.data.glob("raftbus/seg-*"))
        with segment.open("r+b") as file:
            file.seek(segment.read_bytes().index(b"a value to damage"))
            file.write(b"A")
        member.start(cluster_of(member))
        member.refusal()
        outcomes = [(2, member.log.read_text()), run("check"), run("repair", "--node", "1")]
        self.assertEqual([code for code, _ in outcomes], [2, 1, 2])
        for _, text in outcomes:
            self.assertIn("etcdctl member remove", text)
            self.assertNotIn("raftbus repair", text)
        self.assertIn("--force-new-cluster", run("recover", "--yes")[1])

    def test_every_member_measures_its_traffic_with_each_peer(self):
        members = self.start(*(self.member() for _ in range(3)))

        def peers_with(member, metric):
            return len(re.findall(rf"(?m)^etcd_network_peer_{metric}{{.*}} [1-9]", fetch(f"{member.url}/metrics")[1]))
        eventually(lambda: all(peers_with(one, "round_trip_time_seconds_count") == 2 for one in members),
                   "each member has measured both peers")
        self.assertTrue(all(peers_with(one, "received_bytes_total") > 0 for one in members))


class ClientTls(WithMembers):
    def with_tls(self, *flags, client=None):
        certificate, key = self.certificate("server")
        member = self.member("--cert-file", certificate, "--key-file", key, *flags)
        member.url, member.tls = member.url.replace("http", "https"), self.context(client)
        return member

    def test_clients_need_no_certificate_without_an_authority(self):
        member = self.with_tls("--tls-min-version", "TLS1.3")
        self.start(member)
        member.ctl("--cacert", self.authority(), "put", "k", "v")
        self.assertNotIn("raftbus_authority_expiry_timestamp_seconds 0", fetch(f"{member.url}/metrics", member.tls)[1])
        old = self.context()
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        self.assertEqual(fetch(f"{member.url}/version", old)[0], 0)

    def test_an_authority_and_allowed_hosts_restrict_the_clients_of_the_https_url(self):
        member = self.with_tls("--trusted-ca-file", self.authority(), "--client-cert-allowed-hostname", "shop.test",
                               client=self.certificate("shop", host="DNS:shop.test"))
        member.options += ["--listen-client-urls", f"{member.url},{member.spare_url}"]
        self.start(member)
        for files in None, self.certificate("bank"), self.certificate("stranger", "other", "DNS:shop.test"):
            self.assertEqual(fetch(f"{member.url}/version", self.context(files))[0], 0, files)
        self.assertEqual(fetch(f"{member.spare_url}/version")[0], 200)
        member.wait_for_line("has no TLS, so its clients need no certificate")

    def test_only_an_alternative_name_with_at_most_a_whole_wildcard_is_an_allowed_host(self):
        member = self.with_tls("--trusted-ca-file", self.authority(), "--client-cert-allowed-hostname",
                               "db1.shop.test,::1,.bank.test", client=self.certificate("any", host="DNS:*.shop.test"))
        self.start(member)
        for name, host, status in (("db1.shop.test", "IP:127.0.0.1", 0), ("partial", "DNS:db*.shop.test", 0),
                                   ("below", "DNS:db1.bank.test", 0), ("numeric", "IP:::1", 200)):
            context = self.context(self.certificate(name, host=host))
            self.assertEqual(fetch(f"{member.url}/version", context)[0], status, name)

    def test_cipher_suites_are_restricted(self):
        member = self.with_tls("--tls-max-version=TLS1.2", "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
        self.start(member)
        other = self.context()
        other.set_ciphers("ECDHE-ECDSA-AES256-GCM-SHA384")
        self.assertEqual(fetch(f"{member.url}/version", other)[0], 0)
        unknown = self.with_tls("--cipher-suites", "ROT13")
        unknown.start(cluster_of(unknown))
        self.assertIn("the cipher suite ROT13 is unknown", unknown.refusal())


class PeerTls(WithMembers):
    def admits(self, member, files, protocol=None):
        return member.admits_peer(self.context(files), protocol)

    def test_the_port_admits_only_the_allowed_certificates(self):
        member = self.start(self.tls_peer("--peer-cert-allowed-cn", "peer,spare"))[0]
        self.assertTrue(self.admits(member, self.certificate("spare")))
        for files in None, self.certificate("shop"), self.certificate("stranger", "other"):
            self.assertFalse(self.admits(member, files), files)
        self.assertFalse(self.admits(member, self.certificate("peer"), "h2"))
        with socket.create_connection(("127.0.0.1", member.peer_port), PATIENCE) as plain, \
                contextlib.suppress(ConnectionError):
            plain.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x00NULL" + bytes(48))
            self.assertNotEqual(plain.recv(1), b"\xff")
        member.wait_for_line("peer port: refused a TLS handshake")

    def test_silent_connections_do_not_keep_a_peer_out(self):
        member = self.start(self.tls_peer())[0]
        for _ in range(600):
            self.enterContext(socket.create_connection(("127.0.0.1", member.peer_port), PATIENCE))
        self.assertTrue(self.admits(member, self.certificate("peer")))

    def test_a_peer_must_prove_its_host_and_a_new_certificate_needs_no_restart(self):
        files = self.certificate("second", host="IP:127.0.0.9")
        first, second = self.tls_peer(), self.tls_peer(files=files)
        for member in first, second:
            member.start(cluster_of(first, second))
        first.wait_for_line("the TLS handshake has failed: IP address mismatch")
        self.assertFalse(first.healthy())
        for source, target in zip(self.certificate("peer"), files):
            shutil.copy(source, target)
        first.wait()
        second.wait_for_line("peer port: loaded new certificates")

    def test_the_common_name_does_not_prove_the_host_of_a_peer(self):
        first, second = self.tls_peer(), self.tls_peer(files=self.certificate("localhost"))
        second.peer_url = second.peer_url.replace("127.0.0.1", "localhost")
        for member in first, second:
            member.start(cluster_of(first, second))
        first.wait_for_line("the TLS handshake has failed: hostname mismatch")

    def test_members_connect_across_a_round_trip_of_400_ms(self):
        members = [self.tls_peer("--heartbeat-interval", "200", "--election-timeout", "1500") for _ in range(2)]
        for member in members:
            member.options += ["--listen-peer-urls", member.peer_url]
            member.peer_url = member.spare_url.replace("http", "https")
            self.enterContext(SlowLink(member.peer_port + 1, member.peer_port, delay=0.2))
        for member in members:
            member.start(cluster_of(*members))
        for member in members:
            member.wait()

    def test_the_link_to_a_frozen_peer_ends_and_returns_with_the_peer(self):
        first, second = self.start(self.tls_peer(), self.tls_peer())
        before = first.log.read_text().count("lost the connection to peer")
        second.pause()
        eventually(lambda: first.log.read_text().count("lost the connection to peer") > before, "the link ends")
        second.resume()
        first.wait().ctl("put", "k", "v")
        self.assertEqual(second.wait().value("k"), "v")

    def test_large_values_cross_the_relay_also_while_a_peer_is_paused(self):
        members = self.start(*(self.tls_peer() for _ in range(3)))
        members[0].tool("elect", "1")
        members[2].pause()
        values = [os.urandom(700_000).hex() for _ in range(4)]
        for number, value in enumerate(values):
            members[0].ctl("put", f"k{number}", typed=value)
        members[2].resume()
        for number, value in enumerate(values):
            self.assertEqual(*(hashlib.md5(one.encode()).digest() for one in (members[2].value(f"k{number}"), value)))

    def test_the_tools_reach_all_members_through_one_of_them_and_nobody_else_does(self):
        first, second = self.start(self.tls_peer(), self.tls_peer())
        through_first = [PROGRAM, "get", "k", "-e", f"ipc://{first.data}/sockets/n2.client"]
        first.tool("set", "k", "relayed")
        self.assertEqual(subprocess.check_output(through_first, text=True, timeout=PATIENCE).strip(), "relayed")
        self.assertRegex(first.tool("status"), r"(?s)leader.*follower|follower.*leader")
        self.assertRegex(first.tool("log-level"), r"(?m)^1 +info\n2 +info$")
        eventually(lambda: "unavailable" not in first.tool("top"), "both trace ports answer in time")
        with subprocess.Popen([PROGRAM, "trace", "--heartbeats", "-e", first.data], **QUIET) as trace:
            try:
                self.assertTrue(any("n2." in line for line in trace.stdout))
            finally:
                trace.kill()
        with subprocess.Popen([PROGRAM, "page", "-e", first.data], **QUIET) as page:
            try:
                self.assertEqual(fetch(page.stdout.readline().strip())[0], 200)
            finally:
                page.kill()
        self.assertTrue(self.admits(second, self.certificate("peer"), "raftbus-client"))
        self.assertFalse(self.admits(second, self.certificate("shop", host="DNS:localhost"), "raftbus-client"))


if __name__ == "__main__":
    unittest.main()
