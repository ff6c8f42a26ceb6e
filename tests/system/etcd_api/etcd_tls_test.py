# SPDX-License-Identifier: MPL-2.0
"""TLS on the etcd port: certificates stand for users of the keyring, and reload without a restart."""

import ssl
import subprocess
import time
import unittest

from harness.cluster import PATIENCE, Cluster, eventually
from etcd_api.etcd_port import DENIED_WATCH, JsonClient, configure, etcdctl
from observability.metrics_test import figure, get, with_http
from harness.secure import SecureCluster


class Tls(unittest.TestCase):
    def setUp(self):
        self.cluster = SecureCluster(1)
        self.node, self.files = self.cluster.node(1), self.cluster.directory / "tls"
        self.issue("node", "--host", "127.0.0.1")
        self.node.options += ["--etcd", self.node.etcd, "--etcd-cert", str(self.files / "node.pem"),
                              "--etcd-key", str(self.files / "node-key.pem"), "--etcd-ca", str(self.files / "ca.pem")]
        configure(self.enterContext(self.cluster))

    def issue(self, name, *options, directory=None):
        self.cluster.cli("keys", "certificate", name, *options, "--out", directory or self.files, key="none")

    def connect(self, name, directory=None):
        context = ssl.create_default_context(cafile=self.files / "ca.pem")
        if name:
            context.load_cert_chain(*((directory or self.files) / f"{name}{end}.pem" for end in ("", "-key")))
        return self.enterContext(JsonClient(self.node.etcd, context))

    def test_a_certificate_has_the_permissions_of_its_user(self):
        self.cluster.add("shop", "--write", "shop/")
        self.issue("shop")
        ctl = (f"https://{self.node.etcd}", "--cacert", self.files / "ca.pem", "--cert", self.files / "shop.pem",
               "--key", self.files / "shop-key.pem")
        etcdctl(*ctl, "put", "shop/a", "v")
        self.assertEqual(etcdctl(*ctl, "get", "--prefix", "shop/").split(), ["shop/a", "v"])
        self.assertIn("etcdserver: permission denied", etcdctl(*ctl, "put", "bank/a", "v", fails=True))
        client = self.connect("shop")
        hidden = {"key": "shop/", "range_end": "t"}
        nested = {"request_txn": {"compare": [hidden]}}
        for path, request in (("kv/range", hidden), ("kv/deleterange", hidden), ("kv/txn", {"failure": [nested]}),
                              ("kv/compaction", {"revision": 1})):
            self.assertEqual(client.ask(path, **request).get("code"), 7, path)
        refusal = next(self.connect("shop").stream("watch", {"create_request": hidden}))
        self.assertEqual(refusal["cancel_reason"], DENIED_WATCH)
        self.cluster.cli("keys", "revoke", "shop")
        self.assertEqual(client.ask("kv/range", key="shop/a").get("code"), 7)

    def test_a_byte_limit_delays_the_later_pages_of_a_range(self):
        self.cluster.add("shop", "--write", "shop/", "--bytes-per-second", "100KiB")
        self.issue("shop")
        for first in range(0, 5_000, 1_000):
            self.cluster.done(1, "TXN", then=[{"op": "SET", "key": f"shop/{first + n}", "value": "v" * 30}
                                              for n in range(1_000)])
        self.assertEqual(len(self.connect("shop").done("kv/range", key="shop/", range_end="shop0")["kvs"]), 5_000)

    def test_a_watch_outlasts_the_rotation_of_a_key_but_not_its_revocation(self):
        self.cluster.add("shop", "--write", "shop/")
        for name in "shop", "admin":
            self.issue(name)
        responses = self.connect("shop").stream("watch", {"create_request": {"key": "shop/a"}})
        self.assertTrue(next(responses)["created"])
        self.cluster.cli("keys", "rotate", "shop", "--grace", "0", "--out", self.files / "next.key")
        revision = self.connect("admin").put("shop/a")
        self.assertEqual(next(responses)["events"][0]["kv"]["mod_revision"], revision)
        self.cluster.cli("keys", "revoke", "shop")
        self.assertEqual(next(responses)["cancel_reason"], DENIED_WATCH)

    def test_a_node_that_starts_with_an_expired_certificate_says_so(self):
        self.issue("brief", "--host", "127.0.0.1", "--expires", "1s")
        expired = time.time() + 2
        self.node.options = [word.replace("tls/node", "tls/brief") for word in self.node.options]
        eventually(lambda: time.time() > expired, "the certificate has expired")
        self.cluster.restart(1)
        self.cluster.node(1).wait_for_line("certificate has expired")

    def test_unknown_users_and_authorities_get_nothing(self):
        self.issue("stranger")
        self.assertEqual(self.connect("stranger").ask("kv/range", key="k").get("code"), 7)
        self.assertEqual(self.connect("stranger").ask("cluster/member/list").get("code"), 7)
        foreign = self.cluster.directory / "foreign"
        self.issue("admin", directory=foreign)
        for client in self.connect("admin", foreign), self.connect(None):
            with client, self.assertRaises(OSError):
                client.ask("kv/range", key="k")
        self.cluster.node(1).wait_for_line("refused a TLS handshake from 127.0.0.1 (/CN=admin)")
        self.assertEqual(get(self.node.etcd, "/version"),
                         (400, "This port requires TLS. Use https:// instead of http://.\n"))

    def test_new_certificates_are_loaded_and_broken_ones_are_not(self):
        def serial_number():
            with self.connect("admin") as client:
                client.put("k")
                return client.connection.sock.getpeercert()["serialNumber"]
        self.issue("admin")
        first = serial_number()
        refusal = self.cluster.cli("keys", "certificate", "node", "--out", self.files, key="none", exits=2)
        self.assertIn("--host", refusal)
        with self.assertRaises(OSError):
            self.connect(None).put("k")  # The warning about this handshake must not hide the next one.
        (self.files / "node.pem").write_text((self.files / "admin.pem").read_text())
        self.cluster.node(1).wait_for_line("is not a server's certificate")
        self.assertEqual(serial_number(), first)
        self.issue("node", "--host", "127.0.0.1")
        eventually(lambda: serial_number() != first, "the node has its new certificate")


class OtherAuthorities(unittest.TestCase):
    def issue(self, name, issuer, days, subject, *extensions):
        signed = ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"] if issuer else []
        subprocess.run(["openssl", "req", "-x509", "-config", "/dev/null", "-newkey", "ed25519", "-nodes",
                        "-subj", subject, "-days", str(days), "-keyout", f"{name}.key", "-out", f"{name}.pem", *signed,
                        *(word for extension in extensions for word in ("-addext", extension))],
                       cwd=self.files, check=True, capture_output=True)
        if issuer:
            with (self.files / f"{name}.pem").open("a") as chain:
                chain.write((self.files / f"{issuer}.pem").read_text())

    def connect(self, node, name):
        context = ssl.create_default_context(cafile=self.files / "root.pem")
        context.load_cert_chain(self.files / f"{name}.pem", self.files / f"{name}.key")
        return self.enterContext(JsonClient(node.etcd, context))

    def test_an_intermediate_authority_admits_only_its_own_clients_and_reports_its_expiry(self):
        cluster = Cluster(1)
        node, self.files = cluster.node(1), cluster.directory
        for name, issuer, days in ("root", None, 900), ("ours", "root", 3), ("theirs", "root", 800):
            self.issue(name, issuer, days, f"/CN={name}", "basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign")
        for name, issuer in ("node", "ours"), ("nameless", "ours"), ("stranger", "theirs"):
            self.issue(name, issuer, 90, f"/O={name}", "subjectAltName=IP:127.0.0.1",
                       "extendedKeyUsage=serverAuth,clientAuth")
        end = "-----END CERTIFICATE-----\n"
        (self.files / "ca.pem").write_text((self.files / "ours.pem").read_text().partition(end)[0] + end)
        node.options = ["--etcd", node.etcd, "--etcd-cert", str(self.files / "node.pem"),
                        "--etcd-key", str(self.files / "node.key"), "--etcd-ca", str(self.files / "ca.pem")]
        configure(self.enterContext(with_http(cluster)))
        self.connect(node, "nameless").put("k")
        with self.assertRaises(OSError):
            self.connect(node, "stranger").put("k")
        for series in "authority_expiry_timestamp_seconds", 'certificate_expiry_timestamp_seconds{port="etcd"}':
            self.assertEqual(round((figure(node, series) - time.time()) / 86_400), 3, series)


class Options(unittest.TestCase):
    def test_the_port_needs_tls_beyond_loopback_and_with_keys(self):
        plain, secure = Cluster(1), SecureCluster(1)
        for cluster, host in (plain, "192.0.2.1"), (secure, "127.0.0.1"):
            self.addCleanup(cluster.close)
            node = cluster.node(1)
            command = node.command(cluster.peers, ["--etcd", node.etcd.replace("127.0.0.1", host)])
            done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn("raftbus keys certificate", done.stderr)
