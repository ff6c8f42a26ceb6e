# SPDX-License-Identifier: MPL-2.0
"""A real node sizes its caches from --memory, and its metrics report the use of the budget."""

import unittest

from harness.cluster import Cluster, eventually
from observability.metrics_test import figure, with_http

MIB = 1 << 20


class Budget(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(with_http(Cluster(1, ["--memory", "256MiB"])))
        self.cluster.wait_until_ready()
        self.node = self.cluster.node(1)
        self.client = self.enterContext(self.cluster.client(1))

    def cache_capacity(self):
        return sum(figure(self.node, f'memory_share_bytes{{consumer="{cache}_cache"}}')
                   for cache in ("block", "record"))

    def test_the_caches_yield_to_leases_and_grow_when_they_end(self):
        self.assertEqual(figure(self.node, "memory_budget_bytes"), 256 * MIB)
        self.assertAlmostEqual(self.cache_capacity(), 96 * MIB, delta=MIB)
        lease = self.client.done("LEASE", ttl_ms=600_000)["lease"]
        keys = [f"{number:04000}" for number in range(1_000)]
        self.client.done("TXN", then=[{"op": "SET", "key": key, "value": "", "lease": lease} for key in keys])
        self.assertGreater(figure(self.node, 'memory_used_bytes{consumer="leases"}'), sum(map(len, keys)))
        self.assertLessEqual(self.cache_capacity(), 93 * MIB)
        self.client.done("REVOKE", lease=lease)
        eventually(lambda: figure(self.node, 'memory_used_bytes{consumer="leases"}') == 0, "the lease has ended")
        self.assertGreater(self.cache_capacity(), 93 * MIB)

    def test_only_the_first_read_of_a_key_misses_the_cache(self):
        self.client.done("SET", key="key", value="value")
        self.client.done("SNAPSHOT")
        self.node.kill()
        self.cluster.start(1)
        self.cluster.wait_until_ready()
        with self.cluster.client(1) as client:
            client.done("GET", key="key")
            hits = figure(self.node, 'cache_hits_total{cache="records"}')
            misses = figure(self.node, 'cache_misses_total{cache="data_blocks"}')
            self.assertGreater(misses, 0)
            for _ in range(5):
                client.done("GET", key="key")
        self.assertEqual(figure(self.node, 'cache_misses_total{cache="data_blocks"}'), misses)
        self.assertGreaterEqual(figure(self.node, 'cache_hits_total{cache="records"}'), hits + 5)

    def test_the_smallest_budget_accepts_the_largest_transaction(self):
        value = b"v" * MIB
        self.client.done("TXN", then=[{"op": "SET", "key": f"{number}", "value": value} for number in range(15)],
                         timeout_ms=60_000, seconds=60)
        self.assertEqual(self.client.done("GET", key="14")["value"], value)
