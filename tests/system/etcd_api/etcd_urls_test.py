# SPDX-License-Identifier: MPL-2.0
"""The URLs of `raftbus etcd` and their protection: Unix sockets, automatic certificates, revocation lists, and peers
with different schemes."""

import contextlib
import json
import re
import socket
import ssl
import subprocess
import unittest

from harness.cluster import PATIENCE, eventually
from etcd_api.etcd_members import WithMembers, cluster_of, fetch


def with_tls(url):
    return url.replace("://", "s://")


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def peer_urls(member):
    listed = json.loads(member.ctl("member", "list", "-w", "json"))["members"]
    return sorted(url for one in listed for url in one["peerURLs"])


class Addresses(WithMembers):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.directory))

    def test_a_client_socket_replaces_only_a_stale_one_and_is_removed_at_the_end(self):
        path = self.directory / "etcd.sock"
        flags = "--listen-client-urls", f"unix://{path}"
        path.write_text("precious")
        self.assertIn("not a socket", self.refusal_of(*flags))
        path.unlink()
        member = self.member()
        member.options += ["--listen-client-urls", f"{member.url},unix://{path}"]
        self.start(member)
        self.assertIn("another process", self.refusal_of(*flags))
        member.kill()
        self.start(member)
        member.ctl("put", "k", "v")
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(PATIENCE)
            client.connect(str(path))
            client.sendall(b"GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n")
            self.assertIn(b" 200 ", client.recv(100))
        member.stop()
        self.assertFalse(path.exists())

    def test_peers_use_unix_sockets_with_and_without_tls(self):
        members = [self.member("--peer-auto-tls") for _ in range(2)]
        members[0].peer_url, members[1].peer_url = "unix://first.sock:1", "unixs://second.sock:2"
        self.start(*members)
        self.assertEqual(peer_urls(members[0]), ["unix://first.sock:1", "unixs://second.sock:2"])
        for member in members:
            self.assertEqual(member.listening_ports(), {member.peer_port - 1})
        self.assertIn("another process", self.refusal_of("--listen-peer-urls", members[0].peer_url))
        self.assertIn("NAME:NUMBER", self.refusal_of("--initial-advertise-peer-urls", "unix:///run/peer"))

    def test_a_single_member_advertises_port_0_and_logs_the_port_that_it_got(self):
        member = self.member("--listen-metrics-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://a:0")
        member.peer_url = "http://127.0.0.1:0"
        self.start(member)
        self.assertEqual(member.members()[member.peer_url]["clientURLs"], ["http://a:0"])
        address = re.search(r"serving metrics and probes on ([\d.:]+)", member.log.read_text())[1]
        self.assertEqual(fetch(f"http://{address}/health")[0], 200)
        pair = self.member(), self.member()
        pair[1].peer_url = member.peer_url
        pair[0].start(cluster_of(*pair))
        self.assertIn("port 0", pair[0].refusal())

    def test_a_peer_is_tried_at_each_of_its_urls(self):
        members = [self.member() for _ in range(2)]
        for member in members:  # Nothing listens at the first URL.
            member.options += ["--listen-peer-urls", member.spare_url,
                               "--initial-advertise-peer-urls", f"{member.peer_url},{member.spare_url}"]
        listed = ",".join(f"{one.name}={url}" for one in members for url in (one.peer_url, one.spare_url))
        for initial_cluster in listed, "":  # After a restart, the URLs come from the member list.
            for member in members:
                member.start(initial_cluster)
            for member in members:
                member.wait()
            for member in members:
                member.kill()


class ClientCertificates(WithMembers):
    def test_an_automatic_certificate_is_kept_and_shares_its_port_with_plain_clients(self):
        member = self.member("--auto-tls", "--self-signed-cert-validity", "3")
        member.options += ["--listen-client-urls", f"{member.url},{with_tls(member.url)}"]
        self.start(member)
        context = ssl.create_default_context(cafile=member.data / "fixtures/client/cert.pem")
        member.stop()
        self.start(member)
        self.assertEqual(fetch(f"{with_tls(member.url)}/version", context)[0], 200)
        with socket.create_connection(("127.0.0.1", member.peer_port - 1), PATIENCE) as plain, \
                context.wrap_socket(plain, server_hostname="127.0.0.1") as link:
            certificate = link.getpeercert()
        days = (ssl.cert_time_to_seconds(certificate["notAfter"])
                - ssl.cert_time_to_seconds(certificate["notBefore"])) // 86_400
        self.assertEqual(days, 3 * 365)
        self.assertEqual((member.data / "fixtures/client/key.pem").stat().st_mode & 0o077, 0)

    def revoke(self, *names, form="PEM"):
        """Writes the revocation list, and returns its path."""
        (self.directory / "index").write_text("")
        (self.directory / "ca.conf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n")
        authority = "ca", "-config", "ca.conf", "-cert", self.authority(), "-keyfile", "ca.key"
        for words in (*((*authority, "-revoke", self.certificate(name)[0]) for name in names),
                      (*authority, "-gencrl", "-crldays", "1", "-out", "list.pem"),
                      ("crl", "-in", "list.pem", "-outform", form, "-out", "revoked")):
            subprocess.run(["openssl", *words], cwd=self.directory, capture_output=True, check=True)
        return self.directory / "revoked"

    def test_pem_files_may_have_blank_lines(self):
        flags, (certificate, key) = [], self.certificate("server")
        for flag, path in (("cert", certificate), ("key", key), ("trusted-ca", self.authority()),
                           ("client-crl", self.revoke("eve"))):
            with open(path, encoding="ascii") as file:
                (self.directory / flag).write_text(file.read().replace("\n", "\r\n \r\n"))
            flags += [f"--{flag}-file", self.directory / flag]
        member = self.member(*flags)
        member.url, member.tls = with_tls(member.url), self.context(self.certificate("ann"))
        self.start(member)
        self.assertNotEqual(fetch(f"{member.url}/version", self.context(self.certificate("eve")))[0], 200)

    def test_a_revocation_list_counts_at_once_and_a_damaged_one_admits_nobody(self):
        revoked, (certificate, key) = self.revoke("eve"), self.certificate("server")
        flags = "--cert-file", certificate, "--key-file", key, "--client-crl-file", revoked
        member = self.tls_peer(*flags, "--trusted-ca-file", self.authority(), "--peer-crl-file", revoked)
        member.url, member.tls = with_tls(member.url), self.context(self.certificate("ann"))
        self.start(member)

        def admitted():
            contexts = {name: self.context(self.certificate(name)) for name in ("ann", "eve")}
            clients = [name for name, tls in contexts.items() if fetch(f"{member.url}/version", tls)[0] == 200]
            self.assertEqual([name for name, tls in contexts.items() if member.admits_peer(tls)], clients)
            return clients
        self.assertEqual(admitted(), ["ann"])
        self.revoke("ann", form="DER")
        self.assertEqual(admitted(), ["eve"])
        revoked.write_text("damaged")
        self.assertEqual(admitted(), [])
        member.stop()
        member.start("")
        self.assertIn("must hold a certificate revocation list", member.refusal())
        self.assertIn("needs an authority", self.refusal_of(*flags, "--listen-client-urls", member.url))


class PeerCertificates(WithMembers):
    def without_authority(self, *flags):
        """Returns a member for which the tests' authority is that of the system."""
        certificate, key = self.certificate("peer")
        member = self.member("--peer-cert-file", certificate, "--peer-key-file", key, *flags, peer_scheme="https")
        member.environment = {"SSL_CERT_FILE": str(self.authority())}
        return member

    def assert_relays_no_tools(self, member, context):
        self.assertTrue(member.admits_peer(context))
        for protocol in "raftbus-client", "raftbus-trace":
            self.assertFalse(member.admits_peer(context, protocol))
        self.assertEqual(len(list(member.data.glob("sockets/n*.client"))), 1)

    def test_automatic_certificates_connect_the_peers_but_not_the_tools(self):
        first, second = self.start(*(self.member("--peer-auto-tls", peer_scheme="https") for _ in range(2)))
        context = unverified()
        context.load_cert_chain(*(second.data / "fixtures/peer" / name for name in ("cert.pem", "key.pem")))
        self.assert_relays_no_tools(first, context)
        self.assertIn("verifies no peer", self.refusal_of("--peer-auto-tls", "--peer-trusted-ca-file", "ca.crt"))

    def test_without_an_authority_those_of_the_system_verify_the_peers(self):
        lenient, strict = self.start(self.without_authority(), self.without_authority("--peer-client-cert-auth"))
        self.assert_relays_no_tools(lenient, self.context())
        self.assert_relays_no_tools(strict, self.context(self.certificate("peer")))
        for files in None, self.certificate("stranger", "other"), self.certificate("shop", host="DNS:*.shop.test"):
            self.assertFalse(strict.admits_peer(self.context(files)), files)
        lenient.kill()
        lenient.environment = {"SSL_CERT_FILE": str(self.certificate("other", None)[0])}
        lenient.start("")
        lenient.wait_for_line("cannot be reached: the TLS handshake has failed")

    def test_a_cluster_moves_to_tls_one_member_at_a_time(self):
        certificate, key = self.certificate("peer")
        flags = ["--peer-cert-file", certificate, "--peer-key-file", key, "--peer-trusted-ca-file", self.authority()]
        members = first, second = self.start(self.member(*flags), self.member(*flags))
        initial_cluster = cluster_of(*members)
        first.wait_for_line("flags protect only URLs with https")
        # The first member moves to another port, and the second one only changes its scheme.
        first.ctl("member", "update", first.id_of(first), "--peer-urls", with_tls(first.spare_url))
        for member, url in (first, first.spare_url), (second, second.peer_url):
            member.stop()
            member.peer_url = with_tls(url)
            member.start(initial_cluster)
            member.wait().ctl("put", "k", member.name)
            self.assertEqual(peer_urls(member), sorted(one.peer_url for one in members))

        # A plain listener at a URL with TLS must receive nothing but TLS handshakes.
        eventually(lambda: second.peer_url in peer_urls(first), "the first member knows the new URL")
        second.kill()
        with socket.create_server(("127.0.0.1", second.peer_port)) as listener:
            listener.settimeout(PATIENCE)
            first.kill()
            first.start(initial_cluster)
            for _ in range(12):
                with listener.accept()[0] as connection:
                    connection.settimeout(PATIENCE)
                    self.assertIn(connection.recv(1), (b"\x16", b""))

    def test_a_member_without_a_certificate_connects_only_after_the_urls_have_returned_to_http(self):
        members = first, second = self.start(self.tls_peer(), self.tls_peer())
        flags = first.options
        for member in members:
            member.stop()
        with socket.create_server(("127.0.0.1", second.peer_port)) as listener:
            first.options = ["--listen-peer-urls", first.peer_url.replace("https", "http")]
            first.start("")
            first.wait_for_line("its URL has TLS, but this member has no peer certificate")
            first.kill()
            listener.setblocking(False)
            self.assertRaises(BlockingIOError, listener.accept)
        first.options = flags
        self.start(*members)

        def restart(member):
            member.stop()
            member.start("")
            for one in members:
                one.wait()
        for member in members:
            plain = member.peer_url.replace("https", "http")
            member.ctl("member", "update", member.id_of(member), "--peer-urls", plain)
            member.peer_url = plain
            restart(member)
        for member in members:
            member.options = []
            restart(member)
        self.assertEqual(peer_urls(first), sorted(one.peer_url for one in members))


if __name__ == "__main__":
    unittest.main()
