# SPDX-License-Identifier: MPL-2.0
"""`raftbus undo` with expiries, lifetimes, later writes and interruptions."""

import unittest

from harness.cluster import NEWEST, Cluster, eventually
from harness.commands import HOUR_MS, WithClusters
from observability.metrics_test import figure, with_http


class Undo(WithClusters):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.cluster("--history", "1h")

    def test_a_key_that_expired_at_the_revision_stays_away(self) -> None:
        self.done(self.node, "SET", key="lock", value="dead holder", ttl_ms=1)
        eventually(lambda: not self.contents(self.node), "the lock expires")
        expired = self.done(self.node, "HISTORY", key="lock")["events"][0]["revision"]
        self.cli(self.node, "undo", expired, exits=1)
        self.assertEqual(self.contents(self.node), {})

    def test_keys_get_their_lease_or_their_time_to_live_back(self) -> None:
        kept, revoked = (self.done(self.node, "LEASE", ttl_ms=HOUR_MS)["lease"] for _ in range(2))
        for key, lifetime in dict(kept=dict(lease=kept), revoked=dict(lease=revoked),
                                  timed=dict(ttl_ms=HOUR_MS), plain={}).items():
            self.done(self.node, "SET", key=key, value="v", **lifetime)
        mistake = self.done(self.node, "DELETE", prefix="")["revision"]
        self.done(self.node, "REVOKE", lease=revoked)
        self.cli(self.node, "undo", mistake)
        self.assertEqual(set(self.ttls(self.node)), {"kept", "revoked", "timed"})
        self.assertEqual(self.leases(self.node), {kept: (HOUR_MS, 1)})

    def test_a_later_write_refuses_it_even_if_it_was_deleted_again(self) -> None:
        self.done(self.node, "SET", key="k", value="admin")
        mistake = self.done(self.node, "DELETE", key="k")["revision"]
        for _ in range(3):
            self.done(self.node, "SET", key="k", value="guest")
            self.done(self.node, "DELETE", key="k")
            self.assertIn("was written again", self.cli(self.node, "undo", mistake, exits=1).stderr)

    def set_many(self) -> None:
        self.done(self.node, "TXN", then=[dict(op="SET", key=f"k{n}", value="v") for n in range(1_000)])

    def test_many_keys_take_few_requests_and_keep_their_lifetimes(self) -> None:
        self.node = self.enterContext(with_http(Cluster(1, ["--history", "1h"])))
        self.node.wait_until_ready()
        eventually(lambda: self.node.status(1)["cluster_version"] == NEWEST, "the cluster has agreed on its version")
        self.set_many()
        lease = self.done(self.node, "LEASE", ttl_ms=HOUR_MS)["lease"]
        self.done(self.node, "SET", key="k5", value="v", lease=lease)
        self.done(self.node, "SET", key="k7", value="v", ttl_ms=HOUR_MS)
        mistake = self.done(self.node, "DELETE", prefix="k")["revision"]
        self.done(self.node, "SET", key="k-new", value="v")
        self.assertIn("undone 1000", self.cli(self.node, "undo", mistake).stdout)
        self.assertEqual(figure(self.node.node(1), 'request_duration_seconds_count{op="HISTORY",code="OK"}'), 2)
        self.assertEqual(len(self.contents(self.node)), 1_001)
        self.assertEqual(set(self.ttls(self.node)), {"k5", "k7"})
        self.assertEqual(self.leases(self.node), {lease: (HOUR_MS, 1)})

    def test_a_later_write_to_one_of_many_keys_refuses_it(self) -> None:
        self.set_many()
        mistake = self.done(self.node, "DELETE", prefix="k")["revision"]
        self.done(self.node, "SET", key="k999", value="guest")
        self.done(self.node, "DELETE", key="k999")
        self.assertIn("was written again", self.cli(self.node, "undo", mistake, exits=1).stderr)
        self.assertEqual(self.contents(self.node), {})

    def test_an_undo_that_stopped_halfway_is_continued(self) -> None:
        self.done(self.node, "TXN", then=[dict(op="SET", key=f"k{n}", value="v") for n in range(600)])
        mistake = self.done(self.node, "DELETE", prefix="k")["revision"]
        self.done(self.node, "QUOTA", prefix="k", keys_max=550)
        self.assertRegex(self.cli(self.node, "undo", mistake, exits=5).stderr,
                         "(?s)512 keys are undone.*remove the cause, and repeat the command")
        self.done(self.node, "QUOTA", prefix="k", keys_max=0)
        self.assertIn("undone 88", self.cli(self.node, "undo", mistake).stdout)
        self.assertEqual(len(self.contents(self.node)), 600)


if __name__ == "__main__":
    unittest.main()
