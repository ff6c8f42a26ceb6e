#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Fills the history of three nodes with a budget of 512 MiB, and measures what its size costs.

usage: bench/features/history.py [GIGABYTES]    (default 10; each node needs that much disk space)
"""

import json
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.client import Client  # type: ignore  # noqa: E402
from harness.cluster import PROGRAM, Cluster  # type: ignore  # noqa: E402

ROUNDS = 3
# Values of this size fill the history quickly, and are not yet stored as large values.
FILL_VALUE_BYTES = 1_000


def set_rate(cluster: Cluster, value_bytes: int, seconds: int) -> float:
    """Overwrites 100,000 keys for that long, and returns the SETs per second."""
    endpoints = ",".join(node.client for node in cluster.nodes.values())
    words = (
        f"bench -e {endpoints} --key-file none -o json -t 60s --keep --prepare off --to leader "
        f"--op set --prefix {value_bytes}/ --keys 100000 --clients 4 --in-flight 64 "
        f"--values random --value-bytes {value_bytes} --seconds {seconds}"
    )
    done = subprocess.run([PROGRAM, *words.split()], check=True, capture_output=True)
    return float(json.loads(done.stdout)["per_second"])


def median_rate(cluster: Cluster) -> float:
    """Returns the median rate of small SETs."""
    return statistics.median(set_rate(cluster, 100, 3) for _ in range(ROUNDS))


def median_ms(work: Callable[[], object]) -> float:
    """Returns the median duration of `work` in milliseconds."""
    durations = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        work()
        durations.append(1_000 * (time.monotonic() - began))
    return statistics.median(durations)


def peak_mib(cluster: Cluster) -> float:
    """Returns the highest resident memory that any node has had."""
    lines = (
        line
        for node in cluster.nodes.values()
        for line in pathlib.Path(f"/proc/{node.process.pid}/status").read_text("utf-8").splitlines()
    )
    return max(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) / 1_024


def watch_through(cluster: Cluster, first: int) -> None:
    """Watches one key from `first` until its newest change arrives."""
    with cluster.client(1) as client:
        last = client.done("SET", key="watched", value="")["revision"]
        client.send("WATCH", key="watched", keepalive_ms=600_000, **{"from": first})
        while client.receive(600).get("revision") != last:
            pass


def measure_reads(cluster: Cluster, client: Client, first: int) -> None:
    """Prints the cost of reads that have to consult every segment."""
    absent = median_ms(lambda: client.done("GET", key="absent", at=first, timeout_ms=60_000))
    print(f"| GET of an absent key at the oldest revision | {absent:.0f} ms |")
    page = median_ms(lambda: client.done("SCAN", prefix="", limit=500, at=first, timeout_ms=60_000))
    print(f"| SCAN of 500 keys at the oldest revision | {page:.0f} ms |")
    began = time.monotonic()
    watch_through(cluster, first)
    print(f"| a watch through the whole history | {time.monotonic() - began:.1f} s |")


def main(gigabytes: float) -> None:
    """Prints a Markdown table."""
    with Cluster(options=["--memory", "512MiB"]) as cluster, cluster.client(1) as client:
        cluster.wait_until_ready()
        for value_bytes in 100, FILL_VALUE_BYTES:
            set_rate(cluster, value_bytes, 5)
        # Removing a large history keeps the disk busy, so the baseline has to come first.
        rate_without = median_rate(cluster)
        peak_without = peak_mib(cluster)
        first = client.done("CONFIG", name="history-time", value=86_400_000)["revision"] + 1
        while (status := client.done("STATUS"))["history_bytes"] < gigabytes * 1e9:
            if "history_cut" in status:
                sys.exit(f"history.py: the history was cut short ({status['history_cut']})")
            set_rate(cluster, FILL_VALUE_BYTES, 5)
        print(f"| {status['history_bytes'] / 1e9:.1f} GB of history | |\n| --- | --- |")
        measure_reads(cluster, client, first)
        rate_with = median_rate(cluster)
        print(f"| peak memory | {peak_mib(cluster):.0f} MiB; {peak_without:.0f} MiB before |")
        print(f"| SET, against no history | {rate_with / rate_without:.2f} |")


if __name__ == "__main__":
    if len(sys.argv) > 2 or not all(word.replace(".", "", 1).isdigit() for word in sys.argv[1:]):
        sys.exit(__doc__)
    main(float(sys.argv[1]) if sys.argv[1:] else 10)
