# SPDX-License-Identifier: MPL-2.0
"""The data directory, history, backup and archive that a release has written open whole in this program.

RAFTBUS_OLD_BIN names the release, which `tests/soak.sh upgrade` builds. Without it, this program plays both parts.
"""

import os
import random
import subprocess
import unittest

from harness.cluster import NEWEST, PROGRAM, Cluster, eventually
from harness.commands import WithClusters

OLD = os.environ.get("RAFTBUS_OLD_BIN", PROGRAM)
SIZES = [0, 10, 900, 6_000, 70_000]


class ReleasedData(WithClusters):
    def setUp(self):
        super().setUp()
        self.keys, self.past, self.draw = {}, {}, random.Random(1)
        self.old = Cluster(1)
        self.addCleanup(self.old.close)
        self.old.node(1).program = OLD
        options = subprocess.run([OLD, "help", "node"], capture_output=True, text=True, check=False).stdout
        self.has_past = "--history" in options and "--archive" in options
        self.assertTrue(self.has_past or OLD != PROGRAM)
        if self.has_past:
            self.old.options += ["--history", "1GiB", "--archive", str(self.home / "archive")]
        self.old.start()
        self.old.wait_until_ready()

    def change_keys(self):
        """Overwrites and deletes keys, and notes their state at the last revision."""
        with self.old.client(1) as client:
            for _ in range(150):
                key = b"k/%02d" % self.draw.randrange(40)
                if key in self.keys and self.draw.random() < 0.2:
                    del self.keys[key]
                    reply = client.done("DELETE", key=key)
                else:
                    self.keys[key] = self.draw.randbytes(self.draw.choice(SIZES))
                    reply = client.done("SET", key=key, value=self.keys[key])
        self.past[reply["revision"]] = dict(self.keys)

    def restart_with_this_program(self):
        self.old.kill_all()
        self.old.node(1).program = PROGRAM
        self.old.start()
        eventually(lambda: (self.old.status(1) or {}).get("cluster_version") == NEWEST, "the version has risen")

    def assert_whole(self):
        self.assertEqual(self.contents(self.old), self.keys)
        with self.old.client(1) as client:
            for revision, keys in self.past.items() if self.has_past else ():
                for key in (b"k/%02d" % number for number in range(40)):
                    self.assertEqual(client.done("GET", key=key, at=revision).get("value"), keys.get(key))

    def restored(self, *options):
        target = self.cluster()
        self.cli(target, "restore", self.file, *options)
        return self.contents(target)

    def test_everything_opens_whole(self):
        for _ in range(2):
            self.change_keys()
            self.done(self.old, "SNAPSHOT")
        subprocess.run([OLD, "backup", self.file, "-e", self.old.node(1).client], check=True, capture_output=True)
        self.change_keys()
        self.restart_with_this_program()
        self.assert_whole()
        self.change_keys()
        self.done(self.old, "SNAPSHOT")
        self.restart_with_this_program()
        self.assert_whole()
        self.stop(self.old)

        first, backed_up, archived, newest = self.past
        self.assertEqual(self.restored(), self.past[backed_up])
        if self.has_past:
            self.assertEqual(self.restored("--at", first), self.past[first])
            for revision in archived, newest:
                self.assertEqual(self.restored("--archive", self.home / "archive", "--at", revision),
                                 self.past[revision])


if __name__ == "__main__":
    unittest.main()
