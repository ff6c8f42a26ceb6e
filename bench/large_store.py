#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Takes a large store through an operator's day, while clients keep updating and watching its keys.

The script fills `raftbus etcd` or etcd, and prints a row of a Markdown table for each step: its time, the CPU time and
disk writes of all members, the delays of the clients, and the largest heap and data directory. It exits with 1 if a
step has failed. It needs etcdctl 3.5, golang-go, golang-etcd-server-dev, and eight times the data size in TMPDIR.
"""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from measuring import PROGRAM, etcd_load, etcd_load_program, proc_field
from etcd_api.etcd_members import fetch  # type: ignore
from etcd_takeover.etcd_switch import RAFTBUS, Member, Members  # type: ignore

PODS, OTHER = "/registry/pods/", "/registry/other/"
OTHER_KEYS = 1_000
STEP_SECONDS_MAX = 3_600
STEADY_SECONDS = 20
UPDATE_TIMEOUT_SECONDS = 10  # The load generator reports each update within this time.
COLUMNS = ("Seconds", "CPU s", "Written MB", "Heap MB", "Disk MB", "Elections", "Logged errors",
           "p50 ms", "p99 ms", "Worst ms", "Worst event ms", "Failed updates")


def run(*words: object) -> str:
    done = subprocess.run([*map(str, words)], capture_output=True, text=True, errors="replace", check=False)
    assert done.returncode == 0, f"{words[0]} exits with {done.returncode}: {done.stderr[-400:]}"
    return done.stdout


class Meter:
    """Samples the members' processes on its own thread. The totals include the processes that have ended."""

    def __init__(self, members: Members) -> None:
        self.members = members
        self.cpu_seconds: dict[int, float] = {}  # Both tables are by process id.
        self.written_mb: dict[int, float] = {}
        self.heap_mb = 0.0  # The maximum since the last reset.
        self.lock = threading.Lock()
        threading.Thread(target=self.keep_sampling, daemon=True).start()

    def keep_sampling(self) -> None:
        while True:
            self.totals()
            time.sleep(0.2)

    def totals(self) -> tuple[float, float]:
        """Returns the CPU seconds and the written megabytes."""
        with self.lock:
            for pid in [member.process.pid for member in self.members.all if member.runs()]:
                with contextlib.suppress(OSError, ValueError):  # The process may just have ended.
                    ticks = pathlib.Path(f"/proc/{pid}/stat").read_text().split()[13:15]
                    self.cpu_seconds[pid] = sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
                    self.written_mb[pid] = proc_field(pid, "io", "write_bytes") / 1e6
                    self.heap_mb = max(self.heap_mb, proc_field(pid, "status", "RssAnon") * 1024 / 1e6)
            return sum(self.cpu_seconds.values()), sum(self.written_mb.values())


class Day:
    """Runs the steps on one cluster. At most one process of updating clients runs at a time."""

    def __init__(self, members: Members, options: argparse.Namespace) -> None:
        self.members, self.options = members, options
        home = members.directory
        self.delays, self.backup_file = home / "delays", home / "backup"
        self.updater: subprocess.Popen[bytes] | None = None
        self.delays.touch()
        etcd_load_program()  # Its build must not count as part of the first step.

    # ---- the members and the clients

    def start(self, *members: Member, state: str = "new") -> None:
        self.members.launch(["etcd"] if self.options.etcd else RAFTBUS, *members,
                            flags=["--quota-backend-bytes", 1 << 40, "--initial-cluster-state", state])
        end = time.monotonic() + STEP_SECONDS_MAX
        for member in members:
            while fetch(f"{member.client}/health")[0] != 200:
                assert member.runs() and time.monotonic() < end, f"{member.name} is unhealthy: {member.said()[-400:]}"
                time.sleep(0.2)

    def ctl(self, member: Member, *words: object) -> str:
        return run("etcdctl", "--endpoints", member.client, f"--command-timeout={STEP_SECONDS_MAX}s", *words)

    def status(self, member: Member) -> tuple[int, bool]:
        """Returns the member's term, and whether it leads."""
        status = json.loads(self.ctl(member, "endpoint", "status", "-w", "json"))[0]["Status"]
        return status["raftTerm"], status.get("leader") == status["header"]["member_id"]

    def follower(self) -> Member:
        """Returns the leader if it is the only member."""
        return min(self.members.all, key=lambda member: self.status(member)[1])

    def errors(self) -> set[str]:
        return {line for member in self.members.all for line in member.said().splitlines() if '"level":"error"' in line}

    def load(self, mode: str, prefix: str = PODS, at: Member | None = None) -> list[str]:
        endpoints = [member.client for member in ([at] if at else self.members.all)]
        keys = self.options.keys if prefix == PODS else OTHER_KEYS
        return etcd_load(f"store-{mode}", endpoints, prefix=prefix, keys=keys, value_bytes=self.options.value_bytes,
                         rate=self.options.rate)

    def update(self, prefix: str | None) -> None:
        """From now on, the clients update the keys with this prefix, or none."""
        if self.updater:
            self.updater.kill()
            self.updater.wait()
            self.updater = None
        if prefix:
            with self.delays.open("ab") as output:
                self.updater = subprocess.Popen(self.load("update", prefix), stdout=output)

    def client_figures(self, began: float, ended: float) -> list[float]:
        delays: dict[str, list[float]] = {"update": [], "event": [], "failure": []}
        for kind, due, delay in map(str.split, self.delays.read_text().split("\n")[:-1]):
            if began <= float(due) <= ended + 1:
                delays[kind].append(float(delay) * 1e3)
        updates = sorted(delays["update"]) or [0.0]
        return [updates[len(updates) // 2], updates[len(updates) * 99 // 100], updates[-1],
                max(delays["event"], default=0.0), len(delays["failure"])]

    # ---- the steps

    def prepare(self, step: str) -> None:
        """Does the part of a step that is not measured."""
        (self.members.directory / "snapshot.db").unlink(missing_ok=True)
        if step == "delete":
            run(*self.load("fill", OTHER))
            self.update(OTHER)
        elif step == "restore":
            self.update(None)
            self.members.stop()
            for member in self.members.all:
                shutil.rmtree(member.data)
            self.start(*self.members.all)
        elif step != "fill" and not self.updater:
            self.update(PODS)

    def restart(self) -> None:
        leader = max(self.members.all, key=lambda member: self.status(member)[1])
        leader.kill()
        self.start(leader)

    def replace(self) -> None:
        old = self.follower()
        self.members.all = sorted(self.members.all, key=lambda member: member is old)  # Changes go to the first member.
        self.members.stop(old)
        shutil.rmtree(old.data)
        self.members.change_members("remove", self.members.id_of(old))
        self.members.change_members("add", old.name, "--peer-urls", old.peer)
        self.start(old, state="existing")

    def delete(self) -> None:
        deleted = int(self.ctl(self.follower(), "del", "--prefix", PODS))
        assert deleted == self.options.keys, f"only {deleted} keys were deleted"

    def native(self, command: str) -> None:
        run(PROGRAM, command, self.backup_file, "-e", self.follower().data)


STEPS: dict[str, Callable[[Day], object]] = {
    "fill": lambda day: run(*day.load("fill")),
    "steady": lambda day: time.sleep(STEADY_SECONDS),
    "list": lambda day: run(*day.load("list")),
    "stream": lambda day: run(*day.load("snapshot", at=day.follower())),
    "snapshot": lambda day: day.ctl(day.follower(), "snapshot", "save", day.members.directory / "snapshot.db"),
    "hash": lambda day: day.ctl(day.follower(), "endpoint", "hashkv"),
    "restart": Day.restart,
    "replace": Day.replace,
    "backup": lambda day: day.native("backup"),
    "delete": Day.delete,
    "restore": lambda day: day.native("restore"),
}


def measure(day: Day, meter: Meter, step: str) -> bool:
    """Prints the step's row, and returns whether the step has succeeded."""
    day.prepare(step)
    first = day.members.all[0]
    term, errors, failure = day.status(first)[0], day.errors(), None
    meter.heap_mb = 0.0
    began, before = time.time(), meter.totals()
    try:
        STEPS[step](day)
        assert not day.updater or day.updater.poll() is None, "the updating clients have ended"
    except AssertionError as error:
        failure = f"The step {step} has failed: {error}"
        print(failure, file=sys.stderr)
    ended, after = time.time(), meter.totals()
    if day.updater:
        time.sleep(UPDATE_TIMEOUT_SECONDS)
    sizes = subprocess.run(["du", "-sB1000000", *(member.data for member in day.members.all)],
                           capture_output=True, check=False).stdout.splitlines()
    errors = day.errors() - errors
    sys.stderr.writelines(line + "\n" for line in sorted(errors))
    figures = [ended - began, after[0] - before[0], after[1] - before[1], meter.heap_mb,
               max(int(line.split()[0]) for line in sizes), day.status(first)[0] - term, len(errors),
               *day.client_figures(began, ended)]
    print_row(f"{step} (failed)" if failure else step, *(f"{round(figure, 1):g}" for figure in figures))
    return not failure


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=700_000, help="default %(default)s")
    parser.add_argument("--value-bytes", type=int, default=3_000, help="default %(default)s")
    parser.add_argument("--rate", type=int, default=200, help="updates per second (default %(default)s)")
    parser.add_argument("--memory", default="2GiB", help="the budget of each raftbus member (default %(default)s)")
    parser.add_argument("--members", type=int, choices=(1, 3, 5), default=3, help="default %(default)s")
    parser.add_argument("--etcd", action="store_true", help="measure the etcd in PATH")
    parser.add_argument("--steps", nargs="+", choices=list(STEPS)[1:],
                        help="the steps after the fill, in their order (default all that are possible). stream reads a "
                             "snapshot without saving it, restart kills the leader, backup and restore are the "
                             "commands of raftbus, and restore begins with a new cluster")
    options = parser.parse_args()
    impossible = (["backup", "restore"] if options.etcd else []) + (["replace"] if options.members == 1 else [])
    options.steps = options.steps or [step for step in list(STEPS)[1:] if step not in impossible]
    if set(options.steps) & set(impossible):
        parser.error(f"these options exclude the steps {', '.join(impossible)}")
    if "restore" in options.steps and "backup" not in options.steps[:options.steps.index("restore")]:
        parser.error("the step restore needs an earlier step backup")
    return options


def main() -> int:
    options = parse_options()
    os.environ["RAFTBUS_MEMORY"] = options.memory
    with Members(options.members) as members:
        day, meter = Day(members, options), Meter(members)
        day.start(*members.all)
        print_row("Step", *COLUMNS)
        print_row("---", *("---:" for _ in COLUMNS))
        try:
            succeeded = [measure(day, meter, step) for step in ("fill", *options.steps)]
        finally:
            day.update(None)
    return 0 if all(succeeded) else 1


if __name__ == "__main__":
    sys.exit(main())
