#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares the native protocol of this build with that of another build.

Each build runs three nodes, and the two clusters take turns under the same `raftbus bench`. Every load has a new
seed, so that it does not read the keys that an earlier load has cached. The script prints a Markdown table of the
medians of all rounds.
"""

import argparse
import contextlib
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.cluster import PROGRAM, Cluster, cpu_seconds  # type: ignore  # noqa: E402

MANY = "--clients 4 --in-flight 64"
RANDOM_VALUES = "--values random --value-bytes 100"
IDLE_CORES = 0.15


class Store:
    """One build's cluster, which holds `keys` keys once it is filled."""

    def __init__(self, cluster: Cluster, keys: int, values: str) -> None:
        self.cluster, self.keys, self.values = cluster, keys, values

    def command(self, words: str) -> list[str]:
        endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        return [PROGRAM, *words.split(), "-e", endpoints, "--key-file", "none", "-t", "60s", "-o", "json"]

    def load_command(self, words: str) -> list[str]:
        """An option in `words` replaces the default for the store's data set."""
        options: dict[str, str] = {}
        for text in f"--prefix key --prepare off --keys {self.keys} {self.values}", words:
            options.update(zip(text.split()[::2], text.split()[1::2], strict=True))
        joined = " ".join(f"{name} {value}" for name, value in options.items())
        return self.command(f"bench --keep --to leader --seed {random.randrange(1, 1 << 30)} {joined}")

    def load(self, words: str) -> dict[str, Any]:
        done = subprocess.run(self.load_command(words), stdout=subprocess.PIPE, check=True)
        return dict(json.loads(done.stdout))

    def rate(self, words: str) -> float:
        return float(self.load(words)["per_second"])

    def fill(self) -> None:
        self.load("--op get --prepare on --count 1")

    def cpu_seconds(self) -> float:
        return float(sum(cpu_seconds(node.process.pid) for node in self.cluster.nodes.values()))

    def wait_until_idle(self) -> None:
        """Waits for the end of the flushes and compactions that a load has caused."""
        used = self.cpu_seconds()
        while True:
            time.sleep(0.4)
            before, used = used, self.cpu_seconds()
            if used - before < 0.4 * IDLE_CORES:
                return

    def evict_page_cache(self) -> None:
        for path in self.cluster.directory.rglob("*.sst"):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


Measurement = Callable[[Store], float]


class Comparison:
    """Runs measurements on the stores of both builds, and prints a row for each."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.programs = PROGRAM, options.other
        self.rounds, self.length = options.rounds, f"--warm-up 500ms --seconds {options.seconds}"
        self.stores: list[Store] = []

    @contextlib.contextmanager
    def serving(self, keys: int, values: str = "", *node_options: str) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            self.stores = []
            for program in self.programs:
                cluster = Cluster(options=node_options)
                for node in cluster.nodes.values():
                    node.program = program
                stack.enter_context(cluster).wait_until_ready()
                self.stores.append(Store(cluster, keys, values))
            yield

    def row(self, label: str, measure: Measurement, rounds: int | None = None) -> None:
        figures: list[list[float]] = [[] for _ in self.stores]
        for _ in range(rounds or self.rounds):
            for store, of_store in zip(self.stores, figures, strict=True):
                of_store.append(measure(store))
                store.wait_until_idle()
        this, other = (statistics.median(of_store) for of_store in figures)
        digits = 0 if this >= 100 else 2
        print(f"| {label} | {this:,.{digits}f} | {other:,.{digits}f} | {this / other:.2f} |", flush=True)

    def rate_row(self, label: str, words: str) -> None:
        self.row(f"{label}, per second", lambda store: store.rate(f"{words} {self.length}"))

    def cpu_of_one_set(self, store: Store) -> float:
        before = store.cpu_seconds()
        answered = int(store.load("--op set --count 2000")["answered"])
        return (store.cpu_seconds() - before) * 1e6 / answered

    def history_ratio(self, store: Store) -> float:
        without = store.rate(f"--op set {MANY} {self.length}")
        store.wait_until_idle()
        subprocess.run(store.command("config set history 1h"), stdout=subprocess.DEVNULL, check=True)
        with_history = store.rate(f"--op set {MANY} {self.length}")
        subprocess.run(store.command("config unset history"), stdout=subprocess.DEVNULL, check=True)
        return with_history / without

    def cold_ratio(self, store: Store) -> float:
        single = f"--op set --prefix single {self.length}"
        alone = store.load(single)["latency_us"]["p50"]
        store.evict_page_cache()
        gets = store.load_command(f"--op get {MANY} --seconds 60")
        with subprocess.Popen(gets, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as reader:
            try:
                return float(store.load(single)["latency_us"]["p50"] / alone)
            finally:
                reader.kill()


def rate_after_fill(warm_up: int, seconds: int) -> Measurement:
    def measure(store: Store) -> float:
        store.fill()
        return store.rate(f"--op get {MANY} --warm-up {warm_up}s --seconds {seconds}")
    return measure


def compare_small(comparison: Comparison) -> None:
    with comparison.serving(100_000):
        for store in comparison.stores:
            store.fill()
        comparison.rate_row("GET on 100,000 keys", f"--op get {MANY}")
        comparison.rate_row("SET on 100,000 keys", f"--op set {MANY}")
        comparison.row("One SET at a time: CPU time of the three nodes, µs", comparison.cpu_of_one_set)
        comparison.row("SET with a history on 100,000 keys, relative to SET without", comparison.history_ratio)


def compare_large_values(comparison: Comparison) -> None:
    """Each size has new clusters, because a flush would start the compaction of an earlier load's keys."""
    with comparison.serving(100_000, "--value-bytes 1024"):
        comparison.rate_row("SET of 1 KiB", f"--op set {MANY}")
    with comparison.serving(4_000, "--value-bytes 16384"):
        comparison.rate_row("SET of 16 KiB, 64 in flight", "--op set --clients 4 --in-flight 16")


def compare_million(comparison: Comparison) -> None:
    with comparison.serving(1_000_000, RANDOM_VALUES):
        comparison.row("GET on a million keys that were just written, per second", rate_after_fill(0, 3), rounds=1)
        comparison.rate_row("SET on a million keys", f"--op set {MANY}")
        comparison.row("SET with a history on a million keys, relative to SET without", comparison.history_ratio)


def compare_ten_million(comparison: Comparison) -> None:
    with comparison.serving(10_000_000, RANDOM_VALUES, "--memory", "512MiB"):
        comparison.row("GET on ten million keys, 5 to 10 s after the fill, per second", rate_after_fill(5, 5), rounds=1)
        for store in comparison.stores:
            store.load(f"--op get {MANY} --count 500000")
        comparison.rate_row("Warm GET on ten million keys", f"--op get {MANY}")
        comparison.row("Latency of one SET beside cold GETs, relative to its latency alone", comparison.cold_ratio)


DATA_SETS = {"small": compare_small, "large-values": compare_large_values, "million": compare_million,
             "ten-million": compare_ten_million}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("other", help="the program of the other build")
    parser.add_argument("--rounds", type=int, default=3, help="how often each build runs each load")
    parser.add_argument("--seconds", type=int, default=2, help="the length of each measurement")
    parser.add_argument("--only", choices=DATA_SETS, action="append", help="measures only this data set")
    options = parser.parse_args()
    print("| work | this build | other build | ratio |\n| --- | ---: | ---: | ---: |")
    for name in options.only or DATA_SETS:
        DATA_SETS[name](Comparison(options))


if __name__ == "__main__":
    main()
