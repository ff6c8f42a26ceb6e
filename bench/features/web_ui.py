#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Compares the time that the web UI's Keys view waits for a node with a small and with a large store.

usage: bench/features/web_ui.py [KEYS]     (default 10000000; the small store has a tenth of that)

Half of the keys are in one folder, and the other half are spread over 100 folders. Each figure is the
median of seven requests for different keys. RAFTBUS_BIN names the program (default: build/release/raftbus).
"""

import contextlib
import json
import os
import pathlib
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = os.environ.get("RAFTBUS_BIN") or str(ROOT / "build/release/raftbus")
ROUNDS = 7
FOLDERS = 100
# Each request is a function of the round, so that a cache does not answer the later rounds.
REQUESTS: dict[str, Callable[[int], dict[str, str]]] = {
    "List the root": lambda _: {"op": "list", "prefix": ""},
    "List 50 folders": lambda n: {"op": "list", "prefix": "tenant/", "start": f"tenant/{n:03}"},
    "List 50 keys": lambda n: {"op": "list", "prefix": "flat/", "start": f"flat/{n * 5_000:08}"},
    "Count 10,000 keys": lambda n: {"op": "count", "prefix": "flat/", "start": f"flat/{n * 20_000:08}"},
    "Open a key": lambda n: {"op": "GET", "key": f"tenant/{n + 50:03}/00000100"},
}


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"tcp://127.0.0.1:{server.getsockname()[1]}"


@contextlib.contextmanager
def running(*arguments: str) -> Iterator["subprocess.Popen[str]"]:
    with subprocess.Popen([PROGRAM, *arguments], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def store(keys: int) -> Iterator[str]:
    """Yields the endpoint of a node that has that many keys, none of which is in its memory."""
    endpoint = free_address()
    with tempfile.TemporaryDirectory() as data, running(
            "node", "--id", "1", "--data", data, "--client", endpoint, "--peers", f"1={free_address()}",
            "--log-level", "error"):
        client = ["-e", endpoint, "--wait-ready", "20s", "-t", "60s"]
        with subprocess.Popen([PROGRAM, "import", "--notes", "none", *client], stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, text=True) as importer:
            assert importer.stdin
            for n in range(keys // 2):
                for key in f"flat/{n:08}", f"tenant/{n % FOLDERS:03}/{n // FOLDERS:08}":
                    importer.stdin.write(f'{{"key":"{key}","value":"{n:064}"}}\n')
        if importer.returncode:
            sys.exit("The import has failed.")
        subprocess.run([PROGRAM, "snapshot", *client], check=True, stdout=subprocess.DEVNULL)
        yield endpoint


def post(address: str, body: dict[str, str]) -> Any:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(address, json.dumps(body).encode()) as response:
        return json.load(response)


def measure(endpoint: str) -> dict[str, float]:
    """Returns the seconds that each kind of request takes."""
    with running("page", "-e", endpoint) as page:
        assert page.stdout
        site, ticket = page.stdout.readline().strip().split("#")
        token = post(f"{site}enter?{ticket}", {})

        def seconds(request: dict[str, str]) -> float:
            start = time.perf_counter()
            reply = post(f"{site}call?{token}", request)
            assert reply["ok"], reply
            return time.perf_counter() - start

        return {name: statistics.median(seconds(request(n)) for n in range(ROUNDS))
                for name, request in REQUESTS.items()}


def main() -> None:
    os.environ["RAFTBUS_KEY"] = "none"
    keys = int(sys.argv[1]) if len(sys.argv) > 1 else 10_000_000
    with store(keys // 10) as small_store, store(keys) as large_store:
        small, large = measure(small_store), measure(large_store)
    print(f"| Request | {keys // 10:,} keys | {keys:,} keys | Ratio |\n| --- | ---: | ---: | ---: |")
    for name in REQUESTS:
        print(f"| {name} | {small[name] * 1000:.1f} ms | {large[name] * 1000:.1f} ms "
              f"| {large[name] / small[name]:.1f} |")


if __name__ == "__main__":
    main()
