#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Counts the leader's instructions for one request, with its recorders and without.

usage: bench/instructions.py [ROUNDS] [set|get]     (default 3, set; needs valgrind)

If RAFTBUS_OLD_BIN names another program, this one is compared with that one instead, both with their recorders.

The leader of three nodes runs under callgrind, and has 256 requests in flight. Run it on a quiet machine:
the counts depend on the sizes of the batches.
"""

import os
import re
import statistics
import subprocess
import sys

import optimized  # noqa: F401
os.environ["RAFTBUS_KEY"] = "none"
from harness.cluster import PROGRAM, Cluster, eventually  # noqa: E402

REQUESTS = 40_000
OLD = os.environ.get("RAFTBUS_OLD_BIN")


def instructions(op, *options, program=PROGRAM):
    cluster = Cluster(options=["--election-timeout", "2s-4s", *options])
    leader, counts = cluster.node(1), cluster.directory / "counts"
    # Or glibc would copy with `rep movsb`: one instruction, which valgrind counts once for each byte.
    leader.environment["GLIBC_TUNABLES"] = f"glibc.cpu.x86_rep_movsb_threshold={1 << 30}"
    leader.prefix = ["valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={counts}"]
    for node in cluster.nodes.values():
        node.program = program

    def load(op):
        subprocess.run([PROGRAM, "-e", leader.client, "bench", "--op", op, "--in-flight", "256", "--count", str(REQUESTS),
                        "--keys", "1000", "--prefix", "key", "--keep", "--prepare", "off"], check=True, capture_output=True)

    def control(word):
        subprocess.run(["callgrind_control", word, str(leader.process.pid)], check=True, capture_output=True)

    with cluster:
        cluster.wait_until_ready()
        eventually(lambda: cluster.ask(1, "ELECT").get("leader") == 1, "it leads")
        load("set")
        control("--zero")
        load(op)
        control("--dump")
        return int(re.search(r"^totals: (\d+)", counts.with_suffix(".1").read_text(), re.MULTILINE)[1]) / REQUESTS


def main(rounds="3", op="set"):
    def baseline():
        return instructions(op, program=OLD) if OLD else instructions(op, "--recording-bytes", "0")

    pairs = [(baseline(), instructions(op)) for _ in range(int(rounds))]
    names = ("old", "new") if OLD else ("without", "with")
    for before, after in pairs:
        print(f"{before:,.0f} {names[0]}, {after:,.0f} {names[1]}: {after / before - 1:+.1%}")
    print(f"median: {statistics.median(after / before for before, after in pairs) - 1:+.1%}")


if __name__ == "__main__":
    main(*sys.argv[1:])
