#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Measures a secured cluster of three nodes at several round-trip times. Prints a table of performance.md.

Each node has its own network namespace. Packets between nodes pass through delay.cpp, and clients
reach the nodes without a delay. The run needs root, g++ and iproute2, and takes under four minutes.
RAFTBUS_BIN names the program (default: build/release/raftbus).

Owns: the namespaces, the processes and the method. Must not know: Raft; it asks STATUS.
"""

import argparse
import asyncio
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "clients/python"))
import raftbus  # noqa: E402

PROGRAM = os.environ.get("RAFTBUS_BIN") or str(ROOT / "build/release/raftbus")
NODES = (1, 2, 3)
DEFAULT = ("50ms", "300ms-600ms")
# Round-trip time in milliseconds: the heartbeat and election timeout to compare with the defaults.
TUNED = {1: ("20ms", "100ms-200ms"), 10: ("30ms", "150ms-300ms"), 50: ("100ms", "500ms-1s")}
IN_FLIGHT = 1024
PATIENCE = 30.0  # seconds
PROBE_EVERY = 0.005  # seconds between writes during a failover
HEADER = """\
| Round trip | `heartbeat`, `election-timeout` | Write, median / p99 | Writes/s | Elections under load \
| Leader killed | Leader frozen |
| --- | --- | ---: | ---: | ---: | ---: | ---: |"""


def endpoint(node: int) -> str:
    return f"tcp://10.73.{node}.2:7238"


def ip(prefix: list[str], *commands: str) -> None:
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Cluster(contextlib.AsyncExitStack):
    """Three nodes on a delayed network, and a client for each. `work` has the forwarder and the keys."""

    def __init__(self, work: pathlib.Path, round_trip_ms: int, timeouts: tuple[str, str]) -> None:
        super().__init__()
        self._work, self._round_trip_ms, self._timeouts = work, round_trip_ms, timeouts
        self._entries: dict[int, list[str]] = {}  # the prefix of a command in each node's namespace
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._clients: dict[int, raftbus.Client] = {}

    async def open(self) -> None:
        self._data = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=self._work)))
        # The forwarder stands for hardware, so it must not wait for the nodes' CPU time.
        self._spawn_ready("nice", "-n", "-20", str(self._work / "delay"), "3", str(self._round_trip_ms * 500))
        for n in NODES:
            holder = self._spawn_ready("unshare", "--net", "sh", "-c", "echo ready && exec cat")
            self._entries[n] = ["nsenter", f"--target={holder}", "--net"]
            ip([], f"link set wan{n} netns {holder}", f"link add lan{n} type veth peer name lan netns {holder}",
               f"address add 10.73.{n}.1/24 dev lan{n}", f"link set lan{n} up")
            self.callback(ip, [], f"link delete lan{n}")
            ip(self._entries[n], f"address add 10.73.{n}.2/24 dev lan", "link set lan up",
               f"address add 10.73.0.{n}/24 dev wan{n}", f"link set wan{n} mtu 9000 txqueuelen 10000 up")
        for n in NODES:
            self._start(n)
            self._clients[n] = await self.enter_async_context(raftbus.Client(endpoint(n), discover=False))

    def _spawn(self, *command: str, **streams: Any) -> subprocess.Popen[bytes]:
        process = self.enter_context(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], **streams))
        self.callback(process.kill)
        return process

    def _spawn_ready(self, *command: str) -> int:
        """Returns the process id once the command has printed a line."""
        process = self._spawn(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not process.stdout or not process.stdout.readline():
            sys.exit(f"round_trips.py: this command failed: {' '.join(command)}")
        return process.pid

    def _start(self, node: int) -> None:
        with (self._data / f"n{node}.log").open("ab") as log:
            self._processes[node] = self._spawn(
                *self._entries[node], PROGRAM, "node", "--id", str(node), "--data", str(self._data / f"n{node}"),
                "--keys", str(self._work / f"keys/n{node}.key"), "--client", endpoint(node), "--memory", "1GiB",
                "--peers", ",".join(f"{n}=tcp://10.73.0.{n}:7239" for n in NODES),
                "--heartbeat", self._timeouts[0], "--election-timeout", self._timeouts[1], stderr=log)

    async def settle(self) -> tuple[int, int]:
        """Returns the leader and its term once each node has applied a write of that leader."""
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            with contextlib.suppress(raftbus.Error):
                await asyncio.gather(*(client.set("settled", "") for client in self._clients.values()))
                views = {(status["leader"], status["term"])
                         for status in [await client.status() for client in self._clients.values()]}
                if len(views) == 1 and (view := views.pop())[0]:
                    return view
            await asyncio.sleep(0.05)
        logs = "".join(log.read_text()[-2000:] for log in sorted(self._data.glob("*.log")))
        sys.exit(f"{logs}round_trips.py: the nodes did not agree on a leader within {PATIENCE:.0f} s")

    async def load(self, in_flight: int, seconds: int) -> Any:
        """Returns the report of `raftbus bench` for writes to the leader."""
        leader, _ = await self.settle()
        command = [PROGRAM, "bench", "-e", endpoint(leader), "--to", "endpoints", "--in-flight", str(in_flight),
                   "--seconds", str(seconds), "--warm-up", "500ms", "--keep", "-o", "json"]
        return json.loads(await asyncio.to_thread(lambda: subprocess.check_output(command)))

    async def fail_over(self, fault: signal.Signals) -> float:
        """Returns the milliseconds from the leader's fault until a survivor acknowledges a new write."""
        leader, _ = await self.settle()
        survivors = [self._clients[n] for n in NODES if n != leader]
        self._processes[leader].send_signal(fault)
        began = time.monotonic()
        writes: list[asyncio.Future[Any]] = []
        while not any(write.done() and not write.exception() for write in writes):
            if time.monotonic() - began > PATIENCE:
                sys.exit(f"round_trips.py: no write succeeded within {PATIENCE:.0f} s after {fault.name}")
            writes.append(asyncio.ensure_future(survivors[len(writes) % 2].set("probe", "")))
            await asyncio.sleep(PROBE_EVERY)
        elapsed = time.monotonic() - began
        for write in writes:
            write.cancel()
        await asyncio.gather(*writes, return_exceptions=True)
        if fault == signal.SIGKILL:
            self._processes[leader].wait()
            self._start(leader)
        else:
            self._processes[leader].send_signal(signal.SIGCONT)
        return 1000 * elapsed


async def measure(work: pathlib.Path, round_trip_ms: int, timeouts: tuple[str, str], failovers: int) -> str:
    """Returns one row of the table."""
    async with Cluster(work, round_trip_ms, timeouts) as cluster:
        await cluster.open()
        # The failovers come first, so that a restarted node has only a short log to read.
        outages = [[await cluster.fail_over(fault) for _ in range(failovers)]
                   for fault in (signal.SIGKILL, signal.SIGSTOP)]
        _, term_before = await cluster.settle()
        single, many = await cluster.load(1, seconds=3), await cluster.load(IN_FLIGHT, seconds=8)
        _, term_after = await cluster.settle()
    print(json.dumps([single, many, outages, os.getloadavg()]), file=sys.stderr)
    cells = [f"{round_trip_ms} ms", "Defaults" if timeouts == DEFAULT else "`{}`, `{}`".format(*timeouts),
             " / ".join(f"{single['latency_us'][rank] / 1000:.1f}" for rank in ("p50", "p99")) + " ms",
             f"{round(many['per_second'], -2):,.0f}", str(term_after - term_before),
             *(f"{statistics.median(times):.0f} ({max(times):.0f}) ms" for times in outages)]
    return f"| {' | '.join(cells)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--round-trip", type=int, choices=TUNED, help="measure only this time, in milliseconds")
    parser.add_argument("--failovers", type=int, default=5, help="failovers of each kind for each row (default 5)")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("round_trips.py needs root, because it creates network namespaces")
    if not options.isolated:
        os.execvp("unshare", ["unshare", "--net", sys.executable, __file__, "--isolated", *sys.argv[1:]])
    with tempfile.TemporaryDirectory(prefix="raftbus-round-trips.", dir="/var/tmp") as directory:
        work = pathlib.Path(directory)
        subprocess.run(["g++", "-std=c++23", "-O2", ROOT / "bench/features/delay.cpp", "-o", work / "delay"],
                       check=True)
        subprocess.run([PROGRAM, "keys", "init", work / "keys"], check=True, capture_output=True)
        os.environ["RAFTBUS_KEY"] = str(work / "keys/admin.key")
        print(HEADER)
        for round_trip_ms in [options.round_trip] if options.round_trip else TUNED:
            for timeouts in DEFAULT, TUNED[round_trip_ms]:
                print(asyncio.run(measure(work, round_trip_ms, timeouts, options.failovers)), flush=True)


if __name__ == "__main__":
    main()
