# SPDX-License-Identifier: MPL-2.0
"""A node without traffic gives back what nobody needs any longer."""

import os
import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster, eventually


class IdleCleanup(unittest.TestCase):
    def start(self, *options):
        self.cluster = self.enterContext(Cluster(size=1, options=options))
        self.cluster.wait_until_ready()
        self.client = self.enterContext(self.cluster.client(1))

    def fill_and_delete(self):
        """Returns one of the values, which were flushed before their deletion."""
        value = os.urandom(900)
        for first in range(0, 5_000, 1_000):
            self.client.done("TXN", then=[{"op": "SET", "key": f"k/{first + n}", "value": os.urandom(900)}
                                          for n in range(1_000)])
        self.client.done("SET", key="k/last", value=value)
        self.client.done("SNAPSHOT")
        self.client.done("DELETE", prefix="k/")
        return value

    def test_the_history_expires(self):
        self.start("--history", "1s")
        self.client.done("SET", key="k", value="old")
        last = self.client.done("SET", key="k", value="new")["revision"]
        eventually(lambda: self.cluster.status(1)["history_first"] >= last, "the history has expired")

    def test_the_watches_of_a_closed_connection_end(self):
        self.start("--watches-max", "2")
        with self.cluster.client(1) as watcher:
            for key in "ab":
                watcher.done("WATCH", key=key)
            self.assertFalse(self.client.ask("WATCH", key="c")["ok"])
        eventually(lambda: self.client.ask("WATCH", key="c")["ok"], "the watches have ended", seconds=20)

    def test_deleted_keys_leave_the_disk(self):
        self.start()
        self.fill_and_delete()
        state = self.cluster.node(1).data / "state"

        def is_small():
            try:
                return sum(file.stat().st_size for file in state.glob("*.sst")) < 1 << 20
            except FileNotFoundError:  # A merge has just removed the file.
                return False
        eventually(is_small, "the files are merged", seconds=60)

    def test_deleted_keys_leave_the_next_backup(self):
        self.start()
        value = self.fill_and_delete()
        backup = self.cluster.directory / "backup"
        subprocess.run([PROGRAM, "backup", backup, "-e", self.cluster.node(1).client, "--key-file", "none"],
                       check=True, capture_output=True)
        self.assertFalse(value in backup.read_bytes())
        self.assertLess(backup.stat().st_size, 1 << 20)
