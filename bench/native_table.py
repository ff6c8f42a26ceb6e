# SPDX-License-Identifier: MPL-2.0
"""Turns the figures of native.py into a table and a plot. It does not know how they were measured."""

import collections
import pathlib
import statistics
from collections.abc import Callable, Iterator

from measuring import markdown

IN_FLIGHT = (1, 16, 64, 256, 1024)  # The points of the plot.
KEY_AND_VALUE_BYTES = 16 + 64
# Colour-blind readers can distinguish these colours of Okabe and Ito.
LINE_STYLES = ("linecolor '#D55E00' pointtype 7 linewidth 3", "linecolor '#0072B2' pointtype 9 linewidth 2")
PLOT_SETTINGS = """\
set terminal svg size 1100,520 font 'sans-serif,13' background 'white'
set logscale xy
set grid xtics ytics linecolor '#cccccc' linewidth 1
set border 3
set tics nomirror
set key below
set format y '%.0s%c'
set xlabel 'requests in flight'
set ylabel 'operations per second'
set xrange [0.8:1300]
"""

Samples = collections.defaultdict[str, list[float]]  # The values of each figure of one store, from all rounds.
Figures = dict[str, float]  # The median of each figure.
Format = Callable[[float], str]


def short(number: float) -> str:
    """Returns three significant digits: 1.23, 12.3, 123, 1234, 12.3k, 1.23M."""
    if number >= 999_500:
        return short(number / 1e6) + "M"
    if number >= 9_995:
        return short(number / 1e3) + "k"
    if number >= 99.95:
        return f"{number:.0f}"
    return f"{number:.1f}" if number >= 9.995 else f"{number:.2f}"


def ratio(number: float) -> str:
    return f"{number:.2g}×" if number < 0.0995 else short(number) + "×"


def latency(us: float) -> str:
    return f"{short(us)} µs" if us < 1000 else f"{short(us / 1000)} ms"


def in_unit(unit: str, scale: float = 1) -> Format:
    return lambda number: short(number * scale) + unit


def medians(samples: Samples) -> Figures:
    return {name: statistics.median(values) for name, values in samples.items()}


def rows(stores: list[Figures]) -> Iterator[list[str | None]]:
    """The first store is raftbus. A cell is None if its figure was not measured."""
    own = stores[0]

    def compared(label: str, name: str, text: Format) -> list[str | None]:
        cells = [text(store[name]) if name in store else None for store in stores]
        for column, store in enumerate(stores[1:], 1):
            if store.get(name):
                cells[column] = f"{cells[column]} ({ratio(own[name] / store[name])})"
        return [label, *cells]

    def relative(label: str, name: str, text: Format, base: str, base_label: str) -> list[str | None]:
        return [label, *(f"{text(store[name])} = {ratio(store[name] / store[base])} {base_label}"
                         if name in store else None for store in stores)]

    rate, milliseconds, megabytes = in_unit("/s"), in_unit(" ms"), in_unit(" MB", 1e-6)
    for op, title in ("set", "durable SET"), ("get", "linearizable GET"):
        yield compared(f"{title}, 256 in flight", f"{op} 256: rate", rate)
        yield compared(f"{title}, 256 in flight on 16 connections", f"{op} spread: rate", rate)
        yield compared(f"{title}, 1,024 in flight", f"{op} 1024: rate", rate)
        yield compared(f"{title}, one at a time: median", f"{op} 1: p50", latency)
    for op in "set", "get":
        yield relative(f"{op.upper()} at followers, 256 in flight", f"{op} followers: rate", rate,
                       f"{op} 256: rate", "the leader's")
    for title, op, kib, in_flight in (("SET", "set", 1, 256), ("SET", "set", 16, 64), ("SET", "set", 64, 64),
                                      ("linearizable GET", "get", 64, 64)):
        yield compared(f"{title} of {kib} KiB, {in_flight} in flight", f"{op} {kib} KiB: rate",
                       in_unit(" MB/s", kib * 1024 / 1e6))
    if "live bytes" in own:
        yield relative(f"{short(own['set bytes'] / 2**30)} GiB over {short(own['live bytes'] / 2**30)} GiB "
                       "of 64 KiB values: last quarter", "quarter 4", in_unit(" MB/s", 1e-6), "quarter 1", "the first")
        yield compared("disk writes per node during that load", "written bytes",
                       in_unit("× the values' size", 1 / own["set bytes"]))
        yield compared("peak disk usage during that load", "peak disk",
                       in_unit("× the live data", 1 / own["live bytes"]))
    for op in "set", "get":
        yield relative(f"{op.upper()} at half of the top throughput: p99", f"{op} half: p99", latency,
                       f"{op} half: p50", "the median")
    yield compared("failover after kill -9 of the leader, 256 writes in flight", "failover", milliseconds)
    if "keys" in own:
        with_keys = f"with {own['keys']:,.0f} keys"
        yield compared(f"memory of the largest node {with_keys}", "memory", megabytes)
        label, *cells = compared("disk usage of that node; ratio to the data size", "disk", megabytes)
        yield [label, *(f"{cell}; {ratio(store['disk'] / own['keys'] / KEY_AND_VALUE_BYTES)}"
                        for cell, store in zip(cells, stores, strict=True))]
        yield compared(f"restart {with_keys}, until it serves", "restart", milliseconds)
    yield compared("idle CPU per node, as a share of one core", "idle", in_unit(" %", 100))
    for kind in "connections", "watches":
        if kind in own:
            yield compared(f"{own[kind]:,.0f} {kind}, memory of each", f"{kind}: memory", in_unit(" KiB", 1 / 1024))
    yield compared("one write delivered to all watches", "delivery", milliseconds)


def table(stores: dict[str, Samples]) -> str:
    measured = [row for row in rows([medians(samples) for samples in stores.values()]) if any(row[1:])]
    return markdown(["work", *stores], [], measured)


def gnuplot_script(stores: dict[str, Samples], file: pathlib.Path) -> str:
    """Plots the throughput by the number of requests in flight."""
    quoted = str(file).replace("'", "''")
    lines = [PLOT_SETTINGS, f"set xtics {IN_FLIGHT}", f"set output '{quoted}'", "set multiplot layout 1,2"]
    for op, title in ("set", "durable SET"), ("get", "linearizable GET"):
        curves = [f"'-' with linespoints {style} pointsize 0.7 title '{name}'"
                  for name, style in zip(stores, LINE_STYLES)]
        lines += [f"set title '{title}'", "plot " + ", ".join(curves)]
        for figures in map(medians, stores.values()):
            lines += [*(f"{count} {figures[f'{op} {count}: rate']}" for count in IN_FLIGHT), "e"]
    return "\n".join([*lines, "unset multiplot\n"])
