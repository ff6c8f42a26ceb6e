# SPDX-License-Identifier: MPL-2.0
"""Nodes whose options differ, or change at a restart."""

import json
import unittest

from harness.cluster import Cluster, eventually
from harness.commands import WithClusters


class MixedOptions(WithClusters):
    def test_followers_keep_their_promise_after_a_restart_without_a_lease(self):
        cluster = self.cluster("--lease-duration", "4s", size=3)
        leader = cluster.wait_until_ready()
        others = cluster.others(leader)
        self.done(cluster, "SET", at=leader, key="k", value="old")
        self.done(cluster, "HEARTBEAT", at=leader)
        cluster.wait_until_equal()
        cluster.node(leader).pause()
        cluster.options = []
        for number in others:
            cluster.node(number).kill()
        cluster.start(*others)
        cluster.wait_for_leader(among=others)
        self.done(cluster, "SET", at=others[0], key="k", value="new")
        for number in others:
            cluster.node(number).kill()
        cluster.node(leader).resume()
        reply = cluster.ask(leader, "GET", key="k", consistency="lease", timeout_ms=500)
        self.assertNotEqual(reply.get("value"), b"old")

    def test_the_wait_for_a_stored_promise_is_explained(self):
        cluster = self.enterContext(Cluster(3, ["--lease-duration", "60s"]))
        # With such a lease, a contested first election is repeated only after a minute.
        eventually(lambda: all(cluster.ask(i, "QUOTAS")["ok"] for i in cluster.nodes), "all nodes serve", seconds=180)
        self.done(cluster, "HEARTBEAT")
        eventually(lambda: all(list(node.data.glob("promise-*")) for node in cluster.nodes.values()), "it is stored")
        cluster.kill_all()
        cluster.options = []
        cluster.start()
        eventually(lambda: all(cluster.status(i) for i in cluster.nodes), "the nodes answer")
        self.assertIn("for a leader lease to end", self.cli(cluster, "status", exits=4).stderr)
        self.assertIn("for a leader lease to end", self.cli(cluster, "top", "--count", "1").stdout)
        why = json.loads(self.cli(cluster, "trace", "why", "leader", "-o", "json").stdout)
        self.assertEqual(why["cause"], "lease")

    def test_status_names_an_option_that_differs(self):
        cluster = Cluster(3)
        cluster.node(2).options = ["--election-timeout", "1s-2s"]
        with cluster:
            cluster.wait_until_ready()
            table = self.cli(cluster, "status", "-o", "text")
            self.assertIn("election-timeout is 1s-2s", table.stdout + table.stderr)

    def test_elect_reaches_a_node_that_has_just_started(self):
        cluster = self.cluster("--election-timeout", "2s-3s", size=3)
        for _ in range(3):
            target, asked = cluster.others(cluster.wait_until_ready())
            self.stop(cluster, target)
            self.done(cluster, "NO-OP", at=asked)
            cluster.start(target)
            eventually(lambda target=target: cluster.status(target), "the node answers")
            self.assertEqual(self.done(cluster, "ELECT", at=asked, node=target)["leader"], target)

    def test_elect_at_the_leader_starts_a_term_only_on_request(self):
        cluster = self.cluster("--election-timeout", "2s-3s", size=3)
        leader = cluster.wait_until_ready()
        term = cluster.status(leader)["term"]
        self.assertEqual(self.done(cluster, "ELECT", at=leader)["term"], term)
        self.assertGreater(self.done(cluster, "ELECT", at=leader, new_term=True)["term"], term)


if __name__ == "__main__":
    unittest.main()
