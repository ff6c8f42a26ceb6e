# SPDX-License-Identifier: MPL-2.0
"""Real nodes at their limits: no valid or invalid number, and no small request, stops a node."""

import os
import random
import unittest

from client import Client
from cluster import Cluster, eventually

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
    ({"op": "AUDIT"}, ["from"]),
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


if __name__ == "__main__":
    unittest.main()
