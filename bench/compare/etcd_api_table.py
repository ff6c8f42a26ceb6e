# SPDX-License-Identifier: MPL-2.0
"""Turns the results.tsv of `compare.sh --etcd-api` into table.md.

usage: etcd_api_table.py DIRECTORY
"""

import pathlib
import sys

from large_table import Figures, read_medians

CONTESTANTS = ("raftbus-etcd", "etcd")
# Each row has a label, a work, a metric, the factor to the row's unit, and that unit.
ROWS = (
    ("Put, 256 in flight", "set", "ops", 1e-3, "k/s"),
    ("CPU time of all nodes per Put", "set", "cpu_us", 1, " µs"),
    ("linearizable Range, 256 in flight", "get", "ops", 1e-3, "k/s"),
    ("CPU time of all nodes per Range", "get", "cpu_us", 1, " µs"),
    ("Kubernetes' update of 4 KiB with 100 watchers, 16 in flight", "update", "ops", 1, "/s"),
    ("p99 until all watchers have that update", "update", "p99", 1e-3, " ms"),
    ("listing all keys in pages of 500", "list", "p50", 1e-3, " ms"),
    ("listing a tenth of the keys", "list-tenth", "p50", 1e-3, " ms"),
    ("failover after kill -9 of the leader, 256 writes in flight", "failover", "ms", 1, " ms"),
    ("memory of the median node, with five times as many keys", "memory", "MB", 1, " MB"),
)


def format_table(figures: Figures) -> str:
    """Returns a Markdown table of the rows that both contestants have."""
    medians = {(name, work, metric): value for (name, work, _, metric), value in figures.items()}
    lines = ["| work | raftbus | etcd | ratio |", "| --- | --- | --- | --- |"]
    for label, work, metric, factor, unit in ROWS:
        ours, theirs = (medians.get((name, work, metric), 0) * factor for name in CONTESTANTS)
        if any((name, work, "errors") in medians for name in CONTESTANTS):
            label += ", with errors"
        if ours and theirs:
            lines.append(f"| {label} | {ours:.1f}{unit} | {theirs:.1f}{unit} | {ours / theirs:.3g} |")
    return "\n".join(lines) + "\n"


def main(arguments: list[str]) -> None:
    """Writes the table into the directory, and prints the table."""
    if len(arguments) != 1:
        sys.exit("usage: etcd_api_table.py DIRECTORY")
    directory = pathlib.Path(arguments[0])
    try:
        with (directory / "results.tsv").open(encoding="utf-8", newline="") as lines:
            table = format_table(read_medians(lines))
    except (OSError, KeyError, TypeError, ValueError) as error:
        sys.exit(f"etcd_api_table.py: cannot read {directory}/results.tsv: {error!r}")
    (directory / "table.md").write_text(table, encoding="utf-8")
    sys.stdout.write(table)


if __name__ == "__main__":
    main(sys.argv[1:])
