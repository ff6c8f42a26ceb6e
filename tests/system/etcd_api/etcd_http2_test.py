# SPDX-License-Identifier: MPL-2.0
"""A client that offers both versions of HTTP, as a proxy does, gets HTTP/2 with gRPC, JSON and the probes on it."""

import base64
import json
import socket
import ssl
import unittest

from harness.cluster import PATIENCE, eventually
from etcd_api.etcd_members import Member, WithMembers, cluster_of, fetch
from etcd_api.grpc_client import GrpcClient

PUT, KEY = "/etcdserverpb.KV/Put", b'{"key":"aw=="}'


class BothVersions(WithMembers):
    def tls_member(self, *flags: str) -> Member:
        """Returns a member that has not started. Its spare URL has TLS too."""
        certificate, key = self.certificate("server")
        member = self.member("--cert-file", certificate, "--key-file", key, *flags)
        member.url, member.spare_url = (url.replace("http", "https") for url in (member.url, member.spare_url))
        member.tls = self.context(self.certificate("root"))
        return member

    def connect(self, url: str, awaits_settings: bool = True) -> GrpcClient:
        return self.enterContext(GrpcClient(url.removeprefix("https://"), tls=self.context(self.certificate("root")),
                                            awaits_settings=awaits_settings))

    def test_one_connection_carries_grpc_json_and_pages(self) -> None:
        client = self.connect(self.start(self.tls_member())[0].url)
        watch = client.begin_http("POST", "/v3/watch", b'{"create_request":%s}' % KEY)
        client.await_data(watch)
        self.assertEqual(client.call(PUT, {1: b"k", 2: b"v"})[1], 0)
        self.assertEqual(json.loads(client.fetch("POST", "/v3/kv/range", KEY)[1])["kvs"][0]["value"], "dg==")
        while client.bodies[watch].count(b"\n") < 2:
            client.read_frame()
        self.assertEqual(json.loads(client.bodies[watch].splitlines()[1])["result"]["events"][0]["kv"]["value"], "dg==")
        self.assertEqual(client.fetch("GET", "/readyz"), (200, "ok\n"))
        self.assertEqual(client.fetch("HEAD", "/health?serializable=true"), (200, ""))
        self.assertIn("etcd_server_has_leader 1", client.fetch("GET", "/metrics")[1])

    def test_errors_and_large_responses_equal_those_of_http_1(self) -> None:
        [member] = self.start(self.tls_member())
        for number in range(4):
            body = {"key": base64.b64encode(b"k%d" % number).decode(), "value": "dnZ2" * 400_000}
            self.assertEqual(fetch(f"{member.url}/v3/kv/put", member.tls, json.dumps(body).encode())[0], 200)
        client = self.connect(member.url)
        for path, body in (("/v3/kv/range", b'{"key":"aw==","range_end":"bA=="}'), ("/v3/kv/put", b"{}"),
                           ("/v3/kv/put", b"{"), ("/v3/nothing", b"{}"), ("/nothing", b"{}"), ("/health", b"{}")):
            self.assertEqual(client.fetch("POST", path, body), fetch(member.url + path, member.tls, body), path)
        self.assertEqual(client.fetch("POST", "/v3/kv/put", KEY, origin="https://example.com")[0], 403)

    def test_a_certificate_names_the_user_only_for_grpc(self) -> None:
        [member] = self.start(self.tls_member("--trusted-ca-file", self.authority(), "--client-cert-auth"))
        certificate, key = self.certificate("root")
        for command in "user add root --no-password", "user grant-role root root", "auth enable":
            member.ctl("--cacert", self.authority(), "--cert", certificate, "--key", key, *command.split())
        client = self.connect(member.url)
        self.assertIn("user name is empty", client.fetch("POST", "/v3/kv/put", KEY)[1])
        self.assertEqual(client.call(PUT, {1: b"k"})[1], 0)

    def test_each_url_serves_only_what_its_flag_offers(self) -> None:
        for flag, json_status in ("--listen-metrics-urls", 404), ("--listen-client-http-urls", 200):
            member = self.tls_member()
            member.start(cluster_of(member), [flag, member.spare_url])
            eventually(lambda url=member.spare_url, tls=member.tls: fetch(f"{url}/health", tls)[0] == 200, flag)
            client = self.connect(member.spare_url)
            self.assertEqual(client.fetch("GET", "/livez")[0], 200)
            self.assertEqual(client.fetch("POST", "/v3/kv/range", KEY)[0], json_status)
            self.assertIn("serves no gRPC", client.call(PUT, {1: b"k"})[2])
        self.assertEqual(self.connect(member.url).fetch("POST", "/v3/kv/range", KEY)[0], 415)

    def test_a_cipher_suite_that_http_2_prohibits_gets_http_1(self) -> None:
        [member] = self.start(self.tls_member())
        context = self.context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE-ECDSA-AES128-SHA")
        context.set_alpn_protocols(["h2", "http/1.1"])
        with socket.create_connection(member.url.removeprefix("https://").split(":"), PATIENCE) as plain, \
                context.wrap_socket(plain, server_hostname="127.0.0.1") as link:
            self.assertEqual(link.selected_alpn_protocol(), "http/1.1")

    def test_a_member_that_does_not_serve_answers_probes_but_sends_grpc_clients_away(self) -> None:
        first, joiner = self.one(), self.tls_member()
        first.ctl("member", "add", joiner.name, "--learner", "--peer-urls", joiner.peer_url)
        # The joiner listens at another peer URL than the leader calls, so it never catches up.
        joiner.start(cluster_of(first, joiner), ["--initial-cluster-state", "existing",
                                                 "--listen-peer-urls", "http://127.0.0.1:0"])
        eventually(lambda: fetch(f"{joiner.url}/metrics", joiner.tls)[0] == 200, joiner.log_tail)
        self.assertEqual(self.connect(joiner.url, awaits_settings=False).fetch("GET", "/metrics")[0], 200)
        self.assertEqual(self.connect(joiner.url, awaits_settings=False).input.read(), b"")


if __name__ == "__main__":
    unittest.main()
