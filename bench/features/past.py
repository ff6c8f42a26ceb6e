#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Measures long deletions, undo, the size of backups, and restores from an archive.

The node has an audit log, an archive, a quota on all keys and a history.

usage: bench/features/past.py [KEYS]    (the size of the large deletion; default 10000000)
"""

import contextlib
import os
import pathlib
import random
import subprocess
import sys
import time
from collections.abc import Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.client import Client  # type: ignore  # noqa: E402
from harness.cluster import PROGRAM, Cluster, cpu_seconds  # type: ignore  # noqa: E402

STEPS = 1_000  # The number of writes in one transaction.
PATIENT = {"timeout_ms": 60_000}


@contextlib.contextmanager
def node_with_all_features(memory: str) -> Iterator[tuple[Cluster, Client]]:
    """Starts one node, and yields it with a client."""
    cluster = Cluster(size=1, options=["--memory", memory, "--history", "4GiB"])
    for name in ("audit", "archive"):
        cluster.options += [f"--{name}", str(cluster.directory / name)]
    with cluster:
        cluster.wait_until_ready()
        with cluster.client(1) as client:
            client.done("QUOTA", prefix="", bytes_max=1 << 40)
            yield cluster, client


def command(cluster: Cluster, *words: object) -> list[str]:
    """Returns a command line of the client."""
    return [str(word) for word in (PROGRAM, *words, "-e", cluster.node(1).client, "--key-file", "none", "-t", "60s")]


def fill(client: Client, prefix: str, keys: int, value_bytes: int = 1) -> None:
    """Writes that many keys in order."""
    for first in range(0, keys, STEPS):
        value = os.urandom(value_bytes).hex()[:value_bytes]
        steps = [{"op": "SET", "key": f"{prefix}{first + n:09}", "value": value} for n in range(STEPS)]
        client.done("TXN", then=steps, **PATIENT)


def peak_mib(cluster: Cluster) -> int:
    """Returns the highest resident memory that the node has had."""
    lines = pathlib.Path(f"/proc/{cluster.node(1).process.pid}/status").read_text("utf-8").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) // 1_024


def write_ms(client: Client) -> float:
    """Returns the duration of one SET."""
    began = time.monotonic()
    client.done("SET", key="other", value="v", **PATIENT)
    return 1_000 * (time.monotonic() - began)


def p99(durations: list[float]) -> float:
    """Returns the 99th percentile."""
    return sorted(durations)[len(durations) * 99 // 100]


def measure_deletion_memory(keys: int) -> None:
    """Prints the peak memory before and after one deletion."""
    with node_with_all_features("256MiB") as (cluster, client):
        fill(client, "k/", keys)
        filled = peak_mib(cluster)
        client.ask("DELETE", seconds=70, prefix="k/", **PATIENT)
        while not client.ask("SNAPSHOT", seconds=70, **PATIENT)["ok"]:
            pass
        print(f"| Peak memory with `--memory 256MiB`: writing {keys:,} keys; deleting them "
              f"| {filled} MiB; {peak_mib(cluster)} MiB |")


def measure_passing_writes() -> None:
    """Prints the latency of single writes, alone and beside a deletion."""
    with node_with_all_features("1GiB") as (cluster, client), cluster.client(1) as deleter:
        fill(client, "k/", 1_000_000)
        client.done("SNAPSHOT", **PATIENT)
        alone = [write_ms(client) for _ in range(2_000)]
        deleter.send("DELETE", prefix="k/", **PATIENT)
        beside = [write_ms(client)]
        while not deleter.socket.poll(0):
            beside.append(write_ms(client))
        print(f"| p99 of a SET: alone; while a million keys are deleted "
              f"| {p99(alone):.1f} ms; {p99(beside):.1f} ms |")


def measure_undo() -> None:
    """Prints the node's CPU time for undoing a deletion, relative to writing its keys."""
    with node_with_all_features("1GiB") as (cluster, client):
        pid = cluster.node(1).process.pid
        began = cpu_seconds(pid)
        fill(client, "k/", 100_000, value_bytes=100)
        writing = cpu_seconds(pid) - began
        revision = client.done("DELETE", prefix="k/", **PATIENT)["revision"]
        began = cpu_seconds(pid)
        subprocess.run(command(cluster, "undo", revision), check=True, capture_output=True)
        ratio = (cpu_seconds(pid) - began) / writing
        print(f"| The node's CPU time for `undo` of 100,000 keys, relative to writing them | {ratio:.1f} |")


def measure_backup() -> None:
    """Prints the size of a backup in which each key has three versions."""
    keys, versions, value_bytes = 5_000, 3, 6_000
    with node_with_all_features("1GiB") as (cluster, client):
        for _ in range(versions):
            order = random.sample(range(keys), keys)
            for first in range(0, keys, 100):
                client.done("TXN", then=[{"op": "SET", "key": f"k/{n}", "value": os.urandom(value_bytes)}
                                         for n in order[first:first + 100]])
        backup = cluster.directory / "backup"
        subprocess.run(command(cluster, "backup", backup), check=True, capture_output=True)
        ratio = backup.stat().st_size / (keys * versions * value_bytes)
        print(f"| Backup of 6 kB values, relative to its distinct values | {ratio:.2f} |")


def restore_mib(changes: int) -> int:
    """Returns the peak memory of a restore that takes that many new keys from an archive."""
    with node_with_all_features("1GiB") as (cluster, client), Cluster(size=1) as target:
        backup = cluster.directory / "backup"
        subprocess.run(command(cluster, "backup", backup), check=True, capture_output=True)
        fill(client, "k/", changes, value_bytes=200)
        client.done("SNAPSHOT", **PATIENT)
        target.wait_until_ready()
        words = command(target, "restore", backup, "--archive", cluster.directory / "archive")
        with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as restore:
            _, status, usage = os.wait4(restore.pid, 0)
        if status != 0:
            sys.exit("past.py: the restore has failed")
        return int(usage.ru_maxrss) // 1_024


def main() -> None:
    """Prints the rows of a table."""
    measure_backup()
    measure_passing_writes()
    measure_undo()
    print(f"| Peak memory of `restore --archive`: 100,000 changes; a million "
          f"| {restore_mib(100_000)} MiB; {restore_mib(1_000_000)} MiB |")
    measure_deletion_memory(int(sys.argv[1]) if len(sys.argv) > 1 else 10_000_000)


if __name__ == "__main__":
    main()
