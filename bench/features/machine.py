#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares the commands of a counter machine with SET on a cluster without a machine.

Both clusters have three nodes, and take turns under `raftbus bench` with 256 requests in flight. Build the
targets raftbus and raftbus_test_machine first.

usage: bench/features/machine.py [ROUNDS]
"""

import json
import pathlib
import statistics
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.cluster import PROGRAM, Cluster  # type: ignore  # noqa: E402
from user_machine.machines import run, with_machine  # type: ignore  # noqa: E402


def rate(cluster: Cluster, *load: str) -> float:
    leader = cluster.node(cluster.wait_until_ready()).client
    report = run(PROGRAM, "bench", "-e", leader, "--clients", "16", "--in-flight", "16", "--seconds", "3",
                 "-o", "json", *load)
    return float(json.loads(report.splitlines()[0])["per_second"])


def main() -> None:
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 5
    with Cluster() as store, with_machine(Cluster()) as counter:
        pairs = [(rate(store, "--op", "set"), rate(counter, "--op", "apply", "--command", "add 1"))
                 for _ in range(rounds)]
    sets, commands = (statistics.median(rates) for rates in zip(*pairs, strict=True))
    print(f"SET {sets:,.0f}/s, APPLY {commands:,.0f}/s, ratio {commands / sets:.2f}")


if __name__ == "__main__":
    main()
