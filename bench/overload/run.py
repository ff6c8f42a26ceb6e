#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Offers a cluster a multiple of its capacity at fixed arrival times, and prints what becomes of the calls.

The scenarios are a machine that sleeps in its commands or in its queries, a disk with a low bandwidth, a storm of large
lists, and links between the nodes with a low bandwidth and a round trip of 200 ms. The values on those links have one
size in `link`, and from 100 bytes to 440 KiB in `mixed`. Each row has a new cluster. The load `inf` is one burst, whose
work takes three quarters of the timeout. One node serves the queries.

The client `go` is etcd's, and `etcd` is the same client against the etcd in PATH. A Go program ignores the library that
slows the disk, so etcd takes no part in that scenario. Beside these two clients, a polite one makes small writes.

A load generator takes OP VALUE RATE CALLS TIMEOUT_MS. For each call it prints `ok`, `no` (not executed) or `unknown`,
and the seconds at which the call was due and has ended.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import math
import os
import pathlib
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402
from harness.cluster import Cluster, eventually  # type: ignore  # noqa: E402
from harness.go_build import build_go  # type: ignore  # noqa: E402
from harness.slow_link import SlowLink  # type: ignore  # noqa: E402
from user_machine.machines import with_machine  # type: ignore  # noqa: E402

HERE = pathlib.Path(__file__).resolve().parent
CAPACITY = 50  # The machine, the disk and the links take this many calls per second.
CAPACITY_SECONDS = 4  # The duration of each measurement of the capacity for lists.
# Decoding a list costs more than serving it. So that the cluster is the bottleneck, and not the load generator, its
# nodes share one CPU with a busy process of higher priority.
ON_ONE_CPU = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
VALUE_BYTES = 32 << 10
REQUESTS = {"machine": ("APPLY", f"sleep {1000 // CAPACITY}"), "disk": ("SET", "~" * VALUE_BYTES),
            "lists": ("SCAN", "list/"), "queries": ("QUERY", f"sleep {1000 // CAPACITY}"),
            "link": ("SET", "~" * VALUE_BYTES), "mixed": ("MIXED", "~")}
POLITE_REQUEST, POLITE_RATE = ("SET", "polite"), 10
PATIENT = {"timeout_ms": 300_000, "seconds": 301}
ON_SLOW_LINKS = ("link", "mixed")
CLIENTS = {"machine": ("embedded", "cpp", "python", "js"), "disk": ("cpp", "python", "js", "go"),
           "lists": ("cpp", "python", "js", "go", "etcd"), "queries": ("embedded", "cpp", "python", "js"),
           "link": ("go", "etcd"), "mixed": ("go", "etcd")}
HEADER = ("| Scenario | Client | Load | Useful work | Not executed | Unknown | Median refusal, ms | Polite client "
          "| Slowest probe, ms | Probe after a timeout, ms | Lease | Elections | Memory, MiB |\n" + "| --- " * 13 + "|")


@dataclasses.dataclass
class Call:
    outcome: str
    due: float
    ended: float


class Probe(threading.Thread):
    """Times the renewals of a lease of three seconds, and linearizable reads, each on a connection of its own."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self._cluster = cluster
        self._until = float("inf")
        self._times: list[tuple[float, float]] = []  # The start and the duration of each.
        self._lease_lost = False
        self._elections = 0

    def run(self) -> None:
        with self._cluster.client(1) as client, concurrent.futures.ThreadPoolExecutor() as beside:
            lease, term = client.done("LEASE", ttl_ms=3000, **PATIENT)["lease"], client.done("STATUS")["term"]
            reads = beside.submit(self._repeat, "GET", key="probe")
            self._repeat("RENEW", lease=lease)
            reads.result()
            self._elections = client.done("STATUS")["term"] - term
        if self._elections:
            print(self._cluster.log_tails(), file=sys.stderr)  # The logs show whether a node has stalled.

    def _repeat(self, op: str, **fields: object) -> None:
        """As in a client library, a renewal does not wait for the program's reads."""
        began = 0.0
        with self._cluster.client(1) as client:
            while began < self._until:
                time.sleep(0.2)
                began = time.monotonic()
                if client.ask(op, **fields, **PATIENT).get("error") == "LEASE_EXPIRED":
                    self._lease_lost = True
                self._times.append((began, time.monotonic() - began))

    def finish(self, until: float) -> list[str]:
        """Probes until that time, and returns the probe's four cells."""
        self._until = until
        self.join(timeout=max(until - time.monotonic(), 0) + 5)
        if self.is_alive():
            return ["over 5000", "over 5000", "no reply", "-"]
        later = next(took for began, took in self._times if began + took >= self._until)
        return [f"{1000 * max(took for _, took in self._times):.0f}", f"{1000 * later:.0f}",
                "lost" if self._lease_lost else "kept", str(self._elections)]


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
def cluster_for(scenario: str, client: str, programs: pathlib.Path) -> Iterator[Cluster]:
    size = 1 if client == "embedded" or scenario == "queries" else 3
    has_machine = scenario in ("machine", "queries")
    with contextlib.closing(Cluster(size=size)) as cluster, contextlib.ExitStack() as stack:
        if has_machine:
            with_machine(cluster)
        for node in cluster.nodes.values():
            node.options = [] if has_machine else ["--etcd", node.etcd]
            if scenario == "lists":
                node.prefix = [*ON_ONE_CPU, "nice", "-n", "7"]
            if scenario == "disk":
                node.environment = {"LD_PRELOAD": str(programs / "liboverload_disk.so"),
                                    "SLOW_DISK_BYTES": str(CAPACITY * VALUE_BYTES)}
            if scenario in ON_SLOW_LINKS:
                node.options += ["--peer-bind", behind_link(node.peer), "--election-timeout", "1s-2s"]
                stack.enter_context(SlowLink(port_of(node.peer), port_of(behind_link(node.peer)), delay=0.1,
                                             bytes_per_second=CAPACITY * VALUE_BYTES))
        if client == "etcd":
            start_etcd(cluster, scenario in ON_SLOW_LINKS)
        elif client != "embedded":
            cluster.start()
            cluster.wait_until_ready()
        if scenario == "lists":
            fill_list(cluster.node(1).etcd)
            busy = subprocess.Popen([*ON_ONE_CPU, "sh", "-c", "while kill -0 $PPID; do :; done"])
            stack.callback(stack.enter_context(busy).kill)
        yield cluster


def generator(client: str, cluster: Cluster, options: argparse.Namespace) -> list[object]:
    if client in ("go", "etcd"):
        return [build_go("overload", [HERE / "etcd_load.go"]), ",".join(node.etcd for node in cluster.nodes.values())]
    if client == "embedded":
        node = cluster.node(1)
        return [options.programs / "overload_embedded", node.data, cluster.peers, node.client]
    if client == "js":
        return ["node", HERE / "client_load.mjs", options.libraries / "js/dist/index.js"]
    return [options.programs / "overload_client"] if client == "cpp" else [sys.executable, HERE / "client_load.py"]


def peak_memory(pid: int) -> int:
    """Returns MiB."""
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) >> 10


def measure(scenario: str, client: str, load: float, options: argparse.Namespace) -> list[str]:
    with cluster_for(scenario, client, options.programs) as cluster, contextlib.ExitStack() as stack:
        command = generator(client, cluster, options)
        environment = {**os.environ, "PYTHONPATH": str(options.libraries / "python"), "RAFTBUS_KEY": "none",
                       "RAFTBUS_ENDPOINTS": ",".join(node.client for node in cluster.nodes.values())}

        def offer(rate: float, count: int, timeout_ms: int,
                  request: tuple[str, str] = REQUESTS[scenario]) -> list[Call]:
            process = stack.enter_context(subprocess.Popen(
                [str(word) for word in (*command, *request, rate, count, timeout_ms)], env=environment, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
            stack.callback(process.kill)
            if client == "embedded":
                cluster.node(1).process = process
            lines = [line.split() for line in itertools.islice(process.stdout or (), count)]
            if len(lines) < count:
                raise SystemExit(f"The load generator {command[0]} has failed. Run it alone to see the cause.")
            return [Call(outcome, float(due), float(ended)) for outcome, due, ended in lines]

        def measure_capacity(count: int) -> float:
            """The CPU limits the lists, so a burst of patient calls measures their capacity."""
            if scenario != "lists":
                return CAPACITY
            burst = offer(1e6, count, 60_000)
            return sum(call.outcome == "ok" for call in burst) / burst[-1].ended

        burst_calls = round(CAPACITY_SECONDS * measure_capacity(30))
        capacity = measure_capacity(burst_calls)
        probe = Probe(cluster)
        if client != "etcd":
            probe.start()
        seconds = 0.75 * options.timeout_ms / 1000 if math.isinf(load) else options.seconds
        count = round((1 if math.isinf(load) else load) * capacity * seconds)
        with concurrent.futures.ThreadPoolExecutor() as beside:
            polite = beside.submit(offer, POLITE_RATE, round(POLITE_RATE * seconds), options.timeout_ms,
                                   POLITE_REQUEST) if client in ("go", "etcd") else None
            calls = offer(min(load * capacity, 1e6), count, options.timeout_ms)
            load_end = time.monotonic() - calls[-1].ended + seconds
        served = f"{100 * statistics.mean(call.outcome == 'ok' for call in polite.result()):.0f} %" if polite else "-"
        health = ["-"] * 4 if client == "etcd" else probe.finish(load_end + options.timeout_ms / 1000)
        memory = max(peak_memory(node.process.pid) for node in cluster.nodes.values())
        capacity = (capacity + measure_capacity(burst_calls)) / 2  # The speed of a shared machine drifts.
    # The first half is left out, because even a cluster that collapses serves the first calls.
    useful = sum(call.outcome == "ok" and seconds / 2 < call.ended <= seconds
                 and call.ended - call.due <= options.timeout_ms / 1000 for call in calls)
    refusals = [call.ended - call.due for call in calls if call.outcome == "no"]
    unknown = sum(call.outcome == "unknown" for call in calls)
    return [scenario, client, "burst" if math.isinf(load) else f"{load:g}", f"{2 * useful / seconds / capacity:.2f}",
            f"{100 * len(refusals) / len(calls):.0f} %", f"{100 * unknown / len(calls):.1f} %",
            f"{1000 * statistics.median(refusals):.0f}" if refusals else "-", served, *health, str(memory)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scenarios", nargs="+", choices=list(CLIENTS), default=list(CLIENTS))
    parser.add_argument("--clients", nargs="+", choices=["embedded", *CLIENTS["lists"]])
    parser.add_argument("--loads", nargs="+", type=float, default=[math.inf, 0.5, 1, 3, 10],
                        help="multiples of the capacity")
    parser.add_argument("--seconds", type=float, default=12, help="the duration of each load")
    parser.add_argument("--timeout-ms", type=int, default=3000, help="the timeout of each call")
    parser.add_argument("--programs", type=pathlib.Path, default=pathlib.Path(optimized.PROGRAM).parent / "bench",
                        help="the folder with the targets overload_*")
    parser.add_argument("--libraries", type=pathlib.Path, default=optimized.ROOT / "clients",
                        help="the folder with the Python and JavaScript clients, perhaps of another release")
    options = parser.parse_args()
    options.programs, options.libraries = options.programs.resolve(), options.libraries.resolve()
    print(HEADER)
    for scenario in options.scenarios:
        for client, load in itertools.product(CLIENTS[scenario], options.loads):
            if not options.clients or client in options.clients:
                print("|", " | ".join(measure(scenario, client, load, options)), "|", flush=True)


if __name__ == "__main__":
    main()
