# SPDX-License-Identifier: MPL-2.0
"""No start, restore or change of a user drops a protection silently."""

import stat
import subprocess
import unittest

from harness.cluster import PROGRAM, eventually
from harness.commands import WithClusters
from harness.secure import SecureCluster


class Protection(WithClusters):
    def test_a_secured_node_does_not_start_without_its_keys(self):
        cluster = self.enterContext(SecureCluster(1))
        node = cluster.node(1)
        cluster.done(1, "SET", key="password", value="swordfish")
        for has_mark in True, False:  # An earlier release has left no mark.
            if not has_mark:
                cluster.done(1, "SNAPSHOT")
            node.kill()
            if not has_mark:
                (node.data / "has-keys").unlink()
            keys, node.options = node.options, []
            cluster.start()
            self.assertEqual(node.process.wait(60), 2)
            self.assertIn("start the node with --keys", node.log_tail(2))
            node.options = keys
            cluster.start()
            self.assertEqual(cluster.cli("get", "password", "--wait-ready", "20s"), "swordfish")

    def test_a_protected_backup_is_not_restored_into_an_open_cluster(self):
        secured, plain = self.enterContext(SecureCluster(1)), self.cluster()
        secured.done(1, "SET", key="password", value="swordfish")
        secured.cli("backup", self.file)
        self.assertIn("--without authentication", self.cli(plain, "restore", self.file, exits=2).stderr)
        self.assertEqual(self.contents(plain), {})
        self.cli(plain, "restore", self.file, "--without", "authentication")
        self.assertEqual(self.contents(plain), {b"password": b"swordfish"})

    def test_a_rotation_needs_a_grace_with_a_unit(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--write", "shop/")
        for words, shortest in (["shop"], "0"), (["n1", "--node-file", cluster.file("n1")], "5s"):
            self.assertIn(f"--grace {shortest} ", cluster.cli("keys", "rotate", *words, exits=2))
            for bare in "24", "7.5":
                self.assertIn(f"write {bare}h", cluster.cli("keys", "rotate", *words, "--grace", bare, exits=2))
            cluster.cli("keys", "rotate", *words, "--grace", shortest)

    def test_the_lifetime_of_a_token_needs_a_unit(self):
        for ttl, is_refused in ("300", True), ("300s", False), ("0", False):
            done = subprocess.run([PROGRAM, "node", "--print-config", "--etcd-token-ttl", ttl],
                                  capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, "has no unit" in done.stderr), (2 * is_refused, is_refused), done)

    def test_a_grant_removes_nothing_unasked(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--read", "config/", "--write", "shop/")
        self.assertRegex(cluster.cli("keys", "grant", "shop", "--role", "watcher", exits=2),
                         "(?s)the role app.*--replace")
        for _ in range(2):
            cluster.cli("keys", "grant", "shop", "--write", "cart/", "--read", "prices/")
        shop = next(user for user in cluster.done(1, "KEYS")["names"] if user["name"] == "shop")
        self.assertEqual((sorted(shop["read"]), sorted(shop["write"])),
                         ([b"config/", b"prices/"], [b"cart/", b"shop/"]))
        cluster.cli("keys", "grant", "shop", "--read", "config/", "--replace")
        cluster.cli("set", "shop/k", "v", key=cluster.file("shop"), exits=6)

    def test_the_refusal_of_a_lock_names_the_option_that_grants_it(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--write", "shop/")
        cluster.add("cron", "--lock", "shop/")
        self.assertIn("keys grant shop --lock PREFIX",
                      cluster.cli("lock", "shop/cron", "true", key=cluster.file("shop"), exits=6))
        cluster.cli("keys", "grant", "shop", "--lock", "shop/")
        for name, exit_of_write in ("shop", 0), ("cron", 6):
            cluster.cli("lock", "shop/cron", "true", key=cluster.file(name))
            cluster.cli("lock", "other", "true", key=cluster.file(name), exits=6)
            cluster.cli("set", "shop/k", "v", key=cluster.file(name), exits=exit_of_write)

    def test_everything_that_a_node_creates_is_closed_to_other_users(self):
        cluster = self.cluster("--backup-dir", self.home / "new/backups", "--audit", self.home / "audit",
                               "--archive", self.home / "archive", "--log-file", self.home / "log")
        self.done(cluster, "SET", key="large", value=bytes(500_000))
        self.done(cluster, "SNAPSHOT")
        eventually(lambda: list(self.home.glob("new/backups/*.rbb")), "the first backup is written")
        eventually(lambda: cluster.ask(1, "BACKUP")["ok"], "the node holds a checkpoint")
        data = cluster.node(1).data
        self.assertTrue(list(data.glob("state-*")))
        modes = {path: path.stat().st_mode for path in [data, *data.rglob("*"), *self.home.rglob("*")]}
        self.assertEqual([path for path, mode in modes.items() if mode & stat.S_IRWXO], [])
        self.assertTrue(modes[data] & stat.S_IRGRP)


if __name__ == "__main__":
    unittest.main()
