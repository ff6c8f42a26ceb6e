#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares the CPU time of a Range with limit 1 at an old revision with that of etcd.

Every key has been written again since that revision. The program etcd must be in PATH.

usage: bench/old_range.py
"""

import os
import pathlib
import random
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/system"))
from cluster import cpu_seconds, eventually, free_ports  # type: ignore  # noqa: E402
from etcd_port import EtcdCluster, JsonClient  # type: ignore  # noqa: E402
from metrics_test import get  # type: ignore  # noqa: E402

KEYS, VALUE_BYTES, RANGES = 6_000, 6_000, 200


def write_all(client: JsonClient) -> int:
    """Writes every key once, in random order, and returns the last revision."""
    order = random.sample(range(KEYS), KEYS)
    for first in range(0, KEYS, 100):
        puts = [{"request_put": {"key": f"k/{n:05}", "value": os.urandom(VALUE_BYTES // 2).hex()}}
                for n in order[first:first + 100]]
        revision = client.done("kv/txn", success=puts)["header"]["revision"]
    return int(revision)


def range_ms(address: str, pid: int) -> float:
    """Returns the server's CPU time for one Range."""
    with JsonClient(address) as client:
        old = write_all(client)
        write_all(client)
        began = cpu_seconds(pid)
        for _ in range(RANGES):
            assert client.done("kv/range", key="k/", range_end="k0", revision=old, limit=1)["count"] == KEYS
        return float(1_000 * (cpu_seconds(pid) - began) / RANGES)


def main() -> None:
    """Prints one row of a table."""
    with EtcdCluster(1, ["--memory", "1GiB"]) as cluster:
        ours = range_ms(cluster.node(1).etcd, cluster.node(1).process.pid)
        port = free_ports(2)
        client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
        command = ["etcd", "--data-dir", str(cluster.directory / "etcd"), "--listen-client-urls", client,
                   "--advertise-client-urls", client, "--listen-peer-urls", peer,
                   "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as etcd:
            try:
                eventually(lambda: get(f"127.0.0.1:{port}", "/health")[0] == 200, "etcd has started")
                theirs = range_ms(f"127.0.0.1:{port}", etcd.pid)
            finally:
                etcd.kill()
    print(f"| CPU time of a Range with limit 1 at an old revision: raftbus; etcd | {ours:.1f} ms; {theirs:.1f} ms |")


if __name__ == "__main__":
    main()
