#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares `raftbus etcd` with the etcd in PATH on lists, calls, watches, leases, locks, logins and restarts.

The load generator starts three members with TLS for each scenario, and checks every answer. The script prints a
Markdown table of the medians of all rounds.
"""

import argparse
import collections
import dataclasses
import os
import re
import statistics
import sys
import tempfile

from measuring import PROGRAM, etcd_load, etcd_version, format_number, markdown, output_of
from harness.cluster import free_ports  # type: ignore

STORES = ("raftbus", "etcd")


@dataclasses.dataclass
class Samples:
    """The figures of one row and one store, with one entry for each round."""

    values: list[float] = dataclasses.field(default_factory=list)
    latencies_ms: list[float] = dataclasses.field(default_factory=list)  # It is empty if the row times no call.


Row = tuple[str, str, str]  # The scenario with its size, the work, and the unit.
Results = dict[Row, dict[str, Samples]]


def measure(options: argparse.Namespace) -> Results:
    """Also prints each figure on stderr, so that a later failure loses none."""
    known = output_of(*etcd_load("workloads", list=True)).splitlines()
    scenarios = [line for line in known if re.search(options.scenarios, line)]
    if not scenarios:
        raise SystemExit(f"--scenarios matches none of these: {'; '.join(known)}")
    servers = {"raftbus": f"{PROGRAM} etcd", "etcd": "etcd"}
    results: Results = collections.defaultdict(lambda: {store: Samples() for store in STORES})
    for scenario in scenarios:
        name, size = scenario.split()
        for number in range(1, options.rounds + 1):
            for store in STORES:
                print(f"round {number}, {store}: {scenario}", file=sys.stderr)
                command = etcd_load("workloads", server=servers[store], scenario=name, size=size, port=free_ports(6),
                                    duration=f"{options.seconds}s", dir=tempfile.gettempdir())
                for line in output_of(*command).splitlines():
                    print(f"  {line}", file=sys.stderr)
                    work, value, unit, latency = line.split("\t")
                    samples = results[scenario, work, unit][store]
                    samples.values.append(float(value))
                    if latency != "-":
                        samples.latencies_ms.append(float(latency))
    return results


def format_table(results: Results) -> str:
    rows = []
    cpu_ratios = []
    for (scenario, work, unit), stores in results.items():
        ours, theirs = (statistics.median(stores[store].values) for store in STORES)
        if "CPU" in unit and ours > 0 and theirs > 0:
            cpu_ratios.append(ours / theirs)
        ratio = f"{ours / theirs:.2f}" if theirs > 0 else "-"
        latencies = " / ".join(format_number(statistics.median(stores[store].latencies_ms))
                               for store in STORES if stores[store].latencies_ms)
        rows.append([scenario, work, unit, format_number(ours), format_number(theirs), ratio, latencies])
    behind = sum(ratio > 1 for ratio in cpu_ratios)
    table = markdown(["Scenario", "Work", "Unit"], [*STORES, "Ratio", "Median latency, ms"], rows)
    return (f"{table}\n\nThe geometric mean of the {len(cpu_ratios)} ratios of CPU time is "
            f"{statistics.geometric_mean(cpu_ratios):.2f}. raftbus needs more CPU time in {behind} of them.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="how often each store runs each scenario")
    parser.add_argument("--seconds", type=int, default=3, help="how long a row repeats its operation")
    parser.add_argument("--scenarios", default="", help="a regular expression that selects scenarios, such as 'lists'")
    options = parser.parse_args()
    os.environ.setdefault("RAFTBUS_MEMORY", "4GiB")
    table = format_table(measure(options))
    print(etcd_version(), table, sep="\n\n")


if __name__ == "__main__":
    main()
