#!/usr/bin/python3
# SPDX-License-Identifier: MPL-2.0
"""Leases, ranges and the past on three nodes; beside three of etcd, if it is installed (apt install etcd-server).

etcd is asked through its JSON gateway, which costs it more than gRPC would.

usage: bench/store.py [--alone] [renew|expire|delete|past]...
"""

import base64
import contextlib
import http.client
import json
import multiprocessing
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

import optimized  # noqa: F401
from harness.client import Client
from harness.cluster import PROGRAM, Cluster, eventually, free_ports


def chunks(items, size):
    return [items[first:first + size] for first in range(0, len(items), size)]


class Raftbus:
    """One connection to a store. Etcd has the same members."""

    @staticmethod
    @contextlib.contextmanager
    def running():
        """Yields the nodes' addresses and process ids."""
        with Cluster() as cluster:
            cluster.wait_until_ready()
            yield [n.client for n in cluster.nodes.values()], [n.process.pid for n in cluster.nodes.values()]

    def __init__(self, address):
        self.client = Client(address)

    def set(self, keys, lease=None):
        self.client.done("TXN", timeout_ms=19_000, then=[dict(op="SET", key=key, value=b"v" * 64, lease=lease) for key in keys])

    def grant(self, count, seconds):
        return [r["lease"] for r in self.client.ask_all([("LEASE", dict(ttl_ms=seconds * 1000))] * count)]

    def renew(self, leases):
        assert all(one["ttl_ms"] for one in self.client.done("RENEW", leases=leases)["leases"])

    def has(self, key):
        return self.client.done("GET", key=key)["found"]

    def delete(self, prefix):
        return self.client.done("DELETE", prefix=prefix, timeout_ms=19_000)["deleted"]


class Etcd:
    @staticmethod
    @contextlib.contextmanager
    def running():
        first = free_ports(6)
        clients, peers = ([f"http://127.0.0.1:{first + i + at}" for i in range(3)] for at in (0, 3))
        with tempfile.TemporaryDirectory() as directory:
            nodes = [subprocess.Popen(
                ["etcd", "--name", f"e{i}", "--data-dir", f"{directory}/{i}", "--max-txn-ops", "1024",
                 "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i],
                 "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                 "--initial-cluster", ",".join(f"e{n}={peer}" for n, peer in enumerate(peers))],
                stderr=subprocess.DEVNULL) for i in range(3)]
            try:
                for address in clients:
                    eventually(lambda: Etcd(address).serves(), "etcd serves")
                yield clients, [node.pid for node in nodes]
            finally:
                for node in nodes:
                    node.kill()
                    node.wait()

    def __init__(self, address):
        self.http = http.client.HTTPConnection(address.removeprefix("http://"), timeout=120)

    def post(self, path, *bodies):
        """Returns the first of the answers."""
        text = "".join(json.dumps(body, default=lambda raw: base64.b64encode(raw).decode()) for body in bodies)
        self.http.request("POST", "/v3/" + path, text)
        return json.loads(self.http.getresponse().read().splitlines()[0])

    def serves(self):
        with contextlib.suppress(OSError):
            return "header" in self.post("kv/range", {"key": b"k"})

    def set(self, keys, lease=0):
        self.post("kv/txn", {"success": [{"requestPut": dict(key=key, value=b"v" * 64, lease=lease)} for key in keys]})

    def grant(self, count, seconds):
        return [self.post("lease/grant", {"TTL": seconds})["ID"] for _ in range(count)]

    def renew(self, leases):
        # One stream may be cut short by its gateway: so these are a lower bound of its work.
        self.post("lease/keepalive", *({"ID": lease} for lease in leases))

    def has(self, key):
        return "kvs" in self.post("kv/range", {"key": key})

    def delete(self, prefix):
        return int(self.post("kv/deleterange", {"key": prefix, "range_end": prefix + b"\xff"}).get("deleted", 0))


def write_meanwhile(store, address, stop, results):
    """A write is due every 10 ms, and counts from then: so one that is held up delays those behind it.
    For at most 15 s."""
    connection, waits, due = store(address), [], time.monotonic()
    began = due
    while (not stop.is_set() or due < time.monotonic() - 0.01) and time.monotonic() < began + 15:
        time.sleep(max(due - time.monotonic(), 0))
        connection.set([b"other"])
        waits.append(time.monotonic() - due)
        due += 0.01
    results.put(f"p99 {1000 * statistics.quantiles(waits, n=100, method='inclusive')[98]:.1f} ms, worst {1000 * max(waits):.0f} ms")


def beside_writes(store, address, work):
    """What work() returns, and how long other writes have waited meanwhile."""
    context = multiprocessing.get_context("spawn")
    stop, results = context.Event(), context.Queue()
    context.Process(target=write_meanwhile, args=(store, address, stop, results)).start()
    time.sleep(0.5)
    result = work()
    stop.set()
    return result, results.get()


def fill(store, address, count, **more):
    keys = [b"k/%07d" % i for i in range(count)]
    connection = store(address)
    for some in chunks(keys, 1000):
        connection.set(some, **more)
        if more:
            connection.renew([more["lease"]])
    return keys


def used_seconds(pid):
    return sum(map(int, pathlib.Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def renew(store, addresses, pids):
    """1,000 clients renew 100 leases each, every 10 s. The leases are long, since granting takes etcd a while."""
    clients = [store(addresses[i % 3]) for i in range(1000)]
    with ThreadPoolExecutor(16) as pool:
        leases = list(pool.map(lambda client: client.grant(100, 600), clients))
    time.sleep(3)
    before, began = [used_seconds(pid) for pid in pids], time.monotonic()
    for turn in range(2000):
        time.sleep(max(began + turn * 0.01 - time.monotonic(), 0))
        clients[turn % 1000].renew(leases[turn % 1000])
    took = time.monotonic() - began
    shares = sorted(100 * (used_seconds(pid) - used) / took for pid, used in zip(pids, before))
    return f"{', '.join(f'{share:.1f}' for share in shares)} % of a core, at {200_000 / took:,.0f} renewals a second"


def expire(store, addresses, _):
    connection = store(addresses[0])
    lease, = connection.grant(1, 3)
    keys = fill(store, addresses[0], 100_000, lease=lease)
    due = time.monotonic() + 3

    def wait():
        while connection.has(keys[-1]):
            time.sleep(0.02)
        return time.monotonic() - due

    time.sleep(2.3)
    late, waits = beside_writes(store, addresses[1], wait)
    return f"gone {late:.2f} s after their time; other writes: {waits}"


def delete(store, addresses, _):
    keys = fill(store, addresses[0], 1_000_000)
    time.sleep(3)
    _, idle = beside_writes(store, addresses[1], lambda: time.sleep(2))

    def timed():
        began = time.monotonic()
        deleted = store(addresses[0]).delete(b"k/")
        return f"{time.monotonic() - began:.2f} s" + ("" if deleted == len(keys) else ", and it has timed out")

    took, waits = beside_writes(store, addresses[1], timed)
    return f"{took}; other writes: {waits}; before: {idle}"


def past(_, addresses, pids):
    client = Client(addresses[0])

    def cost(history):
        """Processor time of the nodes, and time, for as many SETs."""
        client.done("CONFIG", name="history-time", value=history)
        used, began = sum(map(used_seconds, pids)), time.monotonic()
        subprocess.run([PROGRAM, "bench", "-e", ",".join(addresses), "--key-file", "none", "--keep", "--in-flight", "256",
                        "--count", "500000"], check=True, capture_output=True)
        return sum(map(used_seconds, pids)) - used, time.monotonic() - began

    def median_get(**fields):
        def one():
            began = time.perf_counter()
            client.done("GET", key=b"k", consistency="local", **fields)
            return time.perf_counter() - began
        return statistics.median(one() for _ in range(3000))

    rounds = [(cost(0), cost(3_600_000)) for _ in range(5)]
    used, took = (statistics.median(on[i] / off[i] for off, on in rounds) for i in (0, 1))
    revisions = [r["revision"] for r in client.ask_all([("SET", dict(key=b"k", value=b"v" * 64))] * 10_000)]
    return (f"SETs {1 / took:.2f}× as fast, at {used:.2f}× the processor time; "
            f"GET `at` takes {median_get(at=revisions[5000]) / median_get():.2f}× a local GET")


WORKS = {"renew": ("100,000 leases kept alive by 1,000 clients", renew),
         "expire": ("100,000 keys of one lease expire", expire),
         "delete": ("a range of a million keys is deleted", delete),
         "past": ("with a history, over without", past)}


def main(names, beside_etcd):
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    print("| work | store | |\n| --- | --- | --- |")
    for name in names or WORKS:
        title, work = WORKS[name]
        for store in [Raftbus] + [Etcd] * (beside_etcd and work is not past):
            with store.running() as (addresses, pids):
                print(f"| {title} | {store.__name__.lower()} | {work(store, addresses, pids)} |", flush=True)


if __name__ == "__main__":
    chosen = [word for word in sys.argv[1:] if word != "--alone"]
    if set(chosen) - set(WORKS):
        sys.exit(__doc__)
    main(chosen, "--alone" not in sys.argv and shutil.which("etcd") is not None)
