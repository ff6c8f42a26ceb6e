# SPDX-License-Identifier: MPL-2.0
"""A node whose state is not the others': it finds out, serves nobody, and says so."""

import unittest

from harness.client import NO
from harness.cluster import Cluster, eventually
from raft.snapshot_test import SMALL, write_many


def spoil(cluster, number, before_the_write=lambda: None):
    """Restarts the node so that it forgets the next write, which this makes. All hold the same before."""
    before = cluster.wait_until_equal()["last"]
    cluster.node(number).kill()
    cluster.node(number).hooks = {"RAFTBUS_FAULT": f"forget-writes@{before + 1}"}
    cluster.start(number)
    cluster.node(number).hooks = {}
    leader = cluster.wait_until_ready()
    before_the_write()
    with cluster.client(leader) as client:
        client.done("SET", key=b"forgotten", value=b"x")


def diverged(cluster, number):
    return (cluster.status(number) or {}).get("diverged")


class AFollowerDiffers(unittest.TestCase):
    def test_it_serves_nobody_and_a_snapshot_makes_it_well(self):
        with Cluster(options=SMALL) as cluster:
            leader = cluster.wait_until_ready()
            with cluster.client(leader) as client:
                write_many(client, 10)
            wrong = cluster.others(leader)[0]
            spoil(cluster, wrong)
            found = eventually(lambda: diverged(cluster, wrong), "the follower knows that it differs")
            self.assertTrue(found["by_majority"])
            self.assertNotEqual(found["digest"], found["expected"])
            for op, fields in (("GET", dict(key=b"k0000001", consistency="local")),
                               ("GET", dict(key=b"k0000001")),
                               ("SCAN", dict(prefix=b"k")), ("SET", dict(key=b"k", value=b"v"))):
                reply = cluster.ask(wrong, op, **fields)
                self.assertEqual((reply["error"], reply["executed"]), ("BUSY", NO), op)
                self.assertIn("the server log", reply["message"])
            self.assertIn("differs from the others'", cluster.node(wrong).log_tail())
            for other in cluster.others(wrong):
                self.assertIsNone(diverged(cluster, other))
                self.assertTrue(cluster.ask(other, "GET", key=b"forgotten")["found"])

            # What is wrong is on the disk, too: a restart finds it again.
            with cluster.client(wrong) as client:
                client.done("SNAPSHOT")
            cluster.node(wrong).kill()
            cluster.start(wrong)
            eventually(lambda: diverged(cluster, wrong), "it finds out again")

            # It votes, so the cluster can lose one more; and the third leads, not this one.
            leader = cluster.wait_until_ready()
            third = next(i for i in cluster.others(leader) if i != wrong)
            cluster.node(leader).kill()
            self.assertEqual(cluster.wait_for_leader([wrong, third]), third)
            cluster.start(leader)
            cluster.wait_until_ready()

            # Behind the log that the others have: it takes their state in place of its own.
            cluster.node(wrong).kill()
            with cluster.client(third) as client:
                write_many(client, 10_000)
            for i in cluster.others(wrong):
                cluster.node(i).kill()
                cluster.start(i)
                cluster.wait_for_leader(cluster.others(wrong))
            cluster.start(wrong)
            cluster.wait_until_ready()
            cluster.wait_until_equal()
            self.assertIsNone(diverged(cluster, wrong))
            self.assertTrue(cluster.ask(wrong, "GET", key=b"forgotten")["found"])


class AfterARestart(unittest.TestCase):
    def test_a_diverged_node_judges_nobody_while_no_majority_runs(self):
        with Cluster() as cluster:
            leader = cluster.wait_until_ready()
            wrong, sound = cluster.others(leader)
            spoil(cluster, wrong)
            found = eventually(lambda: diverged(cluster, wrong), "the follower knows that it differs")
            self.assertTrue(cluster.ask(wrong, "SNAPSHOT")["ok"])
            eventually((cluster.node(wrong).data / "diverged").exists, "the node stores the verdict")
            cluster.kill_all()
            cluster.start(wrong)
            again = eventually(lambda: diverged(cluster, wrong), "the node remembers the verdict without any peer")
            self.assertEqual((again["index"], again["digest"]), (found["index"], found["digest"]))
            cluster.start(sound)
            eventually(lambda: cluster.ask(sound, "GET", key=b"forgotten").get("found"), "the sound node serves")
            self.assertEqual(cluster.wait_for_leader([wrong, sound]), sound)
            self.assertTrue(diverged(cluster, wrong))

    def test_a_damaged_verdict_ends_when_the_state_is_found_equal(self):
        with Cluster() as cluster:
            node = cluster.node(cluster.others(cluster.wait_until_ready())[0])
            node.kill()
            (node.data / "diverged").write_bytes(b"12 \xff")
            cluster.start(node.number)
            eventually(lambda: not (node.data / "diverged").exists(), "the node removes the file")
            self.assertIsNone(diverged(cluster, node.number))


class TheLeaderDiffers(unittest.TestCase):
    def test_it_hands_over(self):
        with Cluster() as cluster:
            wrong = cluster.wait_until_ready()
            with cluster.client(wrong) as client:
                write_many(client, 10)
            before = cluster.wait_until_equal()["last"]
            # Long enough ahead for it to be elected again first.
            cluster.node(wrong).kill()
            cluster.node(wrong).hooks = {"RAFTBUS_FAULT": f"forget-writes@{before + 20}"}
            cluster.start(wrong)
            cluster.wait_until_ready()
            self.assertTrue(cluster.ask(wrong, "ELECT")["ok"])
            eventually(lambda: cluster.wait_until_ready() == wrong, "it leads again")
            with cluster.client(wrong) as client:
                # The leader fails the last writes if it notices its divergence before it has applied them.
                keys = [b"later%d" % number for number in range(50)]
                replies = client.ask_all([("SET", dict(key=key, value=b"v")) for key in keys])
            acknowledged = [key for key, reply in zip(keys, replies) if reply["ok"]]
            self.assertTrue(acknowledged, replies)
            eventually(lambda: diverged(cluster, wrong), "the leader knows that it differs")
            leader = eventually(lambda: (cluster.wait_until_ready() != wrong) and cluster.leader(),
                                "another one leads")
            with cluster.client(leader) as client:
                self.assertTrue(all(client.done("GET", key=key)["found"] for key in acknowledged))


if __name__ == "__main__":
    unittest.main()
