#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Runs the benchmarks of the manual, and writes their figures into performance.md and the README.

The run needs root, an idle machine, etcd 3.5 in PATH, 50 GB of disk, and two hours. An interrupted run continues with
the first command that has no result. All results in the directory must come from the same program.
"""

import argparse
import dataclasses
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable

import manual_tables as tables
from optimized import PROGRAM, ROOT

PAGE = ROOT / "docs/reference/performance.md"
README = ROOT / "README.md"


@dataclasses.dataclass(frozen=True)
class Benchmark:
    name: str  # This is also the name of its region in the page.
    commands: tuple[str, ...]
    format_outputs: Callable[..., str] = tables.first_table  # It receives the output of each command.


BENCHMARKS = (
    Benchmark("large", ("bench/etcd/large_store.py --keys 210000", "bench/etcd/large_store.py --keys 700000",
                        "bench/etcd/large_store.py --keys 2100000", "bench/etcd/large_store.py --keys 700000 --etcd"),
              tables.large_store),
    Benchmark("native", ("bench/compare.sh --only raftbus,etcd --seconds 10 --trials 3 --overwrites 4",),
              tables.native),
    Benchmark("control-plane", ("bench/compare.sh --control-plane --seconds 10",)),
    Benchmark("light-load", ("bench/turns/light_load.py --rounds 7",)),
    Benchmark("workloads", ("bench/compare.sh --workloads --seconds 10 --rounds 1",), tables.workloads),
    Benchmark("overload", ("bench/overload/run.py --scenarios mixed lists --clients go etcd --loads 0.5 1 3 10",),
              tables.overload),
)


def claim(results: pathlib.Path) -> None:
    """Creates the directory for this program's results, or exits if it has those of another program."""
    digest, record = hashlib.sha256(pathlib.Path(PROGRAM).read_bytes()).hexdigest(), results / "program.sha256"
    if record.exists() and record.read_text() != digest:
        sys.exit(f"{results} has the results of another program. Remove that directory, or pass another one.")
    results.mkdir(parents=True, exist_ok=True)
    record.write_text(digest)


def output_of(command: str, place: pathlib.Path) -> str:
    """Runs the command, unless its output is saved beside `place`. Its further results go into that directory."""
    saved = place.with_suffix(".txt")
    if not saved.exists():
        words = command.split()
        if words[0] == "bench/compare.sh":
            words += ["--out", str(place)]
        print(f"running {command}", file=sys.stderr)
        done = subprocess.run(words, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            sys.exit(f"{done.stdout}'{command}' has failed (above). Correct the cause, and run this script again.")
        saved.write_text(done.stdout)
    return saved.read_text()


def region_of(benchmark: Benchmark, results: pathlib.Path) -> str:
    outputs = [output_of(command, results / f"{benchmark.name}-{number}")
               for number, command in enumerate(benchmark.commands, 1)]
    label = "Command" if len(outputs) == 1 else "Commands"
    return f"{label}: `{'`, `'.join(benchmark.commands)}`\n\n{benchmark.format_outputs(*outputs)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", nargs="?", type=pathlib.Path, default=ROOT / "compare-results/manual",
                        help="the directory for the raw results (default: compare-results/manual)")
    results = parser.parse_args().results.resolve()
    if not os.path.exists(PROGRAM):
        sys.exit(1)  # The module `optimized` has printed the cause.
    claim(results)
    regions = {benchmark.name: region_of(benchmark, results) for benchmark in BENCHMARKS}
    regions["machine"] = tables.machine((results / "native-1/settings.txt").read_text())
    page = tables.with_regions(PAGE.read_text(), regions)
    readme = tables.with_regions(README.read_text(), tables.readme_regions(page))
    PAGE.write_text(page)
    README.write_text(readme)
    shutil.copy(results / "native-1/throughput.svg", PAGE.parent)


if __name__ == "__main__":
    main()
