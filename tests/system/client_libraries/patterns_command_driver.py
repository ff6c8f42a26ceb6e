# SPDX-License-Identifier: MPL-2.0
"""The command line's driver for patterns_soak.py, which describes the role `queue` and its output.

Its first argument is the path of `raftbus`.
"""

import os
import subprocess
import sys
import threading
import time

LOCKS = {"pool": ["pool", "--limit", "3"], "reader": ["table", "--shared"], "writer": ["table", "--limit", "1"],
         "plain": ["table"]}
WORK = """
import os, random, time
print(time.monotonic_ns(), os.environ["RAFTBUS_FENCING_TOKEN"], flush=True)
time.sleep(random.uniform(0, 0.2))
print(time.monotonic_ns(), flush=True)
"""
LOST = 74


def report(*words: object) -> None:
    os.write(sys.stdout.fileno(), f"{' '.join(map(str, words))}\n".encode())  # One write keeps the line whole.


def hold(label: str) -> None:
    command = [sys.argv[1], "lock", *LOCKS[label], "--", sys.executable, "-IS", "-c", WORK]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        if not (beginning := process.stdout.readline()):
            return
        moment, token = beginning.split()
        report(moment, "begin", label, token)
        if moment := process.stdout.readline().strip():
            report(moment, "end", label, token)
        else:
            report(time.monotonic_ns(), "lost", label, token)
    if process.returncode == LOST:
        report(time.monotonic_ns(), "lost-at-release", label, token)


def keep_taking(label: str) -> None:
    while True:
        hold(label)
        time.sleep(0.05)


if __name__ == "__main__":
    for name in LOCKS:
        threading.Thread(target=keep_taking, args=[name]).start()
