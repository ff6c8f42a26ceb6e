# SPDX-License-Identifier: MPL-2.0
"""The ports that other machines may reach: --metrics, and --http with TLS and a login."""

import http.client
import json
import socket
import ssl
import time
import unittest

from harness.cluster import PATIENCE, Cluster, eventually
from observability.metrics_test import figure, get, run, with_http
from harness.secure import SecureCluster


def port_of(address):
    return int(address.rpartition(":")[2])


class MetricsPort(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = with_http(Cluster(1))
        cls.node = cls.cluster.node(1)
        cls.address = cls.node.etcd
        cls.node.options += ["--metrics", cls.address]
        cls.enterClassContext(cls.cluster).wait_until_ready()

    def test_it_serves_three_paths_under_any_host_name(self):
        for path in ("/metrics", "/livez", "/readyz"):
            self.assertEqual(get(self.address, path, Host="db1.example")[0], 200, path)
        for path in ("/", "/status", "/events", "/offer"):
            self.assertEqual(get(self.address, path)[0], 404, path)

    def test_stalled_connections_do_not_keep_a_probe_waiting(self):
        for address in (self.address, self.node.http):
            stalled = []
            for start in (b"", b"GET /livez HTTP/1.1\r\nHost: loc") * 50:
                stalled.append(self.enterContext(socket.create_connection(("127.0.0.1", port_of(address)), PATIENCE)))
                stalled[-1].sendall(start)
            self.assertEqual(get(address, "/livez"), (200, "ok\n"))
            # The newest connection is still served, so the probe did not wait for its timeout.
            stalled[-1].sendall(b"alhost\r\n\r\n")
            self.assertEqual(stalled[-1].recv(12), b"HTTP/1.1 200")
            self.assertEqual(stalled[0].recv(1), b"")

    def test_other_protocols_are_refused(self):
        for garbage in (b"\xff" + bytes(9), b"GET / HTTP/9.9.9\r\n\r\n",
                        b"POST / HTTP/1.1\r\nContent-Length: x\r\n\r\n"):
            with socket.create_connection(("127.0.0.1", port_of(self.address)), PATIENCE) as connection:
                connection.sendall(garbage)
                self.assertEqual(connection.recv(12), b"HTTP/1.1 400")

    def test_quotas_and_leases_are_measured(self):
        self.assertNotIn("\nraftbus_quota_used_ratio", get(self.address, "/metrics")[1])
        with self.cluster.client(1) as client:
            client.done("QUOTA", prefix="secret/", keys_max=4)
            client.done("QUOTA", prefix="other/", keys_max=4, bytes_max=100)
            client.done("SET", key="secret/a", value="", lease=client.done("LEASE", ttl_ms=600_000)["lease"])
        self.assertEqual([figure(self.node, name) for name in ('quota_used_ratio{quota="keys"}', "leases")], [0.25, 1])
        self.assertNotIn("secret", get(self.address, "/metrics")[1])

    def test_options_that_do_not_fit_together_are_named(self):
        for options, says in ((["--metrics-cert", "a"], "the port is off"),
                              (["--metrics", self.address, "--metrics-key", "a"], "needs two files"),
                              (["--http", "192.0.2.1:1", "--http-cert", "a", "--http-key", "b"], "--keys")):
            code, said = run(*self.node.command(self.cluster.peers)[:-len(self.node.options)], *options,
                             "--print-config")
            self.assertEqual(code, 2)
            self.assertIn(says, said)


class Login(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = with_http(SecureCluster(1))
        cls.node, cls.files = cls.cluster.node(1), cls.cluster.directory / "tls"
        cls.issue("30d")
        cls.node.options += ["--metrics", cls.node.etcd]
        for port in ("http", "metrics"):
            cls.node.options += [f"--{port}-cert", cls.files / "node.pem", f"--{port}-key", cls.files / "node-key.pem"]
        cls.enterClassContext(cls.cluster)

    @classmethod
    def issue(cls, lifetime):
        for old in cls.files.glob("node*"):
            old.unlink()
        cls.cluster.cli("keys", "certificate", "node", "--host", "127.0.0.1", "--expires", lifetime, "--out", cls.files,
                        key="none")

    def ask(self, path, body=None, address=None, **headers):
        context = ssl.create_default_context(cafile=self.files / "ca.pem")
        connection = http.client.HTTPSConnection(address or self.node.http, timeout=PATIENCE, context=context)
        self.addCleanup(connection.close)
        connection.request("GET" if body is None else "POST", path, body, headers)
        response = connection.getresponse()
        return response.status, response.read().decode()

    def log_in(self, name, *options):
        if options:
            self.cluster.add(name, *options)
        status, token = self.ask("/login", self.cluster.file(name).read_bytes())
        self.assertEqual(status, 200, token)
        return json.loads(token)

    def call(self, token, **request):
        return json.loads(self.ask(f"/call?{token}", json.dumps(request))[1])

    def days_until(self, series):
        lines = self.ask("/metrics", address=self.node.etcd)[1].splitlines()
        return [round((float(line.split()[1]) - time.time()) / 86400) for line in lines if line.startswith(series)]

    def test_only_the_page_and_the_probes_need_no_login(self):
        self.assertEqual([self.ask(path)[0] for path in ("/", "/readyz", "/offer", "/events?0")], [200, 200, 401, 401])
        self.assertEqual(self.ask("/call", '{"op": "GET", "key": "k"}')[0], 401)
        self.assertEqual(self.cluster.status(1)["page"], f"https://{self.node.http}/")

    def test_plain_http_gets_only_the_advice_to_use_tls(self):
        for address, path in ((self.node.http, "/"), (self.node.etcd, "/metrics")):
            self.assertEqual(get(address, path), (400, "This port requires TLS. Use https:// instead of http://.\n"))

    def test_the_calls_of_earlier_releases_keep_their_fields(self):
        token, value = self.log_in("old", "--write", "old/"), "v" * 200_000
        revision = self.call(token, op="SET", key="old/a", value=value)["revision"]
        [change] = self.call(token, op="history", key="old/a")["changes"]
        self.assertEqual([change[name] for name in ("event", "key", "value", "revision")],
                         ["set", "old/a", value, revision])
        [head] = self.call(token, op="history", key="old/a", value_bytes=3)["changes"]
        self.assertEqual((head["value"], head["size"]), ("vvv", len(value)))
        self.assertTrue(self.call(token, op="DELETE", prefix="old/")["ok"])
        self.assertFalse(self.call(token, op="GET", key="old/a")["found"])

    def test_a_history_holds_at_most_one_mib_of_each_value(self):
        token, value = self.log_in("large", "--read", "large"), b"v" * 1_500_000
        self.cluster.cli("config", "set", "value-bytes-max", "2MiB")
        self.cluster.done(1, "SET", key="large", value=value)
        for wish in {}, {"value_bytes": 2 << 20}:
            [change] = self.call(token, op="history", key="large", **wish)["changes"]
            self.assertEqual((len(change["value"]), change["size"]), (1 << 20, len(value)))

    def test_a_user_has_the_role_of_the_key_file_until_it_is_revoked(self):
        token = self.log_in("shop", "--write", "shop/")
        self.assertEqual(json.loads(self.ask(f"/offer?{token}")[1])["user"], "shop")
        self.assertTrue(self.call(token, op="SET", key="shop/a", value="v")["ok"])
        self.assertEqual(len(self.call(token, op="SCAN", prefix="shop/")["items"]), 1)
        self.assertEqual(self.call(token, op="GET", key="bank/a")["error"], "UNAUTHORIZED")
        self.assertEqual(self.ask(f"/call?{token}", "{}", Origin="https://example.org")[0], 403)
        self.cluster.cli("keys", "revoke", "shop")
        eventually(lambda: self.ask(f"/offer?{token}")[0] == 401, "the session has ended")
        self.assertEqual(self.ask("/login", self.cluster.file("shop").read_bytes())[0], 403)

    def test_a_logout_ends_only_its_own_session(self):
        first, second = self.log_in("admin"), self.log_in("admin")
        self.ask(f"/logout?{first}", "")
        self.assertEqual([self.ask(f"/offer?{token}")[0] for token in (first, second)], [401, 200])

    def test_a_key_file_must_prove_its_user(self):
        unknown = self.cluster.unknown_key()
        for name, key, status in (("forged", {**unknown, "public": self.cluster.key["public"]}, 400),
                                  ("foreign", {**self.cluster.key, "server": unknown["public"]}, 400),
                                  ("unknown", unknown, 403)):
            self.assertEqual(self.ask("/login", self.cluster.save(name, key).read_bytes())[0], status, name)
        for text in (b"", b"\0\xff", self.cluster.file("n1").read_bytes(), bytes(5 << 20)):
            self.assertEqual(self.ask("/login", text)[0], 400)
        from_windows = "\ufeff" + self.cluster.key_file.read_text().replace("\n", "\r\n")
        self.assertEqual(self.ask("/login", from_windows.encode())[0], 200)

    def test_the_ninth_user_displaces_the_least_recently_active_one(self):
        tokens = [self.log_in(f"user{number}", "--read", "") for number in range(9)]
        self.assertEqual([self.ask(f"/offer?{token}")[0] for token in (tokens[0], tokens[-1])], [401, 200])

    def test_expiries_are_measured_and_certificates_reload(self):
        self.cluster.add("temporary", "--read", "", "--expires", "3d")
        self.assertEqual(self.days_until("raftbus_credential_expiry"), [3])
        self.assertEqual(self.days_until("raftbus_certificate_expiry"), [30, 30])
        self.issue("60d")
        eventually(lambda: self.days_until("raftbus_certificate_expiry") == [60, 60], "both ports have reloaded")
        expired = run("openssl", "x509", "-in", "node.pem", "-key", "node-key.pem", "-days", "0",
                      "-out", "expired.pem", cwd=self.files)
        self.assertEqual(expired[0], 0, expired[1])
        made = time.time()
        eventually(lambda: time.time() > made + 1, "the certificate has expired")
        (self.files / "expired.pem").rename(self.files / "node.pem")
        self.cluster.node(1).wait_for_line("has expired; the earlier certificate stays in use")
        self.assertEqual(self.days_until("raftbus_certificate_expiry"), [60, 60])


if __name__ == "__main__":
    unittest.main()
