# SPDX-License-Identifier: MPL-2.0
"""Turns the results.tsv of `compare.sh --large` into table.md.

usage: large_table.py DIRECTORY
"""

import collections
import csv
import pathlib
import statistics
import sys
from collections.abc import Iterable

# The key of a figure is the contestant, the work, the number of keys and the metric.
Figures = dict[tuple[str, str, int, str], float]

# Each row of the table has a work, the metric that the row shows, and a label.
ROWS = (
    ("get", "ops", "GET, uniform"),
    ("get-zipfian", "ops", "GET, Zipfian"),
    ("get-cold", "ops", "GET, cold page cache"),
    ("scan", "ops", "SCAN of 100 keys"),
    ("set", "ops", "SET, uniform"),
    ("set-sustained", "ops", "SET, ten times as long"),
    ("set-history", "ops", "SET with a history"),
    ("txn", "ops", "TXN with a condition and two SETs"),
    ("watch", "ops", "SET that reaches 100 watches"),
    ("count", "p50", "COUNT of all keys"),
    ("set-alone", "p50", "median of one SET, alone"),
    ("set-beside-cold", "p50", "median of one SET, beside cold GETs"),
    ("set-beside-delete", "p99", "p99 of SETs during a range delete of a million keys"),
)


def read_medians(lines: Iterable[str]) -> Figures:
    """Returns the median of each figure over all rounds."""
    values = collections.defaultdict(list)
    for row in csv.DictReader(lines, delimiter="\t"):
        key = (row["contestant"], row["work"], int(row["concurrency"]), row["metric"])
        values[key].append(float(row["value"]))
    return {key: statistics.median(rounds) for key, rounds in values.items()}


def format_figure(value: float, metric: str) -> str:
    """Formats a throughput, or a latency that is given in microseconds."""
    if metric == "ops":
        return f"{value / 1e3:.1f}k/s"
    return f"{value / 1e6:.2f} s" if value >= 1e6 else f"{value / 1e3:.1f} ms"


def format_cells(
    figures: Figures, contestant: str, work: str, metric: str, sizes: list[int]
) -> list[str]:
    """Returns a cell for each size. Each cell compares its figure with the first in the row."""
    cells = []
    first = None
    for size in sizes:
        value = figures.get((contestant, work, size, metric))
        if value is None:
            cells.append("-")
            continue
        cell = format_figure(value, metric)
        if first:
            cell += f" ({value / first:.2f})"
        if (contestant, work, size, "errors") in figures:
            cell += ", with errors"
        first = first or value
        cells.append(cell)
    return cells


def format_table(figures: Figures) -> str:
    """Returns a Markdown table with a row for each work and contestant that was measured."""
    sizes = sorted({size for _, _, size, _ in figures})
    contestants = dict.fromkeys(contestant for contestant, _, _, _ in figures)
    rows = [["work", "store", *(f"{size:,} keys" for size in sizes)], ["---"] * (len(sizes) + 2)]
    for work, metric, label in ROWS:
        for contestant in contestants:
            cells = format_cells(figures, contestant, work, metric, sizes)
            if set(cells) != {"-"}:
                rows.append([label, contestant, *cells])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main(arguments: list[str]) -> None:
    """Writes the table into the directory, and prints the table."""
    if len(arguments) != 1:
        sys.exit("usage: large_table.py DIRECTORY")
    directory = pathlib.Path(arguments[0])
    try:
        with (directory / "results.tsv").open(encoding="utf-8", newline="") as lines:
            table = format_table(read_medians(lines))
    except (OSError, KeyError, TypeError, ValueError) as error:
        sys.exit(f"large_table.py: cannot read {directory}/results.tsv: {error!r}")
    (directory / "table.md").write_text(table, encoding="utf-8")
    sys.stdout.write(table)


if __name__ == "__main__":
    main(sys.argv[1:])
