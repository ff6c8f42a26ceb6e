# SPDX-License-Identifier: MPL-2.0
"""`raftbus lock` treats its command as flock(1) does, and signals act as they do without a wrapper."""

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import unittest

from command_line.lock_test import CTRL_C, LOCK_LOST, WithHolder, runs
from harness.cluster import PATIENCE, PROGRAM, eventually
from harness.terminal import Terminal

WORKER = "sh -c 'echo $$ >>workers; until [ -e end ]; do sleep 0.02; done'"
# Prints the number of each signal that it gets, and exits after a real-time signal, which comes last.
COUNTER = """
import os, signal
awaited = {signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGRTMIN}
signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
print("ready", os.getppid(), flush=True)
while (number := signal.sigwait(awaited)) != signal.SIGRTMIN:
    print(int(number), flush=True)
"""
# A parent and a child that hidepid hides. The argument names the effect of SIGTERM.
HIDDEN = """
import ctypes, os, signal, sys, time
ctypes.CDLL(None).prctl(4, 0, 0, 0, 0)  # PR_SET_DUMPABLE
signal.signal(signal.SIGTERM, getattr(signal, sys.argv[1]))
os.fork()
os.write(1, b"%d\\n" % os.getpid())
time.sleep(1000)
"""


class WithWrappers(WithHolder):
    def setUp(self) -> None:
        super().setUp()
        self.store = self.cluster()
        self.lock = self.lock_command(self.store)
        self.flock = ["flock", str(self.home / "flock")]
        self.enterContext(contextlib.chdir(self.home))
        self.addCleanup(self.kill_workers)

    def start(self, *words: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            words, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)))
        self.addCleanup(process.kill)
        return process

    def is_held(self, wrapper: list[str]) -> bool:
        probe = ["flock", "--nonblock", wrapper[1]] if wrapper == self.flock else [*wrapper[:-1], "--no-wait"]
        return subprocess.run([*probe, "true"], capture_output=True, timeout=PATIENCE, check=False).returncode != 0

    def await_workers(self, count: int) -> None:
        eventually(lambda: len(self.working()) == count, f"{count} workers run")


def line_of(process: subprocess.Popen[str], stream: str) -> str:
    return str(getattr(process, stream).readline())


class AfterTheCommand(WithWrappers):
    def test_a_process_with_the_descriptor_keeps_the_lock(self) -> None:
        for wrapper in self.flock, self.lock:
            holder = self.start(*wrapper, "sh", "-c", f"{WORKER} & exit 7")
            self.await_workers(1)
            if wrapper == self.lock:
                self.assertRegex(line_of(holder, "stderr"),
                                 rf'keeping the lock "job" and waiting for sh \(PID {self.working()[0]}\)')
            else:
                holder.wait(PATIENCE)
            self.assertTrue(self.is_held(wrapper))
            (self.home / "end").touch()
            self.assertEqual(holder.wait(PATIENCE), 7)
            self.await_workers(0)
            self.assertFalse(self.is_held(wrapper))
            (self.home / "end").unlink()

    def test_a_process_without_the_descriptor_is_neither_awaited_nor_killed(self) -> None:
        spawn = f"import subprocess; subprocess.Popen({shlex.split(WORKER)})"
        for count, wrapper in enumerate([self.flock, self.lock], start=1):
            self.assertEqual(self.start(*wrapper, sys.executable, "-c", spawn).wait(PATIENCE), 0)
            self.assertFalse(self.is_held(wrapper))
            self.await_workers(count)

    def leave_worker_and_daemon(self) -> subprocess.Popen[str]:
        daemon = "sleep 1000 {RAFTBUS_LOCK_FD}>&- & echo $! >>workers"
        holder = self.start(*self.lock, "bash", "-c", f"{daemon}; {WORKER} &")
        self.assertIn("waiting for", line_of(holder, "stderr"))
        self.await_workers(2)
        return holder

    def test_a_lost_lock_ends_only_the_awaited_processes(self) -> None:
        holder = self.leave_worker_and_daemon()
        self.done(self.store, "DELETE", key="lock/job")
        self.assertEqual((holder.wait(PATIENCE), self.working()), (LOCK_LOST, self.pids("workers")[:1]))

    def test_sigterm_ends_only_the_awaited_processes_and_is_no_success(self) -> None:
        holder = self.leave_worker_and_daemon()
        holder.terminate()
        self.assertEqual((holder.wait(PATIENCE), self.working()), (-signal.SIGTERM, self.pids("workers")[:1]))
        self.assertFalse(self.is_held(self.lock))


class Signals(WithWrappers):
    def test_the_command_gets_a_signal_once(self) -> None:
        for send in os.kill, os.killpg:
            holder = self.start(*self.lock, sys.executable, "-c", COUNTER)
            line_of(holder, "stdout")
            for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
                holder.send_signal(signal.SIGSTOP)  # Otherwise a duplicate could merge with the first signal.
                send(holder.pid, number)
                first = line_of(holder, "stdout") if send is os.killpg else ""
                holder.send_signal(signal.SIGCONT)
                self.assertEqual(int(first or line_of(holder, "stdout")), number)
            holder.send_signal(signal.SIGRTMIN)
            self.assertEqual((holder.communicate(timeout=PATIENCE)[0], holder.returncode), ("", 0))

    def test_a_signal_to_each_process_of_raftbus_reaches_the_command(self) -> None:
        holder = self.start(*self.lock, sys.executable, "-c", COUNTER)
        line_of(holder, "stdout")
        helpers = self.pids(f"/proc/{holder.pid}/task/{holder.pid}/children")
        for pid in *helpers, holder.pid:
            os.kill(pid, signal.SIGTERM)
        self.assertEqual(int(line_of(holder, "stdout")), signal.SIGTERM)

    def test_ignored_signals_stay_ignored(self) -> None:
        ignored = [self.start("env", "--ignore-signal=INT,TERM,HUP", *wrapper, "grep", "SigIgn", "/proc/self/status")
                   .communicate(timeout=PATIENCE)[0] for wrapper in (self.flock, self.lock)]
        self.assertEqual(ignored[1], ignored[0])

    def test_ctrl_c_aborts_the_calling_script(self) -> None:
        for wrapper in [], self.flock, self.lock:
            line = shlex.join([*wrapper, "sh", "-c", "echo began; exec sleep 1000"])
            with Terminal(["bash", "-c", line + "; exit 0"]) as script:
                script.read_until("began")
                script.type(CTRL_C)
                self.assertEqual(script.finish()[0], -signal.SIGINT, wrapper)
        self.assertFalse(self.is_held(self.lock))

    def test_ctrl_c_aborts_the_calling_script_during_the_wait_for_the_lock(self) -> None:
        self.start(*self.lock, *shlex.split(WORKER))
        self.await_workers(1)
        with Terminal(["bash", "-c", shlex.join([*self.lock, "true"]) + "; exit 0"]) as script:
            script.read_until("waiting for the lock")
            script.type(CTRL_C)
            self.assertEqual(script.finish()[0], -signal.SIGINT)

    def test_the_script_continues_if_the_command_handles_ctrl_c(self) -> None:
        command = ["sh", "-c", "trap 'exit 130' INT; echo began; while :; do sleep 0.02; done"]
        for wrapper in [], self.lock:
            with Terminal(["bash", "-c", shlex.join([*wrapper, *command]) + "; exit 9"]) as script:
                script.read_until("began")
                script.type(CTRL_C)
                self.assertEqual(script.finish()[0], 9, wrapper)

    def test_ctrl_c_reaches_a_command_that_forms_a_process_group(self) -> None:
        for wrapper in [], self.lock:
            with Terminal([*wrapper, "timeout", "1000", *shlex.split(WORKER)]) as terminal:
                self.await_workers(1)
                terminal.type(CTRL_C)
                terminal.process.wait(PATIENCE)
                self.await_workers(0)

    def test_a_hang_up_ends_the_job_but_not_a_process_under_nohup(self) -> None:
        for wrapper in [], self.flock, self.lock:
            protected = f"nohup {WORKER} & until [ -s workers ]; do sleep 0.02; done"
            with Terminal([*wrapper, "sh", "-c", f"{protected}; {WORKER}; exit 0"]) as terminal:
                self.await_workers(2)
                terminal.hang_up()
                eventually(lambda: self.working() == self.pids("workers")[:1], "only the protected worker runs")
                if wrapper:
                    self.assertTrue(self.is_held(wrapper))
                (self.home / "end").touch()
                self.assertEqual(terminal.process.wait(PATIENCE), -signal.SIGHUP)
                self.await_workers(0)
            (self.home / "end").unlink()
            (self.home / "workers").unlink()


class Arguments(WithWrappers):
    def test_all_words_from_the_command_on_are_its_own(self) -> None:
        words = ["-t", "5", "--help", "--", "--ttl", "x", "-o", "json"]
        for wrapper in self.flock, self.lock, self.lock[:-1], [PROGRAM, "lock", *self.lock[3:-1], "-5"]:
            printed = self.start(*wrapper, "printf", "%s ", *words).communicate(timeout=PATIENCE)[0]
            self.assertEqual(printed.split(), words, wrapper)


class HiddenProcesses(WithWrappers):
    def test_they_end_with_the_lock(self) -> None:
        mount = ["unshare", "--mount", "sh", "-ec", 'mount -t proc -o hidepid=2 proc /proc; exec "$@"', "sh"]
        if subprocess.run([*mount, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("a private mount of /proc needs root")
        self.home.chmod(0o755)
        program = shutil.copy(PROGRAM, self.home)  # The user may be unable to reach the build.
        as_nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups",
                     "env", "-u", "XDG_CONFIG_HOME", "-u", "XDG_STATE_HOME", f"HOME={self.home}"]
        for effect in "SIG_DFL", "SIG_IGN":
            holder = self.start(*mount, *as_nobody, program, *self.lock[1:-1], "--ttl", "4s", "--",
                                sys.executable, "-c", HIDDEN, effect)
            (self.home / "workers").write_text(line_of(holder, "stdout") + line_of(holder, "stdout"))
            self.done(self.store, "DELETE", key="lock/job")
            self.assertEqual(holder.wait(PATIENCE), LOCK_LOST, line_of(holder, "stderr"))
            self.assertEqual(list(map(runs, self.pids("workers"))), [False, False])


if __name__ == "__main__":
    unittest.main()
