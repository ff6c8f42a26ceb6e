#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Measures what a request costs on three lightly loaded members, beside the etcd in PATH.

bench/methods.md describes the method. The script prints a Markdown table of the medians of all rounds.
"""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import re
import statistics
import time
from collections.abc import Iterator
from typing import Any, Protocol

from measuring import (PROGRAM, Driver, cpu_seconds, etcd_load, etcd_version, markdown, median_ratio, members_with_tls,
                       output_of, running)
from harness.cluster import Cluster  # type: ignore

WARM_UP_SECONDS = 0.1  # Each turn begins with its load for this time, which is not measured.
LEADER, FOLLOWER = 0, 1  # These are distances from the leader in the list of members.


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    work: str = ""  # It names a load of etcd_load/driver_paced.go, or is empty for an idle cluster.
    target: int = LEADER
    rate: int = 0  # Requests per second. With 0, each request follows the reply to the previous one.
    native: bool = False


# The idle second comes first, before any load can leave background work.
LOADS = (
    Load("An idle second"),
    Load("Get at the leader, 200 a second", "paced-get", LEADER, 200),
    Load("Get at a follower, 200 a second", "paced-get", FOLLOWER, 200),
    Load("Put at the leader, 200 a second", "paced-put", LEADER, 200),
    Load("Put at a follower, 200 a second", "paced-put", FOLLOWER, 200),
    Load("Guarded updates at all members, 500 a second", "paced-update", LEADER, 500),
    Load("Puts, one after the other", "paced-put"),
    Load("Renewals of different leases, one after the other", "paced-renew"),
    Load("Native GET at a follower, 200 a second", "GET", FOLLOWER, 200, native=True),
)


class Store(Protocol):
    pids: list[int]
    peers: list[str]  # The URLs of the ports for peers.

    def leader(self) -> int:
        """Returns the leader's place in the list of members."""

    def send(self, load: Load, member: int, seconds: float) -> tuple[float, float]:
        """Returns the number of requests, and their median latency in seconds."""


class EtcdApi:
    def __init__(self, members: Any, driver: Driver) -> None:
        self.pids = [member.process.pid for member in members.all]
        self.peers = [member.peer for member in members.all]
        self._driver = driver

    def leader(self) -> int:
        return int(self._driver.ask("leader"))

    def send(self, load: Load, member: int, seconds: float) -> tuple[float, float]:
        return self._driver.ask(load.work, member, load.rate, seconds), self._driver.ask("median")


class Native:
    def __init__(self, cluster: Any, clients: list[Any]) -> None:
        self.pids = [node.process.pid for node in cluster.nodes.values()]
        self.peers = [node.peer for node in cluster.nodes.values()]
        self._cluster, self._clients = cluster, clients

    def leader(self) -> int:
        return int(self._cluster.wait_for_leader()) - 1

    def send(self, load: Load, member: int, seconds: float) -> tuple[float, float]:
        latencies, began = [], time.monotonic()
        for number in range(max(round(load.rate * seconds), 1)):
            time.sleep(max(began + number / load.rate - time.monotonic(), 0))
            sent = time.monotonic()
            self._clients[member].done(load.work, key="key")
            latencies.append(time.monotonic() - sent)
        return len(latencies), statistics.median(latencies)


@contextlib.contextmanager
def serving_etcd_api(command: list[str]) -> Iterator[Store]:
    with members_with_tls(command) as (members, access), running(*etcd_load("driver", **access)) as driver:
        yield EtcdApi(members, driver)


@contextlib.contextmanager
def serving_natively(program: str) -> Iterator[Store]:
    with contextlib.closing(Cluster()) as cluster, contextlib.ExitStack() as stack:
        for node in cluster.nodes.values():
            node.program = program
        cluster.start()
        cluster.wait_until_ready()
        clients = [stack.enter_context(client) for _, client in cluster.clients()]
        clients[0].done("SET", key="key", value=os.urandom(256))
        yield Native(cluster, clients)


def wake_ups(store: Store) -> dict[pathlib.Path, int]:
    """Returns how often each thread has gone to sleep."""
    counts = {}
    for status in (path for pid in store.pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/status")):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has ended.
            counts[status] = int(status.read_text().partition("\nvoluntary_ctxt_switches:")[2].split()[0])
    return counts


def peer_messages(store: Store) -> int:
    """Returns the number of TCP segments with data that the members have sent on their open connections."""
    ports = [url.rpartition(":")[2] for url in store.peers]
    either_end = " or ".join(f"sport = :{port} or dport = :{port}" for port in ports)
    sockets = output_of("ss", "--tcp", "--info", "--numeric", either_end)
    return sum(map(int, re.findall(r"data_segs_out:(\d+)", sockets)))


@dataclasses.dataclass(frozen=True)
class Turn:
    """The figures are sums over the three servers, for one request or for one idle second."""

    rate: float
    cpu_us: float
    latency_us: float
    wake_ups: float
    messages: float


def take_turn(store: Store, load: Load, seconds: float) -> Turn:
    def send(length: float) -> tuple[float, float]:
        if load.work:
            return store.send(load, (leader + load.target) % len(store.pids), length)
        time.sleep(length)
        return length, 0

    leader = store.leader()
    send(WARM_UP_SECONDS)
    messages, sleeps = peer_messages(store), wake_ups(store)
    began, cpu = time.monotonic(), cpu_seconds(*store.pids)
    count, latency = send(seconds)
    cpu, took = cpu_seconds(*store.pids) - cpu, time.monotonic() - began
    woken = sum(number - sleeps.get(thread, 0) for thread, number in wake_ups(store).items())
    messages = peer_messages(store) - messages
    if store.leader() != leader:
        raise SystemExit(f"The leader has changed during '{load.name}'. Repeat the run on an idle machine.")
    return Turn(count / took, 1e6 * cpu / count, 1e6 * latency, woken / count, messages / count)


def rows_for(load: Load, stores: dict[str, Store], options: argparse.Namespace) -> Iterator[list[str | float | None]]:
    """The last store is the reference for the ratios."""
    seconds = options.seconds if load.work else max(options.seconds, 1)
    rounds = [{name: take_turn(store, load, seconds) for name, store in stores.items()} for _ in range(options.rounds)]
    reference = [*stores][-1]

    def figures(name: str, figure: str) -> list[float]:
        return [getattr(turns[name], figure) for turns in rounds]

    for name in stores:
        median = {field.name: statistics.median(figures(name, field.name)) for field in dataclasses.fields(Turn)}
        cpu_ratio, latency_ratio = (median_ratio(figures(name, figure), figures(reference, figure))
                                    if name != reference and median[figure] else None
                                    for figure in ("cpu_us", "latency_us"))
        yield [load.name, name, median["rate"] if load.work else None, median["cpu_us"], cpu_ratio,
               median["latency_us"] or None, latency_ratio, median["wake_ups"], median["messages"]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--other", help="a second raftbus program to measure, such as the previous release")
    parser.add_argument("--rounds", type=int, default=7, help="the number of turns of each store for each load")
    parser.add_argument("--seconds", type=float, default=0.5, help="the length of a turn")
    parser.add_argument("--loads", default="", help="a regular expression that selects loads, such as 'Get|idle'")
    options = parser.parse_args()
    loads = [load for load in LOADS if re.search(options.loads, load.name)]
    if not loads:
        parser.error(f"--loads matches none of these: {'; '.join(load.name for load in LOADS)}")
    os.environ.setdefault("RAFTBUS_MEMORY", "4GiB")
    programs = {"raftbus": PROGRAM, **({"other": options.other} if options.other else {})}
    commands = {**{name: [program, "etcd"] for name, program in programs.items()}, "etcd": ["etcd"]}
    rows = []
    for native in sorted({load.native for load in loads}):
        servers = ({name: serving_natively(program) for name, program in programs.items()} if native else
                   {name: serving_etcd_api(command) for name, command in commands.items()})
        with contextlib.ExitStack() as stack:
            stores = {name: stack.enter_context(server) for name, server in servers.items()}
            rows += [row for load in loads if load.native == native for row in rows_for(load, stores, options)]
    figures = "Requests a second", "CPU time, µs", "Ratio", "Median latency, µs", "Ratio", "Wake-ups", "Peer messages"
    print(etcd_version(), markdown(["Load", "Store"], figures, rows), sep="\n\n")


if __name__ == "__main__":
    main()
