# SPDX-License-Identifier: MPL-2.0
"""The harness of the benchmarks: the program, the load generator for etcd's API, drivers, counters and tables.

The clusters are those of the system tests. Import this module before theirs: it puts them on the path, and selects the
fully optimized program instead of their default.

A driver is a process that stays connected to one store. It reads a line with a kind of work and its arguments, does
that work, and prints a line with one number. A failed call ends the driver.
"""

import contextlib
import functools
import os
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

BENCH = pathlib.Path(__file__).resolve().parent
ROOT = BENCH.parent
PROGRAM = os.environ["RAFTBUS_BIN"] = os.environ.get("RAFTBUS_BIN") or str(ROOT / "build/release/raftbus")

if not os.path.exists(PROGRAM):
    print(f"There is no program at {PROGRAM}. Set RAFTBUS_BIN, or build the program:\n"
          "  cmake --preset release && cmake --build --preset release --target raftbus", file=sys.stderr)
sys.path.insert(0, str(ROOT / "tests/system"))
from etcd_takeover.etcd_switch import Members  # type: ignore  # noqa: E402
from harness.go_build import build_go  # type: ignore  # noqa: E402


def output_of(*command: object) -> str:
    """Exits if the command fails."""
    words = [*map(str, command)]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise SystemExit(f"{done.stdout}'{' '.join(words)}' has failed; the lines above have the cause.")
    return done.stdout


def etcd_version() -> str:
    return output_of("etcd", "--version").splitlines()[0]


@functools.cache
def etcd_load_program() -> str:
    return str(build_go("etcd_load", sorted(BENCH.glob("etcd_load/*.go")), optimize=True))


def etcd_load(mode: str, endpoints: Iterable[str] = (), **options: object) -> list[str]:
    """Returns a command of the load generator for etcd's API. The first call builds that program."""
    flags = [f"-{name.replace('_', '-')}={value}" for name, value in options.items()]
    return [etcd_load_program(), mode, f"-endpoints={','.join(endpoints)}", *flags]


@contextlib.contextmanager
def members_with_tls(command: list[str]) -> Iterator[tuple[Any, dict[str, Any]]]:
    """Yields three running members, and the arguments with which etcd_load() reaches them."""
    with Members(3, "https") as members:
        certificate, key = members.use_one_certificate()
        members.start(command)
        yield members, {"endpoints": [member.client for member in members.all], "certificate": certificate, "key": key}


class Driver:
    def __init__(self, process: "subprocess.Popen[str]") -> None:
        self.process = process

    def ask(self, *words: object) -> float:
        assert self.process.stdin and self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        if answer := self.process.stdout.readline():
            return float(answer)
        raise SystemExit(f"{self.process.args!r} has failed at {words}; the lines above have the cause.")


@contextlib.contextmanager
def running(*command: object, **variables: str) -> Iterator[Driver]:
    with subprocess.Popen([*map(str, command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env=os.environ | variables) as process:
        try:
            yield Driver(process)
        finally:
            process.kill()


def proc_field(pid: int, file: str, name: str) -> int:
    """Returns a number from a file of the process in /proc. The file `status` counts memory in KiB."""
    words = pathlib.Path(f"/proc/{pid}/{file}").read_text().split()
    return int(words[words.index(f"{name}:") + 1])


def cpu_seconds(*pids: int) -> float:
    """Reads the CPU clocks of the processes, which are finer than the ticks in /proc."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # As clock_getcpuclockid(3) computes the id.


def median_ratio(ours: Iterable[float], theirs: Iterable[float]) -> float:
    """Compares the turns of each round, so that a drift of the machine's speed cancels out."""
    return statistics.median(first / second for first, second in zip(ours, theirs, strict=True))


def format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def markdown(labels: Sequence[str], figures: Sequence[str], rows: Iterable[Sequence[str | float | None]]) -> str:
    """Returns a table whose columns of figures follow those of labels."""
    def text_of(cell: str | float | None) -> str:
        if cell is None or isinstance(cell, str):
            return "–" if cell is None else cell
        return format_number(cell)

    lines = [[*labels, *figures], ["---"] * len(labels) + ["---:"] * len(figures), *rows]
    return "\n".join(f"| {' | '.join(map(text_of, line))} |" for line in lines)
