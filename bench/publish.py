#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Runs the benchmarks of the manual, and writes their figures into performance.md and the README.

The run needs root, an idle machine, etcd 3.5 in PATH, and an hour. An interrupted run continues with the first
benchmark that has no result. All results in the directory must come from the same program.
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


@dataclasses.dataclass(frozen=True)
class Benchmark:
    name: str  # This is also the name of its region in the page.
    command: str
    format_output: Callable[[str], str] = tables.first_table


BENCHMARKS = (
    Benchmark("native", "bench/compare.sh --only raftbus,etcd --seconds 1 --trials 3 --overwrites 4",
              tables.native),
    Benchmark("control-plane", "bench/compare.sh --control-plane"),
    Benchmark("workloads", "bench/compare.sh --workloads", tables.workloads),
)


def claim(results: pathlib.Path) -> None:
    """Creates the directory for this program's results, or exits if it has those of another program."""
    digest, record = hashlib.sha256(pathlib.Path(PROGRAM).read_bytes()).hexdigest(), results / "program.sha256"
    if record.exists() and record.read_text() != digest:
        sys.exit(f"{results} has the results of another program. Remove that directory, or pass another one.")
    results.mkdir(parents=True, exist_ok=True)
    record.write_text(digest)


def output_of(benchmark: Benchmark, results: pathlib.Path) -> str:
    saved = results / f"{benchmark.name}.txt"
    if not saved.exists():
        words = benchmark.command.split()
        if words[0] == "bench/compare.sh":
            words += ["--out", str(results / benchmark.name)]
        print(f"running {benchmark.command}", file=sys.stderr)
        done = subprocess.run(words, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            sys.exit(f"'{benchmark.command}' has failed (above). Correct the cause, and run this script again.")
        saved.write_text(done.stdout)
    return saved.read_text()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", nargs="?", type=pathlib.Path, default=ROOT / "compare-results/manual",
                        help="the directory for the raw results (default: compare-results/manual)")
    results = parser.parse_args().results.resolve()
    if not os.path.exists(PROGRAM):
        sys.exit(1)  # The module `optimized` has printed the cause.
    claim(results)
    regions = {benchmark.name: f"Command: `{benchmark.command}`\n\n"
                               + benchmark.format_output(output_of(benchmark, results)) for benchmark in BENCHMARKS}
    regions["machine"] = tables.machine((results / "native/settings.txt").read_text())
    page = tables.with_regions(PAGE.read_text(), regions)
    readme = tables.with_regions((ROOT / "README.md").read_text(), tables.readme_regions(page))
    PAGE.write_text(page)
    (ROOT / "README.md").write_text(readme)
    shutil.copy(results / "native/throughput.svg", PAGE.parent)


if __name__ == "__main__":
    main()
