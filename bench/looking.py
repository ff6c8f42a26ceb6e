#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""What looking costs: the processor time of three nodes for each SET, 64 in flight, while they are
scraped or traced, over that of the same nodes alone. Medians of rounds that take turns.

usage: bench/looking.py [ROUNDS]
"""

import os
import pathlib
import signal
import statistics
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/system"))
from cluster import PROGRAM, Cluster  # noqa: E402

REQUESTS = 60_000


def used_ns(cluster):
    return sum(int(file.read_text().split()[0]) for node in cluster.nodes.values()
               for file in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat"))


def cost(cluster, looker):
    with subprocess.Popen(looker, shell=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          start_new_session=True) as looking:
        try:
            before = used_ns(cluster)
            subprocess.run([PROGRAM, "bench", "--to", "leader", "--in-flight", "64", "--keys", "1000",
                            "--count", str(REQUESTS)], check=True, capture_output=True)
            assert looking.poll() is None, f"{looker} has failed"
            return used_ns(cluster) - before
        finally:
            os.killpg(looking.pid, signal.SIGKILL)


def main(rounds):
    cluster = Cluster()
    for node in cluster.nodes.values():
        node.options = ["--http", node.http]
    os.environ.update(RAFTBUS_KEY="none", RAFTBUS_ENDPOINTS=",".join(n.client for n in cluster.nodes.values()))
    pages = " ".join(f"{node.http}/metrics" for node in cluster.nodes.values())
    lookers = {"alone": "sleep 1h", "alone again": "sleep 1h",
               "scraped each second": f"while curl -f {pages}; do sleep 1; done"}
    for words in ("trace --actor election", "trace", "trace --rate 0"):
        lookers[words] = f"'{PROGRAM}' {words} --for 1h"
    with cluster:
        cluster.wait_until_ready()
        costs = [{name: cost(cluster, looker) for name, looker in lookers.items()} for _ in range(rounds)]
    for name in list(lookers)[1:]:
        ratios = [one[name] / one["alone"] for one in costs]
        print(f"| {name} | {statistics.median(ratios):.2f} | {min(ratios):.2f} to {max(ratios):.2f} |")


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 9)
