# SPDX-License-Identifier: MPL-2.0
"""Clients of a cluster with keys: what each role may do, how keys end, and how silence is explained."""

import json
import re
import socket
import subprocess
import unittest

import msgpack
import zmq

from harness.client import Client, pack, unpack, use_key
from harness.cluster import PROGRAM, ROOT, Cluster, eventually
from user_machine.machines import with_machine
from harness.secure import SecureCluster, read_key

# One request of each op that changes nothing which other tests rely on.
REQUESTS = {
    "GET": {"key": "in/k"}, "SCAN": {"prefix": "in/"}, "WATCH": {"prefix": "in/"},
    "SET": {"key": "in/k", "value": "v"}, "DELETE": {"key": "in/k"},
    "TXN": {"then": [{"op": "GET", "key": "in/k"}]},
    "COUNT": {"prefix": "in/"}, "HISTORY": {"key": "in/k"}, "INCREMENT": {"key": "in/n"},
    "APPEND": {"key": "in/k", "value": ""}, "LEASE": {"ttl_ms": 1}, "RENEW": {"lease": 1}, "REVOKE": {"lease": 1},
    "QUOTA": {"prefix": "in/", "keys_max": 0}, "CONFIG": {"name": "watches-max"},
    "COMPACT": {"revision": 2**52},
    "APPLY": {"value": ""}, "QUERY": {"value": ""}, "LOAD": {"value": "", "offset": 0},
    "ELECT": {"node": 9}, "ADD": {"node": 9, "peer": "nowhere", "client": "nowhere"},
    "REMOVE": {"node": 9}, "PROMOTE": {"node": 9}, "DEMOTE": {"node": 9},
    "UPDATE": {"node": 9, "peer": "nowhere"}, "BACKUP": {"backup": 1}, "INCARNATE": {"above": 2**62},
    "CHANGE-KEY": {"action": "revoke", "name": "nobody"},
}


def role_table():
    """{op: {role: cell}} of docs/operations/security.md."""
    page = (ROOT / "docs/operations/security.md").read_text()
    lines = re.search(r"^\| Operations .*?\n\n", page, re.M | re.S)[0].strip().splitlines()
    head, _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return {op: dict(zip(head[1:5], row[1:5])) for row in rows for op in re.findall("`(.*?)`", row[0])}


def hung_up(connection):
    """Whether the other end has closed it by now."""
    try:
        while connection.recv(4096, socket.MSG_DONTWAIT):
            pass
    except BlockingIOError:
        return False
    except ConnectionError:
        pass
    return True


class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SecureCluster())

    def client(self, at, key):
        return self.enterContext(self.cluster.client(at, key))

    def assert_lacks(self, reply, needs, says=""):
        self.assertEqual((reply.get("error"), reply.get("executed"), reply.get("needs")),
                         ("UNAUTHORIZED", "no", needs), reply)
        self.assertIn(says, reply["message"])

    def permitted(self, name, op):
        key = read_key(self.cluster.file(name))
        if op == "trace":
            tracer = self.tracer(key)
            with tracer.get_monitor_socket(zmq.EVENT_HANDSHAKE_FAILED_AUTH) as refusals:
                tracer.connect(self.cluster.node(1).trace)
                eventually(lambda: tracer.poll(0) or refusals.poll(0), "the tracer is judged")
                return bool(tracer.poll(0))
        with self.cluster.client(1, key) as client:
            return client.ask(op, **REQUESTS.get(op, {})).get("error") != "UNAUTHORIZED"

    def tracer(self, key):
        tracer = self.enterContext(zmq.Context.instance().socket(zmq.SUB))
        tracer.linger = 0
        use_key(tracer, key)
        tracer.subscribe(b"")
        return tracer

    def test_the_table_of_roles_is_true(self):
        self.cluster = self.enterContext(with_machine(SecureCluster(1)))
        table = role_table()
        ops = self.cluster.ask(1, "?")["message"].split(" are ")[1].split(", ")
        self.assertEqual(set(table), {*ops, "trace"})
        for role in ("watcher", "app", "operator"):
            for prefix, cells in (("out/", {"yes"}), ("in/", {"yes", "prefix"}),
                                  ("", {"yes", "prefix", "all keys"})):
                name = f"{role}-{prefix[:-1]}"
                access = "--read" if role == "watcher" else "--write"
                self.cluster.add(name, "--role", role, access, prefix, *[access, "machine"] * (prefix == "in/"))
                self.cluster.done(1, "KEYS")
                for op, row in table.items():
                    self.assertEqual(self.permitted(name, op), row[role] in cells, (name, op))
        for op, row in table.items():
            self.assertEqual(self.permitted("admin", op), row["admin"] == "yes", op)

    def test_a_refusal_does_not_tell_whether_the_key_exists(self):
        client = self.client(2, self.cluster.add("nosy", "--write", "nosy/"))
        requests = [("GET", {"key": "secret"}), ("DELETE", {"key": "secret"}),
                    ("TXN", {"if": [{"key": "secret", "present": True}]})]
        before = client.ask_all(requests)
        self.cluster.done(1, "SET", key="secret", value="1234")
        for then, now, needs in zip(before, client.ask_all(requests), ("read", "write", "read")):
            self.assert_lacks(now, needs + " secret")
            self.assertEqual({**then, "id": 0}, {**now, "id": 0})
        status = client.done("STATUS")
        self.assertEqual((status["digest"], status["keys"], status["security"]), ("0" * 16, 0, "keys"))
        self.assertGreaterEqual(status["unauthorized"], 6)
        self.cluster.node(2).wait_for_line("nosy lacks")
        self.assertEqual(self.cluster.node(2).log.read_text().count("nosy lacks"), 1)

    def test_revocation_reaches_open_connections_sessions_watches_and_traces(self):
        key = self.cluster.add("leaver", "--role", "operator", "--write", "")
        clients = [self.client(i, key) for i in self.cluster.nodes]
        session = clients[0].done("SESSION")["session"]
        for client in clients:
            client.done("WATCH", key="leaver")
        tracers = [self.tracer(key), self.tracer(self.cluster.key)]
        refusals = self.enterContext(tracers[0].get_monitor_socket(zmq.EVENT_HANDSHAKE_FAILED_AUTH))
        for tracer in tracers:
            tracer.connect(self.cluster.node(1).trace)
            self.assertTrue(tracer.poll(20_000))
        self.cluster.cli("keys", "revoke", "leaver")
        self.cluster.done(1, "SET", key="leaver", value="unseen")
        for client in clients:
            self.assert_lacks(client.receive(), "valid key", "revoked")
            self.assert_lacks(client.ask("NO-OP", session=session, seq=1), "valid key")
            self.assert_lacks(client.ask("GET", key="leaver", consistency="local"), "valid key")
        self.assertTrue(refusals.poll(20_000))

        def hears_the_mark(tracer):
            self.cluster.done(1, "GET", key="afterwards")
            while tracer.poll(0):
                if b"afterwards" in tracer.recv():
                    return True
            return False
        eventually(lambda: hears_the_mark(tracers[1]), "the admin's trace continues")
        self.assertFalse(hears_the_mark(tracers[0]))
        self.assertIn("cannot be reused", self.cluster.cli("keys", "add", "leaver", "--read", "x", exits=2))

    def test_a_session_belongs_to_its_name(self):
        one, other = (self.client(1, self.cluster.add(name, "--write", name)) for name in ("one", "other"))
        session = one.done("SESSION")["session"]
        one.done("TXN", then=[{"op": "GET", "key": "one"}], session=session, seq=1)
        self.assert_lacks(other.ask("NO-OP", session=session, seq=1), "own session")

    def test_the_command_line_explains_each_kind_of_silence(self):
        cluster = self.cluster
        stranger = cluster.unknown_key()
        for name, *more in (("gone",), ("late", "--expires", "1ms"), ("old",)):
            cluster.add(name, "--read", "", *more)
        cluster.cli("keys", "revoke", "gone")
        cluster.cli("keys", "rotate", "old", "--grace", "0")
        for i in cluster.nodes:
            cluster.done(i, "KEYS")
        for key, says in (("none", "has no key"),
                          (cluster.save("lost", {**cluster.key, "server": stranger["public"]}), "wrong server key"),
                          (cluster.save("stranger", stranger), "unknown to the cluster"),
                          (cluster.file("gone"), "gone was revoked"), (cluster.file("old"), "old was rotated"),
                          (cluster.file("late"), "the node's clock reads")):
            for command in ("get k", "set k v", "status", "watch k"):
                self.assertIn(says, cluster.cli(*command.split(), key=key, exits=6), command)
            # A client without a key may hang up before the node reads its greeting, and then "has no credential".
            cluster.node(1).wait_for_line("it has no " if key == "none" else says)
        self.assertEqual(cluster.node(1).log.read_text().count("from 127.0.0.1: the credential of gone"), 1)
        cluster.cli("keys", "grant", "late", "--expires", "90d")
        cluster.cli("scan", key=cluster.file("late"))
        with Cluster(1) as plain:
            plain.wait_until_ready()
            self.assertIn("runs without authentication", cluster.cli("status", at=plain.node(1).client, exits=6))

    def test_every_command_works_with_a_key(self):
        cluster = self.cluster
        self.assertIn("AppendEntries", cluster.cli("set", "cli/k", "v", "--trace"))
        until_renewed = (f"{PROGRAM} -e {cluster.node(1).client} --key-file {cluster.key_file} "
                         "watch lock/cli/lock --from $RAFTBUS_FENCING_TOKEN --count 2")
        self.assertEqual(cluster.cli("lock", "cli/lock", "--", "sh", "-c", until_renewed).count("lock/cli/lock"), 2)
        cluster.cli("bench", "--count", "50", "--keys", "5")
        self.assertIn("cli/k", cluster.cli("export", "-") + cluster.cli("log"))
        cluster.file("shop").write_text(cluster.cli("keys", "add", "shop", "--read", "a", "b", "--write", "c"))
        self.assertEqual(list(read_key(cluster.file("shop"))), ["server", "public", "secret"])
        self.assertRegex(cluster.cli("keys", "list"), r"shop +app +active +a\* b\* +c\* +never")
        self.assertIn("did you mean shop", cluster.cli("keys", "show", "shpo", exits=2))
        self.assertIn("access to its trace", cluster.cli("trace", key=cluster.file("shop"), exits=6))
        self.assertIn("needs an active admin", cluster.cli("keys", "revoke", "admin", exits=2))
        self.assertIn("exists", cluster.cli("keys", "rotate", "shop", "--grace", "0", "--out", cluster.key_file, exits=2))
        self.assertEqual(json.loads(cluster.cli("keys", "show", "shop", "-o", "json"))["write"], ["c"])

    def test_a_name_is_held_to_its_rates_and_others_are_not(self):
        for name, limit in (("often", ("--rate", 1)), ("much", ("--bytes-per-second", 100))):
            client = self.client(1, self.cluster.add(name, "--read", "", *limit))
            self.cluster.done(1, "KEYS")
            replies = client.ask_all([("GET", {"key": "k"})] * 500)
            self.assertTrue(replies[0]["ok"])
            self.assertTrue(any(f"{name} is limited" in reply.get("message", "") for reply in replies))
        eventually(lambda: client.ask("GET", key="k" * 4_000)["ok"], "it runs into debt")
        self.cluster.done(1, "CHANGE-KEY", action="grant", name="much", role="app", read=[""],
                          bytes_per_second=2**30)
        self.cluster.done(1, "KEYS")
        client.done("GET", key="k")  # its old debt is gone
        self.assertTrue(all(r["ok"] for r in self.client(1, None).ask_all([("GET", {"key": "k"})] * 500)))

    def test_clients_with_the_same_routing_id_each_get_their_own_replies(self):
        for number in range(100):
            named = self.enterContext(zmq.Context.instance().socket(zmq.REQ))
            named.routing_id, named.rcvtimeo, named.linger = b"shop", 20_000, 0
            use_key(named, self.cluster.key)
            named.connect(self.cluster.node(1).client)
            named.send(pack({"op": "STATUS", "id": number}))
            self.assertEqual(unpack(named.recv()).get("id"), number)

    def test_a_key_that_cannot_be_printed_does_not_come_into_force(self):
        cluster = self.cluster
        key = cluster.add("unprinted", "--read", "")
        with open("/dev/full", "w") as full:
            subprocess.run([PROGRAM, "-e", cluster.node(1).client, "--key-file", cluster.key_file, "keys",
                            "rotate", "unprinted", "--grace", "0"], stdout=full, stderr=full, check=False)
        self.client(1, key).done("GET", key="k")

    def test_a_peer_needs_the_key_of_the_node_that_it_claims_to_be(self):
        cluster = self.cluster
        server = {"server": read_key(cluster.file("n1"))["public"]}
        for own, says in ((cluster.key, "its credential does not belong to a known node"),
                          (read_key(cluster.file("n2")), "does not have the credential of node 3")):
            with Client(cluster.node(1).peer, key={**own, **server}) as peer:
                peer.send_frames(msgpack.packb(["raftbus", 6, 0, 3, 1, 1]), b"")
                cluster.node(1).wait_for_line(says)
                self.assertFalse(peer.socket.poll(0))

    def test_a_node_refuses_to_start_unsafely(self):
        cluster = self.cluster
        self.assertEqual({file.stat().st_mode & 0o777 for file in map(cluster.file, ("n1", "admin"))}, {0o600})
        cluster.file("open").write_text(cluster.file("n1").read_text())
        cluster.file("open").chmod(0o660)
        for options, says in ((["--keys", cluster.file("open")], "chmod 600"),
                              (["--keys", cluster.file("n2")], "is the key file of node 2"),
                              (["--keys", cluster.key_file], "a client's key file"),
                              (["--peer-bind", "tcp://0.0.0.0:1"], "raftbus keys init")):
            done = subprocess.run([PROGRAM, "node", "--id", "1", "--data", cluster.directory / "unsafe",
                                   "--peers", cluster.peers, *options],
                                  capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(says, done.stderr)


class Limits(unittest.TestCase):
    def connect(self, cluster, source, count):
        port = int(cluster.node(1).client.rpartition(":")[2])
        return [self.enterContext(socket.create_connection(("127.0.0.1", port), None, (source, 0)))
                for _ in range(count)]

    def test_one_address_cannot_crowd_out_others(self):
        for option, says in (("--connections-per-address-max", "has too many connections"),
                             ("--handshakes-per-second", "connects too often")):
            with SecureCluster(1, [option, "10"]) as cluster:
                crowd = self.connect(cluster, "127.0.0.2", 60)
                cluster.node(1).wait_for_line(f"from 127.0.0.2: it {says}")
                cluster.done(1, "NO-OP")
                eventually(lambda: all(map(hung_up, crowd)), "half-open connections are closed")

    def test_a_stranger_who_sends_much_is_hung_up_on_and_a_name_is_not(self):
        with SecureCluster(1) as cluster:
            large = {"key": "k", "if_value": bytes(1 << 20)}
            with cluster.client(1) as welcome:
                for _ in range(40):
                    welcome.ask("DELETE", **large)
            self.assertNotIn("sent too much", cluster.node(1).log.read_text())
            with cluster.client(1, cluster.unknown_key()) as stranger:
                for _ in range(40):
                    stranger.send("DELETE", **large)
                cluster.node(1).wait_for_line("sent too much")

    def test_a_stranger_is_told_so_and_then_hung_up_on(self):
        with SecureCluster(1) as cluster:
            keys = (cluster.key, cluster.unknown_key(), cluster.unknown_key())
            welcome, told, _silent = clients = [self.enterContext(cluster.client(1, key)) for key in keys]
            ends = [self.enterContext(c.socket.get_monitor_socket(zmq.EVENT_DISCONNECTED)) for c in clients]
            welcome.done("STATUS")
            self.assertEqual(told.ask("no such op")["error"], "UNAUTHORIZED")
            self.assertTrue(ends[1].poll(40_000) and ends[2].poll(40_000))
            self.assertFalse(ends[0].poll(0))


if __name__ == "__main__":
    unittest.main()
