# SPDX-License-Identifier: MPL-2.0
"""What the benchmarks of this folder share: drivers, CPU clocks, and tables of medians.

A driver is a process that stays connected to one store. It reads a line with a kind of work and its arguments, does
that work, and prints a line with one number. A failed call ends the driver.
"""

import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable, Iterator, Sequence

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import optimized  # noqa: E402, F401
from harness.go_build import build_go  # type: ignore  # noqa: E402

DRIVERS = pathlib.Path(__file__).resolve().parent / "drivers"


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


def build_go_driver() -> pathlib.Path:
    return pathlib.Path(build_go("driver", sorted(DRIVERS.glob("*.go")), optimize=True))


def cpu_seconds(*pids: int) -> float:
    """Reads the CPU clocks of the processes, which are finer than the ticks in /proc."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # As clock_getcpuclockid(3) computes the id.


def median_ratio(ours: Iterable[float], theirs: Iterable[float]) -> float:
    """Compares the turns of each round, so that a drift of the machine's speed cancels out."""
    return statistics.median(first / second for first, second in zip(ours, theirs, strict=True))


def markdown(labels: Sequence[str], figures: Sequence[str], rows: Iterable[Sequence[str | float | None]]) -> str:
    """Returns a table whose columns of figures follow those of labels."""
    def text_of(cell: str | float | None) -> str:
        if cell is None or isinstance(cell, str):
            return cell or "–"
        return f"{cell:,.0f}" if cell >= 100 else f"{cell:.3g}"

    lines = [[*labels, *figures], ["---"] * len(labels) + ["---:"] * len(figures), *rows]
    return "\n".join(f"| {' | '.join(map(text_of, line))} |" for line in lines)
