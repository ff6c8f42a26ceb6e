# SPDX-License-Identifier: MPL-2.0
"""A leader whose disk does not answer reads keeps serving everything that needs no such read, and reports a stall."""

import contextlib
import pathlib
import re
import subprocess
import unittest
import urllib.request

from etcd_api.etcd_members import fetch
from harness.cluster import PROGRAM, Cluster, eventually

KEYS = 3_000
COLD = 1_050  # RocksDB 9 caches the first and the last block of a new table, so this key is in neither.
FLUSHED_TABLES_MAX = 8  # A node keeps the keys of this many flushes in memory.
PATIENT = {"timeout_ms": 60_000}


def key(number):
    return b"key%05d" % number


def value(number):
    return b"%05d" % number * 40


class HeldDisk(unittest.TestCase):
    with_etcd = False

    def setUp(self):
        self.cluster = cluster = Cluster(options=["--election-timeout", "1s-2s"])
        self.addCleanup(cluster.close)
        library = cluster.directory / "held_reads.so"
        subprocess.run(["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library,
                        pathlib.Path(__file__).parents[1] / "disks" / "held_reads.c"], check=True)
        for node in cluster.nodes.values():
            node.environment = {"LD_PRELOAD": str(library), "HELD_READS": str(node.data) + "-gate"}
            node.options = ["--http", node.http, *(["--etcd", node.etcd] if self.with_etcd else [])]
        cluster.start()
        self.leader = cluster.wait_until_ready()
        self.gate = pathlib.Path(cluster.node(self.leader).environment["HELD_READS"])
        self.gate.mkdir()
        self.client, self.waiting = cluster.client(self.leader), cluster.client(self.leader)
        self.addCleanup(self.client.close)
        self.addCleanup(self.waiting.close)
        self.all_done(("SET", {"key": key(n), "value": value(n)}) for n in range(KEYS))
        self.client.done("SNAPSHOT")  # The flush moves the keys from memory into a table.
        for _ in range(FLUSHED_TABLES_MAX):
            self.client.done("SET", key=b"filler", value=b"")
            self.client.done("SNAPSHOT")

    def all_done(self, requests):
        replies = self.client.ask_all(requests)
        self.assertEqual([reply for reply in replies if not reply["ok"]], [])
        return replies

    @contextlib.contextmanager
    def held(self, op, **fields):
        """Sends a request that needs the disk. The disk answers after the block."""
        (self.gate / "hold").touch()
        self.waiting.send(op, **fields, **PATIENT)
        eventually((self.gate / "held").exists, "the request has reached the disk")
        yield
        self.assertFalse(self.waiting.socket.poll(0), "the request was answered without the disk")
        (self.gate / "hold").unlink(missing_ok=True)
        eventually(self.release, "the request is answered")

    def release(self):
        (self.gate / "held").unlink(missing_ok=True)
        return self.waiting.socket.poll(0)

    def counter(self, name):
        with urllib.request.urlopen(f"http://{self.cluster.node(self.leader).http}/metrics") as page:
            found = re.search(rf"^raftbus_{name}\S* (\d+)$", page.read().decode(), re.MULTILINE)
        return int(found[1]) if found else 0


class SlowReads(HeldDisk):
    def test_writes_and_heartbeats_do_not_wait_for_reads(self):
        with self.held("GET", key=key(COLD)):
            for n in range(100, KEYS, 100):  # These reads occupy every reader thread.
                self.waiting.send("GET", key=key(n), **PATIENT)
                self.client.done("SET", key=b"new", value=value(n))
            # A linearizable read needs a round of heartbeats.
            for node in self.cluster.numbers():
                self.assertEqual(self.cluster.ask(node, "GET", key=b"new")["value"], value(KEYS - 100))
            (self.gate / "hold").unlink()
            self.client.done("SET", key=key(50), value=b"changed", if_value=value(50))
        self.assertCountEqual([self.waiting.receive()["value"] for _ in range(0, KEYS, 100)],
                              [value(n) for n in (COLD, *range(100, KEYS, 100))])

    def test_reads_and_heartbeats_do_not_wait_for_the_lookup_of_a_write(self):
        with self.held("SET", key=key(COLD), value=b"changed", if_value=value(COLD)):
            (self.gate / "hold").unlink()
            self.assertEqual(self.client.done("GET", key=key(2_000), consistency="local")["value"], value(2_000))
            follower = self.cluster.others(self.leader)[0]
            self.assertEqual(self.cluster.ask(follower, "GET", key=key(COLD))["value"], b"changed")
            self.assertTrue(self.cluster.ask(follower, "SET", key=b"new", value=b"v")["ok"])
        self.assertTrue(self.waiting.receive()["ok"])
        self.cluster.wait_until_equal()

    def test_writes_and_heartbeats_do_not_wait_for_a_count(self):
        with self.held("COUNT", prefix=b"key"):
            self.client.done("SET", key=b"new", value=b"v")
            for node in self.cluster.numbers():
                self.assertEqual(self.cluster.ask(node, "GET", key=b"new")["value"], b"v")
        self.assertEqual(self.waiting.receive()["count"], KEYS)

    def test_reads_among_many_writes_are_answered_without_blocking_the_main_thread(self):
        replies = self.all_done(
            ("GET", {"key": key(n), **PATIENT}) if n % 2 else ("DELETE", {"key": key(n), **PATIENT})
            for n in (n * 1_009 % KEYS for n in range(KEYS)))
        self.assertCountEqual([reply["value"] for reply in replies if "value" in reply],
                              [value(n) for n in range(1, KEYS, 2)])
        eventually(lambda: self.counter("state_background_lookups_total") > 0, "the look-ups are counted")
        self.assertEqual(self.counter("state_blocking_lookups_total"), 0)


class Stall(HeldDisk):
    with_etcd = True

    def test_a_stalled_leader_reports_its_entry_and_hands_over(self):
        node = self.cluster.node(self.leader)
        probes = [f"{node.http}/readyz", f"{node.etcd}/readyz", f"{node.etcd}/health"]

        def output_of(*words):
            return subprocess.run([PROGRAM, *words, "-e", node.client], capture_output=True, text=True,
                                  check=False).stdout

        self.client.done("CONFIG", name="key-versions", value=1)
        eventually(lambda: all(fetch(f"http://{probe}")[0] == 200 for probe in probes), "the node is ready")
        with self.held("SET", key=key(COLD), value=b"changed", if_value=value(COLD)):
            self.assertRegex(node.wait_for_line("this node is stalled: "), r"entry \d+ waits for its keys")
            eventually(lambda: self.cluster.wait_until_ready() != self.leader, "another node leads")
            for probe in probes:
                self.assertEqual(fetch(f"http://{probe}")[0], 503, probe)
            for probe in f"{node.http}/livez", f"{node.etcd}/livez", f"{node.etcd}/health?serializable=true":
                self.assertEqual(fetch(f"http://{probe}")[0], 200, probe)
            self.assertIn("stalled: entry", output_of("status"))
            self.assertIn("had stopped applying", output_of("trace", "why", "leader"))
        self.assertTrue(self.waiting.receive()["ok"])
        node.wait_for_line("no longer stalled")
        eventually(lambda: all(fetch(f"http://{probe}")[0] == 200 for probe in probes), "the node is ready again")
