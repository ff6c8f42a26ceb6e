# SPDX-License-Identifier: MPL-2.0
"""Formats the output of the benchmarks for performance.md, and derives the README's figures from that page.

A region is the text between the lines `<!-- begin NAME -->` and `<!-- end NAME -->`. Every function raises ValueError
if its input lacks what it needs, so that no page keeps an old figure unnoticed.
"""

import re

Row = list[str]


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


def markdown(rows: list[Row]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def number_in(cell: str) -> float:
    digits, suffix = find(r"([\d,.]+(?:e[+-]\d+)?)([kM]/s)?", cell).groups()
    return float(digits.replace(",", "")) * {None: 1, "k/s": 1e3, "M/s": 1e6}[suffix]


def machine(settings: str) -> str:
    def setting(name: str) -> str:
        return find(rf"^{name} +(.*)", settings)[1]

    version = find(r"^raftbus\n +version +raftbus (\S+)", settings)[1]
    etcd_version = find(r"^etcd\n +version\D+([\d.]+)", settings)[1]
    return "\n".join([f"- CPU cores: {setting('cpus')}", f"- Memory: {setting('memory')}",
                      f"- File system: {setting('disk').split()[0]}", f"- System: {setting('kernel')}",
                      f"- Programs: raftbus {version} in the build type `Release`, and etcd {etcd_version}"])


def native(output: str) -> str:
    """Leaves out the loads at other nodes that add nothing, and the mixed reads, which need longer rounds."""
    omitted = re.compile("at all nodes|at followers, 1,024|during large GETs")
    return markdown([row for row in rows_of(first_table(output)) if not omitted.search(row[0])])


def is_behind(workload: Row) -> bool:
    """Lower is better in every row of the workloads."""
    ours, theirs, _, latencies = workload[3:]
    pairs = [[ours, theirs], *([latencies.split(" / ")] if latencies else [])]
    return any(number_in(first) > number_in(second) for first, second in pairs)


def workloads(output: str) -> str:
    """Shows the summary, and every row in which raftbus is behind."""
    head, rule, *rows = rows_of(first_table(output))
    return "\n\n".join([
        find(r"^The geometric mean .*", output)[0],
        "The command prints all rows. In these, raftbus needs more than etcd, or has a higher median latency:",
        markdown([head, rule, *filter(is_behind, rows)])])


def readme_regions(page: str) -> dict[str, str]:
    def cells(region: str, label: str) -> Row:
        return find(rf"^\| {label}[^|]* \| (.*) \|$", find_region(page, region)[1])[1].split(" | ")

    def cpu_share(load: str) -> str:
        ratio = float(cells("control-plane", f"{load}: CPU time of the three servers")[2])
        return f"{100 * ratio:.0f} %"

    writes, etcd_writes = map(number_in, cells("native", "durable SET, 256 in flight(?= \\|)"))
    reads, etcd_reads = map(number_in, cells("native", "linearizable GET, 256 in flight(?= \\|)"))
    failover, etcd_failover = map(number_in, cells("native", "failover after kill -9"))
    count, behind = find(r"of the (\d+) ratios of CPU time is .* in (\d+) of them", page).groups()
    return {
        "advantages":
            "| | raftbus | etcd 3.5 |\n| --- | ---: | ---: |\n"
            f"| Durable writes per second, with each store's own protocol | {writes:,.0f} | {etcd_writes:,.0f} |\n"
            f"| Linearizable reads per second, with that protocol | {reads:,.0f} | {etcd_reads:,.0f} |\n"
            f"| Pause of those writes when the leader is killed | {failover:,.0f} ms | {etcd_failover:,.0f} ms |\n"
            f"| CPU time for Kubernetes' updates at full load, small objects | {cpu_share('leases')} | 100 % |\n"
            f"| CPU time for Kubernetes' updates at full load, large objects | {cpu_share('pods')} | 100 % |",
        "workloads":
            f"- At 500 Kubernetes updates a second, `raftbus etcd` needs {cpu_share('steady')} of etcd's CPU time.\n"
            "- raftbus needs [more CPU time than etcd](docs/reference/performance.md#other-workloads-of-etcd) "
            f"in {behind} of {count} measurements of lists, watches, leases and other calls."}
