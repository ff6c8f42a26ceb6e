# SPDX-License-Identifier: MPL-2.0
"""The console blocks of README.md, typed word for word, and compared with what they show.

Owns: how a reader types them. The README's ports are fixed, so the replay has a network of its own;
it is skipped where the system gives no namespaces.
"""

import fcntl
import itertools
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import unittest

from cluster import PATIENCE, PROGRAM, ROOT, eventually
from pages import blocks_of, general, missing

ALONE = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def steps():
    """(command, the lines that it shows) of all console blocks."""
    for block in blocks_of("README.md"):
        for command, shown in block.steps() if block.language == "console" else ():
            yield command, [line for line in shown if line.strip() != "…"]


def skeleton(trace):
    """Of each step of a trace only the actor and the message: the rest depends on the race."""
    return re.sub(r"^ +\d.*? (n\d \w+ +\w+).*$|^ *(slowest step:).*$", r"\1\2", trace, flags=re.M)


def output_of(command, exits=(0,)):
    done = subprocess.run(["bash", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=PATIENCE, check=False)
    assert done.returncode in exits, f"{command}: {done.returncode}\n{done.stdout}"
    return done.stdout


def output_until_ctrl_c(command, lines):
    with subprocess.Popen(["bash", "-c", f"exec timeout {PATIENCE} {command}"], text=True,
                          stdout=subprocess.PIPE) as running:
        printed = "".join(running.stdout.readline() for _ in range(lines))
        running.send_signal(signal.SIGINT)
        return printed


def replay(command, shown):
    if command.endswith("&"):  # the reader waits until the new node votes, as the text says
        subprocess.run(["bash", "-c", command], check=True, stdout=subprocess.DEVNULL)
        eventually(lambda: output_of("build/raftbus members").count("voter") == 4, "it votes")
        return
    if command == "build/raftbus log":  # a start takes one config entry or several
        shown = [next(same) for _, same in itertools.groupby(shown, general)]
    if command.endswith((" status", " log")):  # a reader types more slowly than news spreads
        eventually(lambda: not missing(shown, output_of(command, (0, 1))),
                   lambda: output_of(command, (0, 1)))
        return
    endless = " watch " in command
    printed = output_until_ctrl_c(command, len(shown)) if endless else output_of(command)
    if command.endswith("--trace"):
        lacking = missing(skeleton("\n".join(shown)).splitlines(), skeleton(printed), in_order=False)
    else:
        lacking = missing(shown, printed)
    assert not lacking, "\n".join([f"$ {command}", printed, "lacks:", *lacking])


def replay_all():
    """Runs in the namespaces, in a folder that looks like a checkout."""
    set_flags, up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sH22x", b"lo", up))
    for command, shown in steps():
        if command == "launch/cluster.sh kill 1":  # in the README it is the leader
            output_of("build/raftbus elect 1")
        replay(command, shown)
        print(f"$ {command}")


class Readme(unittest.TestCase):
    def test_the_first_five_minutes(self):
        if subprocess.run([*ALONE, "true"], capture_output=True, check=False).returncode:
            self.skipTest("this system gives no namespaces for users, networks and processes")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "launch").symlink_to(ROOT / "launch")
        (folder / "build").mkdir()
        (folder / "build/raftbus").symlink_to(os.path.abspath(PROGRAM))
        (folder / "backup.sh").write_text('#!/bin/sh\ntest "$RAFTBUS_FENCING_TOKEN" -gt 0\n')
        (folder / "backup.sh").chmod(0o755)
        environment = {"PATH": os.environ["PATH"], "HOME": folder, "LANG": "C.UTF-8",
                       "RAFTBUS_BIN": folder / "build/raftbus", "RAFTBUS_HOME": folder / ".cluster"}
        done = subprocess.run([*ALONE, sys.executable, __file__, "--replay"], cwd=folder, text=True,
                              env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("$ build/raftbus members remove", done.stdout)

    def test_another_word_or_port_is_a_difference(self):
        self.assertEqual(missing(["OK revision 6", "n1 … 127.0.0.1:7238"],
                                 "OK revision 11\nn2 clients 127.0.0.1:7238"), [])
        for shown, printed in ("hello", "hullo"), ("127.0.0.1:7238", "127.0.0.1:7248"):
            self.assertEqual(missing([shown], printed), [shown])
        self.assertEqual(missing(["a", "b"], "b\na"), ["b"])


if __name__ == "__main__":
    replay_all() if sys.argv[1:] == ["--replay"] else unittest.main()
