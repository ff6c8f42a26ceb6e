# SPDX-License-Identifier: MPL-2.0
"""`raftbus lock --limit` and `--shared`: the scenarios of the libraries, and what `top` shows of a queue."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest

from client_libraries.scenarios import QueueScenarios
from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from harness.commands import WithClusters
from observability.metrics_test import figure, with_http


class Scenarios(QueueScenarios, unittest.TestCase):
    CROWD = 20  # Each waiter is a process.
    environment = dict(os.environ)

    @classmethod
    def scenario_command(cls, name: str, prefix: tuple[str, ...]) -> list[object]:
        return [*prefix, sys.executable, pathlib.Path(__file__).with_name("lock_scenario_program.py"), PROGRAM, name]


class Queue(WithClusters):
    def start(self, cluster: Cluster, *options: str) -> "subprocess.Popen[bytes]":
        """Returns a contender that has a key. Its TTL is so long that no node sees a renewal."""
        before = self.contents(cluster).keys()
        process = self.enterContext(subprocess.Popen(
            [*self.command(cluster, "lock", "job", "--ttl", "1h", *options), "--", "cat"], stdin=subprocess.PIPE))
        self.addCleanup(process.kill)
        eventually(lambda: self.contents(cluster).keys() - before, "the contender has a key")
        return process

    def check_top(self, cluster: Cluster, *expected: tuple[str, int, str | None]) -> None:
        def rows() -> list[tuple[str, str, int, str | None]]:
            report = json.loads(self.cli(cluster, "top", "--every", "100ms", "-o", "json").stdout)
            return [(row["lock"], row["state"], row["pid"], row["mode"]) for row in report["locks"]]

        eventually(lambda: rows() == [("lock/job", *row) for row in expected], lambda: f"other rows than {rows()}")

    def test_top_follows_the_holders_and_waiters(self) -> None:
        cluster = self.cluster()
        first, second, plain, reader = (self.start(cluster, *mode) for mode in ([], ["--limit=2"], [], ["--shared"]))
        waiting = [("waits", plain.pid, "exclusive"), ("waits", reader.pid, "shared")]
        self.check_top(cluster, ("holds", first.pid, None), ("waits", second.pid, "limit=2"), *waiting)
        first.communicate()
        self.check_top(cluster, ("holds", second.pid, "limit=2"), *waiting)
        second.communicate()
        self.check_top(cluster, ("holds", plain.pid, None), waiting[1])
        plain.communicate()
        self.check_top(cluster, ("holds", reader.pid, "shared"))
        reader.communicate()
        self.check_top(cluster)

    def test_top_forgets_a_holder_that_has_renewed_and_released(self) -> None:
        cluster = self.cluster()
        holder = self.start(cluster, "--shared")
        marker = self.contents(cluster)[b"lock/job"]
        self.done(cluster, "SET", key="lock/job", value=marker, if_value=marker, ttl_ms=7_200_000)
        holder.communicate()
        self.check_top(cluster)

    def test_an_interrupted_waiter_leaves_the_queue(self) -> None:
        cluster = self.enterContext(with_http(Cluster(1)))
        cluster.wait_until_ready()
        self.start(cluster, "--limit=1")
        held = self.contents(cluster)
        for mode in ["--shared"], []:
            eventually(lambda: figure(cluster.node(1), "watches") == 0, "no earlier waiter is connected")
            waiter = self.start(cluster, *mode)
            eventually(lambda: figure(cluster.node(1), "watches") == 1, "the waiter has learnt its key")
            waiter.terminate()
            self.assertEqual((waiter.wait(PATIENCE), self.contents(cluster)), (-signal.SIGTERM, held))

    def test_bad_options_are_refused(self) -> None:
        for options, message in ((["--limit=0"], "from 1 to 1000000"), (["--limit=1000001"], "from 1 to 1000000"),
                                 (["--limit=many"], "integer"), (["--limit=2", "--shared"], "together")):
            done = subprocess.run([PROGRAM, "lock", "job", *options, "true"], capture_output=True, text=True,
                                  check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)


if __name__ == "__main__":
    unittest.main()
