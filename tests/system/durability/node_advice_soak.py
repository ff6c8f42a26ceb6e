# SPDX-License-Identifier: MPL-2.0
"""Follows the advice for situations that take long to provoke. tests/soak.sh node-advice runs this file."""

from durability import node_advice_test as scenes
from harness.cluster import free_ports

REMOVED_MAX = 10_000


class Limits(scenes.Scene):
    def test_a_cluster_that_has_used_up_its_ids(self):
        self.begin(size=1)
        addresses = scenes.unused_addresses(free_ports(2))
        with self.nodes.client(1) as client:
            for number in range(2, 2 + REMOVED_MAX):
                client.done("ADD", node=number, learner=True, **addresses)
                client.done("REMOVE", node=number)
                if number % 100 == 0:
                    # Each configuration lists all removed ids, and stays in memory until the log is compacted.
                    client.done("SNAPSHOT", timeout_ms=19_000)
        self.refused("stop the clients, take a backup, and restore it into a new cluster",
                     "members", "add", 2 + REMOVED_MAX, *addresses.values())
        self.restore_into_a_new_cluster(self.back_up())
        self.join(2, 1)
        self.assert_one_cluster()
