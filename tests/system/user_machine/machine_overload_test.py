# SPDX-License-Identifier: MPL-2.0
"""A user's machine that gets more commands or queries than it can execute."""

import json
import unittest

from harness.cluster import PROGRAM, Cluster, eventually
from user_machine.machines import MachineClient, run, with_machine


class Backlog(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(with_machine(Cluster()))
        self.follower = self.cluster.others(self.cluster.wait_until_ready())[0]
        MachineClient(self.cluster).apply("add 1")
        self.client = self.enterContext(self.cluster.client(self.follower))

    def test_the_excess_is_refused_and_the_operator_learns_the_stage(self):
        patient = self.enterContext(self.cluster.client(self.follower))
        for _ in range(2000):
            patient.send("APPLY", value="sleep 100", timeout_ms=600_000)

        def is_refused():
            reply = patient.ask("APPLY", value="add 1", timeout_ms=1000)
            self.assertEqual((reply["error"], reply["executed"]), ("BUSY", "no"))
            return reply.get("reason") == "apply-overload"

        def output_of(*words):
            return run(PROGRAM, *words, cluster=self.cluster)

        eventually(lambda: is_refused() and "faster than the state machine" in output_of("top", "--every", "100ms"),
                   "top names the stage")
        eventually(lambda: is_refused()
                   and json.loads(output_of("trace", "why", "refused", "-o", "json"))["cause"] == "apply-overload",
                   "trace why names the stage")
        # These requests pass more than three minutes of commands.
        lease = patient.done("LEASE", ttl_ms=60_000, timeout_ms=19_000)["lease"]
        patient.done("RENEW", lease=lease, timeout_ms=19_000)
        self.assertEqual(patient.done("QUERY", value="total", timeout_ms=19_000)["value"], b"1")

    def test_slow_queries_let_other_requests_pass_and_their_excess_is_refused(self):
        patient = self.enterContext(self.cluster.client(self.follower))
        for _ in range(2000):
            patient.send("QUERY", value="sleep 100", timeout_ms=600_000)
        patient.done("STATUS", timeout_ms=19_000)
        # These requests pass more than three minutes of queries.
        lease = self.client.done("LEASE", ttl_ms=60_000, timeout_ms=19_000)["lease"]
        self.client.done("RENEW", lease=lease, timeout_ms=19_000)
        self.client.done("APPLY", value="add 1", timeout_ms=19_000)
        self.assertEqual(self.client.done("QUERY", value="total", timeout_ms=19_000)["value"], b"2")

        def is_refused():
            replies = self.client.ask_all([("QUERY", {"value": "sleep 100", "timeout_ms": 1000})] * 20)
            return any((reply.get("error"), reply.get("reason")) == ("BUSY", "scan-overload") for reply in replies)

        eventually(is_refused, "a query is refused for overload")

    def test_a_retry_does_not_enter_the_log_while_its_first_attempt_is_pending(self):
        command = {"value": "sleep 5000", "session": self.client.done("SESSION")["session"], "seq": 1}
        for _ in range(2):
            self.assertEqual(self.client.ask("APPLY", timeout_ms=200, **command)["error"], "TIMEOUT")
        revision = self.client.done("APPLY", timeout_ms=19_000, **command)["revision"]
        entries = self.client.done("LOG", **{"from": revision})["entries"]
        self.assertEqual([entry["kind"] for entry in entries].count("apply"), 1, entries)

    def test_a_reply_that_the_session_could_not_keep_is_no_bad_request(self):
        command = {"value": "reply 60000", "session": self.client.done("SESSION")["session"], "timeout_ms": 19_000}
        for seq in range(1, 21):
            self.client.done("APPLY", seq=seq, **command)
        reply = self.client.ask("APPLY", seq=1, **command)
        self.assertEqual((reply["error"], reply["executed"]), ("TOO_LARGE", "unknown"))
