# SPDX-License-Identifier: MPL-2.0
"""Leases on real nodes: what keeps them alive, what ends them, and who may use them."""

import time
import unittest

from harness.cluster import NEWEST, Cluster, eventually
from harness.secure import SecureCluster
from protocol.store_test import OnStore, op
from protocol.watch_test import receive_events

HOUR = 3_600_000


class Leases(OnStore):
    def leased(self, count, ttl_ms=HOUR):
        lease = self.clients[1].done("LEASE", ttl_ms=ttl_ms)["lease"]
        keys = [self.key("%06d" % i) for i in range(count)]
        for first in range(0, count, 1000):
            self.clients[2].done("TXN", then=[op("SET", key=key, value=b"", lease=lease)
                                              for key in keys[first:first + 1000]])
        return lease, keys

    def test_revoking_takes_the_keys_that_still_go_with_it(self):
        lease, keys = self.leased(5)
        client = self.clients[3]
        client.done("SET", key=keys[0], value=b"stays")
        client.done("DELETE", key=keys[1])
        client.done("APPEND", key=keys[2], value=b"goes")
        listed = client.done("LEASES", lease=lease)["leases"]
        self.assertEqual([(one["lease"], one["ttl_ms"], one["keys"]) for one in listed], [(lease, HOUR, 3)])
        self.assertTrue(client.done("TXN", **{"if": [{"lease": lease}]})["succeeded"])
        client.done("RENEW", lease=lease)
        revoked = self.clients[1].done("REVOKE", lease=lease)
        self.assertEqual(revoked["deleted"], 3)
        events = receive_events(self.watcher(prefix=self.key(""), **{"from": revoked["revision"]}), 3)
        self.assertEqual([(e["event"], e["key"], e["revision"]) for e in events],
                         [("delete", key, revoked["revision"]) for key in keys[2:]])
        for name, fields in ("RENEW", {}), ("REVOKE", {}), ("SET", dict(key=keys[1], value=b"")):
            self.assert_refused(client.ask(name, lease=lease, **fields), "LEASE_EXPIRED", naming=[lease])
        self.assertFalse(client.done("TXN", **{"if": [{"lease": lease}]})["succeeded"])
        self.assertEqual(client.done("COUNT", prefix=self.key(""))["count"], 1)

    def test_keys_expire_together_and_not_early(self):
        watcher = self.watcher(prefix=self.key(""), only="delete")
        lease, keys = self.leased(20, ttl_ms=3000)
        renewed = time.monotonic()
        self.clients[3].done("RENEW", lease=lease)
        events = receive_events(watcher, len(keys))
        self.assertGreaterEqual(time.monotonic() - renewed, 3)
        self.assertEqual({(e["event"], e["revision"]) for e in events}, {("expire", events[0]["revision"])})

    def test_renewals_are_gathered_and_wake_no_watcher(self):
        client = self.clients[2]
        leases = [reply["lease"] for reply in client.ask_all([("LEASE", dict(ttl_ms=HOUR))] * 500)]
        client.done("SET", key=self.key(""), value=b"", lease=leases[0])
        before = client.done("NO-OP")["revision"]
        watcher = self.watcher(key=self.key(""))
        replies = client.ask_all([("RENEW", dict(lease=lease)) for lease in leases])
        replies += [client.ask("RENEW", lease=leases[0]) for _ in range(500)]
        self.assertEqual({reply["ttl_ms"] for reply in replies}, {HOUR})
        self.assertEqual(client.done("RENEW", leases=[leases[1], 2**60, 0])["leases"],
                         [{"lease": leases[1], "ttl_ms": HOUR}, {"lease": 2**60, "ttl_ms": 0}, {"lease": 0, "ttl_ms": 0}])
        after = client.done("DELETE", key=self.key(""))["revision"]
        self.assertLess(after - before, 250)
        self.assertEqual(receive_events(watcher, 1)[0]["revision"], after)
        page = client.done("LEASES", limit=100)
        rest = client.done("LEASES", after=page["leases"][-1]["lease"])
        self.assertEqual((page["more"], rest["more"]), (True, False))
        self.assertLessEqual(set(leases), {one["lease"] for one in page["leases"] + rest["leases"]})

    def test_ephemeral_keys_go_with_their_session(self):
        client = self.clients[3]
        session = client.done("SESSION", ttl_ms=HOUR)["session"]
        client.done("SET", key=self.key("a"), value=b"", ephemeral=True, session=session, seq=1)
        client.done("TXN", then=[op("SET", key=self.key("b"), value=b"", ephemeral=True)], session=session, seq=2)
        self.assertEqual(client.done("REVOKE", lease=session, session=session, seq=3)["deleted"], 2)
        self.assert_refused(client.ask("NO-OP", session=session, seq=4), "SESSION_EXPIRED")


class AcrossFaults(unittest.TestCase):
    def test_a_lease_does_not_age_while_the_cluster_is_down_and_still_ends(self):
        with Cluster() as cluster:
            cluster.wait_until_ready()
            flushed = cluster.ask(1, "LEASE", ttl_ms=HOUR)["lease"]
            cluster.ask(1, "SET", key="flushed", value="v", lease=flushed)
            self.assertTrue(cluster.ask(1, "SNAPSHOT", timeout_ms=19_000)["ok"])
            lease = cluster.ask(1, "LEASE", ttl_ms=4000)["lease"]
            cluster.ask(1, "SET", key="k", value="v", lease=lease)
            cluster.kill_all()
            time.sleep(4.5)
            cluster.start()
            self.assertEqual(cluster.ask(1, "RENEW", lease=lease, timeout_ms=19_000).get("ttl_ms"), 4000)
            self.assertEqual(cluster.ask(1, "REVOKE", lease=flushed).get("deleted"), 1)
            leader = cluster.wait_for_leader()
            cluster.node(leader).kill()
            other = cluster.others(leader)[0]
            eventually(lambda: cluster.ask(other, "GET", key="k").get("found") is False, "the key expires")

    def test_a_name_uses_only_its_own_leases_and_ranges(self):
        with SecureCluster(1) as cluster:
            with cluster.client(1, cluster.add("ada", "--write", "a/")) as ada, \
                    cluster.client(1, cluster.add("bob", "--write", "b/", "--read", "a/")) as bob:
                lease = ada.done("LEASE", ttl_ms=HOUR)["lease"]
                ada.done("SET", key="a/1", value="", lease=lease)
                ada.done("RENEW", lease=lease)
                self.assertEqual(bob.ask("RENEW", lease=lease)["error"], "LEASE_EXPIRED")
                self.assertEqual(bob.done("LEASES")["leases"], [])
                for name, fields, needs in [
                        ("REVOKE", dict(lease=lease), "own lease"), ("SET", dict(key="b/1", value="", lease=lease), "own lease"),
                        ("DELETE", dict(prefix="a/"), "write a/..a0"), ("INCREMENT", dict(key="a/1"), "write a/1"),
                        ("COUNT", dict(prefix=""), "read *"), ("HISTORY", dict(key="c"), "read c"),
                        ("TXN", {"if": [{"prefix": "a", "count": 1}]}, "read a*"),
                        ("QUOTA", dict(prefix="b/", keys_max=0), "role operator"), ("QUOTAS", {}, "role operator"),
                        ("CONFIG", dict(name="watches-max"), "role operator")]:
                    self.assertEqual(bob.ask(name, **fields).get("needs"), needs, name)
            self.assertEqual(cluster.done(1, "REVOKE", lease=lease)["deleted"], 1)


class OnAnIdleCluster(unittest.TestCase):
    def test_leases_and_keys_expire_although_the_leader_keeps_changing(self):
        with Cluster(3) as cluster:
            cluster.wait_until_ready()
            lease = cluster.ask(1, "LEASE", ttl_ms=3000)["lease"]
            self.assertTrue(cluster.ask(1, "SET", key="lock", value="holder", lease=lease)["ok"])
            self.assertTrue(cluster.ask(1, "SET", key="timed", value="v", ttl_ms=3000)["ok"])

            def gone_after_another_election():
                cluster.ask(1, "ELECT", node=cluster.wait_for_leader() % 3 + 1)
                return cluster.ask(1, "COUNT", prefix="").get("count") == 0
            eventually(gone_after_another_election, "both keys expire")
