#!/usr/bin/env python3
# SPDX-License-Identifier: MPL-2.0
"""Measures the move of a database from etcd to raftbus and back: the time, and the peak memory of raftbus.

PATH must have etcd, etcdctl and etcdutl, 3.5 or later. The run needs free space of six times the database.
"""

import argparse
import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from optimized import PROGRAM  # noqa: E402

TXN_BYTES = 1_000_000
TXN_KEYS = 5_000
EMPTY_STARTS = 11


class Bench:
    def __init__(self, options: argparse.Namespace, directory: pathlib.Path) -> None:
        self.options, self.directory, self.data = options, directory, directory / "data"
        self.client, peer = (f"http://127.0.0.1:{options.port + offset}" for offset in (0, 1))
        self.member = ["--name", "m", "--data-dir", str(self.data), "--initial-cluster", f"m={peer}",
                       "--initial-advertise-peer-urls", peer]
        self.flags = [*self.member, "--listen-peer-urls", peer, "--listen-client-urls", self.client,
                      "--advertise-client-urls", self.client, "--max-txn-ops", str(TXN_KEYS)]
        self.etcd = ["etcd", "--quota-backend-bytes", str(64 << 30)]

    def post(self, path: str, request: dict[str, object]) -> bytes:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.options.port, timeout=600)) as link:
            link.request("POST", f"/v3/kv/{path}", json.dumps(request))
            response = link.getresponse()
            body = response.read()
            if response.status != 200:
                raise ConnectionError(body)
            return body

    def count_keys(self) -> int:
        return int(json.loads(self.post("range", {"key": "AA==", "range_end": "AA==", "count_only": True}))["count"])

    @contextlib.contextmanager
    def serving(self, command: list[str], what: str) -> Iterator[subprocess.Popen[bytes]]:
        log, began = self.directory / "log", time.monotonic()
        with open(log, "wb") as output, subprocess.Popen(
                [*command, *self.flags], stdout=output, stderr=output,
                env=os.environ | {"RAFTBUS_MEMORY": self.options.memory}) as server:
            try:
                while not self.answers():
                    if server.poll() is not None:
                        raise SystemExit(log.read_text())
                    time.sleep(0.05)
                self.report(what, began)
                yield server
            finally:
                server.terminate()

    def answers(self) -> bool:
        try:
            return bool(self.post("range", {"key": "AA=="}))
        except OSError:
            return False

    @staticmethod
    def report(what: str, began: float) -> None:
        print(f"{what:<50}{time.monotonic() - began:8.1f} s", flush=True)

    def timed(self, what: str, work: Callable[[], object]) -> None:
        began = time.monotonic()
        work()
        self.report(what, began)

    def fill(self) -> None:
        """The keys arrive in random order, and the values cannot be compressed."""
        def put() -> dict[str, object]:
            key, value = b"/registry/" + os.urandom(12).hex().encode(), os.urandom(self.options.value_bytes)
            return {"request_put": {"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}}

        keys = max(1, min(TXN_KEYS, TXN_BYTES // (self.options.value_bytes + 50)))
        while (self.data / "member/snap/db").stat().st_size < self.options.megabytes * 1_000_000:
            self.post("txn", {"success": [put() for _ in range(keys)]})

    def save(self, what: str) -> None:
        words = ["etcdctl", "--endpoints", self.client, "snapshot", "save", str(self.directory / "saved.db")]
        self.timed(what, lambda: subprocess.run(words, check=True, capture_output=True))
        print(f"{'  size of the snapshot':<50}{(self.directory / 'saved.db').stat().st_size / 1e6:8.0f} MB")

    def restore(self) -> None:
        shutil.rmtree(self.data)
        words = ["etcdutl", "snapshot", "restore", str(self.directory / "saved.db"), *self.member]
        self.timed("etcdutl snapshot restore", lambda: subprocess.run(words, check=True, capture_output=True))

    def is_healthy(self) -> bool:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.options.port, timeout=60)) as link:
            try:
                link.request("GET", "/health")
                return link.getresponse().status == 200
            except OSError:
                return False

    def seconds_until_healthy(self, command: list[str]) -> float:
        began = time.monotonic()
        with subprocess.Popen([*command, *self.flags], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
            while not self.is_healthy():
                if server.poll() is not None:
                    raise SystemExit(f"{command[0]} has exited with {server.returncode}")
                time.sleep(0.005)
            seconds = time.monotonic() - began
            server.terminate()
        shutil.rmtree(self.data)
        return seconds

    def compare_empty_starts(self) -> None:
        """etcd first waits for a random part of its election timeout, so one start says little."""
        for name, command in ("etcd", ["etcd"]), ("raftbus", [self.options.program, "etcd"]):
            median = statistics.median(self.seconds_until_healthy(command) for _ in range(EMPTY_STARTS))
            print(f"{f'median time until an empty {name} is healthy':<50}{median:8.2f} s", flush=True)

    def run(self) -> None:
        self.compare_empty_starts()
        with self.serving([*self.etcd, "--unsafe-no-fsync"], "start of an empty etcd"):
            self.fill()
            keys = self.count_keys()
            self.save(f"etcd saves {keys} keys")
        self.restore()
        with self.serving(self.etcd, "start of etcd"):
            pass
        with self.serving([self.options.program, "etcd"], "start of raftbus, with the conversion") as server:
            report_peak(server)
            self.save("raftbus saves the keys")
            report_peak(server)
        self.restore()
        with self.serving(self.etcd, "start of etcd on that snapshot"):
            if self.count_keys() != keys:
                raise SystemExit("the number of keys has changed")


def report_peak(server: subprocess.Popen[bytes]) -> None:
    kibibytes = re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{server.pid}/status").read_text())[0]
    print(f"{'  peak memory of raftbus so far':<50}{int(kibibytes) / 1024:8.0f} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--program", help="the raftbus to measure", default=PROGRAM)
    parser.add_argument("--megabytes", type=int, default=2_000, help="the size of etcd's database")
    parser.add_argument("--value-bytes", type=int, default=1_800, help="the size of each value")
    parser.add_argument("--memory", default="512MiB", help="the memory budget of raftbus")
    parser.add_argument("--port", type=int, default=23790, help="the first of two ports on loopback")
    parser.add_argument("--directory", default="/var/tmp", help="the place for temporary files")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raftbus-bench-", dir=options.directory) as directory:
        Bench(options, pathlib.Path(directory)).run()


if __name__ == "__main__":
    main()
