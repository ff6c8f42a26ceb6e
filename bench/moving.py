#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""`raftbus import` and `raftbus mirror` against the top SET rate of `raftbus bench`: keys a second, and
the processor time for each key. Each row has three new nodes; keys have 16 bytes, values 64.

usage: bench/moving.py [KEYS]
"""

import os
import pathlib
import resource
import subprocess
import sys
import time

import measuring  # noqa: F401
from harness.cluster import PROGRAM, Cluster

KEYS = int(sys.argv[1]) if len(sys.argv) > 1 else 1_000_000


def seconds_of_nodes(cluster):
    stats = (pathlib.Path(f"/proc/{node.process.pid}/stat").read_text() for node in cluster.nodes.values())
    ticks = sum(int(field) for stat in stats for field in stat.rpartition(")")[2].split()[11:13])
    return ticks / os.sysconf("SC_CLK_TCK")


def seconds_of_commands():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def leader_of(cluster):
    return cluster.node(cluster.wait_until_ready()).client


def row(name, cluster, *words, top=None):
    """Runs a command that writes KEYS keys to the cluster, and returns its rate."""
    command = [PROGRAM, *map(str, words), "-e", leader_of(cluster), "-t", "60s"]
    nodes, client, began = seconds_of_nodes(cluster), seconds_of_commands(), time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    rate = KEYS / (time.monotonic() - began)
    print(f"| {name} | {rate:,.0f} | {rate / (top or rate):.2f} "
          f"| {(seconds_of_commands() - client) / KEYS * 1e6:.1f} "
          f"| {(seconds_of_nodes(cluster) - nodes) / KEYS * 1e6:.1f} |", flush=True)
    return rate


def main():
    print("| | keys a second | of the top SET rate | µs a key: command | three nodes |")
    print("| --- | --- | --- | --- | --- |")
    with Cluster() as cluster:
        top = row("`bench --in-flight 1024`", cluster, "bench", "--in-flight=1024", "--warm-up=0",
                  f"--count={KEYS}", f"--keys={KEYS}", "--keep")
    with Cluster() as source:
        file = source.directory / "lines"
        with file.open("w") as lines:
            for key in range(KEYS):
                print(f'{{"key": "{key:016}", "value": "{os.urandom(32).hex()}"}}', file=lines)
        row("`import`", source, "import", file, top=top)
        with Cluster() as cluster:
            row("`import --if-absent`", cluster, "import", "--if-absent", file, top=top)
        with Cluster() as cluster:
            row("`mirror --once`", cluster, "mirror", "--once", leader_of(source), top=top)


if __name__ == "__main__":
    main()
