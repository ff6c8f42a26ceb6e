# SPDX-License-Identifier: MPL-2.0
"""`raftbus lock`: no work of the command outlasts the lock, and the default TTL outlasts a failover."""

import contextlib
import os
import pathlib
import shlex
import signal
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, eventually
from harness.commands import WithClusters
from harness.terminal import Terminal

LOCK_LOST = 74
CTRL_C, CTRL_Z = "\x03", "\x1a"
# A child, a grandchild, and a daemon in a session of its own record their IDs.
WORKERS = """
    sleep 1000 & echo $! >>workers
    (sleep 1000 & echo $! >>workers; wait) &
    setsid sh -c 'sleep 1000 & echo $! >>workers'
    until [ "$(wc -l <workers)" = 3 ]; do sleep 0.01; done
    echo $PPID >reaper
"""


def runs(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class WithHolder(WithClusters):
    def lock_command(self, cluster, *options):
        endpoints = ",".join(node.client for node in cluster.nodes.values())
        return [PROGRAM, "lock", "job", "-e", endpoints, *options, "--"]

    def hold(self, cluster, script, *options):
        """Returns the holder, once its workers have begun."""
        holder = self.enterContext(subprocess.Popen(
            [*self.lock_command(cluster, *options), "sh", "-c", script], cwd=self.home, text=True,
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, start_new_session=True))
        self.addCleanup(holder.kill)
        self.addCleanup(self.kill_workers)
        eventually(lambda: self.pids("reaper"), "the workers have begun")
        return holder

    def pids(self, file):
        path = self.home / file
        return [int(word) for word in path.read_text().split()] if path.exists() else []

    def working(self):
        return list(filter(runs, self.pids("workers")))

    def kill_workers(self):
        for pid in self.working():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def check_end(self, holder, exit_code):
        self.assertEqual((holder.wait(PATIENCE), self.working()), (exit_code, []))

    def check_that_the_next_holder_is_alone(self, cluster):
        probe = "for pid in $(cat workers); do ! grep -qsv ') Z ' /proc/$pid/stat || exit 1; done"
        subprocess.run([*self.lock_command(cluster), "sh", "-c", probe], cwd=self.home, timeout=PATIENCE, check=True)


class Leftovers(WithHolder):
    def test_they_end_after_a_forwarded_signal(self):
        holder = self.hold(self.cluster(), WORKERS + "wait")
        holder.terminate()
        self.check_end(holder, -signal.SIGTERM)

    def test_they_end_when_the_key_is_deleted_although_the_script_exits_with_0(self):
        cluster = self.cluster()
        holder = self.hold(cluster, "trap 'exit 0' TERM" + WORKERS + "wait")
        self.done(cluster, "DELETE", key="lock/job")
        self.check_end(holder, LOCK_LOST)

    def test_they_are_killed_in_an_outage_although_they_ignore_sigterm(self):
        cluster = self.cluster()
        holder = self.hold(cluster, "trap '' TERM" + WORKERS + "wait", "--ttl", "4s")
        cluster.node(1).kill()
        self.check_end(holder, LOCK_LOST)

    def test_they_end_when_the_holders_process_group_is_killed(self):
        cluster = self.cluster()
        os.killpg(self.hold(cluster, "trap '' TERM" + WORKERS + "wait", "--ttl", "4s").pid, signal.SIGKILL)
        eventually(lambda: not self.working(), "the workers have ended")

    def test_they_end_while_the_holder_is_stopped(self):
        cluster = self.cluster()
        holder = self.hold(cluster, WORKERS + "wait", "--ttl", "4s")
        holder.send_signal(signal.SIGSTOP)
        self.check_that_the_next_holder_is_alone(cluster)
        holder.send_signal(signal.SIGCONT)
        self.check_end(holder, LOCK_LOST)

    def test_they_end_when_the_reaper_is_killed(self):
        holder = self.hold(self.cluster(), WORKERS + "wait")
        os.kill(*self.pids("reaper"), signal.SIGKILL)
        self.check_end(holder, 128 + signal.SIGKILL)


class OnTerminal(WithHolder):
    def test_the_command_reads_the_terminal_and_obeys_ctrl_z_fg_and_ctrl_c(self):
        command = self.lock_command(self.cluster(), "--ttl", "10m")
        shell = self.enterContext(Terminal(["env", "PS1=ready>", "bash", "--norc", "--noediting", "-i"]))
        shell.read_until("ready>")
        shell.type(shlex.join([*command, "sed", "-u", "s/^/got /"]) + "\none\n")
        shell.read_until("got one")
        shell.type(CTRL_Z)
        shell.read_until("Stopped")
        shell.type("fg\ntwo\n")
        shell.read_until("got two")
        shell.type(CTRL_C)
        shell.read_until("ready>")
        shell.type("echo status $?; " + shlex.join([*command[:-1], "--no-wait", "--", "expr", "40", "+", "2"]) + "\n")
        shell.read_until("status 130\r\n42\r\n")


class DefaultTtl(WithHolder):
    def test_it_is_ten_seconds_or_three_times_the_wait_for_a_failover(self):
        for election_timeout, ttl_ms in ("150ms-300ms", 10_000), ("1s-6s", 39_000):
            cluster = self.cluster("--election-timeout", election_timeout)
            holder = self.hold(cluster, "echo $PPID >reaper; exec sleep 1000")
            left_ms = self.done(cluster, "GET", key="lock/job", with_ttl=True)["ttl_ms"]
            self.assertTrue(ttl_ms / 3 < left_ms <= ttl_ms, left_ms)
            holder.terminate()
            holder.wait(PATIENCE)
            (self.home / "reaper").unlink()


if __name__ == "__main__":
    unittest.main()
