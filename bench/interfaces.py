#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Times each feature through each interface, on a small and a large input, beside the etcd in PATH and its clients.

bench/methods.md describes the method. The script prints a Markdown table, with the worst row first.
"""

import argparse
import contextlib
import dataclasses
import pathlib
import re
import statistics
import sys
import time
from collections.abc import Iterator

from callers import Caller, Etcdctl, Json, Library, Raftbus, Work
from measuring import BENCH, PROGRAM, ROOT, cpu_seconds, etcd_load, etcd_version, markdown, median_ratio, running
from etcd_takeover.etcd_switch import Members  # type: ignore
from harness.cluster import Cluster  # type: ignore

DRIVERS = BENCH / "drivers"
PROCESS_CALLS_MAX = 3  # A turn of a command line has at most this number of calls.
QUIET_SECONDS = 0.01  # A server is quiet once it uses less than a tenth of a core for this time.


@dataclasses.dataclass(frozen=True)
class Size:
    amount: int
    calls: int  # The number of calls in a turn.


@dataclasses.dataclass(frozen=True)
class Feature:
    name: str
    unit: str
    key: str
    small: Size | None
    large: Size | None


ITEMS = Size(10, 20), Size(50_000, 1)
VALUES = Size(100, 100), Size(1_000_000, 3)
# The reads come first, so that the writes do not enlarge their input.
FEATURES = (
    Feature("scan", "keys", "items/", *ITEMS),
    Feature("export", "keys", "items/", *ITEMS),
    Feature("watch", "past changes", "items/", Size(10, 1), ITEMS[1]),  # etcd begins such a watch every 100 ms.
    Feature("history", "changes of one key", "changed", Size(10, 1), Size(1_000, 1)),
    Feature("backup", "keys", "items/", Size(10, 1), ITEMS[1]),
    Feature("leases", "leases in a list", "-", Size(10, 20), Size(1_000, 3)),
    Feature("get", "bytes", "value", *VALUES),
    Feature("set", "bytes", "written", *VALUES),
    Feature("txn", "writes", "txn/", Size(2, 50), Size(128, 5)),  # etcd accepts 128 by default.
    Feature("lease", "grant, renewal and revocation", "-", Size(1, 10), None),
    Feature("lock", "acquisition and release", "mutex", Size(1, 20), None),
    Feature("delete", "keys", "deleted/", Size(2, 10), Size(5_000, 1)),
    # etcd has no import. Transactions of a running Go client stand for it, which is fair only for a large input.
    Feature("import", "keys", "imported/", None, Size(20_000, 1)),
    # In a call, all waiters join the queue of a fair mutex, and hold it in turn. The figures are for one handover.
    Feature("handover", "waiters", "fair", Size(10, 20), Size(1_000, 1)),
)


@dataclasses.dataclass(frozen=True)
class Server:
    pid: int
    go: Caller  # etcd's Go client also prepares the data.


@dataclasses.dataclass(frozen=True)
class Side:
    """One client, and the server that it calls."""

    name: str
    caller: Caller
    server: Server


@dataclasses.dataclass(frozen=True)
class Interface:
    ours: Side
    theirs: Side
    features: set[str]
    counts_client: bool = True  # It is false if both sides have the same client.


@dataclasses.dataclass(frozen=True)
class Turn:
    """The figures are in microseconds for one call."""

    client: float
    server: float
    time: float


@dataclasses.dataclass(frozen=True)
class Row:
    cpu_ratio: float
    time_ratio: float
    cells: list[str | float]


def settle(server: Server) -> float:
    """Waits for the end of background work, but at most for five seconds. Returns the server's CPU clock."""
    deadline, now = time.monotonic() + 5, cpu_seconds(server.pid)
    while True:
        time.sleep(QUIET_SECONDS)
        before, now = now, cpu_seconds(server.pid)
        if now - before < QUIET_SECONDS / 10 or time.monotonic() > deadline:
            return now


def fill(server: Server, size_name: str) -> dict[str, Work]:
    """Writes what the reads need. Returns the work of each feature that has this size."""
    def revision() -> int:
        return server.go.repeat(Work("revision", "-", 0, 0), 1)

    works = {feature.name: Work(feature.name, feature.key, size.amount, 0)
             for feature in FEATURES if (size := getattr(feature, size_name))}
    server.go.repeat(dataclasses.replace(works["get"], feature="set"), 1)
    server.go.repeat(dataclasses.replace(works["leases"], feature="grant"), works["leases"].amount)
    works["watch"] = dataclasses.replace(works["watch"], revision=revision())
    server.go.repeat(dataclasses.replace(works["watch"], feature="import"), 1)
    works["history"] = dataclasses.replace(works["history"], revision=revision())
    server.go.repeat(dataclasses.replace(works["history"], feature="set", amount=100), works["history"].amount)
    return works


def take_turn(side: Side, work: Work, calls: int) -> Turn:
    if side.caller.starts_processes:
        calls = min(calls, PROCESS_CALLS_MAX)
    if work.feature == "delete":
        for number in range(calls):
            side.server.go.repeat(Work("import", f"{work.key}{number}/", work.amount, 0), 1)
    server = settle(side.server)
    client, began = side.caller.cpu_seconds(), time.monotonic()
    handled = side.caller.repeat(work, calls)
    took, client = time.monotonic() - began, side.caller.cpu_seconds() - client
    server = settle(side.server) - server
    if handled < work.amount:
        raise SystemExit(f"{side.name} has handled only {handled} in {work}.")
    if work.feature == "handover":
        calls *= work.amount
    return Turn(*(1e6 * seconds / calls for seconds in (client, server, took)))


def row_of(label: str, interface: Interface, turns: dict[Side, list[Turn]]) -> Row:
    ours, theirs = turns[interface.ours], turns[interface.theirs]

    def cpu(of: list[Turn]) -> list[float]:
        return [turn.server + turn.client * interface.counts_client for turn in of]

    cpu_ratio = median_ratio(cpu(ours), cpu(theirs))
    time_ratio = median_ratio((turn.time for turn in ours), (turn.time for turn in theirs))
    medians = [statistics.median(getattr(turn, figure) for turn in side) or "–"
               for figure in ("client", "server", "time") for side in (ours, theirs)]
    return Row(cpu_ratio, time_ratio,
               [label, interface.ours.name, interface.theirs.name, cpu_ratio, time_ratio, *medians])


def measure(interfaces: list[Interface], options: argparse.Namespace) -> Iterator[Row]:
    servers = {side.server for interface in interfaces for side in (interface.ours, interface.theirs)}
    for size_name in "small", "large":
        works = {server: fill(server, size_name) for server in servers}
        for feature in FEATURES:
            size = getattr(feature, size_name)
            if not size or not re.search(options.features, feature.name):
                continue
            label = f"{feature.name}: {size.amount:,} {feature.unit}"
            print(label, file=sys.stderr)
            able = [interface for interface in interfaces if feature.name in interface.features]
            turns: dict[Side, list[Turn]] = {side: [] for one in able for side in (one.ours, one.theirs)}
            for side in [*turns] * options.rounds:
                turns[side].append(take_turn(side, works[side.server][feature.name], size.calls))
            yield from (row_of(label, interface, turns) for interface in able)


def start_libraries(stack: contextlib.ExitStack, endpoint: str, options: argparse.Namespace) -> dict[str, Caller]:
    python, module = [sys.executable, DRIVERS / "driver.py"], options.libraries / "js/dist/index.js"
    commands = {"Python, async": [*python, "async", endpoint], "Python, sync": [*python, "sync", endpoint]}
    for name, needed, command, advice in (
            ("JavaScript", module, ["node", DRIVERS / "driver.mjs", module, endpoint],
             "run `npm install && npx tsc` in clients/js"),
            ("C++", options.cpp_driver, [options.cpp_driver], "build the target interfaces_driver")):
        if needed.exists():
            commands[name] = command
        else:
            print(f"{name} is left out, because {needed} does not exist. To include it, {advice}.", file=sys.stderr)
    variables = {"PYTHONPATH": str(options.libraries / "python"), "RAFTBUS_ENDPOINTS": endpoint, "RAFTBUS_KEY": "none"}
    return {name: Library(stack.enter_context(running(*command, **variables))) for name, command in commands.items()}


def start_interfaces(stack: contextlib.ExitStack, options: argparse.Namespace) -> list[Interface]:

    def server_at(address: str, pid: int) -> Server:
        return Server(pid, Library(stack.enter_context(running(*etcd_load("driver", [address])))))

    cluster = stack.enter_context(contextlib.closing(Cluster(1)))
    node = cluster.node(1)
    node.options = ["--etcd", node.etcd]
    cluster.start()
    cluster.wait_until_ready()
    cluster.wait_for_version()
    command_line = Raftbus([PROGRAM, "--endpoints", node.client, "--key-file", "none"], cluster.directory)
    command_line.run("config", "set", "key-versions", "on")
    command_line.run("config", "set", "history", "4GiB")
    raftbus = server_at(node.etcd, node.process.pid)

    members = stack.enter_context(Members(1))
    members.start(["etcd"])
    address = members.all[0].client.removeprefix("http://")
    etcd = server_at(address, members.all[0].process.pid)

    go, command = Side("Go", etcd.go, etcd), Side("command line", command_line, raftbus)
    etcdctl = Side("etcdctl", Etcdctl(["etcdctl", "--endpoints", address], members.directory), etcd)
    common = {feature.name for feature in FEATURES} - {"import", "export", "handover"}
    in_cpp = common - {"backup"} | {"handover"}
    return [Interface(command, etcdctl, common | {"export"}), Interface(command, go, {"import"}),
            Interface(Side("gRPC", raftbus.go, raftbus), go, common, counts_client=False),
            Interface(Side("JSON", Json(node.etcd), raftbus), Side("JSON", Json(address), etcd), common),
            *(Interface(Side(name, library, raftbus), go, in_cpp if name == "C++" else common)
              for name, library in start_libraries(stack, node.client, options).items())]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="the number of turns of each interface for each row")
    parser.add_argument("--features", default="", help="a regular expression that selects features, such as 'scan'")
    parser.add_argument("--order", choices=("cpu", "time"), default="cpu", help="the ratio that orders the rows")
    parser.add_argument("--libraries", type=lambda path: pathlib.Path(path).resolve(), default=ROOT / "clients",
                        help="the folder with the clients python/ and js/")
    parser.add_argument("--cpp-driver", type=lambda path: pathlib.Path(path).resolve(),
                        default=pathlib.Path(PROGRAM).parent / "bench/interfaces_driver",
                        help="the program that is built from drivers/driver.cpp")
    options = parser.parse_args()
    if not any(re.search(options.features, feature.name) for feature in FEATURES):
        parser.error(f"--features matches none of these: {', '.join(feature.name for feature in FEATURES)}")
    with contextlib.ExitStack() as stack:
        rows = list(measure(start_interfaces(stack, options), options))
    rows.sort(key=lambda row: row.cpu_ratio if options.order == "cpu" else row.time_ratio, reverse=True)
    costs = (f"{cost}, {store}, µs" for cost in ("Client CPU", "Server CPU", "Time") for store in ("raftbus", "etcd"))
    figures = ["CPU ratio", "Time ratio", *costs]
    print(etcd_version(),
          markdown(["Work", "Interface", "Beside"], figures, (row.cells for row in rows)), sep="\n\n")


if __name__ == "__main__":
    main()
