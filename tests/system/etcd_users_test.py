# SPDX-License-Identifier: MPL-2.0
"""Users with passwords: etcd's rules, on the one keyring, with etcdctl and the JSON gateway."""

import concurrent.futures
import json
import signal
import subprocess
import time
import unittest

from cluster import PROGRAM, eventually
from etcd_port import DENIED_WATCH, EtcdCluster, JsonClient, configure, decoded, encoded, etcdctl
from secure import SecureCluster

DENIED, NO_USER, BAD_TOKEN = (f"etcdserver: {text}" for text in
                              ("permission denied", "user name is empty", "invalid auth token"))


class User(JsonClient):
    """A client of the JSON gateway that sends its token with every request."""

    def __init__(self, address, token=""):
        super().__init__(address)
        self.token = token

    def raw(self, path, body=None, headers=None):
        return super().raw(path, body, {"Authorization": self.token} if self.token else {})

    def auth(self, path, **fields):
        """The names in these requests are text, not bytes."""
        return self.raw(f"/v3/auth/{path}", json.dumps(fields))[1]

    def log_in(self, name, password):
        self.token = self.auth("authenticate", name=name, password=password)["token"]
        return self

    def error(self, path, **fields):
        return self.ask(path, **fields).get("error")

    def watch(self, key):
        self.connection.request("POST", "/v3/watch", json.dumps(encoded({"create_request": {"key": key}})),
                                {"Authorization": self.token} if self.token else {})
        return (decoded(json.loads(line)["result"]) for line in self.connection.getresponse())


class ClosedCluster(EtcdCluster):
    """Its native ports are Unix sockets, so they bypass no password."""

    def __init__(self, size=1, options=()):
        super().__init__(size, ["--etcd-bcrypt-cost", "4", *options])
        for number, node in self.nodes.items():
            node.client, node.trace = (f"ipc://{self.directory}/{port}{number}" for port in ("client", "trace"))


class Scene(unittest.TestCase):
    def start(self, size=1, *options):
        self.cluster = self.enterContext(ClosedCluster(size, options))
        self.ctl("user", "add", "root:top")
        self.ctl("user", "grant-role", "root", "root")
        self.ctl("role", "add", "sales")
        self.ctl("role", "grant-permission", "sales", "--prefix", "readwrite", "shop/")
        self.ctl("role", "grant-permission", "sales", "read", "notice")
        self.ctl("role", "grant-permission", "sales", "write", "inbox/a", "inbox/n")
        self.ctl("user", "add", "shop:till")
        self.ctl("user", "grant-role", "shop", "sales")

    def enable(self):
        self.ctl("auth", "enable")
        self.root, self.shop = self.user("root", "top"), self.user("shop", "till")

    def ctl(self, *words, **options):
        return etcdctl(self.cluster.node(1).etcd, *words, **options)

    def guest(self, at=1, token=""):
        return self.enterContext(User(self.cluster.node(at).etcd, token))

    def user(self, name, password, at=1):
        return self.guest(at).log_in(name, password)

    def cli(self, *words, cluster=None):
        done = subprocess.run([PROGRAM, "--endpoints", (cluster or self.cluster).node(1).client, *map(str, words)],
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout + done.stderr


class Permissions(Scene):
    def setUp(self):
        self.start()

    def test_nothing_is_checked_until_authentication_is_enabled_and_after_it_is_disabled(self):
        guest = self.guest(token="ignored")
        guest.put("bank")
        self.assertIn("not enabled", guest.auth("authenticate", name="root", password="top")["error"])
        events = self.guest().watch("bank")
        self.assertTrue(next(events)["created"])
        self.enable()
        self.assertIn(NO_USER, next(events)["cancel_reason"])
        self.assertEqual(self.guest().raw("/v3/kv/range", '{"key": "YQ=="}'),
                         (400, {"error": NO_USER, "code": 3, "message": NO_USER}))
        self.assertEqual(guest.raw("/v3/kv/range", '{"key": "YQ=="}')[0], 401)
        self.assertEqual(self.guest().raw("/health")[0], 200)
        self.assertEqual(self.shop.auth("disable")["error"], DENIED)
        self.ctl("--user", "root:top", "auth", "disable")
        self.assertEqual(self.shop.done("kv/range", key="bank")["count"], 1)

    def test_keys_and_ranges(self):
        self.enable()
        self.ctl("--user", "shop:till", "put", "shop/a", "1")
        self.assertEqual(self.shop.done("kv/range", key="shop/", range_end="shop0")["count"], 1)
        self.shop.done("kv/range", key="notice")
        nested = {"request_txn": {"failure": [{"request_range": {"key": "bank"}}]}}
        for path, request in (("kv/put", {"key": "notice"}), ("kv/range", {"key": "notice2"}),
                              ("kv/range", {"key": "shop/", "range_end": "shop1"}), ("kv/txn", {"failure": [nested]}),
                              ("kv/deleterange", {"key": "s", "range_end": "shop0"}),
                              ("kv/compaction", {"revision": 1})):
            self.assertEqual(self.shop.error(path, **request), DENIED, request)
        self.root.auth("role/grant", name="sales", perm=encoded({"key": "shop0", "range_end": "\0"}))
        self.shop.done("kv/range", key="shop/", range_end="\0")

    def test_a_write_only_range_reveals_nothing(self):
        self.enable()
        self.shop.put("inbox/b")
        put = {"key": "inbox/b", "prev_kv": True}
        for path, request in (("kv/range", {"key": "inbox/b"}), ("kv/put", put), ("kv/deleterange", put),
                              ("kv/put", {"key": "inbox/n"}), ("kv/txn", {"success": [{"request_put": put}]}),
                              ("kv/txn", {"compare": [{"key": "inbox/b"}]})):
            self.assertEqual(self.shop.error(path, **request), DENIED, request)
        self.assertEqual(next(self.user("shop", "till").watch("inbox/b"))["cancel_reason"], DENIED_WATCH)
        self.assertEqual(self.shop.done("kv/deleterange", key="inbox/a", range_end="inbox/n")["deleted"], 1)

    def test_leases_have_no_owner_but_their_keys_need_permission(self):
        self.enable()
        shared, foreign = (self.root.done("lease/grant", TTL=600)["ID"] for _ in range(2))
        self.root.put("bank", lease=foreign)
        self.shop.put("shop/a", lease=shared)
        self.assertEqual(self.shop.done("lease/timetolive", ID=shared, keys=True)["keys"], ["shop/a"])
        self.assertEqual(next(self.shop_stream("lease/keepalive", ID=shared))["TTL"], 600)
        self.assertEqual(self.shop.error("kv/put", key="shop/b", lease=foreign), DENIED)
        self.assertEqual(self.shop.error("lease/revoke", ID=foreign), DENIED)
        self.assertEqual(self.shop.raw("/v3/lease/timetolive", json.dumps({"ID": foreign, "keys": True}))[0], 403)
        self.shop.done("lease/revoke", ID=shared)

    def shop_stream(self, path, **request):
        client = self.user("shop", "till")
        client.connection.request("POST", f"/v3/{path}", json.dumps(request), {"Authorization": client.token})
        return (decoded(json.loads(line)["result"]) for line in client.connection.getresponse())

    def test_a_watch_ends_with_its_permission_and_not_before(self):
        self.enable()
        events = self.user("shop", "till").watch("notice")
        self.assertTrue(next(events)["created"])
        self.root.auth("role/revoke", **encoded({"role": "sales", "key": "shop/", "range_end": "shop0"}))
        revision = self.root.put("notice")
        self.assertEqual(next(events)["events"][0]["kv"]["mod_revision"], revision)
        self.root.auth("role/delete", role="sales")
        self.assertEqual(next(events)["cancel_reason"], DENIED_WATCH)

    def test_a_user_sees_only_its_own_roles(self):
        self.enable()
        self.assertEqual(self.shop.auth("user/get", name="shop")["roles"], ["sales"])
        self.assertEqual(len(self.shop.auth("role/get", role="sales")["perm"]), 3)
        for path, request in (("user/get", {"name": "root"}), ("role/get", {"role": "root"}), ("user/list", {}),
                              ("user/add", {"name": "eve", "password": "x"}), ("status", {})):
            self.assertEqual(self.shop.auth(path, **request)["error"], DENIED, path)
        self.assertEqual(self.root.auth("user/list")["users"], ["root", "shop"])
        self.assertRegex(self.cli("keys", "list"), r"shop +sales +password +notice shop/\.\.shop0 +inbox/a\.\.inbox/n")

    def test_each_mistake_has_the_error_of_etcd(self):
        self.enable()
        for path, request, text in (
                ("user/add", {"name": "shop", "password": "x"}, "user name already exists"),
                ("user/add", {"name": ""}, "user name is empty"),
                ("user/add", {"name": "a\nb", "password": "x"}, "no control character"),
                ("user/add", {"name": "a", "password": "x\0"}, "no zero byte"),
                ("user/get", {"name": "eve"}, "user name not found"),
                ("user/delete", {"name": "root"}, "invalid auth management"),
                ("user/revoke", {"name": "root", "role": "root"}, "invalid auth management"),
                ("user/revoke", {"name": "shop", "role": "root"}, "role is not granted to the user"),
                ("user/grant", {"user": "shop", "role": "none"}, "role name not found"),
                ("role/add", {"name": "sales"}, "role name already exists"),
                ("role/grant", {"name": "sales"}, "permission not given"),
                ("role/grant", {"name": "sales", "perm": encoded({"key": "b", "range_end": "a"})}, "invalid auth"),
                ("role/revoke", {"role": "sales", "key": "YQ=="}, "permission is not granted to the role"),
                ("authenticate", {"name": "shop", "password": "top"}, "invalid user ID or password"),
                ("authenticate", {"name": "", "password": ""}, "invalid user ID or password")):
            self.assertIn(text, self.root.auth(path, **request).get("error", ""), request)


class Tokens(Scene):
    def test_a_token_works_on_every_node_until_its_password_changes(self):
        self.start(3)
        self.enable()
        for at in 2, 3:
            self.guest(at, self.shop.token).put("shop/a")
        forged = self.shop.token[:5] + ("A" if self.shop.token[5] != "A" else "B") + self.shop.token[6:]
        self.assertEqual(self.guest(2, forged).error("kv/put", key="shop/a"), BAD_TOKEN)
        self.root.auth("user/changepw", name="shop", password="fresh")
        self.assertEqual(self.guest(3, self.shop.token).error("kv/put", key="shop/a"), BAD_TOKEN)
        fresh = self.user("shop", "fresh", at=2)
        self.root.auth("user/delete", name="shop")
        self.root.auth("user/add", name="shop", password="fresh")
        self.assertEqual(fresh.error("kv/put", key="shop/a"), BAD_TOKEN)
        self.cluster.wait_until_equal()

    def test_a_token_of_another_cluster_is_invalid(self):
        self.start()
        self.enable()
        foreign = self.root.token
        self.start()
        self.enable()
        self.assertEqual(self.guest(token=foreign).error("kv/put", key="k"), BAD_TOKEN)

    def test_an_unused_token_expires(self):
        self.start(1, "--etcd-token-ttl", "2s")
        self.enable()
        expired = time.monotonic() + 2.1
        eventually(lambda: time.monotonic() > expired, "the TTL has passed")
        self.assertEqual(self.root.error("kv/range", key="k"), BAD_TOKEN)

    def test_failed_logins_are_limited_for_that_user_alone(self):
        self.start()
        self.enable()
        guest = self.guest()
        eventually(lambda: guest.auth("authenticate", name="shop", password="guess")["code"] == 8,
                   "the attempts are refused")
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            self.assertEqual(len(set(pool.map(lambda _: self.user("root", "top").token, range(30)))), 30)

    def test_no_file_of_a_node_has_a_password_or_a_token(self):
        self.start(1, "--log-level", "debug", "--recording-bytes", "1MiB", "--record-values", "8MiB")
        self.ctl("user", "add", "eve:a-memorable-password")
        self.enable()
        eve, node = self.user("eve", "a-memorable-password"), self.cluster.node(1)
        self.assertEqual(eve.error("kv/put", key="k"), DENIED)
        node.process.send_signal(signal.SIGUSR1)
        eventually(lambda: "wrote the recording" in node.log.read_text(), "the node has written its recording")
        self.cli("trace", "check", node.data / "dump-gateway.rbt")
        node.kill()
        for file in filter(lambda path: path.is_file(), self.cluster.directory.rglob("*")):
            content = file.read_bytes()
            self.assertFalse(b"a-memorable-password" in content or eve.token[:40].encode() in content, file)


class WithOtherFeatures(Scene):
    def test_users_outlast_a_restart_and_a_restore_and_the_audit_names_them(self):
        self.start()
        node = self.cluster.node(1)
        node.options += ["--audit", str(self.cluster.directory / "audit")]
        self.enable()
        node.kill()
        self.cluster.start()
        self.cluster.wait_until_ready()
        self.assertIn(NO_USER, self.ctl("get", "shop/a", fails=True))
        self.ctl("--user", "shop:till", "put", "shop/a", "1")
        eventually(lambda: "shop/a" in self.cli("audit", "--by", "shop"), "the audit has the write")
        backup = self.cluster.directory / "users.rbb"
        self.cli("backup", backup)
        self.cluster = self.enterContext(ClosedCluster())
        self.assertIn("restored 2 users", self.cli("restore", backup))
        self.assertIn(NO_USER, self.ctl("get", "shop/a", fails=True))
        self.assertEqual(self.user("shop", "till").done("kv/range", key="shop/a")["count"], 1)

    def test_an_open_native_port_never_bypasses_the_passwords(self):
        self.start(3)
        opened = self.cluster.node(3)
        opened.kill()
        opened.client = "tcp://" + opened.http
        self.cluster.start(3)
        eventually(lambda: "native TCP ports" in etcdctl(opened.etcd, "auth", "enable", fails=True),
                   "node 3 refuses to enable authentication")
        self.enable()
        eventually(lambda: self.cluster.ask(3, "GET", key="k").get("reason") == "login-required", "reads are refused")
        self.assertEqual(self.cluster.ask(3, "SET", key="k", value="v")["reason"], "login-required")
        self.assertTrue(self.cluster.ask(3, "STATUS")["ok"])

    def test_native_users_keep_their_rules_beside_users_with_passwords(self):
        cluster = SecureCluster(1, ["--etcd-bcrypt-cost", "4"])
        node, files = cluster.node(1), cluster.directory / "tls"
        for name in "node", "admin", "native":
            cluster.cli("keys", "certificate", name, "--host", "127.0.0.1", "--out", files, key="none")
        node.options += ["--etcd", node.etcd, "--etcd-cert", str(files / "node.pem"),
                         "--etcd-key", str(files / "node-key.pem"), "--etcd-ca", str(files / "ca.pem")]
        configure(self.enterContext(cluster))
        cluster.add("native", "--write", "shop/")

        def ctl(name, *words, **options):
            return etcdctl(f"https://{node.etcd}", "--cacert", files / "ca.pem", "--cert", files / f"{name}.pem",
                           "--key", files / f"{name}-key.pem", *words, **options)
        for words in ("user add root:top", "user grant-role root root", "user add shop:till", "auth enable"):
            ctl("admin", *words.split())
        self.assertIn("already exists", ctl("admin", "user", "add", "native:x", fails=True))
        self.assertIn("etcdctl user", cluster.cli("keys", "revoke", "shop", exits=2))
        self.assertIn(DENIED, ctl("native", "put", "bank", "v", fails=True))
        ctl("native", "--user", "root:top", "put", "bank", "v")
        self.assertIn(DENIED, ctl("admin", "--user", "shop:till", "put", "bank", "v", fails=True))
        lease = ctl("native", "lease", "grant", "600").split()[1]
        self.assertIn(DENIED, ctl("native", "--user", "shop:till", "lease", "revoke", lease, fails=True))
