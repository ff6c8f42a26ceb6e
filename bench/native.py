#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares the native protocol with the etcd in PATH, or with another build of raftbus.

bench/methods.md describes the method. The stores take turns, and each turn has a new cluster. The script prints each
figure on stderr, and then a Markdown table of the medians. It exits with 1 if a request to raftbus has failed.
"""

import argparse
import collections
import concurrent.futures
import json
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import native_probes
import native_table
from measuring import PROGRAM, cpu_seconds, output_of, proc_field
from native_stores import Load, Raftbus, Store, serving

WARM_UP_MS = 1000
IDLE_SECONDS = 20
MANY_KEYS = 1_000_000
MANY_CONNECTIONS, MANY_WATCHES = 10_000, 1_000
LARGE_KEYS, LARGE_BYTES, OVERWRITES = 16_384, 64 << 10, 4
LARGE_LOAD_BYTES = 1_000 * LARGE_BYTES  # Loads of large values overwrite this much, so that the state does not grow.

OPS = ("set", "get")
COMMON_LOADS = {f"{op} {count}": Load(op, count) for op in OPS for count in native_table.IN_FLIGHT}
RAFTBUS_LOADS = {
    **{f"{op} half": Load(op, 1024, at_half_rate=True) for op in OPS},
    **{f"{op} followers": Load(op, 256, to="followers") for op in OPS},
    **{f"{op} spread": Load(op, 256, connections=16) for op in OPS},
    # These come last, because they leave large values at some of the keys.
    "set 1 KiB": Load("set", 256, 1 << 10),
    "set 16 KiB": Load("set", 64, 16 << 10),
    "set 64 KiB": Load("set", 64, 64 << 10),
    "get 64 KiB": Load("get", 64, 64 << 10)}

Figures = Iterator[tuple[str, float]]  # native_table.py knows these names.


def largest_directory(store: Store) -> int:
    """Returns bytes. du may fail on a file that a node has just removed, and still prints the sums."""
    sizes = subprocess.run(["du", "-sB1", *store.directories()], capture_output=True, check=False).stdout
    return max(int(line.split()[0]) for line in sizes.splitlines())


def loads(store: Store, options: argparse.Namespace) -> Figures:
    store.fill(options.keys)
    top_rate = dict.fromkeys(OPS, 0)
    for name, load in (COMMON_LOADS | RAFTBUS_LOADS if isinstance(store, Raftbus) else COMMON_LOADS).items():
        keys = options.keys if load.value_bytes < 16 << 10 else LARGE_LOAD_BYTES // load.value_bytes
        report = store.run(load, keys, top_rate[load.op] // 2 if load.at_half_rate else 0,
                           WARM_UP_MS // options.divisor, round(1000 * options.seconds))
        top_rate[load.op] = max(top_rate[load.op], int(report["per_second"]))
        if report["errors"]:
            print(f"The load '{name}' has these errors: {report['errors']}", file=sys.stderr)
            yield "loads with errors", 1
        yield f"{name}: rate", report["per_second"]
        yield f"{name}: p50", report["latency_us"]["p50"]
        yield f"{name}: p99", report["latency_us"]["p99"]


def idle_and_failover(store: Store, options: argparse.Namespace) -> Figures:
    store.fill(options.keys)
    time.sleep(2)
    before, seconds = cpu_seconds(*store.pids()), IDLE_SECONDS / options.divisor
    time.sleep(seconds)
    yield "idle", (cpu_seconds(*store.pids()) - before) / seconds / len(store.pids())
    for _ in range(options.rounds):
        yield "failover", store.failover_ms(Load("set", 256, to="followers"), options.keys)


def size_and_restart(store: Store, options: argparse.Namespace) -> Figures:
    keys = MANY_KEYS // options.divisor
    store.fill(keys)
    time.sleep(5)
    yield "keys", keys
    yield "memory", 1024 * max(proc_field(pid, "status", "VmRSS") for pid in store.pids())
    yield "disk", largest_directory(store)
    for _ in range(options.rounds):
        yield "restart", store.restart_ms()


def connections(store: Store, options: argparse.Namespace) -> Figures:
    if isinstance(store, Raftbus):
        store.fill(options.keys)
        _, [follower, _] = store.settled_roles()
        yield from native_probes.crowd(follower, MANY_CONNECTIONS // options.divisor, MANY_WATCHES // options.divisor)


def overwrites(store: Store, options: argparse.Namespace) -> Figures:
    """Overwrites large values at random, in four quarters."""
    def written_bytes() -> float:
        return statistics.mean(proc_field(pid, "io", "write_bytes") for pid in store.pids())

    if not isinstance(store, Raftbus):
        return
    keys = LARGE_KEYS // options.divisor
    store.fill(keys, LARGE_BYTES)
    before, peak = written_bytes(), 0
    with concurrent.futures.ThreadPoolExecutor() as beside:
        for quarter in range(1, 5):
            load = beside.submit(output_of, *store.load_command(
                Load("set", 64, LARGE_BYTES), keys, "-t", "120s", "--count", keys * OVERWRITES // 4, "--seed", quarter))
            while not load.done():
                concurrent.futures.wait([load], timeout=0.3)
                peak = max(peak, largest_directory(store))
            yield f"quarter {quarter}", json.loads(load.result())["per_second"] * LARGE_BYTES
    yield "live bytes", keys * LARGE_BYTES
    yield "set bytes", keys * LARGE_BYTES * OVERWRITES
    yield "written bytes", written_bytes() - before
    yield "peak disk", peak


PARTS: dict[str, Callable[[Store, argparse.Namespace], Figures]] = {
    "loads": loads, "failover": idle_and_failover, "size": size_and_restart, "connections": connections,
    "overwrites": overwrites}


def measure(programs: dict[str, str], options: argparse.Namespace) -> dict[str, native_table.Samples]:
    samples: dict[str, native_table.Samples] = {name: collections.defaultdict(list) for name in programs}
    for part in options.parts:
        # The default limit depends on the machine's memory.
        node_options = ["--connections-max", str(MANY_CONNECTIONS)] if part == "connections" else []
        for _ in range(options.rounds if part == "loads" else 1):
            for name, program in programs.items():
                with serving(program, *node_options) as store:
                    for figure, value in PARTS[part](store, options):
                        print(f"{name}, {figure}: {value:g}", file=sys.stderr)
                        samples[name][figure].append(value)
    return samples


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--beside", default="etcd", help="etcd, none, or the path of another raftbus program")
    parser.add_argument("--parts", nargs="+", choices=list(PARTS), default=list(PARTS), help="what to measure")
    parser.add_argument("--rounds", type=int, default=3, help="how often each load, failover and restart is measured")
    parser.add_argument("--seconds", type=float, default=3, help="the length of each load, after its warm-up")
    parser.add_argument("--keys", type=int, default=100_000, help="the number of keys that the loads use")
    parser.add_argument("--divisor", type=int, default=1, help="divides the other sizes and times, for a smoke test")
    parser.add_argument("--plot", type=pathlib.Path, help="the SVG file for a plot of the loads; it needs gnuplot")
    options = parser.parse_args()
    if min(options.rounds, options.seconds, options.keys) <= 0 or not 1 <= options.divisor <= MANY_WATCHES:
        parser.error(f"--rounds, --seconds and --keys must be positive, and --divisor from 1 to {MANY_WATCHES}")
    if options.beside != "none" and not shutil.which(options.beside):
        parser.error(f"there is no program '{options.beside}'; install it, or pass --beside none")
    if options.plot and not (shutil.which("gnuplot") and "loads" in options.parts):
        parser.error("--plot needs gnuplot in PATH, and the part 'loads'")
    return options


def main() -> None:
    options = parse_options()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    if "connections" in options.parts and files_max < MANY_CONNECTIONS // options.divisor + 1000:
        sys.exit(f"The part 'connections' needs more than {files_max} open files. Raise that limit, or pass --parts.")
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    programs = {"raftbus": PROGRAM}
    if options.beside != "none":
        programs["etcd" if options.beside == "etcd" else "other"] = options.beside
    samples = measure(programs, options)
    print(native_table.table(samples))
    if options.plot:
        subprocess.run(["gnuplot"], input=native_table.gnuplot_script(samples, options.plot), text=True, check=True)
    if "loads with errors" in samples["raftbus"]:
        sys.exit("Requests to raftbus have failed; the lines above have their errors.")


if __name__ == "__main__":
    main()
