# SPDX-License-Identifier: MPL-2.0
"""With the same listener and TLS flags, `raftbus etcd` and a real etcd admit the same clients and peers.

Each test starts both programs, and tries each protocol with each credential on each listener.
"""

import contextlib
import itertools
import socket
import ssl
import subprocess
import tempfile
import unittest

from harness.certificates import ACCEPTED, EVADING, HOSTS, OF_ONE_HOST, REFUSED, WEAK, Certificates
from harness.cluster import PATIENCE, eventually, free_ports
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.grpc_client import DATA, END_HEADERS, END_STREAM, HEADERS, RESET, SETTINGS, encode
from etcd_takeover.etcd_switch import RAFTBUS, Members

PLAIN, ANONYMOUS = "no TLS", "no certificate"
USUAL = PLAIN, ANONYMOUS, "usual", "any-usage", "two-common-names", "unknown-authority", *HOSTS
# These credentials are the usual certificate with TLS 1.2 and one cipher suite.
SUITES = [f"ECDHE-ECDSA-{name}" for name in ("AES128-GCM-SHA256", "CHACHA20-POLY1305", "AES256-SHA", "AES256-SHA384")]


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3) + bytes([kind, flags]) + stream.to_bytes(4) + payload


def grpc_put(link, more_headers=()):
    headers = {b":method": b"POST", b":scheme": b"http", b":authority": b"etcd", b":path": b"/etcdserverpb.KV/Put",
               b"content-type": b"application/grpc", b"te": b"trailers", **dict(more_headers)}
    block = b"".join(bytes([0, len(name), *name, len(text), *text]) for name, text in headers.items())
    message = encode({1: b"key"})
    link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(HEADERS, END_HEADERS, 1, block)
                 + frame(DATA, END_STREAM, 1, len(message).to_bytes(5) + message))
    with link.makefile("rb") as answer:
        while len(head := answer.read(9)) == 9 and head[0] == 0:
            kind, flags, payload = head[3], head[4], answer.read(int.from_bytes(head[:3]))
            if kind in (DATA, RESET) or (kind == HEADERS and flags & END_STREAM):
                return kind == DATA and payload.startswith(b"\0")
    return False


def put_through_a_gateway(link):
    return grpc_put(link, {b"grpcgateway-accept": b"*/*"})


def json_put(link):
    link.sendall(b'POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\nContent-Length: 14\r\n\r\n{"key":"a2V5"}')
    return b" 200 " in link.recv(13)


def probe(link):
    link.sendall(b"GET /health HTTP/1.1\r\nHost: etcd\r\n\r\n")
    return link.recv(12)[-3:] in (b"200", b"503")  # A member on a busy machine may be unhealthy.


def peer_of_etcd(link):
    link.sendall(b"GET /members HTTP/1.1\r\nHost: etcd\r\n\r\n")
    return b" 200 " in link.recv(13)


def peer_of_raftbus(link):
    link.sendall(b"\xff" + bytes(8) + b"\x7f")
    return link.recv(1) == b"\xff"


class Access(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.etcd = [etcd_program()]
        cls.certificates = Certificates(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="raftbus-test-")))
        cls.usual = cls.certificates.make("usual")

    def succeeds(self, url, protocol, credential):
        if credential not in (PLAIN, ANONYMOUS, *SUITES):
            self.certificates.make(credential)  # Making a key can take longer than a server waits for a handshake.
        with contextlib.suppress(ssl.SSLError, ConnectionError), contextlib.ExitStack() as stack:
            link = stack.enter_context(socket.create_connection(("127.0.0.1", url.rpartition(":")[2]), PATIENCE))
            if credential != PLAIN:
                kind = "usual" if credential in SUITES else credential
                context = self.certificates.context(None if kind == ANONYMOUS else kind)
                if credential in SUITES:
                    context.maximum_version = ssl.TLSVersion.TLSv1_2
                    context.set_ciphers(credential)
                context.set_alpn_protocols(["h2"] if protocol in (grpc_put, put_through_a_gateway) else [])
                link = stack.enter_context(context.wrap_socket(link))
            return protocol(link)
        return False

    def admitted_by(self, program, flags, credentials=USUAL, http=None, commands=()):
        """Returns the triples of a listener, a protocol and a credential that succeed.

        `http` is the scheme of --listen-client-http-urls, and etcdctl first runs the `commands`.
        """
        with Members(scheme="https") as members:
            [member], port = members.all, free_ports(2)
            urls = {"client": member.client, "metrics": f"https://127.0.0.1:{port}"}
            if http:
                urls["client-http"] = f"{http}://127.0.0.1:{port + 1}"
            members.client_flags = self.usual.client_flags()
            members.launch(program, flags=[*(f"--listen-{name}-urls={url}" for name, url in urls.items()),
                                           "--heartbeat-interval=50", "--election-timeout=500", *flags])
            eventually(lambda: self.succeeds(member.client, grpc_put, "usual"), member.said)
            for command in commands:
                members.ctl(*command.split())
            peer = peer_of_raftbus if program is RAFTBUS else peer_of_etcd
            admitted = {("peer", "raft", one) for one in credentials if self.succeeds(member.peer, peer, one)}
            tried = itertools.product(urls.items(), (grpc_put, json_put, probe), credentials)
            for (name, url), protocol, one in tried:
                # A plain port of etcd may wait for the end of a handshake's first line.
                if (one == PLAIN or url.startswith("https")) and self.succeeds(url, protocol, one):
                    admitted.add((name, protocol.__name__, one))
            return admitted

    def etcd_knows(self, flag):
        done = subprocess.run([*self.etcd, flag, "--version"], capture_output=True, check=False)
        return done.returncode == 0

    def compare(self, flags, newer_flag=None, **how):
        """Returns what raftbus admits. An etcd that lacks `newer_flag` is left out, so the test states the result."""
        admitted = self.admitted_by(RAFTBUS, flags, **how)
        if not newer_flag or self.etcd_knows(newer_flag):
            by_etcd = self.admitted_by(self.etcd, flags, **how)
            self.assertEqual(admitted, {triple for triple in by_etcd if triple[2] not in WEAK})
        return admitted

    def test_each_kind_of_certificate(self):
        kinds = ACCEPTED | WEAK | REFUSED | HOSTS
        bundle = self.certificates.bundle(kinds)
        admitted = self.compare([*self.usual.server_flags(), f"--trusted-ca-file={bundle}",
                                 f"--peer-trusted-ca-file={bundle}"], credentials=[PLAIN, ANONYMOUS, *kinds, *SUITES])
        for listener, hosts in ("client", HOSTS), ("peer", ["local-name", "no-host"]):
            self.assertEqual({kind for name, _, kind in admitted if name == listener}, {*ACCEPTED, *hosts, *SUITES[:3]})

    def test_an_authority_without_client_cert_auth(self):
        self.compare([flag for flag in self.usual.server_flags() if not flag.endswith("cert-auth")])

    def test_no_authority(self):
        self.compare([flag for flag in self.usual.server_flags() if "cert-file" in flag or "key-file" in flag])

    def test_automatic_certificates_without_the_gateway(self):
        self.compare(["--auto-tls", "--peer-auto-tls", "--enable-grpc-gateway=false"])

    def test_the_flag_that_skips_the_hosts_of_peers(self):
        admitted = self.compare([*self.usual.server_flags(), "--experimental-peer-skip-client-san-verification"])
        self.assertIn(("peer", "raft", "another-address"), admitted)

    def test_allowed_names(self):
        self.compare([*self.usual.server_flags(), "--peer-cert-allowed-cn=usual"])
        # With allowed hosts for clients, etcd's gateway fails even for those who may use gRPC.
        self.compare([*self.usual.server_flags(), "--peer-cert-allowed-hostname=localhost",
                      "--client-cert-allowed-hostname=127.0.0.1", "--enable-grpc-gateway=false"])

    def test_revocation_lists_and_cipher_suites(self):
        revoked = self.certificates.revocation_list("any-usage")
        self.compare([*self.usual.server_flags(), f"--client-crl-file={revoked}", f"--peer-crl-file={revoked}",
                      "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"], credentials=[*USUAL, *SUITES])

    def test_the_oldest_version_of_tls(self):
        flag = "--tls-min-version=TLS1.3"
        self.assertEqual(self.compare([*self.usual.server_flags(), flag], flag, credentials=SUITES), set())

    def test_a_common_name_is_a_user_only_for_grpc(self):
        commands = ("user add root:top", "user grant-role root root", "user add usual:x", "user grant-role usual root",
                    "auth enable")
        admitted = self.compare([*self.usual.server_flags(), "--bcrypt-cost=4"], commands=commands)
        self.assertEqual({triple[1:] for triple in admitted if triple[1].endswith("put")},
                         {("grpc_put", "usual"), ("grpc_put", "two-common-names")})

    def test_a_grpc_gateway_does_not_lend_its_user(self):
        for program in RAFTBUS, self.etcd:
            with Members(scheme="https") as members:
                members.client_flags = self.usual.client_flags()
                members.start(program, flags=[*self.usual.server_flags(), "--bcrypt-cost=4"])
                for command in ("user add root:top", "user grant-role root root", "user add usual:x",
                                "user grant-role usual root", "auth enable"):
                    members.ctl(*command.split())
                self.assertEqual([self.succeeds(members.all[0].client, protocol, "usual")
                                  for protocol in (grpc_put, put_through_a_gateway)], [True, False])

    def test_no_certificate_evades_the_constraints_of_its_authority(self):
        flags = [*self.usual.server_flags(), "--client-cert-allowed-hostname=db.shop.test"]
        with Members(scheme="https") as members:
            [member] = members.all
            members.launch(RAFTBUS, flags=flags)
            eventually(lambda: self.succeeds(member.client, probe, "the-host"), member.said)
            admitted = {kind for kind in OF_ONE_HOST | EVADING if self.succeeds(member.client, probe, kind)}
        self.assertEqual(admitted, set(OF_ONE_HOST))

    def test_separate_urls_for_http(self):
        server_only = self.certificates.make("server-only").server_flags()
        allowed = ["--client-cert-allowed-hostname=127.0.0.1"]
        gateway = [f"--client-cert-file={self.usual.certificate}", f"--client-key-file={self.usual.key}"]
        for scheme, flags, protocols in (("https", self.usual.server_flags(), ["json_put", "probe"]),
                                         ("http", self.usual.server_flags(), ["json_put", "probe"]),
                                         ("http", self.usual.server_flags() + allowed, ["probe"]),
                                         ("http", server_only, ["probe"]),
                                         ("http", server_only + gateway, ["json_put", "probe"])):
            with self.subTest(scheme=scheme, flags=flags):
                admitted = self.compare(flags, "--listen-client-http-urls=http://127.0.0.1:1", http=scheme,
                                        credentials=[PLAIN, ANONYMOUS, "usual"])
                self.assertEqual({triple[:2] for triple in admitted if triple[0].startswith("client")},
                                 {("client", "grpc_put"), *(("client-http", one) for one in protocols)})


if __name__ == "__main__":
    unittest.main()
