# SPDX-License-Identifier: MPL-2.0
"""Types the blocks of the README and the manual that are marked "on the local cluster", and
compares their output with what the pages show.

Owns: how a reader types them. Their ports are fixed, so the replay has a network of its own; it is
skipped where the system gives no namespaces.
"""

import fcntl
import os
import pathlib
import re
import socket
import struct
import subprocess
import sys
import tempfile
import unittest

from harness.cluster import MODULE_ENVIRONMENT, PATIENCE, PROGRAM, ROOT, eventually
from manual.pages import LOCAL_CLUSTER, blocks_of, missing, pages

ALONE = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def steps():
    """(command, the lines that it shows) of all marked blocks."""
    in_order = sorted(pages(), key="docs/start/launcher.md".__eq__)  # That page leaves a long lease on.
    for block in (block for page in in_order for block in blocks_of(page)):
        for command, shown in block.steps() if block.mark == LOCAL_CLUSTER else ():
            yield command, [line for line in shown if line.strip() != "…"]


def skeleton(trace):
    """Of each step of a trace only the actor and the message: the rest depends on the race."""
    return re.sub(r"^ +\d.*? (n\d \w+ +\w+).*$|^ *(slowest step:).*$", r"\1\2", trace, flags=re.M)


def output_of(command, exits=(0,)):
    done = subprocess.run(["bash", "-c", command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=PATIENCE, check=False)
    assert done.returncode in exits, f"{command}: {done.returncode}\n{done.stdout}"
    return done.stdout


def replay(command, shown):
    if command.endswith(" status"):  # a reader types more slowly than news spreads
        eventually(lambda: not missing(shown, output_of(command, (0, 1)), in_order=False),
                   lambda: output_of(command, (0, 1)))
        return
    printed = output_of(command)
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
        environment = {"PATH": f"{folder}/build:{os.environ['PATH']}", "HOME": folder, "LANG": "C.UTF-8",
                       "RAFTBUS_BIN": folder / "build/raftbus", "RAFTBUS_HOME": folder / ".cluster"}
        done = subprocess.run([*ALONE, sys.executable, "-m", __spec__.name, "--replay"], cwd=folder, text=True,
                              env=environment | MODULE_ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for command in "build/raftbus get colour", "launch/cluster.sh kill leader":
            self.assertIn(f"$ {command}", done.stdout)

    def test_another_word_or_port_is_a_difference(self):
        self.assertEqual(missing(["OK revision 6", "n1 … 127.0.0.1:7238"],
                                 "OK revision 11\nn2 clients 127.0.0.1:7238"), [])
        for shown, printed in ("hello", "hullo"), ("127.0.0.1:7238", "127.0.0.1:7248"):
            self.assertEqual(missing([shown], printed), [shown])
        self.assertEqual(missing(["a", "b"], "b\na"), ["b"])


if __name__ == "__main__":
    replay_all() if sys.argv[1:] == ["--replay"] else unittest.main()
