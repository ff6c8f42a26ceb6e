# SPDX-License-Identifier: MPL-2.0
"""At a limit on threads, a node either names the limit as it starts, or does all its work without further threads."""

import itertools
import os
import shutil
import subprocess
import unittest

from etcd_api.etcd_port import etcdctl
from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually

# The limit counts all threads of a user, so the node gets a user id that nothing else has.
USER = 100_000 + os.getpid()
AS_USER = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", "--pdeathsig=KILL"]
KEYS = 2000


@unittest.skipUnless(os.geteuid() == 0, "this test needs root")
class ThreadLimit(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.node(1)
        self.node.options = ["--etcd", self.node.etcd, "--http", self.node.http, "--history", "1h"]
        # That user may be unable to reach the build directory.
        self.node.program = shutil.copy(PROGRAM, self.cluster.directory)
        os.chown(self.cluster.directory, USER, USER)

    def tool(self, *words):
        subprocess.run([PROGRAM, *words, "-e", self.node.client], capture_output=True, check=True)

    def starts_with(self, limit):
        self.node.log.unlink(missing_ok=True)
        self.node.prefix = [*AS_USER, "prlimit", f"--nproc={limit}", "--core=0"]
        self.cluster.start()
        eventually(lambda: not self.node.runs() or (self.cluster.status(1, 0.1) or {}).get("role") == "leader",
                   self.node.log_tail)
        return self.node.runs()

    def start_at_lowest_limit(self):
        for limit in itertools.count(1):
            if self.starts_with(limit):
                return self.assertGreater(limit, 1)
            self.assertGreater(self.node.process.returncode, 0, self.node.log_tail())
            self.assertRegex(self.node.log_tail(), "cannot start a thread.*TasksMax")
            self.assertNotIn("serves clients", self.node.log_tail())

    def test_a_node_that_has_started_needs_no_further_thread(self):
        self.start_at_lowest_limit()
        self.tool("config", "set", "key-versions", "on")
        with self.cluster.client(1) as client:
            replies = client.ask_all(("SET", {"key": f"k/{n}", "value": "v" * 500}) for n in range(KEYS))
            self.assertTrue(all(reply["ok"] for reply in replies))
            client.done("SET", key="large", value=os.urandom(1 << 20))
            client.done("TXN", then=[{"op": "SET", "key": f"huge/{n}", "value": os.urandom(900_000)} for n in range(3)])
            client.done("SNAPSHOT")
        self.node.kill()  # The next start has cold caches.
        self.start_at_lowest_limit()
        with self.cluster.client(1) as client:
            self.assertTrue(all(reply["found"] for reply in
                                client.ask_all(("GET", {"key": f"k/{n}"}) for n in range(KEYS))))
            first = client.done("GET", key="large")
            client.done("DELETE", prefix="k/")
            self.assertEqual(client.done("GET", key="k/1", at=first["revision"])["value"], b"v" * 500)
        self.tool("backup", self.cluster.directory / "backup.rbb")
        etcdctl(self.node.etcd, "snapshot", "save", self.cluster.directory / "snapshot.db")
        etcdctl(self.node.etcd, "endpoint", "hashkv")
        self.node.terminate()
        self.assertEqual(self.node.process.wait(PATIENCE), 0, self.node.log_tail())


if __name__ == "__main__":
    unittest.main()
