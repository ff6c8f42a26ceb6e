# SPDX-License-Identifier: MPL-2.0
"""A watch that resumes delivers every change, and is cancelled only if a change is gone."""

import unittest

from etcd_takeover.etcd_switch import RAFTBUS
from etcd_takeover.etcd_takeover_test import Switching


class Resuming(Switching):
    def outcome_of_watch(self, revision, key="k/", **fields):
        """Returns the first events of the keys from `key` on, or the revision of the compaction."""
        request = {"key": key, "range_end": "l", "start_revision": revision, **fields}
        with self.json_client() as client:
            responses = client.stream("watch", {"create_request": request})
            return next(one.get("events") or one["compact_revision"] for one in responses
                        if "events" in one or one.get("canceled"))


class AfterTheSwitch(Resuming):
    def end_with_a_revision_of_three_changes(self):
        """Returns that revision, and the events that etcd has for it."""
        self.members.start(self.etcd)
        with self.json_client() as client:
            client.put("k/deleted", "gone", lease=client.done("lease/grant", TTL=600)["ID"])
            for value in "first", "second":
                client.put("k/replaced", value)
            last = client.done("kv/txn", success=[
                {"request_put": {"key": "k/replaced", "value": "third"}},
                {"request_delete_range": {"key": "k/deleted"}},
                {"request_put": {"key": "k/created", "value": "new"}}])["header"]["revision"]
        return last, self.outcome_of_watch(last, prev_kv=True)

    def check_watches(self, last, events):
        self.assertEqual(len(events), 3)
        self.assertEqual(self.outcome_of_watch(last, prev_kv=True), events)
        self.assertEqual(self.outcome_of_watch(last - 1), last)

    def test_the_last_revision_of_etcd_keeps_its_events_across_a_restart(self):
        last, events = self.end_with_a_revision_of_three_changes()
        for _ in range(2):
            self.members.stop()
            self.members.start(RAFTBUS)
            self.check_watches(last, events)
        self.ctl("put", "other", "later")
        self.check_watches(last, events)

    def test_so_does_that_of_a_restored_snapshot(self):
        last, events = self.end_with_a_revision_of_three_changes()
        self.ctl("snapshot", "save", self.snapshot)
        self.members.stop()
        self.members.restore(self.snapshot)
        self.members.start(RAFTBUS)
        self.check_watches(last, events)


class BelowACompaction(Resuming):
    def test_a_watch_in_a_gap_has_missed_nothing(self):
        self.members.start(RAFTBUS)
        with self.json_client() as client:
            seen = client.put("a key that is not watched")
            for _ in range(3):
                client.done("lease/grant", TTL=600)
            newest = client.put("k/1")
            client.done("kv/compaction", revision=newest)
        self.assertGreater(newest, seen + 1)
        for _ in range(2):
            self.assertEqual([event["kv"]["mod_revision"] for event in self.outcome_of_watch(seen + 1)], [newest])
            self.assertEqual(self.outcome_of_watch(seen), newest)
            self.members.stop()
            self.members.start(RAFTBUS)


if __name__ == "__main__":
    unittest.main()
