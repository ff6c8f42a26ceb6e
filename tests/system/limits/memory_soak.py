# SPDX-License-Identifier: MPL-2.0
"""Nodes with 1 GiB of memory and 100 MB of data survive valid requests that are chosen to exhaust their memory.

Each test of OneLimit fills one limit, and AllLimits fills all of them at once.
`tests/soak.sh memory` runs this file.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import resource
import time
import unittest

import zmq
from harness.client import Client, NoAnswer, pack
from harness.cluster import Cluster, eventually

SECONDS = 5  # of each load
MIB = 1 << 20
LIMIT_MIB = 1_024  # of each node
LARGE_KEYS, SMALL_KEYS = 60, 400_000
VALUE = os.urandom(MIB - 2_000)
PATIENT = {"timeout_ms": 60_000}


def memory_mib(node, name):
    lines = pathlib.Path(f"/proc/{node.process.pid}/status").read_text().splitlines()
    return next((int(line.split()[1]) >> 10 for line in lines if line.startswith(name)), 0)


def large(number):
    return f"large/{number % LARGE_KEYS}"


def in_transactions(client, steps):
    for begin in range(0, len(steps), 1_000):
        client.done("TXN", then=steps[begin:begin + 1_000], seconds=60, **PATIENT)


class Loads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        zmq.Context.instance().set(zmq.MAX_SOCKETS, 20_000)

    def setUp(self):
        self.cluster = Cluster(3, ["--election-timeout", "2s-4s", "--memory", f"{LIMIT_MIB}MiB"])
        for node in self.cluster.nodes.values():
            node.prefix = ["prlimit", "--core=0", f"--data={LIMIT_MIB * MIB}"]
        self.enterContext(self.cluster)
        self.node = self.cluster.node(self.cluster.wait_until_ready())
        self.lease_ids, self.session_ids = [], []
        with Client(self.node.client) as client:
            for number in range(LARGE_KEYS):
                client.done("SET", key=large(number), value=VALUE, **PATIENT)
            client.done("SET", key="short", value="v" * 900)
            in_transactions(client, [{"op": "SET", "key": f"small/{number:08}", "value": "v" * 86}
                                     for number in range(SMALL_KEYS)])

    def survive(self, *loads):
        """Runs the loads at the same time, checks that every node still works, and returns the peak in MiB."""
        peak = 0
        with concurrent.futures.ThreadPoolExecutor(len(loads)) as pool:
            running = [pool.submit(load) for load in loads]
            while concurrent.futures.wait(running, 0.02).not_done:
                peak = max(peak, *(memory_mib(node, "VmData") for node in self.cluster.nodes.values()))
        self.assertTrue(all(node.runs() for node in self.cluster.nodes.values()), self.cluster.log_tails())
        for load in running:
            load.result()
        eventually(lambda: self.cluster.ask(self.node.number, "NO-OP", seconds=120)["ok"], "writes succeed again", 120)
        self.cluster.wait_until_equal(120)
        print(f"peak of allocated memory: {peak} MiB", end=" ", flush=True)
        return peak

    @contextlib.contextmanager
    def deaf_clients(self, count):
        """Connections that buffer next to nothing, so that replies and events stay in the node."""
        sockets = [zmq.Context.instance().socket(zmq.DEALER) for _ in range(count)]
        for socket in sockets:
            socket.linger, socket.sndhwm, socket.rcvhwm, socket.rcvbuf = 0, 64, 1, 4_096
            socket.connect(self.node.client)
        try:
            yield sockets
        finally:
            for socket in sockets:
                socket.close()

    def flood(self, connections, *requests):
        """Sends the requests again and again, as fast as the node reads them, and reads no reply."""
        bodies = [zmq.Frame(pack({**request, **PATIENT})) for request in requests]
        until = time.monotonic() + SECONDS
        with self.deaf_clients(connections) as sockets:
            for turn in range(5_000_000 // connections):
                for socket in sockets:
                    with contextlib.suppress(zmq.Again):
                        socket.send_multipart([b"", bodies[turn % len(bodies)]], zmq.NOBLOCK, copy=False)
                if turn % 16 == 15 and len(bodies[0]) > 10_000:
                    time.sleep(0.005)  # Large requests fill the sockets' queues at once.
                if time.monotonic() > until:
                    break

    def large_writes(self):
        self.flood(8, *({"op": "SET", "key": large(number), "value": VALUE} for number in range(LARGE_KEYS)))

    def large_writes_on_many_connections(self):
        self.flood(2_000, {"op": "SET", "key": large(0), "value": VALUE})

    def huge_transactions(self):
        self.flood(200, {"op": "TXN", "then": [{"op": "SET", "key": large(n), "value": VALUE} for n in range(15)]})

    def unread_replies(self):
        self.flood(600, {"op": "GET", "key": large(1)}, {"op": "SCAN", "prefix": "large/"},
                   {"op": "SCAN", "prefix": "small/", "limit": 10_000})

    def unread_short_replies(self):
        self.flood(40, {"op": "GET", "key": "short"})

    def transactions_that_read(self):
        self.flood(20, {"op": "TXN", "then": [{"op": "GET", "key": large(number)} for number in range(4)]})

    def appends(self):
        steps = [{"op": "APPEND", "key": large(2), "value": "+"}] * 1_000
        self.flood(2, {"op": "TXN", "then": [{"op": "SET", "key": large(2), "value": VALUE}, *steps]})

    def appends_to_many_keys(self):
        self.flood(1, *({"op": "APPEND", "key": large(number), "value": ""} for number in range(LARGE_KEYS)))

    def deaf_watchers(self):
        with self.deaf_clients(200) as sockets:
            for socket in sockets:
                for number in range(50):
                    prefix = "large/" if number < 5 else f"{number}".ljust(4_000)
                    watch = {"op": "WATCH", "id": f"{number}".ljust(4_000), "prefix": prefix, "prev": True}
                    socket.send_multipart([b"", pack(watch)])
            self.flood(1, *({"op": "SET", "key": large(number), "value": VALUE} for number in range(LARGE_KEYS)))

    def deaf_watchers_of_short_values(self):
        with self.deaf_clients(200) as sockets:
            for socket in sockets:
                socket.send_multipart([b"", pack({"op": "WATCH", "id": 1, "key": "watched"})])
            self.flood(1, {"op": "SET", "key": "watched", "value": "v" * 800})

    def idle_connections(self):
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
        # Each socket takes two files, and the other loads need 3,300 sockets.
        with self.deaf_clients(min(10_000, files // 2 - 4_000)) as sockets:
            for socket in sockets:
                socket.send_multipart([b"", pack({"op": "GET", "key": "absent"})])
            time.sleep(SECONDS)

    def sessions(self):
        with Client(self.node.client) as client, contextlib.suppress(NoAnswer):
            for reply in client.ask_all([("SESSION", PATIENT)] * 300):
                if reply["ok"]:
                    client.ask("TXN", then=[{"op": "GET", "key": large(3)}], session=reply["session"], seq=1)

    def leases(self):
        with Client(self.node.client) as client, contextlib.suppress(NoAnswer):
            for _ in range(101):
                replies = client.ask_all([("LEASE", {"ttl_ms": 3_600_000, **PATIENT})] * 10_000)
                self.lease_ids += [reply["lease"] for reply in replies if reply["ok"]]

    def sessions_that_are_leases(self):
        """Fills both the number and the bytes of sessions. One RENEW changes all of them."""
        with Client(self.node.client) as client:
            client.done("SET", key="outcome", value="v" * 980)
            for _ in range(10):
                replies = client.ask_all([("SESSION", {"ttl_ms": 3_600_000, **PATIENT})] * 10_000)
                ids = [reply["session"] for reply in replies]
                read = {"then": [{"op": "GET", "key": "outcome"}], "seq": 1, **PATIENT}
                client.ask_all([("TXN", {**read, "session": session}) for session in ids])
                self.session_ids += ids

    def keys_that_expire(self):
        """Gives half of the small keys a lease of their own, and the other half a TTL."""
        ends = [{"lease": lease} for lease in self.lease_ids[:SMALL_KEYS // 2]]
        ends += [{"ttl_ms": 3_600_000}] * (SMALL_KEYS // 2)
        with Client(self.node.client) as client:
            in_transactions(client, [{"op": "SET", "key": f"small/{number:08}", "value": "v" * 86, **end}
                                     for number, end in enumerate(ends)])

    def renewals(self):
        ids = self.session_ids + self.lease_ids
        self.flood(2, *({"op": "RENEW", "leases": ids[at:at + 100_000]} for at in range(0, len(ids), 100_000)))


class OneLimit(Loads):
    def test_large_writes(self):
        self.survive(self.large_writes)

    def test_large_writes_on_many_connections(self):
        self.survive(self.large_writes_on_many_connections)

    def test_huge_transactions(self):
        self.survive(self.huge_transactions)

    def test_unread_replies(self):
        self.survive(self.unread_replies)

    def test_unread_short_replies(self):
        self.survive(self.unread_short_replies)

    def test_transactions_that_read(self):
        self.survive(self.transactions_that_read)

    def test_appends(self):
        self.survive(self.appends)

    def test_deaf_watchers(self):
        self.survive(self.deaf_watchers)

    def test_deaf_watchers_of_short_values(self):
        self.survive(self.deaf_watchers_of_short_values)

    def test_idle_connections(self):
        self.survive(self.idle_connections)

    def test_sessions_and_leases(self):
        self.survive(self.sessions, self.leases)


class AllLimits(Loads):
    def test_at_once(self):
        for fill in (self.sessions_that_are_leases, self.leases, self.keys_that_expire, self.renewals):
            self.survive(fill)
        self.assertEqual(len(self.session_ids) + len(self.lease_ids), 1_000_000)
        self.all_loads()

    def all_loads(self):
        few = (self.large_writes, self.huge_transactions, self.unread_replies, self.unread_short_replies,
               self.transactions_that_read, self.appends, self.appends_to_many_keys, self.deaf_watchers,
               self.deaf_watchers_of_short_values, self.renewals)
        many = (self.large_writes_on_many_connections, self.idle_connections)
        # The node refuses some of the connections, so the other loads run once without that competition.
        # Each later round begins with full caches and a fragmented heap.
        # The loads end after a fixed time, so a busy machine needs more cycles to fill the caches.
        cycles = []
        while len(cycles) < 4 or cycles[-1] >= 1.1 * cycles[-3]:
            self.assertLess(len(cycles), 6, f"the memory between the loads keeps rising: {cycles} MiB")
            cycles.append(min(self.memory_after(loads) for loads in (few, few + many, few + many)))

    def memory_after(self, loads):
        """Returns the MiB that the fullest node still has allocated when the loads have ended."""
        self.assertLess(self.survive(*loads), LIMIT_MIB * 0.95)
        kept = max(memory_mib(node, "VmData") for node in self.cluster.nodes.values())
        print(f"({kept} MiB afterwards)", flush=True)
        return kept
