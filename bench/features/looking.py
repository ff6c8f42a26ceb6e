#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""What looking costs: the processor time of three nodes for each SET, 64 in flight, and their throughput,
while they are scraped, traced or shown, over those of the same nodes alone. Medians of rounds that take turns.

usage: bench/features/looking.py [ROUNDS]
"""

import os
import pathlib
import random
import signal
import socket
import statistics
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.cluster import PROGRAM, Cluster  # noqa: E402

REQUESTS = 150_000


def visit(pause, path, *addresses):
    """Each address in each pause, as Prometheus or a tab does."""
    last, due = [b""] * len(addresses), time.monotonic()
    while True:
        for i, address in enumerate(addresses):
            with socket.create_connection(tuple(address.split(":"))) as port:
                port.sendall(b"GET %s HTTP/1.0\r\nLast-Event-ID: %s\r\n\r\n" % (path.encode(), last[i]))
                body = b"".join(iter(lambda: port.recv(1 << 16), b""))
            assert body.startswith(b"HTTP/1.1 200")
            if (at := body.rfind(b"\nid: ")) > 0:
                last[i] = body[at + 5:body.index(b"\n", at + 1)]
            due += float(pause) / len(addresses)
            time.sleep(max(due - time.monotonic(), 0))


def used_ticks(cluster):
    return sum(int(ticks) for node in cluster.nodes.values()
               for ticks in pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split()[13:15])


def trace(*words):
    return lambda ports: [PROGRAM, "trace", "--for", "1h", *words]


def unrecorded(ports):
    return ["sleep", "1h"]


LOOKERS = {  # given the HTTP ports, the leader's first
    "alone": lambda ports: ["sleep", "1h"],
    "alone again": lambda ports: ["sleep", "1h"],
    "nothing is recorded for replay": unrecorded,
    "scraped each second": lambda ports: [__file__, "visit", "1", "/metrics", *ports],
    "100 tabs at the leader": lambda ports: [__file__, "visit", "0.5", "/events", *ports[:1] * 100],
    "`trace --actor election`": trace("--actor", "election"),
    "`trace`": trace(),
    "`trace --rate 0`": trace("--rate", "0"),
}


def measure(looker):
    """Processor time and throughput. On new nodes, since a page goes on gathering for a minute."""
    cluster = Cluster()
    for node in cluster.nodes.values():
        node.options = ["--http", node.http, *(["--recording-bytes", "0"] if looker is unrecorded else [])]
    os.environ.update(RAFTBUS_KEY="none", RAFTBUS_ENDPOINTS=",".join(n.client for n in cluster.nodes.values()))
    bench = [PROGRAM, "bench", "--keep", "--to", "leader", "--clients", "1", "--in-flight", "64", "--keys", "1000", "--warm-up", "0", "--count"]
    with cluster:
        leader = cluster.wait_until_ready()
        command = looker([cluster.node(i).http for i in (leader, *cluster.others(leader))])
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as looking:
            try:
                subprocess.run([*bench, str(REQUESTS // 5)], check=True, capture_output=True)
                used, began = used_ticks(cluster), time.monotonic()
                subprocess.run([*bench, str(REQUESTS)], check=True, capture_output=True)
                assert looking.poll() is None, f"{command} has failed"
                return used_ticks(cluster) - used, REQUESTS / (time.monotonic() - began)
            finally:
                looking.send_signal(signal.SIGKILL)


def main(rounds="9"):
    results = [{name: measure(LOOKERS[name]) for name in random.sample(list(LOOKERS), len(LOOKERS))}
               for _ in range(int(rounds))]
    print("| Observer | Relative CPU time | Relative throughput |\n| --- | --- | --- |")
    for name in list(LOOKERS)[1:]:
        columns = [[one[name][i] / one["alone"][i] for one in results] for i in (0, 1)]
        print(f"| {name} |", *(f"{statistics.median(c):.2f} ({min(c):.2f} to {max(c):.2f}) |" for c in columns))


if __name__ == "__main__":
    visit(*sys.argv[2:]) if sys.argv[1:2] == ["visit"] else main(*sys.argv[1:])
