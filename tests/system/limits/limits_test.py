# SPDX-License-Identifier: MPL-2.0
"""Real nodes at their limits: no valid or invalid number, and no small request, stops a node."""

import os
import random
import unittest

import zmq
from harness.client import Client, pack
from harness.cluster import Cluster, eventually

# The edges of every range that a field may have, and the numbers beside them.
EDGES = [0, 1, *(2**bits + step for bits in (16, 31, 32, 53, 63) for step in (-1, 0, 1)), 2**64 - 1]
SET = {"op": "SET", "key": "k", "value": "1"}
RANGE = {"prefix": "k"}
# A valid request, and its numeric fields.
REQUESTS = [
    (SET, ["ttl_ms", "if_revision", "lease", "needs_version", "timeout_ms"]),
    ({**SET, "session": 1, "seq": 1, "ephemeral": True}, ["session", "seq"]),
    ({"op": "GET", "key": "k"}, ["at"]),
    ({"op": "DELETE", "key": "k"}, ["if_revision"]),
    ({"op": "DELETE", **RANGE}, ["limit"]),
    ({"op": "INCREMENT", "key": "k"}, ["by", "if_revision"]),
    ({"op": "SCAN", **RANGE}, ["limit", "at", "min_revision", "max_revision"]),
    ({"op": "COUNT", **RANGE}, ["at", "min_revision", "max_revision"]),
    ({"op": "HISTORY", "key": "k"}, ["limit", "at", "offset"]),
    ({"op": "SESSION"}, ["ttl_ms"]),
    ({"op": "LEASE", "ttl_ms": 1}, ["ttl_ms"]),
    ({"op": "LEASE", "ttl_ms": 1000, "lease": 77, "left_ms": 1000}, ["ttl_ms", "lease", "left_ms", "owner"]),
    ({"op": "RENEW"}, ["lease"]),
    ({"op": "REVOKE"}, ["lease"]),
    ({"op": "LEASES"}, ["lease", "after", "limit"]),
    ({"op": "QUOTA", "prefix": "q"}, ["keys_max", "bytes_max"]),
    ({"op": "LOG"}, ["from", "limit"]),
    ({"op": "AUDIT"}, ["from", "offset"]),
    ({"op": "BACKUP", "backup": 1}, ["offset"]),
    ({"op": "WATCH", "key": "w", "from": 1}, ["from", "from_part", "incarnation", "progress_ms", "keepalive_ms"]),
    *(({"op": name}, ["node"]) for name in ("PROMOTE", "REMOVE")),
]


def requests_at_the_edges():
    for number in EDGES:
        for request, fields in REQUESTS:
            for field in fields:
                changed = {**request, field: number}
                yield changed
                yield {"op": "TXN", "then": [changed], "session": 1, "seq": 1}
                yield {"op": "TXN", "then": [changed]}
        yield {"op": "RENEW", "leases": [number, number]}
        for condition in ({"key": "k", "revision": number}, {"lease": number}, {**RANGE, "count": number},
                          {**RANGE, "unchanged_since": number}):
            yield {"op": "TXN", "if": [condition]}


class Numbers(unittest.TestCase):
    def test_every_numeric_field_is_answered_at_every_edge(self):
        seed = int(os.environ.get("RAFTBUS_LIMITS_SEED", "1"))
        requests = list(requests_at_the_edges())
        random.Random(seed).shuffle(requests)
        with Cluster(1, ["--history", "1h"]) as cluster, cluster.client(1) as client:
            for request in requests:
                self.assertIn("ok", client.ask(**request), f"seed {seed}: {request}")
            cluster.kill_all()
            cluster.heal()
            with cluster.client(1) as again:
                again.done("SET", key="after", value="the replay", timeout_ms=20_000)

    def test_every_setting_takes_its_whole_range_and_no_more(self):
        with Cluster(1) as cluster, cluster.client(1) as client:
            for name in [setting["name"] for setting in client.done("STATUS")["settings"]]:
                words = client.ask("CONFIG", name=name, value=2**64 - 1)["message"].split()
                least, most = int(words[-3]), int(words[-1])
                for value in sorted({0, 1, least, most, most + 1}):
                    reply = client.ask("CONFIG", name=name, value=value)
                    self.assertEqual(reply["ok"], least <= value <= most, f"{name} = {value}: {reply}")
                    client.done("SET", key="k", value="v")
                client.done("CONFIG", name=name)


class SmallRequests(unittest.TestCase):
    def test_a_transaction_of_appends_fits_into_a_gibibyte_also_at_the_next_start(self):
        cluster = Cluster(1)
        cluster.node(1).prefix = ["prlimit", "--core=0", f"--data={1 << 30}"]
        with cluster, cluster.client(1) as client:
            client.done("SET", key="journal", value=os.urandom(900_000))
            client.done("TXN", then=[{"op": "APPEND", "key": "journal", "value": "+"}] * 1024,
                        timeout_ms=60_000, seconds=60)
            cluster.kill_all()
            cluster.heal()
            with Client(cluster.node(1).client) as again:
                value = again.done("GET", key="journal", timeout_ms=60_000, seconds=60)["value"]
            self.assertEqual(len(value), 901_024)

    def test_the_archive_of_one_transaction_may_exceed_the_nodes_memory(self):
        cluster = Cluster(1)
        cluster.options = ["--archive", str(cluster.directory / "archive")]
        cluster.node(1).prefix = ["prlimit", "--core=0", f"--data={512 << 20}"]
        with cluster, cluster.client(1) as client:
            client.done("SET", key="journal", value=b"\xff" * 900_000)  # four times as long in the archive
            client.done("TXN", then=[{"op": "APPEND", "key": "journal", "value": "+"}] * 150,
                        timeout_ms=120_000, seconds=120)
            client.done("SNAPSHOT", timeout_ms=120_000, seconds=120)
            cluster.kill_all()
            cluster.heal()
            self.assertTrue(cluster.ask(1, "NO-OP", timeout_ms=120_000, seconds=120)["ok"])
            archived = sum(path.stat().st_size for path in (cluster.directory / "archive").glob("*.tsv"))
            self.assertEqual(archived // 3_600_000, 151)

    def test_a_restarted_node_takes_what_the_clusters_limit_allows(self):
        with Cluster(1, ["--value-bytes-max", "4"]) as cluster:
            self.assertTrue(cluster.ask(1, "CONFIG", name="value-bytes-max", value=8)["ok"])
            cluster.kill_all()
            with cluster.client(1) as client:
                client.send("SET", key="k", value="12345678", timeout_ms=20_000)
                cluster.heal()
                self.assertTrue(client.receive()["ok"])

    def test_collection_resumes_when_its_rate_is_raised(self):
        with Cluster(1, ["--segment-bytes", "1MiB", "--log-keep-bytes", "0"]) as cluster, cluster.client(1) as client:
            def file_bytes():
                client.done("SNAPSHOT")
                return client.done("STATUS")["value_file_bytes"]

            client.done("CONFIG", name="collect-rate", value=1)
            for i in range(400):
                client.done("SET", key=f"k/{i % 4}/{i}", value=os.urandom(50_000))
            for part in "012":
                client.done("DELETE", prefix=f"k/{part}")
            before = file_bytes()
            client.done("CONFIG", name="collect-rate")
            eventually(lambda: file_bytes() < before / 2, "the garbage is collected", 60)


class ClientsThatDoNotRead(unittest.TestCase):
    """What they leave unread would exceed the node's memory of 512 MiB."""

    def setUp(self):
        self.cluster = Cluster(1)
        self.node = self.cluster.node(1)
        self.node.prefix = ["prlimit", "--core=0", f"--data={512 << 20}"]
        self.client = self.enterContext(self.enterContext(self.cluster).client(1))
        self.client.done("SET", key="k", value="v" * 900)

    def deaf_client(self):
        socket = self.enterContext(zmq.Context.instance().socket(zmq.DEALER))
        socket.linger, socket.sndhwm, socket.rcvhwm, socket.rcvbuf = 0, 0, 1, 4_096
        socket.connect(self.node.client)
        return socket

    def test_those_with_most_short_replies_are_disconnected(self):
        read = pack({"op": "GET", "key": "k"})
        for number in range(24):
            socket = self.deaf_client()
            for part in range(2):  # Each part is within the limit on requests in flight.
                for _ in range(12_000):
                    socket.send_multipart([b"", read])
                socket.send_multipart([b"", pack({"op": "SET", "key": f"{number}/{part}", "value": ""})])
                eventually(lambda key=f"{number}/{part}": self.client.done("GET", key=key)["found"]
                           or "disconnected a client that is not reading" in self.node.log_tail(), "all are answered")
        self.node.wait_for_line("disconnected a client that is not reading")
        self.assertTrue(self.client.done("GET", key="k")["found"])

    def test_short_events_wait_in_the_log_and_reach_those_that_read(self):
        for number in range(60):
            socket = self.deaf_client()
            socket.send_multipart([b"", pack({"op": "WATCH", "id": number, "key": "k"})])
            socket.recv_multipart()
        with self.cluster.client(1) as watcher:
            watcher.done("WATCH", key="k")
            replies = self.client.ask_all([("SET", {"key": "k", "value": "v" * 800, "timeout_ms": 60_000})] * 16_000)
            revisions = []
            while len(revisions) < len(replies):
                revisions += [event["revision"] for event in [watcher.receive(60)] if "event" in event]
        self.assertEqual(revisions, [reply["revision"] for reply in replies])
        self.assertTrue(self.client.done("GET", key="k")["found"])


if __name__ == "__main__":
    unittest.main()
