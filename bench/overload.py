#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Offers a cluster a multiple of its capacity at fixed arrival times, and prints what becomes of the calls.

In the scenario `mixed`, writes of 100 bytes to 440 KiB cross links between the nodes that have a low bandwidth and a
round trip of 200 ms. The scenario `lists` is a storm of large lists. etcd's client sends the calls to raftbus, or to
the etcd in PATH, while a polite client makes small writes. Each row has a new cluster.

For each call, the load generator prints `ok`, `no` (not executed) or `unknown`, and the seconds at which the call was
due and has ended.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import os
import statistics
import subprocess
from collections.abc import Iterator

from measuring import etcd_load, etcd_load_program, markdown, output_of
from harness.cluster import Cluster, eventually  # type: ignore
from harness.slow_link import SlowLink  # type: ignore

CAPACITY = 50  # The links take this many calls per second.
CAPACITY_SECONDS = 4  # The duration of each measurement of the capacity for lists.
# Decoding a list costs more than serving it. So that the cluster is the bottleneck, and not the load generator, its
# nodes share one CPU with a busy process of higher priority.
ON_ONE_CPU = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
VALUE_BYTES = 32 << 10
REQUESTS = {"mixed": ("MIXED", "~"), "lists": ("SCAN", "list/")}
POLITE_REQUEST, POLITE_RATE = ("SET", "polite"), 10
STORES = ("raftbus", "etcd")


@dataclasses.dataclass
class Call:
    outcome: str
    due: float
    ended: float


def port_of(endpoint: str) -> int:
    return int(endpoint.rpartition(":")[2])


def behind_link(endpoint: str) -> str:
    """Returns where a node listens whose peer address belongs to a slow link."""
    return f"{endpoint.rpartition(':')[0]}:{port_of(endpoint) + 5}"


def start_etcd(cluster: Cluster, on_slow_links: bool) -> None:
    """Runs etcd in the places of the cluster's nodes."""
    peers = {number: node.peer.replace("tcp", "http") for number, node in cluster.nodes.items()}
    for number, node in cluster.nodes.items():
        listens = behind_link(peers[number]) if on_slow_links else peers[number]
        node.process = subprocess.Popen(
            [*node.prefix, "etcd", f"--name=n{number}", f"--data-dir={node.data}",
             f"--listen-client-urls=http://{node.etcd}", f"--advertise-client-urls=http://{node.etcd}",
             f"--listen-peer-urls={listens}", f"--initial-advertise-peer-urls={peers[number]}",
             "--initial-cluster=" + ",".join(f"n{other}={url}" for other, url in peers.items())],
            stderr=subprocess.DEVNULL)


def fill_list(endpoint: str) -> None:
    """Writes 10,000 keys of 256 bytes."""
    def write(first: int) -> bool:
        puts = "".join(f"put list/{number} {'v' * 256}\n" for number in range(first, first + 125))
        return subprocess.run(["etcdctl", "--endpoints", endpoint, "txn"], input=f"\n{puts}\n\n", text=True,
                              capture_output=True, check=False).returncode == 0
    for first in range(0, 10_000, 125):
        eventually(lambda: write(first), "the keys of the list are written")


@contextlib.contextmanager
def cluster_for(scenario: str, store: str) -> Iterator[Cluster]:
    with contextlib.closing(Cluster()) as cluster, contextlib.ExitStack() as stack:
        for node in cluster.nodes.values():
            node.options = ["--etcd", node.etcd]
            if scenario == "lists":
                node.prefix = [*ON_ONE_CPU, "nice", "-n", "7"]
            else:
                node.options += ["--peer-bind", behind_link(node.peer), "--election-timeout", "1s-2s"]
                stack.enter_context(SlowLink(port_of(node.peer), port_of(behind_link(node.peer)), delay=0.1,
                                             bytes_per_second=CAPACITY * VALUE_BYTES))
        if store == "etcd":
            start_etcd(cluster, on_slow_links=scenario == "mixed")
        else:
            cluster.start()
            cluster.wait_until_ready()
        if scenario == "lists":
            fill_list(cluster.node(1).etcd)
            busy = subprocess.Popen([*ON_ONE_CPU, "sh", "-c", "while kill -0 $PPID; do :; done"])
            stack.callback(stack.enter_context(busy).kill)
        yield cluster


def percent(outcome: str, calls: list[Call]) -> float:
    return 100 * statistics.mean(call.outcome == outcome for call in calls)


def measure(scenario: str, store: str, load: float, options: argparse.Namespace) -> list[str]:
    with cluster_for(scenario, store) as cluster:
        def offer(rate: float, count: int, timeout_ms: int,
                  request: tuple[str, str] = REQUESTS[scenario]) -> list[Call]:
            command = etcd_load("overload", [node.etcd for node in cluster.nodes.values()], rate=rate)
            lines = output_of(*command, *request, count, timeout_ms).splitlines()
            return [Call(outcome, float(due), float(ended)) for outcome, due, ended in map(str.split, lines)]

        def measure_capacity(count: int) -> float:
            """The CPU limits the lists, so a burst of patient calls measures their capacity."""
            if scenario != "lists":
                return CAPACITY
            burst = offer(1e6, count, 60_000)
            return sum(call.outcome == "ok" for call in burst) / burst[-1].ended

        burst_calls = round(CAPACITY_SECONDS * measure_capacity(30))
        capacity = measure_capacity(burst_calls)
        with concurrent.futures.ThreadPoolExecutor() as beside:
            polite = beside.submit(offer, POLITE_RATE, round(POLITE_RATE * options.seconds), options.timeout_ms,
                                   POLITE_REQUEST)
            calls = offer(load * capacity, round(load * capacity * options.seconds), options.timeout_ms)
        capacity = (capacity + measure_capacity(burst_calls)) / 2  # The speed of a shared machine drifts.
    # The first half is left out, because even a cluster that collapses serves the first calls.
    useful = sum(call.outcome == "ok" and options.seconds / 2 < call.ended <= options.seconds
                 and call.ended - call.due <= options.timeout_ms / 1000 for call in calls)
    return [scenario, store, f"{load:g}", f"{2 * useful / options.seconds / capacity:.2f}",
            f"{percent('no', calls):.0f} %", f"{percent('unknown', calls):.1f} %",
            f"{percent('ok', polite.result()):.0f} %"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scenarios", nargs="+", choices=list(REQUESTS), default=list(REQUESTS))
    parser.add_argument("--stores", nargs="+", choices=STORES, default=STORES)
    parser.add_argument("--loads", nargs="+", type=float, default=[0.5, 1, 3, 10], help="multiples of the capacity")
    parser.add_argument("--seconds", type=float, default=12, help="the duration of each load")
    parser.add_argument("--timeout-ms", type=int, default=3000, help="the timeout of each call")
    options = parser.parse_args()
    etcd_load_program()  # Two threads would otherwise build it at once.
    print(markdown(["Scenario", "Store"], ["Load", "Useful work", "Not executed", "Unknown", "Polite client"], []))
    for scenario, store, load in itertools.product(options.scenarios, options.stores, options.loads):
        print("|", " | ".join(measure(scenario, store, load, options)), "|", flush=True)


if __name__ == "__main__":
    main()
