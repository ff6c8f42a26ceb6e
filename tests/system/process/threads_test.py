# SPDX-License-Identifier: MPL-2.0
"""How a real node's threads are scheduled, and which signals they accept."""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import unittest

from harness.cluster import Cluster, eventually
from harness.timing import about_timing


def policies(node):
    tasks = pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
    return {os.sched_getscheduler(int(task.name)) for task in tasks}


def blocked_signals(node):
    """Returns a set for the name of each thread."""
    blocked = {}
    for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/status"):
        with contextlib.suppress(OSError):  # The thread may just have ended.
            words = path.read_text().split()
            mask = int(words[words.index("SigBlk:") + 1], 16)
            blocked[words[1]] = {number for number in signal.Signals if mask & (1 << (number - 1))}
    return blocked


@contextlib.contextmanager
def busy_processors():
    """Others that never rest, three for each processor."""
    busy = [subprocess.Popen([sys.executable, "-c", "while True: pass"])
            for _ in range(3 * os.cpu_count())]
    try:
        yield
    finally:
        for process in busy:
            process.kill()
            process.wait()


@about_timing
class Threads(unittest.TestCase):
    @contextlib.contextmanager
    def node(self, *options):
        with Cluster(size=1, options=options) as cluster:
            leader = cluster.wait_until_ready()
            with cluster.client(leader) as client:
                client.ask("SET", key=b"k", value=b"v")
                client.ask("SNAPSHOT")  # the state's own threads have come, too
                yield cluster.node(leader), client

    def test_all_of_them_let_others_finish(self):
        with self.node("--scheduling", "batch") as (node, _):
            self.assertEqual(policies(node), {os.SCHED_BATCH})

    def test_the_system_schedules_them_if_told(self):
        with self.node("--scheduling", "normal") as (node, _):
            self.assertEqual(policies(node), {os.SCHED_OTHER})

    def test_they_interrupt_others_who_keep_them_waiting(self):
        with self.node() as (node, client):
            def scheduled(policy):
                client.ask("SET", key=b"k", value=b"v")
                return policies(node) == {policy}
            with busy_processors():
                eventually(lambda: scheduled(os.SCHED_OTHER), "nobody has to wait")
            eventually(lambda: scheduled(os.SCHED_BATCH), "all let others finish again")

    def test_what_an_operator_has_chosen_stays(self):
        with Cluster(size=1) as cluster:
            node = cluster.node(1)
            node.kill()
            started = node.command
            node.command = lambda *words: ["chrt", "--idle", "0", *started(*words)]
            cluster.start(1)
            cluster.wait_until_ready()
            self.assertEqual(policies(node), {os.SCHED_IDLE})


class SignalMasks(unittest.TestCase):
    def test_the_threads_of_the_actors_block_no_signal_of_a_crash(self):
        """A blocked signal would end the process without its report, for SIGABRT only with a newer glibc."""
        crashes = signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT
        with Cluster(size=1) as cluster:
            node = cluster.node(cluster.wait_until_ready())
            # A thread blocks all signals for a moment while it starts another one.
            eventually(lambda: blocked_signals(node)["raftbus-pool"].isdisjoint(crashes), f"it accepts {crashes}")
