# SPDX-License-Identifier: MPL-2.0
"""Invitations (docs/operations/security.md) on real nodes."""

import json
import shutil
import signal
import subprocess
import unittest

from harness import timing
from harness.client import Client
from harness.cluster import PATIENCE, PROGRAM, Node, eventually
from harness.secure import Flawless, SecureCluster, read_key

REFUSED, UNAUTHORIZED = 2, 6  # exit codes
# A new node is killed as it enters each of these calls, in successive starts: before it has a key, before it redeems
# the invitation, before its identity is saved, before its key file is, and before it removes its pending key.
STEPS = [("rename", "pending"), ("connect", None), ("rename,renameat,renameat2", "identity"), ("rename", "keys"),
         ("unlink", "pending")]


def killer(step, node, key_file, data):
    """Returns the prefix of a command that kills the node at one of the STEPS."""
    calls, file = step
    pending = f"{key_file}.pending-n{node}"
    paths = {"pending": [pending if calls == "unlink" else f"{pending}.new"], "keys": [f"{key_file}.new"],
             "identity": [data, f"{data}/identity"], None: []}[file]
    return ["strace", "-f", "-o", "/dev/null", f"--trace={calls}", f"--inject={calls}:signal=KILL",
            *(f"--trace-path={path}" for path in paths)]


class Host(Node):
    """A host that has the cluster's common options, and an invitation in the place of a key file."""

    def __init__(self, cluster, number, name=None):
        home = cluster.directory / (name or f"host{number}")
        home.mkdir()
        super().__init__(number, home, int(cluster.node(1).client.rpartition(":")[2]) + 10 * (number - 1))
        self.invitation, self.key_file = home / "invitation", home / "node.key"
        self._peers = cluster.peers

    def command(self, *_):
        return [*self.prefix, PROGRAM, "node", "--data", str(self.data), "--peers", self._peers,
                "--client", self.client, "--keys", str(self.key_file), "--invitation", str(self.invitation),
                *timing.options_beside([])]

    def fails(self):
        """Returns the exit code and the messages of a start that must not succeed."""
        done = subprocess.run(self.command(), capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        return done.returncode, done.stderr


class Invitations(unittest.TestCase):
    def begin(self, size):
        self.cluster = self.enterContext(SecureCluster(size, spares=2))
        self.cluster.wait_for_version()

    def invite(self, host, *options, **expected):
        return self.cluster.cli("members", "invite", host.number, host.peer, host.client, "--out", host.invitation,
                                *options, **expected)

    def start(self, host):
        self.cluster.nodes[host.number] = host
        self.cluster.start(host.number)

    def members(self):
        return {one["node"]: one["kind"] for one in self.cluster.done(1, "MEMBERS")["members"]}

    def credentials(self):
        return [one["node"] for one in self.cluster.done(1, "KEYS")["nodes"]]

    def assert_fails(self, host, code, words):
        exited, said = host.fails()
        self.assertEqual((exited, words in said), (code, True), said)

    def test_a_replacement_survives_a_kill_at_each_step(self):
        self.begin(3)
        cluster, host = self.cluster, Host(self.cluster, 4)
        cluster.add("app", "--write", "load/")
        cluster.nodes.pop(2).kill()
        cluster.done(1, "NO-OP")
        self.invite(host, "--replace", 2)
        secrets = [read_key(cluster.file(name))[word] for name, word in
                   (("admin", "secret"), ("n1", "secret"), ("n3", "secret"), ("n1", "server-secret"))]
        self.assertEqual([secret for secret in secrets if secret in host.invitation.read_text()], [])
        with Flawless(cluster, cluster.file("app")) as load:
            for number, step in enumerate(STEPS):
                host.prefix = killer(step, 4, host.key_file, host.data)
                self.assertEqual(host.fails()[0], -signal.SIGKILL, step)
                self.assertEqual(self.credentials(), [1, 2, 3, 4] if number >= 2 else [1, 2, 3], step)
                self.assertEqual(self.members(), {1: "voter", 2: "voter", 3: "voter", 4: "learner"})
            host.prefix = []
            self.start(host)
            eventually(lambda: self.members()[4] == "voter", "the new node votes")
            load.wait_for_more()
        host.kill()
        self.start(host)
        eventually(lambda: self.credentials() == [1, 3, 4], "the replaced node is revoked")
        self.assertEqual(self.members(), {1: "voter", 3: "voter", 4: "voter"})
        eventually(lambda: cluster.status(4), "the new node serves")
        cluster.nodes.pop(3).kill()
        cluster.cli("set", "load/last", "v", key=cluster.file("app"), at=host.client)
        self.assertEqual(read_key(host.key_file)["server-secret"], secrets[-1])
        self.assertEqual(host.key_file.stat().st_mode & 0o777, 0o600)
        self.assertIn("invitation:n4", cluster.cli("audit"))
        self.assertNotIn(secrets[-1], cluster.node(1).log.read_text() + host.log.read_text())

    def test_an_invitation_admits_one_host_and_permits_nothing_else(self):
        self.begin(1)
        host, thief = Host(self.cluster, 2), Host(self.cluster, 2, "thief")
        self.invite(host)
        shutil.copy(host.invitation, thief.invitation)
        with Client(self.cluster.node(1).client, key=read_key(host.invitation)) as client:
            other = self.cluster.unknown_key()["public"]
            for op, fields in (("GET", {"key": "k"}), ("KEYS", {}), ("REMOVE", {"node": 1}),
                               ("CHANGE-KEY", {"action": "add", "name": "n2", "public_key": other})):
                self.assertEqual(client.ask(op, **fields).get("error"), "UNAUTHORIZED", op)
            self.assertIn("not an invitation for n1",
                          client.ask("CHANGE-KEY", action="redeem", name="n1", public_key=other)["message"])
        self.start(host)
        eventually(lambda: self.members()[2] == "voter", "the new node votes")
        self.assert_fails(thief, UNAUTHORIZED, "already redeemed")
        self.assertFalse(thief.key_file.exists())
        self.assertIn("already has a credential", self.invite(host, exits=REFUSED))
        self.assertIn("members remove 2", self.cluster.cli("keys", "revoke", "invitation:n2", exits=REFUSED))
        self.cluster.cli("members", "remove", 2)
        self.cluster.cli("keys", "revoke", "n2")
        self.assertEqual(self.credentials(), [1])

    def test_an_invitation_ends(self):
        self.begin(1)
        ends = {"expired": (lambda: self.invite(host, "--expires", "1ms"), UNAUTHORIZED),
                "revoked": (lambda: self.cluster.cli("keys", "revoke", "invitation:n2"), UNAUTHORIZED),
                "replaced": (lambda: self.invite(Host(self.cluster, 2, "later")), UNAUTHORIZED),
                "removed": (lambda: self.cluster.cli("members", "remove", 2), REFUSED)}
        for word, (end, code) in ends.items():
            host = Host(self.cluster, 2, word)
            self.invite(host, "--replace", 1)
            end()
            self.assert_fails(host, code, word)
            self.assertEqual(self.credentials(), [1])
        self.assertEqual(self.members(), {1: "voter"})

    def test_mistakes_use_no_invitation_up(self):
        self.begin(1)
        cluster, host = self.cluster, Host(self.cluster, 2)
        cluster.add("ops", "--role", "operator")
        self.assertIn("role admin", self.invite(host, key=cluster.file("ops"), exits=UNAUTHORIZED))
        self.assertIn("has no credential", self.invite(host, "--replace", 7, exits=REFUSED))
        self.assertIn("needs an expiry", self.invite(host, "--expires", "never", exits=REFUSED))
        self.assertIn("members remove 1 first", cluster.cli("members", "invite", 2, cluster.node(1).peer, host.client,
                                                            "--replace", 1, "--out", host.invitation, exits=REFUSED))
        self.assertIn("already exists", cluster.cli("members", "invite", 2, host.peer, host.client,
                                                    "--out", cluster.file("ops"), exits=REFUSED))
        self.assertEqual(self.members(), {1: "voter"})
        self.assert_fails(host, REFUSED, "neither the key file")

        mistaken = subprocess.run([PROGRAM, "members", "invite", "2", host.client, host.peer, "--replace", "1", "--out",
                                   host.invitation, "-e", cluster.node(1).client, "--key-file", cluster.key_file],
                                  capture_output=True, text=True, check=True)
        self.assertIn("removes and revokes n1", mistaken.stderr)
        self.assertIn("replaces-n1", cluster.cli("keys", "list"))
        self.invite(host)
        host.invitation.chmod(0o644)
        self.assert_fails(host, REFUSED, "chmod 600")
        host.invitation.chmod(0o600)
        host.key_file, key_file = host.key_file.parent / "missing" / "node.key", host.key_file
        self.assert_fails(host, REFUSED, "the node creates its key file")
        host.key_file = cluster.file("n1")
        self.assert_fails(host, REFUSED, "invites node 2")
        host.key_file = key_file
        host.data.mkdir(exist_ok=True)
        shutil.copy(cluster.node(1).data / "identity", host.data)
        self.assert_fails(host, REFUSED, "has the data of node 1")
        shutil.rmtree(host.data)
        host.invitation.write_bytes(b"\xef\xbb\xbf" + host.invitation.read_bytes().replace(b"\n", b"\r\n"))
        self.start(host)
        eventually(lambda: self.members() == {1: "voter", 2: "voter"}, "the new node votes")
        host.kill()
        host.key_file.unlink()
        self.assert_fails(host, REFUSED, "keep the data")


class RestoredUsers(unittest.TestCase):
    def test_users_return_suspended_and_overwrite_nobody(self):
        with SecureCluster(1, spares=1) as cluster:
            cluster.wait_for_version()
            backup = cluster.directory / "backup"
            cluster.add("shop", "--write", "shop/", "--read", "config/", "--rate", "500", "--expires", "90d")
            cluster.add("expired", "--read", "", "--expires", "1ms")
            cluster.add("second", "--role", "admin")
            for name in "gone", "taken":
                cluster.add(name, "--read", "")
            cluster.cli("keys", "revoke", "gone")
            host = Host(cluster, 2)
            cluster.cli("members", "invite", 2, host.peer, host.client, "--out", host.invitation)
            cluster.cli("set", "shop/k", "v")
            before = self.users(cluster)
            cluster.cli("backup", backup)
            cluster.kill_all()
            shutil.rmtree(cluster.node(1).data)
            cluster.start()
            cluster.done(1, "KEYS")
            cluster.cli("keys", "add", "taken", "--read", "own/", "--out", cluster.file("taken-anew"))

            planned = subprocess.run([PROGRAM, "restore", backup, "--dry-run", "-e", cluster.node(1).client,
                                      "--key-file", cluster.key_file], capture_output=True, text=True, check=True)
            self.assertIn("shop: app, read config/*, write shop/*, 500 requests/s, until ", planned.stderr)
            self.assertEqual(list(self.users(cluster)), ["admin", "taken"])
            cluster.cli("restore", backup)
            cluster.cli("restore", backup, "--force")
            after = self.users(cluster)
            self.assertEqual({name: user["standing"] for name, user in after.items()},
                             {"admin": "active", "taken": "active", "shop": "suspended", "expired": "suspended",
                              "second": "suspended", "gone": "revoked"})
            self.assertEqual(after["taken"]["read"], ["own/"])
            self.assertAlmostEqual(after["shop"]["expires_at_ms"], before["shop"]["expires_at_ms"], delta=60_000)
            self.assertIn("suspended", cluster.cli("get", "shop/k", key=cluster.file("shop"), exits=UNAUTHORIZED))

            cluster.cli("keys", "resume", "--all")
            self.assertEqual(cluster.cli("get", "shop/k", key=cluster.file("shop")).strip(), "v")
            for name, why in ("expired", "expired"), ("second", "suspended"), ("gone", "revoked"), ("taken", "unknown"):
                self.assertIn(why, cluster.cli("get", "shop/k", key=cluster.file(name), exits=UNAUTHORIZED))

    @staticmethod
    def users(cluster):
        return {user["name"]: user for user in json.loads(cluster.cli("keys", "list", "-o", "json"))["names"]}


if __name__ == "__main__":
    unittest.main()
