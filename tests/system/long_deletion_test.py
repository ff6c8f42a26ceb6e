# SPDX-License-Identifier: MPL-2.0
"""A long range deletion on real nodes: other requests pass it, and it stays one revision."""

import unittest

from cluster import Cluster, eventually
from watch_test import receive_events

KEYS = 40_000
PATIENT = {"timeout_ms": 60_000}


class LongDeletion(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(options=["--election-timeout", "1s-2s"]))
        self.leader = self.cluster.wait_until_ready()
        self.client = self.enterContext(self.cluster.client(self.leader))

    def fill(self):
        for first in range(0, KEYS, 1_000):
            self.client.done("TXN", then=[{"op": "SET", "key": f"k/{first + n}", "value": ""} for n in range(1_000)])

    def delete_and_write(self):
        """Returns true if the write, which is sent second, was answered first."""
        self.fill()
        deletion = {"prefix": "k/", "session": self.client.done("SESSION")["session"], "seq": 1, **PATIENT}
        self.client.send("DELETE", **deletion)
        self.client.send("SET", key="other", value="v", **PATIENT)
        replies = [self.client.receive()]
        with self.cluster.client(self.cluster.others(self.leader)[0]) as reader:
            self.assertEqual(reader.done("COUNT", prefix="k/", **PATIENT)["count"], 0)
        replies.append(self.client.receive())
        deleted = min(replies, key=lambda reply: reply["revision"])
        retried = self.client.done("DELETE", **deletion)
        self.assertEqual([(reply["deleted"], reply["revision"]) for reply in (deleted, retried)],
                         [(KEYS, deleted["revision"])] * 2)
        return replies[-1] is deleted

    def test_a_later_write_is_answered_first_and_a_read_of_the_range_never_sees_a_part(self):
        # On a busy machine the deletion can end before the write has been sent.
        eventually(self.delete_and_write, "a write overtakes the deletion")
        self.cluster.wait_until_equal()

    def test_a_watch_gets_one_revision_and_then_the_writes_that_passed_it(self):
        self.fill()
        with self.cluster.client(self.leader) as watcher:
            watcher.send("WATCH", prefix="", **{"from": self.client.done("NO-OP")["revision"] + 1})
            replies = self.client.ask_all([("DELETE", {"prefix": "k/", **PATIENT}),
                                           ("SET", {"key": "other", "value": "v", **PATIENT})])
            events = receive_events(watcher, KEYS + 1)
        deleted, written = sorted(reply["revision"] for reply in replies)
        self.assertEqual([event["revision"] for event in events], [deleted] * KEYS + [written])
