#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Runs the benchmarks of the manual, and writes their figures into performance.md and the README.

The run needs root, an idle machine, etcd 3.5 and gnuplot in PATH, 50 GB of disk in TMPDIR, and three hours. An
interrupted run continues with the first command that has no result. All results in the directory must come from the
same program.
"""

import argparse
import dataclasses
import functools
import hashlib
import os
import pathlib
import platform
import re
import shutil
import sys
import tempfile
from collections.abc import Callable

import manual_tables as tables
from measuring import PROGRAM, ROOT, etcd_version, output_of

PAGE = ROOT / "docs/reference/performance.md"
README = ROOT / "README.md"


@dataclasses.dataclass(frozen=True)
class Benchmark:
    name: str  # This is also the name of its region in the page.
    commands: tuple[str, ...]
    format_outputs: Callable[..., str] = tables.first_table  # It receives the output of each command.
    plot: str = ""  # The name of the file beside the page that the command draws.


BENCHMARKS = (
    Benchmark("large", ("bench/large_store.py --keys 210000", "bench/large_store.py --keys 700000",
                        "bench/large_store.py --keys 2100000", "bench/large_store.py --keys 700000 --etcd"),
              functools.partial(tables.large_store, ("0.63 GB", "2.1 GB", "6.3 GB", "etcd, 2.1 GB"))),
    Benchmark("small-values", ("bench/large_store.py --keys 200000 --value-bytes 100",
                               "bench/large_store.py --keys 2000000 --value-bytes 100",
                               "bench/large_store.py --keys 2000000 --value-bytes 100 --etcd"),
              functools.partial(tables.large_store, ("200,000 keys", "2 million keys", "etcd, 2 million keys"))),
    Benchmark("native", ("bench/native.py --seconds 10",), plot="throughput.svg"),
    Benchmark("control-plane", ("bench/control_plane.py --seconds 10",)),
    Benchmark("light-load", ("bench/light_load.py --rounds 7",)),
    Benchmark("workloads", ("bench/workloads.py --seconds 10 --rounds 1",), tables.workloads),
    Benchmark("overload", ("bench/overload.py --loads 0.5 1 3 10",), tables.overload),
)


def claim(results: pathlib.Path) -> None:
    """Creates the directory for this program's results, or exits if it has those of another program."""
    digest, record = hashlib.sha256(pathlib.Path(PROGRAM).read_bytes()).hexdigest(), results / "program.sha256"
    if record.exists() and record.read_text() != digest:
        sys.exit(f"{results} has the results of another program. Remove that directory, or pass another one.")
    results.mkdir(parents=True, exist_ok=True)
    record.write_text(digest)


def machine() -> str:
    processors = output_of("lscpu")
    cores = [str(len(os.sched_getaffinity(0))), tables.find(r"^Model name: *(.*)", processors)[1],
             *(f"virtualized by {name}" for name in re.findall(r"Hypervisor vendor: *(.*)", processors))]
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    file_system = output_of("findmnt", "-n", "-o", "FSTYPE", "-T", tempfile.gettempdir()).split()[-1]
    return "\n".join([
        f"- CPU cores: {', '.join(cores)}",
        f"- Memory: {memory / 2**30:.0f} GiB",
        f"- File system: {file_system}",
        f"- System: Linux {platform.release()}, {platform.freedesktop_os_release()['PRETTY_NAME']}",
        f"- Programs: raftbus {output_of(PROGRAM, '--version').split()[1]} in the build type `Release`, "
        f"and etcd {etcd_version().split()[-1]}"])


def saved_output(command: str, saved: pathlib.Path, *further_words: object) -> str:
    """Runs the command, unless that file already has its output."""
    if not saved.exists():
        print(f"running {command}", file=sys.stderr)
        script, *words = command.split()
        saved.write_text(output_of(ROOT / script, *words, *further_words))
    return saved.read_text()


def region_of(benchmark: Benchmark, results: pathlib.Path) -> str:
    plot = ["--plot", results / benchmark.plot] if benchmark.plot else []
    outputs = [saved_output(command, results / f"{benchmark.name}-{number}.txt", *plot)
               for number, command in enumerate(benchmark.commands, 1)]
    label = "Command" if len(outputs) == 1 else "Commands"
    return f"{label}: `{'`, `'.join(benchmark.commands)}`\n\n{benchmark.format_outputs(*outputs)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("results", nargs="?", type=pathlib.Path, default=ROOT / "compare-results/manual",
                        help="the directory for the raw results (default: compare-results/manual)")
    results = parser.parse_args().results.resolve()
    if not os.path.exists(PROGRAM):
        sys.exit(1)  # The module `measuring` has printed the cause.
    claim(results)
    regions = {"machine": machine()}
    regions |= {benchmark.name: region_of(benchmark, results) for benchmark in BENCHMARKS}
    page = tables.with_regions(PAGE.read_text(), regions)
    readme = tables.with_regions(README.read_text(), tables.readme_regions(page))
    PAGE.write_text(page)
    README.write_text(readme)
    for benchmark in BENCHMARKS:
        if benchmark.plot:
            shutil.copy(results / benchmark.plot, PAGE.parent)


if __name__ == "__main__":
    main()
