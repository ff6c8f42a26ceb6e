# SPDX-License-Identifier: MPL-2.0
"""Somebody who follows a page: saves its programs, types its commands, and reads what appears.

Owns: a shell, its folder, and all that is started from it. Must not know: any particular page.
"""

import contextlib
import os
import queue
import re
import shlex
import signal
import subprocess
import sys
import threading

from harness.cluster import PATIENCE, PROGRAM, ROOT
from manual.pages import REVISIONS, missing

PROMPT = "\x1e"  # the shell prints it after each command, with the exit code
JOB_NEWS = re.compile(r"bash: line \d+: +\d+ (Killed|Terminated)")


def file_of(block):
    """The name in the first line of a program, `# worker.py`; None if it has none."""
    named = re.match(r"# (\w+\.py)\n", block.text)
    return named and named[1]


class Reader:
    """A context manager. The shell is in the cluster's directory, and finds the cluster and the
    Python client."""

    def __init__(self, cluster):
        self.folder = cluster.directory
        self.varying = REVISIONS
        self.patience = PATIENCE  # Seconds to wait for the next line.
        programs = self.folder / "build"
        programs.mkdir()
        (programs / "raftbus").symlink_to(os.path.abspath(PROGRAM))
        (programs / "python3").symlink_to(sys.executable)
        environment = {
            "PATH": f"{programs}:{os.environ['PATH']}", "HOME": self.folder, "LANG": "C.UTF-8",
            "TMPDIR": self.folder, "PYTHONPATH": ROOT / "clients/python",
            "PYTHONPYCACHEPREFIX": self.folder / "cache",
            "RAFTBUS_ENDPOINTS": ",".join(node.client for node in cluster.nodes.values())}
        self._shell = subprocess.Popen(
            ["bash"], cwd=self.folder, env=environment, text=True, start_new_session=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self._screen = queue.SimpleQueue()
        threading.Thread(target=self._read, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.killpg(self._shell.pid, signal.SIGKILL)
        self._shell.stdin.close()
        self._shell.wait()

    def _read(self):
        with self._shell.stdout as lines:
            for line in lines:
                self._screen.put(line.removesuffix("\n"))

    def enter(self, command, enough=lambda printed: True):
        """(exit code, lines). Waits for the prompt, and for output of the background until there is
        enough. The code is None if the prompt has not come."""
        print(f'{{ {command}\n}} </dev/null; echo "{PROMPT}$?"', file=self._shell.stdin, flush=True)
        code, printed = None, []
        with contextlib.suppress(queue.Empty):
            while code is None or not enough(printed):
                line, prompt, number = self._screen.get(timeout=self.patience).partition(PROMPT)
                if prompt:
                    code = int(number)
                if (line or not prompt) and not JOB_NEWS.match(line):
                    printed.append(line)
        return code, printed

    def succeed(self, command):
        code, printed = self.enter(command)
        assert code == 0, "\n".join([f"$ {command}", *printed, f"exit code {code}"])
        return printed

    def expect(self, command, shown):
        """The command prints these lines, and others only if one of them is "…". It may fail if the
        page shows its words."""
        wanted = [line for line in shown if line.strip() != "…"]

        def lacking(printed):
            return missing(wanted, "\n".join(printed), varying=self.varying)
        exact = wanted == shown
        code, printed = self.enter(
            command, lambda printed: len(printed) >= len(shown) if exact else not lacking(printed))
        good = code == 0 or (code and shown)
        assert good and not lacking(printed) and (not exact or len(printed) == len(shown)), \
            "\n".join([f"$ {command}", *printed, f"exit code {code}; the page shows:", *shown])

    def run_python(self, block):
        if file := file_of(block):
            (self.folder / file).write_text(block.text)
            return
        printed = self.succeed(f"python3 -c {shlex.quote(block.text)}")
        assert printed == block.output.splitlines(), "\n".join(["it prints:", *printed])
