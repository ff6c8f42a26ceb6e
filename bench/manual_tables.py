# SPDX-License-Identifier: MPL-2.0
"""Formats the output of the benchmarks for performance.md, and derives the figures of the README from that page.

A region is the text between the lines `<!-- begin NAME -->` and `<!-- end NAME -->`. Every function raises ValueError
if its input lacks what it needs, so that no page keeps an old figure unnoticed.
"""

import re
from collections.abc import Callable, Iterable

Row = list[str]

NOISE = 4 / 3  # Rounds often differ by this factor, so a smaller ratio is not significant.
# The steps of large_store.py, by their names in the manual.
TASKS = {"fill": "Fill the store", "list": "List all keys", "stream": "Send a snapshot to a client",
         "snapshot": "`etcdctl snapshot save`", "hash": "`etcdctl endpoint hashkv`",
         "restart": "Kill and restart the leader", "replace": "Replace a member", "delete": "Delete all keys",
         "backup": "`raftbus backup`", "restore": "`raftbus restore`"}
# The scenarios and stores of overload.py.
OVERLOADS = {("mixed", "raftbus"): "Writes, raftbus", ("mixed", "etcd"): "Writes, etcd",
             ("lists", "raftbus"): "Lists, raftbus", ("lists", "etcd"): "Lists, etcd"}


def find(pattern: str, text: str) -> re.Match[str]:
    found = re.search(pattern, text, re.MULTILINE)
    if not found:
        raise ValueError(f"nothing matches {pattern!r} in the text that begins with {text[:60]!r}")
    return found


def find_region(page: str, name: str) -> re.Match[str]:
    return find(rf"(?s)^<!-- begin {name} -->\n(.*?)^<!-- end {name} -->$", page)


def with_regions(page: str, regions: dict[str, str]) -> str:
    for name, text in regions.items():
        start, end = find_region(page, name).span(1)
        page = f"{page[:start]}{text}\n{page[end:]}"
    return page


def first_table(output: str) -> str:
    return find(r"^\|.*(\n\|.*)+", output)[0]


def rows_of(table: str) -> list[Row]:
    return [line[2:-2].split(" | ") for line in table.splitlines()]


def records_of(output: str) -> list[dict[str, str]]:
    """Returns the rows of the first table, with each cell under the title of its column."""
    head, _, *rows = rows_of(first_table(output))
    return [dict(zip(head, row, strict=True)) for row in rows]


def markdown(rows: list[Row]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def number_in(cell: str) -> float:
    digits, suffix = find(r"([\d,.]+(?:e[+-]\d+)?)([kM]/s)?", cell).groups()
    return float(digits.replace(",", "")) * {None: 1, "k/s": 1e3, "M/s": 1e6}[suffix]


def is_behind(workload: Row) -> bool:
    """Lower is better in every row of the workloads."""
    ours, theirs, _, latencies = workload[3:]
    pairs = [[ours, theirs], *([latencies.split(" / ")] if latencies else [])]
    return any(number_in(first) > NOISE * number_in(second) for first, second in pairs)


def workloads(output: str) -> str:
    """Shows the summary, and every row in which raftbus is significantly behind."""
    head, rule, *rows = rows_of(first_table(output))
    return "\n\n".join([
        find(r"^The geometric mean .*", output)[0],
        "The command prints all rows. In these, the cost or the median latency of raftbus is more than a third above "
        "that of etcd:",
        markdown([head, rule, *filter(is_behind, rows)])])


def large_store(stores: tuple[str, ...], *outputs: str) -> str:
    """Takes the title and the output of each store. Shows the times of the tasks, and then what clients noticed."""
    runs = [{record["Step"]: record for record in records_of(output)} for output in outputs]

    def table(title: str, rows: list[Row]) -> str:
        return markdown([[title, *stores], ["---", *("---:" for _ in stores)], *rows])

    def task_row(step: str, cell: str) -> Row:
        return [TASKS[step], *(cell.format_map(run[step]) if step in run else "–" for run in runs)]

    def day_row(title: str, column: str, combine: Callable[[Iterable[float]], float]) -> Row:
        # A killed leader always causes an election and failed updates, and a restore begins with a new cluster.
        return [title, *(f"{combine(float(run[step][column]) for step in run.keys() - {'restart', 'restore'}):,.0f}"
                         for run in runs)]

    with_updates = [step for step in TASKS if step not in ("fill", "restore")]
    return "\n\n".join([
        table("Seconds (CPU seconds)", [task_row(step, "{Seconds} ({CPU s})") for step in TASKS]),
        table("Slowest update, ms", [task_row(step, "{Worst ms}") for step in with_updates]),
        table("In the other tasks than the restart and the restore",
              [day_row("Failed updates", "Failed updates", sum), day_row("Elections", "Elections", sum),
               day_row("Largest heap of a member, MB", "Heap MB", max),
               day_row("Largest data directory, MB", "Disk MB", max)])])


def overload(output: str) -> str:
    """Shows one column for each load."""
    records = records_of(output)
    loads = list(dict.fromkeys(record["Load"] for record in records))
    rows = [["Calls", "Figure", *(f"{load}× the capacity" for load in loads)], ["---", "---", *("---:" for _ in loads)]]
    for (scenario, store), title in OVERLOADS.items():
        curve = [record for record in records if (record["Scenario"], record["Store"]) == (scenario, store)]
        if len(curve) != len(loads):
            raise ValueError(f"the output has {len(curve)} of {len(loads)} loads for {title!r}")
        rows += [[title, "Useful work", *(f"{100 * float(record['Useful work']):.0f} %" for record in curve)],
                 ["", "Calls that fail without effect", *(record["Not executed"] for record in curve)],
                 ["", "Calls with an unknown outcome", *(record["Unknown"] for record in curve)],
                 ["", "Writes of the polite client that succeed", *(record["Polite client"] for record in curve)]]
    return markdown(rows)


def readme_regions(page: str) -> dict[str, str]:
    def cells(region: str, label: str) -> Row:
        return find(rf"^\| {label}[^|]* \| (.*) \|$", find_region(page, region)[1])[1].split(" | ")

    def cpu_share(load: str) -> str:
        ratio = float(cells("control-plane", f"{load}: CPU time of the three servers")[2])
        return f"{100 * ratio:.0f} %"

    def rates(load: str) -> str:
        ours, theirs, _ = map(number_in, cells("control-plane", f"{load}: updates per second"))
        return f"{ours:,.0f} | {theirs:,.0f}"

    writes = number_in(cells("native", "durable SET, 256 in flight(?= \\|)")[0])
    reads = number_in(cells("native", "linearizable GET, 256 in flight(?= \\|)")[0])
    failover, etcd_failover = map(number_in, cells("native", "failover after kill"))
    pauses = find(r"^\| Slowest update(?s:.*?)^\| Kill and restart the leader \| (.*) \|$", page)[1]
    _, pause, _, etcd_pause = map(number_in, pauses.split(" | "))  # These two stores have the same size.
    count, mean, behind = find(r"of the (\d+) ratios of CPU time is ([\d.]+)\. .* in (\d+) of them", page).groups()
    shown = records_of(find_region(page, "workloads")[1])
    far_behind = sum("CPU" in row["Unit"] and float(row["Ratio"]) > NOISE for row in shown)
    return {
        "advantages":
            "| | raftbus | etcd 3.5 |\n| --- | ---: | ---: |\n"
            f"| Updates per second at full load, objects of 500 B | {rates('leases')} |\n"
            f"| Updates per second at full load, objects of 6 kB | {rates('pods')} |\n"
            f"| CPU time per update at full load, objects of 500 B | {cpu_share('leases')} | 100 % |\n"
            f"| CPU time per update at full load, objects of 6 kB | {cpu_share('pods')} | 100 % |\n"
            f"| CPU time at a light load of 500 updates a second | {cpu_share('steady')} | 100 % |\n"
            "| Slowest update while the leader is killed and restarted, at 200 updates a second "
            f"| {pause:,.0f} ms | {etcd_pause:,.0f} ms |",
        "workloads":
            f"- [Another {count} measurements](docs/reference/performance.md#other-workloads-of-etcd) "
            "cover lists, watches, leases and other calls. "
            f"As their geometric mean, raftbus needs {100 * float(mean):.0f} % of etcd's CPU time. "
            f"It needs more than etcd in {behind} of them, and over a third more in {far_behind}.\n"
            f"- With its own protocol, raftbus serves {writes:,.0f} durable writes or {reads:,.0f} linearizable reads "
            "a second. That load has 256 requests in flight, random values of 64 bytes, no encryption, "
            f"and no history. If the leader is killed under that load, writes resume after {failover:,.0f} ms; "
            f"etcd needs {etcd_failover:,.0f} ms."}
