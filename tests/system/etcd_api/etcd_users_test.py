# SPDX-License-Identifier: MPL-2.0
"""Users with passwords: etcd's rules, on the one keyring, with etcdctl and the JSON gateway."""

import json
import select
import shutil
import signal
import socket
import subprocess
import time

from harness.cluster import PROGRAM, Cluster, eventually
from etcd_api.etcd_members import WithMembers, cluster_of
from etcd_api.etcd_port import DENIED_WATCH, EtcdCluster, JsonClient, configure, decoded, encoded, etcdctl
from etcd_api.grpc_client import GrpcClient, encode
from harness.secure import SecureCluster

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

    def renew(self, *leases):
        """Renews the leases on one stream. Returns their TTLs, followed by the error if there is one."""
        self.connection.request("POST", "/v3/lease/keepalive", "".join(json.dumps({"ID": one}) for one in leases),
                                {"Authorization": self.token})
        answers = map(json.loads, self.connection.getresponse().read().splitlines())
        return [int(one["result"]["TTL"]) if "result" in one else one.get("message") or one["error"]["message"]
                for one in answers]

    def watch(self, key):
        self.connection.request("POST", "/v3/watch", json.dumps(encoded({"create_request": {"key": key}})),
                                {"Authorization": self.token} if self.token else {})
        return (decoded(json.loads(line)["result"]) for line in self.connection.getresponse())


class Scene(WithMembers):
    def form(self, size=1, *flags, **variables):
        self.members = [self.member("--bcrypt-cost", "4", *flags) for _ in range(size)]
        for member in self.members:
            member.environment = variables
        self.first = self.start(*self.members)[0]

    def prepare(self, *arguments, **variables):
        self.form(*arguments, **variables)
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
        return self.first.ctl(*words, **options)

    def guest(self, at=1, token=""):
        return self.enterContext(User(self.members[at - 1].url.removeprefix("http://"), token))

    def user(self, name, password, at=1):
        return self.guest(at).log_in(name, password)

    def cli(self, *words):
        done = subprocess.run([PROGRAM, *map(str, words), "-e", self.first.data, "-t", "30s"],
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout + done.stderr


class Permissions(Scene):
    def setUp(self):
        super().setUp()
        self.prepare()

    def test_only_root_lists_the_roles(self):
        self.ctl("role", "add", "audit")
        self.ctl("role", "add", "root")
        self.enable()
        self.assertEqual(self.root.auth("role/list")["roles"], ["audit", "root", "sales"])
        self.assertEqual(self.shop.auth("role/list")["error"], DENIED)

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
        for version in (0, 1):
            guarded = {"compare": [{"key": "inbox/c", "target": "MOD", "mod_revision": version}],
                       "success": [{"request_put": {"key": "inbox/c"}}]}
            self.assertEqual(self.shop.error("kv/txn", **guarded), DENIED)
        gets = [{"request_range": {"key": key}} for key in ("shop/a", "shop/b", "inbox/b")]
        self.assertEqual(self.shop.error("kv/txn", success=gets), DENIED)
        self.assertEqual(self.shop.error("kv/txn", success=gets[:2], failure=gets[2:]), DENIED)
        self.assertEqual(next(self.user("shop", "till").watch("inbox/b"))["cancel_reason"], DENIED_WATCH)
        self.assertEqual(self.shop.done("kv/deleterange", key="inbox/a", range_end="inbox/n")["deleted"], 1)

    def test_leases_have_no_owner_but_their_keys_need_permission(self):
        self.enable()
        shared, foreign = (self.root.done("lease/grant", TTL=600)["ID"] for _ in range(2))
        self.root.put("bank", lease=foreign)
        self.shop.put("shop/a", lease=shared)
        report = self.shop.raw("/v3/lease/timetolive", json.dumps({"ID": shared, "keys": True}))[1]
        self.assertEqual(decoded(report)["keys"], ["shop/a"])
        self.assertEqual(self.shop.renew(shared), [600])
        self.assertEqual(self.shop.error("kv/put", key="shop/b", lease=foreign), DENIED)
        self.assertEqual(self.shop.error("lease/revoke", ID=foreign), DENIED)
        self.assertEqual(self.shop.raw("/v3/lease/timetolive", json.dumps({"ID": foreign, "keys": True}))[0], 403)
        self.shop.done("lease/revoke", ID=shared)

    def test_one_forbidden_key_among_the_permitted_keys_of_a_lease_is_found(self):
        self.enable()
        lease = self.root.done("lease/grant", TTL=600)["ID"]
        for key in "inbox/a", "inbox/m", "shop/", "shop/a", "shop/z":
            self.shop.put(key, lease=lease)
        for key in "a", "inbox/n", "notice", "shop0":
            self.root.put(key, lease=lease)
            self.assertEqual(self.shop.error("kv/put", key="shop/b", lease=lease), DENIED, key)
            self.assertEqual(self.shop.renew(lease), [DENIED], key)
            self.root.done("kv/deleterange", key=key)
            self.assertEqual(self.shop.renew(lease), [600])
            self.shop.put("shop/b", lease=lease)

    def test_a_user_cannot_keep_the_key_of_another_user_alive(self):
        self.enable()
        own, foreign = (self.root.done("lease/grant", TTL=ttl)["ID"] for ttl in (600, 3))
        self.shop.put("shop/a", lease=own)
        self.root.put("notice", lease=foreign)
        self.assertEqual(self.root.renew(foreign), [3])
        self.assertEqual(self.shop.renew(own, foreign, own), [600, DENIED])

        def has_expired():
            self.shop.raw("/v3/lease/keepalive", json.dumps({"ID": foreign}))
            return "kvs" not in self.root.done("kv/range", key="notice")
        eventually(has_expired, "the key has expired")

    def test_listing_the_leases_needs_permission_to_read_all_their_keys(self):
        self.enable()
        lease = self.root.done("lease/grant", TTL=600)["ID"]
        self.root.put("notice", lease=lease)
        self.assertEqual(self.shop.done("lease/leases")["leases"], [{"ID": lease}])
        self.shop.put("inbox/b", lease=self.root.done("lease/grant", TTL=600)["ID"])
        self.assertEqual(self.shop.error("lease/leases"), DENIED)
        self.assertEqual(len(self.root.done("lease/leases")["leases"]), 2)

    def test_reports_on_the_cluster_need_a_user_or_root(self):
        self.enable()
        for path, request, for_shop in (("cluster/member/list", {}, None),
                                        ("cluster/member/list", {"linearizable": True}, None),
                                        ("maintenance/alarm", {}, None), ("maintenance/alarm", {"action": 2}, DENIED),
                                        ("maintenance/status", {}, None), ("maintenance/defragment", {}, DENIED),
                                        ("maintenance/hashkv", {}, DENIED), ("maintenance/hash", {}, DENIED)):
            errors = [client.raw(f"/v3/{path}", json.dumps(request))[1].get("error")
                      for client in (self.guest(), self.shop, self.root)]
            self.assertEqual(errors, [NO_USER, for_shop, None], path)
        self.assertEqual(self.shop.error("kv/compaction", revision=self.root.put("k")), DENIED)
        self.assertTrue(self.guest().auth("status")["enabled"])

    def test_setting_the_same_password_again_ends_no_watch(self):
        self.enable()
        events = self.user("shop", "till").watch("notice")
        self.assertTrue(next(events)["created"])
        self.assertNotIn("error", self.root.auth("user/changepw", name="shop", password="till"))
        revision = self.root.put("notice")
        self.assertEqual(next(events)["events"][0]["kv"]["mod_revision"], revision)
        self.root.auth("user/changepw", name="shop", password="x" * 72)
        self.assertIn(BAD_TOKEN, next(events)["cancel_reason"])
        self.user("shop", "x" * 72)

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
                              ("user/add", {"name": "eve", "password": "x"})):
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
                ("user/add", {"name": "a", "password": "é" * 37}, "exceeds 72 bytes"),
                ("user/changepw", {"name": "shop", "password": "x" * 73}, "exceeds 72 bytes"),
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
        self.prepare(3)
        self.enable()
        for at in 2, 3:
            # As in etcd, a member ignores tokens until it has applied AuthEnable. A read waits for that.
            self.guest(at, self.shop.token).ask("kv/range", key="shop/a")
            self.guest(at, self.shop.token).put("shop/a")
        forged = self.shop.token[:5] + ("A" if self.shop.token[5] != "A" else "B") + self.shop.token[6:]
        self.assertEqual(self.guest(2, forged).error("kv/put", key="shop/a"), BAD_TOKEN)
        self.root.auth("user/changepw", name="shop", password="fresh")
        self.assertEqual(self.guest(3, self.shop.token).error("kv/put", key="shop/a"), BAD_TOKEN)
        fresh = self.user("shop", "fresh", at=2)
        self.root.auth("user/delete", name="shop")
        self.root.auth("user/add", name="shop", password="fresh")
        self.assertEqual(fresh.error("kv/put", key="shop/a"), BAD_TOKEN)

    def test_a_token_of_another_cluster_is_invalid(self):
        self.prepare()
        self.enable()
        foreign = self.root.token
        self.prepare()
        self.enable()
        self.assertEqual(self.guest(token=foreign).error("kv/put", key="k"), BAD_TOKEN)

    def test_an_unused_token_expires(self):
        self.prepare(1, "--auth-token-ttl", "2")
        self.enable()
        expired = time.monotonic() + 2.1
        eventually(lambda: time.monotonic() > expired, "the TTL has passed")
        self.assertEqual(self.root.error("kv/range", key="k"), BAD_TOKEN)

    def test_a_member_names_its_clock_when_the_token_of_another_is_too_old(self):
        self.prepare(2, "--auth-token-ttl", "1")
        self.enable()
        expired = time.monotonic() + 1.1
        eventually(lambda: time.monotonic() > expired, "the TTL has passed")
        self.assertEqual(self.guest(2, self.shop.token).error("kv/range", key="notice"), BAD_TOKEN)
        self.members[1].wait_for_line("synchronize the clocks of the members")

    def test_with_jwt_a_token_expires_although_it_is_used(self):
        self.prepare(1, "--auth-token", "jwt,priv-key=token.key,sign-method=RS256,ttl=2s")
        self.enable()
        eventually(lambda: self.root.error("kv/range", key="k") == BAD_TOKEN, "the token has expired")
        self.user("root", "top").put("k")

    def test_a_token_survives_three_restarts_of_its_issuer(self):
        self.prepare(2)
        self.enable()
        for error in None, None, None, BAD_TOKEN:
            self.first.stop()
            self.first.start(cluster_of(*self.members))
            self.first.wait()
            self.guest(2, self.user("shop", "till").token).put("shop/a")
            self.assertEqual([self.guest(at, self.shop.token).error("kv/range", key="notice") for at in (1, 2)],
                             [error, error])

    def test_the_token_of_a_learner_survives_a_login_elsewhere(self):
        self.prepare()
        learner = self.member("--initial-cluster-state=existing")
        self.ctl("member", "add", learner.name, "--learner", "--peer-urls", learner.peer_url)
        self.members.append(learner)
        learner.start(cluster_of(*self.members))
        learner.wait()
        self.ctl("auth", "enable")
        token = self.user("shop", "till", at=2).token
        self.user("root", "top")
        self.guest(1, token).put("shop/a")

    def assert_a_further_watch_ends_the_stream(self, token, invalidate):
        grpc = self.enterContext(GrpcClient(self.first.url.removeprefix("http://")))
        create = {1: encode({1: b"notice"})}
        stream = grpc.begin("/etcdserverpb.Watch/Watch", create, last=False, token=token)
        grpc.await_data(stream)
        invalidate()
        eventually(lambda: self.guest(token=token).error("kv/range", key="notice") == BAD_TOKEN, "the token is invalid")
        grpc.write(stream, create, last=False)
        _, code, message = grpc.finish(stream)
        self.assertEqual(code, 14)
        self.assertIn("log in again", message)
        self.assertIn(BAD_TOKEN, next(self.guest(token=token).watch("notice"))["cancel_reason"])

    def test_an_expired_token_opens_no_further_watch(self):
        self.prepare(1, "--auth-token", "jwt,priv-key=token.key,sign-method=RS256,ttl=5s")
        self.enable()
        self.assert_a_further_watch_ends_the_stream(self.shop.token, lambda: None)

    def test_a_stream_with_a_void_token_ends_so_that_its_client_logs_in_again(self):
        self.prepare()
        self.enable()
        self.assert_a_further_watch_ends_the_stream(
            self.shop.token, lambda: self.root.auth("user/changepw", name="shop", password="fresh"))

    def send_logins(self, name, passwords):
        """Sends each login on its own connection, and returns the connections without waiting for an answer."""
        connections = [self.guest().connection for _ in passwords]
        for connection in connections:
            connection.connect()
        for connection, password in zip(connections, passwords):
            connection.request("POST", "/v3/auth/authenticate", json.dumps({"name": name, "password": password}))
        return connections

    def test_many_logins_at_once_all_succeed(self):
        self.prepare(1, "--bcrypt-cost", "10")
        self.enable()
        logins = self.send_logins("shop", ["till"] * 200)
        self.assertEqual({one.getresponse().status for one in logins}, {200})

    def test_a_wrong_password_on_the_same_host_is_logged_and_locks_nobody_out(self):
        self.prepare()
        self.enable()
        for number in range(10):
            self.assertEqual(self.guest().auth("authenticate", name="shop", password=f"guess {number}")["code"], 3)
        wrong = self.send_logins("shop", ["outdated"] * 100)
        self.user("shop", "till").put("shop/a")
        self.assertEqual({one.getresponse().status for one in wrong}, {400})
        self.first.wait_for_line(r'failed login of the user \"shop\" from 127.0.0.1: the password is wrong')
        self.guest().auth("authenticate", name="eve\n", password="guess")
        self.first.wait_for_line(r'failed login of the user \"eve\\x0a\" from 127.0.0.1: the user is unknown')
        self.assertNotIn("guess", self.first.log.read_text())

    def test_guesses_are_slowed_down_for_that_user_alone(self):
        self.prepare()
        self.enable()
        begun = time.monotonic()
        guesses = self.send_logins("shop", [f"guess {number}" for number in range(100)])

        def answered():
            return len(select.select([one.sock for one in guesses], [], [], 0)[0])
        eventually(lambda: answered() > 10, "the guesses go on after the first ten")
        self.user("root", "top")
        self.assertLessEqual(answered(), 10 + time.monotonic() - begun)

    def test_a_login_without_a_leader_fails_with_an_error_that_clients_repeat(self):
        self.prepare(2)
        self.enable()
        self.members[1].kill()
        self.assertEqual(self.root.raw("/v3/maintenance/status", "{}")[0], 200)
        with JsonClient(self.first.url.removeprefix("http://")) as client:
            failure = client.raw("/v3/auth/authenticate", '{"name": "root", "password": "top"}', {"grpc-timeout": "1S"})
        self.assertEqual((failure[1]["code"], failure[1]["error"][:8]), (14, "raftbus:"))

    def test_no_file_of_a_node_has_a_password_or_a_token(self):
        self.prepare(1, "--log-level", "debug", RAFTBUS_RECORDING_BYTES="1MiB", RAFTBUS_RECORD_VALUES="8MiB")
        self.ctl("user", "add", "eve:a-memorable-password")
        self.enable()
        eve, node = self.user("eve", "a-memorable-password"), self.first
        self.assertEqual(eve.error("kv/put", key="k"), DENIED)
        node.process.send_signal(signal.SIGUSR1)
        eventually(lambda: "wrote the recording" in node.log.read_text(), "the node has written its recording")
        eventually(lambda: any(node.data.rglob("dump-gateway.rbt")), "the gateway has a recording too")
        node.kill()
        for file in filter(lambda path: path.is_file(), self.directory.rglob("*")):
            content = file.read_bytes()
            self.assertFalse(b"a-memorable-password" in content or eve.token[:40].encode() in content, file)


class WithOtherFeatures(Scene):
    def test_an_ordinary_user_sees_the_quota_and_its_alarm(self):
        self.prepare(1, "--quota-backend-bytes=10")
        self.enable()
        self.shop.put("shop/a")
        self.assertIn("space exceeded", self.shop.error("kv/put", key="shop/b"))
        status = self.shop.done("maintenance/status")
        self.assertEqual((status["dbSize"], status["dbSizeQuota"], status["errors"]),
                         (7, 10, ["memberID:1 alarm:NOSPACE"]))
        self.assertIn("NOSPACE", self.ctl("--user", "root:top", "alarm", "disarm"))

    def test_users_outlast_a_restart_and_a_restore_and_the_audit_names_them(self):
        self.prepare(RAFTBUS_AUDIT=str(self.directory / "audit"))
        self.enable()
        self.first.kill()
        self.first.start(cluster_of(self.first))
        self.first.wait()
        self.assertIn(NO_USER, self.ctl("get", "shop/a", fails=True))
        self.ctl("--user", "shop:till", "put", "shop/a", "1")
        eventually(lambda: "shop/a" in self.cli("audit", "--by", "shop"), "the audit has the write")
        backup = self.directory / "users.rbb"
        self.cli("backup", backup)
        self.form()
        self.assertIn("restored 2 users", self.cli("restore", backup))
        self.assertIn(NO_USER, self.ctl("get", "shop/a", fails=True))
        self.assertEqual(self.user("shop", "till").done("kv/range", key="shop/a")["count"], 1)

    def test_authentication_cannot_be_enabled_beside_an_open_native_port(self):
        opened = self.enterContext(EtcdCluster(1))
        self.assertIn("native TCP ports", etcdctl(opened.node(1).etcd, "auth", "enable", fails=True))

    def test_a_native_port_that_is_opened_later_does_not_bypass_the_passwords(self):
        self.prepare()
        self.enable()
        self.first.stop()
        self.check_open_ports(next(self.first.data.rglob("identity")).parent)

    def test_a_node_that_learns_of_the_passwords_from_its_log_closes_its_trace_port(self):
        self.prepare()
        self.enable()
        self.first.stop()
        data = next(self.first.data.rglob("identity")).parent
        shutil.rmtree(data / "state")
        self.check_open_ports(data)

    def check_open_ports(self, data):
        opened = Cluster(1)
        opened.node(1).data = data
        self.enterContext(opened)
        eventually(lambda: opened.status(1), opened.log_tails)
        eventually(lambda: "requires passwords" in opened.node(1).log.read_text(), opened.log_tails)
        self.assertEqual(opened.ask(1, "GET", key="k").get("reason"), "login-required")
        self.assertEqual(opened.ask(1, "SET", key="k", value="v").get("reason"), "login-required")

        def trace_port_is_closed():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", int(opened.node(1).trace.rpartition(":")[2]))) != 0
        eventually(trace_port_is_closed, "the trace port is closed")

    def test_native_users_keep_their_rules_beside_users_with_passwords(self):
        cluster = SecureCluster(1, ["--etcd-bcrypt-cost", "4"])
        node, files = cluster.node(1), cluster.directory / "tls"
        for words in ["node", "--host", "127.0.0.1"], ["admin"], ["native"]:
            cluster.cli("keys", "certificate", *words, "--out", files, key="none")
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
