#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Measures the commands that work on a whole store, with a number of keys and with a tenth of that number.

The figures are the CPU seconds of the command and of all nodes; each cluster has three. Linear work grows by a factor
of ten. TMPDIR needs ten times the data size.
"""

import argparse
import base64
import contextlib
import os
import pathlib
import resource
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from measuring import PROGRAM, cpu_seconds, markdown
from harness.cluster import Cluster  # type: ignore


class Run:
    """Runs commands of one program. A command is charged for the nodes of all clusters that are running."""

    def __init__(self, program: str) -> None:
        self.program = program
        self.seconds: dict[str, float] = {}  # By the name of the step.
        self._pids: set[int] = set()

    @contextlib.contextmanager
    def cluster(self) -> Iterator[str]:
        """Yields the endpoint of a new cluster's leader."""
        cluster: Any = Cluster()
        for node in cluster.nodes.values():
            node.program = self.program
        with cluster:
            leader = cluster.node(cluster.wait_until_ready())
            pids = {node.process.pid for node in cluster.nodes.values()}
            self._pids |= pids
            yield leader.client
            self._pids -= pids

    def step(self, name: str, endpoint: str, *words: object) -> None:
        before = self._used()
        command = [self.program, *map(str, words), "-e", endpoint, "-t", "10m"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        self.seconds[name] = self._used() - before

    def _used(self) -> float:
        return cpu_seconds(*self._pids) + sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


def write_dump(path: pathlib.Path, keys: int, value_bytes: int) -> None:
    with path.open("w") as dump:
        for number in range(keys):
            value = base64.b64encode(os.urandom(value_bytes)).decode()[:value_bytes]
            print(f'{{"key": "{number:016}", "value": "{value}"}}', file=dump)


def measure(program: str, keys: int, value_bytes: int) -> dict[str, float]:
    run = Run(program)
    with tempfile.TemporaryDirectory() as directory:
        dump, backup = pathlib.Path(directory, "keys.jsonl"), pathlib.Path(directory, "backup")
        write_dump(dump, keys, value_bytes)
        with run.cluster() as source:
            run.step("import", source, "import", dump)
            run.step("import --dry-run, of keys that exist", source, "import", dump, "--dry-run")
            run.step("count", source, "count")
            run.step("scan", source, "scan")
            run.step("backup", source, "backup", backup)
            run.step("export", source, "export", dump, "--force")
            run.step("export of ten keys", source, "export", "--prefix", 15 * "0")
            with run.cluster() as target:
                run.step("mirror --once", target, "mirror", "--once", source)
                run.step("mirror --once --replace, of equal keys", target, "mirror", "--once", "--replace", source)
            run.step("delete --all", source, "delete", "--all")
        with run.cluster() as target:
            run.step("restore", target, "restore", backup)
    return run.seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=1_000_000, help="default %(default)s")
    parser.add_argument("--value-bytes", type=int, default=100, help="default %(default)s")
    parser.add_argument("--beside", metavar="PROGRAM", help="also measure this build of raftbus, with all keys")
    options = parser.parse_args()
    tenth, whole = (measure(PROGRAM, keys, options.value_bytes) for keys in (options.keys // 10, options.keys))
    columns = [f"{options.keys // 10:,} keys", f"{options.keys:,} keys", "Growth"]
    rows: dict[str, list[str | float | None]] = {
        step: [step, tenth[step], whole[step], whole[step] / tenth[step]] for step in whole}
    if options.beside:
        columns += ["Other build", "Ratio"]
        for step, other in measure(options.beside, options.keys, options.value_bytes).items():
            rows[step] += [other, whole[step] / other]
    print(markdown(["Command"], columns, rows.values()))


if __name__ == "__main__":
    main()
