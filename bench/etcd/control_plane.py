#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares `raftbus etcd` with etcd under the traffic of a Kubernetes control plane.

`bench/compare.sh --control-plane` builds the programs and calls this script. Both stores run three members with the
same flags, and with TLS for clients and peers. The load generator shares the machine, so the main figure is the CPU
time of the three servers per update. The script prints a Markdown table of the medians of all rounds.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from k8s.api_server import MAPS, ApiServer  # type: ignore  # noqa: E402
from etcd_takeover.etcd_switch import RAFTBUS, Members, run_tool  # type: ignore  # noqa: E402

STORES = {"raftbus": RAFTBUS, "etcd": ["etcd", "--quota-backend-bytes", str(8 << 30)]}
API_OBJECTS = 20_000
API_WRITERS = 16


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    objects: int
    value_bytes: int
    writers: int
    rate: int = 0  # Updates per second. With 0, each writer sends its next update at once.


LOADS = (Load("leases", 100_000, 500, 256), Load("pods", 30_000, 6_000, 64), Load("steady", 30_000, 2_000, 64, 500))

# The keys are the labels of the table's rows.
Figures = dict[str, float]


@contextlib.contextmanager
def serving(command: list[str]) -> Iterator[tuple[Members, pathlib.Path, pathlib.Path]]:
    """Yields three members, and the certificate and key that they and their clients share."""
    with Members(3, "https") as members:
        certificate, key = members.use_one_certificate()
        members.start(command)
        yield members, certificate, key


def cpu_seconds(tasks: list[pathlib.Path]) -> dict[pathlib.Path, float]:
    """Returns the user and system time of those processes or threads that still exist."""
    seconds = {}
    for task in tasks:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            fields = (task / "stat").read_text().rpartition(")")[2].split()
            seconds[task] = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return seconds


def measure_load(command: list[str], load: Load, options: argparse.Namespace) -> Figures:
    with serving(command) as (members, certificate, key):
        words = [options.generator, "-endpoints", ",".join(member.client for member in members.all),
                 "-certificate", certificate, "-key", key, "-objects", load.objects // options.divisor,
                 "-value-bytes", load.value_bytes, "-writers", load.writers, "-rate", load.rate,
                 "-duration", f"{options.seconds}s"]
        processes = [pathlib.Path(f"/proc/{member.process.pid}") for member in members.all]
        with subprocess.Popen([*map(str, words)], stdout=subprocess.PIPE, text=True) as generator:
            assert generator.stdout
            generator.stdout.readline()
            threads = [thread for process in processes for thread in process.glob("task/*")]
            before = cpu_seconds(processes + threads)
            report = generator.stdout.readline()
            used = {task: seconds - before[task] for task, seconds in cpu_seconds(list(before)).items()}
        if generator.returncode:
            raise SystemExit(f"The load '{load.name}' has failed on {command[0]}; the line above has the cause.")
    result = json.loads(report)
    updates = result["updates"]
    all_servers = sum(used[process] for process in processes)
    busiest_thread = max(used.get(thread, 0) for thread in threads)
    return {f"{load.name}: CPU time of the three servers per update, µs": all_servers * 1e6 / updates,
            f"{load.name}: CPU time of the busiest thread per update, µs": busiest_thread * 1e6 / updates,
            f"{load.name}: updates per second": updates / options.seconds,
            f"{load.name}: p99 of an update, ms": result["p99_seconds"] * 1e3}


def create_objects(api: ApiServer, numbers: range) -> None:
    with contextlib.closing(api.connect()) as connection:
        for number in numbers:
            body = {"metadata": {"name": f"map-{number}"}, "data": {"text": os.urandom(1_000).hex()}}
            connection.request("POST", MAPS, json.dumps(body), api.headers)
            response = connection.getresponse()
            text = response.read()
            if response.status != 201:
                raise SystemExit(f"kube-apiserver has refused an object: {text!r}")


def measure_api_server(command: list[str], options: argparse.Namespace) -> list[Figures]:
    """Restarts kube-apiserver once for each round, and waits until it serves a list from its cache."""
    count = API_OBJECTS // options.divisor
    cached_list = f"{MAPS}?resourceVersion=0&fieldSelector=metadata.name=map-0"
    with serving(command) as (members, certificate, key):
        api, urls = ApiServer(members.directory), [member.client for member in members.all]
        flags = {"etcd-cafile": certificate, "etcd-certfile": certificate, "etcd-keyfile": key}
        with api.serving(urls, flags), concurrent.futures.ThreadPoolExecutor(API_WRITERS) as pool:
            list(pool.map(lambda first: create_objects(api, range(first, count, API_WRITERS)), range(API_WRITERS)))
        rounds = []
        for _ in range(options.rounds):
            began = time.monotonic()
            with api.serving(urls, flags):
                while api.call("GET", cached_list)[0] != 200:
                    time.sleep(0.05)
                rounds.append({f"kube-apiserver is ready on {count:,} objects, s": time.monotonic() - began})
    return rounds


def format_table(measured: dict[str, list[Figures]]) -> str:
    lines = ["| work | raftbus | etcd | ratio |", "| --- | ---: | ---: | ---: |"]
    for label in dict.fromkeys(label for figures in measured["raftbus"] for label in figures):
        ours, theirs = (statistics.median(figures[label] for figures in measured[store] if label in figures)
                        for store in STORES)
        lines.append(f"| {label} | {ours:,.1f} | {theirs:,.1f} | {ours / theirs:.2f} |")
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("generator", help="the program that is built from etcd/control_plane_load.go")
    parser.add_argument("--rounds", type=int, default=3, help="how often each store runs each load")
    parser.add_argument("--seconds", type=int, default=5, help="the length of each measurement")
    parser.add_argument("--divisor", type=int, default=1, help="divides the number of objects, for a smoke test")
    options = parser.parse_args()
    os.environ.setdefault("RAFTBUS_MEMORY", "4GiB")
    measured: dict[str, list[Figures]] = {store: [] for store in STORES}
    for load in LOADS:
        for number in range(1, options.rounds + 1):
            for store, command in STORES.items():
                measured[store].append(measure_load(command, load, options))
                print(f"round {number}, {store}: {measured[store][-1]}", file=sys.stderr)
    if "RAFTBUS_KUBE_BIN" in os.environ:
        for store, command in STORES.items():
            measured[store] += measure_api_server(command, options)
    print(run_tool("etcd", "--version").splitlines()[0], format_table(measured), sep="\n\n")


if __name__ == "__main__":
    main()
