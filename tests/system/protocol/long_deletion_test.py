# SPDX-License-Identifier: MPL-2.0
"""A long range deletion on real nodes: other requests pass it, and it stays one revision."""

import pathlib
import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster, eventually
from protocol.watch_test import receive_events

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


class WithAllFeatures(unittest.TestCase):
    """A conditional deletion on a node with an audit log, an archive, a quota, a history and expiring keys."""

    def setUp(self):
        self.cluster = Cluster(size=1, options=["--history", "1h"])
        self.audit, self.archive = self.cluster.directory / "audit", self.cluster.directory / "archive"
        self.cluster.options += ["--audit", str(self.audit), "--archive", str(self.archive)]
        self.enterContext(self.cluster).wait_until_ready()
        self.client = self.enterContext(self.cluster.client(1))
        self.client.done("QUOTA", prefix="", bytes_max=1 << 40)

    def run_program(self, *words, endpoint=None):
        endpoint = endpoint or self.cluster.node(1).client
        return subprocess.run([PROGRAM, *map(str, words), "-e", endpoint, "--key-file", "none", "-t", "60s"],
                              check=True, capture_output=True, text=True).stdout

    def delete_and_write(self):
        """Returns true if a write into the range, which is sent second, was answered first."""
        for first in range(0, KEYS, 1_000):
            self.client.done("TXN", then=[{"op": "SET", "key": f"k/{first + n}", "value": "old"} for n in range(1_000)])
        steps = [{"op": "DELETE", "prefix": "k/"}, {"op": "SET", "key": "k/9998", "value": "step"}]
        self.client.send("TXN", then=steps, **{"if": [{"key": "k/0", "present": True}]}, **PATIENT)
        self.client.send("SET", key="k/9999", value="passed", **PATIENT)
        replies = [self.client.receive(), self.client.receive()]
        self.deletion = min(replies, key=lambda reply: reply["revision"])
        self.assertEqual(self.deletion["results"][0]["deleted"], KEYS)
        return replies[-1] is self.deletion

    def test_writes_pass_and_every_record_of_the_past_keeps_the_order(self):
        backup = self.cluster.directory / "backup"
        self.run_program("backup", backup)
        eventually(self.delete_and_write, "a write overtakes the deletion")
        expected = [[b"k/9998", b"step"], [b"k/9999", b"passed"]]
        self.assertEqual([item[:2] for item in self.client.done("SCAN", prefix="k/")["items"]], expected)
        events = self.client.done("HISTORY", key="k/9999", limit=3)["events"]
        self.assertEqual([event["event"] for event in events], ["set", "delete", "set"])
        self.client.done("SNAPSHOT", **PATIENT)

        text = "".join(file.read_text() for file in sorted(pathlib.Path(self.audit).glob("audit-*")))
        lines = [line.split("\t") for line in text.splitlines() if not line.startswith("#")]
        own = [line[3:5] for line in lines if int(line[0]) >= self.deletion["revision"]]
        deleted = [["delete", key] for key in sorted(f"k/{n}" for n in range(KEYS))]
        self.assertTrue(own == [*deleted, ["set", "k/9998"], ["set", "k/9999"]], own[-3:])

        with Cluster(size=1) as target:
            target.wait_until_ready()
            self.run_program("restore", backup, "--archive", self.archive, endpoint=target.node(1).client)
            self.assertEqual([item[:2] for item in target.ask(1, "SCAN", prefix="k/")["items"]], expected)
