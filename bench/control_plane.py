#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares `raftbus etcd` with etcd under the traffic of a Kubernetes control plane.

Both stores run three members with the same flags, and with TLS for clients and peers. The load generator shares the
machine, so the main figure is the CPU time of the three servers per update. The script prints a Markdown table of the
medians of all rounds.
"""

import argparse
import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys

from measuring import PROGRAM, etcd_load, etcd_version, markdown, members_with_tls

STORES = {"raftbus": [PROGRAM, "etcd"], "etcd": ["etcd", "--quota-backend-bytes", str(8 << 30)]}


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    objects: int
    value_bytes: int
    writers: int
    rate: int = 0  # Updates per second. With 0, each writer sends its next update at once.


LOADS = (Load("leases", 100_000, 500, 256), Load("pods", 30_000, 6_000, 64), Load("steady", 30_000, 2_000, 64, 500))

# The keys are the labels of the table's rows.
Figures = dict[str, float]


def cpu_seconds(tasks: list[pathlib.Path]) -> dict[pathlib.Path, float]:
    """Returns the user and system time of those processes or threads that still exist."""
    seconds = {}
    for task in tasks:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = (task / "stat").read_text().rpartition(")")[2].split()
            seconds[task] = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return seconds


def measure_load(command: list[str], load: Load, options: argparse.Namespace) -> Figures:
    with members_with_tls(command) as (members, access):
        words = etcd_load("control-plane", **access, keys=load.objects // options.divisor, value_bytes=load.value_bytes,
                          in_flight=load.writers, rate=load.rate, warm_up="2s", duration=f"{options.seconds}s")
        processes = [pathlib.Path(f"/proc/{member.process.pid}") for member in members.all]
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as generator:
            assert generator.stdout
            generator.stdout.readline()
            threads = [thread for process in processes for thread in process.glob("task/*")]
            before = cpu_seconds(processes + threads)
            report = generator.stdout.readline()
            used = {task: seconds - before[task] for task, seconds in cpu_seconds(list(before)).items()}
        if generator.returncode:
            raise SystemExit(f"The load '{load.name}' has failed on {command[0]}; the line above has the cause.")
    result = json.loads(report)
    updates = result["updates"]
    all_servers = sum(used[process] for process in processes)
    busiest_thread = max(used.get(thread, 0) for thread in threads)
    return {f"{load.name}: CPU time of the three servers per update, µs": all_servers * 1e6 / updates,
            f"{load.name}: CPU time of the busiest thread per update, µs": busiest_thread * 1e6 / updates,
            f"{load.name}: updates per second": updates / options.seconds,
            f"{load.name}: p99 of an update, ms": result["p99_seconds"] * 1e3}


def format_table(measured: dict[str, list[Figures]]) -> str:
    rows = []
    for label in dict.fromkeys(label for figures in measured["raftbus"] for label in figures):
        ours, theirs = (statistics.median(figures[label] for figures in measured[store] if label in figures)
                        for store in STORES)
        rows.append([label, f"{ours:,.1f}", f"{theirs:,.1f}", f"{ours / theirs:.2f}"])
    return markdown(["work"], [*STORES, "ratio"], rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="how often each store runs each load")
    parser.add_argument("--seconds", type=int, default=5, help="the length of each measurement")
    parser.add_argument("--divisor", type=int, default=1, help="divides the number of objects, for a smoke test")
    options = parser.parse_args()
    os.environ.setdefault("RAFTBUS_MEMORY", "4GiB")
    measured: dict[str, list[Figures]] = {store: [] for store in STORES}
    for load in LOADS:
        for number in range(1, options.rounds + 1):
            for store, command in STORES.items():
                measured[store].append(measure_load(command, load, options))
                print(f"round {number}, {store}: {measured[store][-1]}", file=sys.stderr)
    print(etcd_version(), format_table(measured), sep="\n\n")


if __name__ == "__main__":
    main()
