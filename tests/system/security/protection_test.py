# SPDX-License-Identifier: MPL-2.0
"""No start, restore or change of a user drops a protection silently."""

import stat
import unittest

from harness.cluster import eventually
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

    def test_a_rotation_needs_a_grace_and_a_grant_removes_nothing_unasked(self):
        cluster = self.enterContext(SecureCluster(1))
        cluster.add("shop", "--read", "config/", "--write", "shop/")
        self.assertIn("--grace 0", cluster.cli("keys", "rotate", "shop", exits=2))
        for words, lost in [(["--read", "other/"], 'write "shop/"'), (["--write", "shop/"], 'read "config/"'),
                            (["--read", "", "--write", "shop/x"], 'write "shop/"'),
                            (["--role", "watcher"], "the role app")]:
            self.assertRegex(cluster.cli("keys", "grant", "shop", *words, exits=2), f"(?s){lost}.*--replace")
        cluster.cli("keys", "grant", "shop", "--write", "s", "config/")
        cluster.cli("set", "config/k", "v", key=cluster.file("shop"))
        cluster.cli("keys", "grant", "shop", "--read", "config/", "--replace")
        cluster.cli("set", "shop/k", "v", key=cluster.file("shop"), exits=6)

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
