# SPDX-License-Identifier: MPL-2.0
"""Reading a key's TTL and lease, and changing a value while keeping them."""

import json
import unittest
from typing import Any

from harness.commands import WithClusters
from protocol.store_test import OnStore, op
from protocol.watch_test import receive_events

HOUR_MS = 3_600_000


def lifetime(reply: dict[str, Any]) -> tuple[int | None, int | None]:
    return reply["ttl_ms"], reply["lease"]


class Protocol(OnStore):
    def test_get_reports_the_lifetime_only_on_request(self) -> None:
        client, key = self.clients[1], self.key("k")
        self.assertEqual(lifetime(client.done("GET", key=key, with_ttl=True)), (None, None))
        lease = client.done("LEASE", ttl_ms=HOUR_MS)["lease"]
        client.done("RENEW", lease=lease)
        for value in b"small", bytes(100_000):
            for fields in dict(ttl_ms=HOUR_MS), dict(lease=lease):
                client.done("SET", key=key, value=value, **fields)
                self.assertFalse({"ttl_ms", "lease"} & client.done("GET", key=key).keys())
                for node in self.on_every_node():
                    reply = node.done("GET", key=key, with_ttl=True)
                    self.assertEqual((reply["value"], reply["lease"]), (value, fields.get("lease")))
                    self.assertIn(reply["ttl_ms"], range(1, HOUR_MS + 1))
            client.done("SET", key=key, value=value)
            self.assertEqual(lifetime(client.done("GET", key=key, with_ttl=True)), (None, None))

    def test_a_key_with_a_new_value_still_expires(self) -> None:
        client, key = self.clients[1], self.key("k")
        watcher = self.watcher(key=key)
        done = client.done("TXN", then=[op("SET", key=key, value=b"old", ttl_ms=50),
                                        op("SET", key=key, value=b"new", keep_ttl=True),
                                        op("GET", key=key, with_ttl=True)])
        self.assertEqual(lifetime(done["results"][2]), (50, None))
        expected = [("set", b"old"), ("set", b"new"), ("expire", None)]
        from_the_log = self.watcher(at=3, key=key, **{"from": done["revision"]})
        for stream in watcher, from_the_log:
            self.assertEqual([(one["event"], one["value"]) for one in receive_events(stream, 3)], expected)

    def test_a_key_with_a_new_value_still_ends_with_its_lease(self) -> None:
        client, key = self.clients[2], self.key("k")
        lease = client.done("LEASE", ttl_ms=HOUR_MS)["lease"]
        client.done("SET", key=key, value=b"old", lease=lease)
        self.assert_refused(client.ask("SET", key=key, value=b"", keep_ttl=True, if_revision=0), "CONDITION_FAILED")
        reply = client.done("SET", key=key, value=bytes(100_000), keep_ttl=True, if_value=b"old", prev=True)
        self.assertEqual(reply["previous"]["value"], b"old")
        client.done("SET", key=key, value=b"small again", keep_ttl=True)
        self.assertEqual(client.done("REVOKE", lease=lease)["deleted"], 1)
        self.assert_refused(client.ask("SET", key=key, value=b"revived", keep_ttl=True), "CONDITION_FAILED",
                            naming=["keep_ttl"])
        self.assertFalse(client.done("GET", key=key)["found"])

    def test_contradicting_fields_are_refused(self) -> None:
        client, key = self.clients[3], self.key("k")
        for fields in dict(ttl_ms=5), dict(lease=5), dict(sequence=True):
            reply = client.ask("SET", key=key, value=b"", keep_ttl=True, **fields)
            self.assert_refused(reply, "BAD_REQUEST", naming=["keep_ttl", *fields])
        self.assert_refused(client.ask("GET", key=key, with_ttl=True, at=1), "BAD_REQUEST", naming=["'at'"])


class Commands(WithClusters):
    def test_ttl_get_set_and_undo(self) -> None:
        node = self.cluster("--history", "1h")
        lease = self.done(node, "LEASE", ttl_ms=HOUR_MS)["lease"]
        self.assertIn("not found", self.cli(node, "ttl", "k", exits=1).stderr)
        self.cli(node, "set", "k", "old", "--lease", lease)
        edit = json.loads(self.cli(node, "set", "k", "new", "--keep-ttl", "-o", "json").stdout)["revision"]
        self.assertRegex(self.cli(node, "ttl", "k").stdout, rf"^\d+\.\d{{3}}s lease {lease}\n$")
        self.assertNotIn("lease", json.loads(self.cli(node, "get", "k", "--at", edit, "-o", "json").stdout))
        self.cli(node, "undo", edit)
        got = json.loads(self.cli(node, "get", "k", "-o", "json").stdout)
        self.assertEqual((got["value"], got["lease"]), ("old", lease))
        self.assertIn("--keep-ttl", self.cli(node, "set", "k", "v", "--keep-ttl", "--ttl", "1h", exits=2).stderr)
        self.cli(node, "set", "k", "permanent")
        self.assertEqual(self.cli(node, "ttl", "k").stdout, "no expiry\n")
        self.assertEqual(lifetime(json.loads(self.cli(node, "ttl", "k", "-o", "json").stdout)), (None, None))


if __name__ == "__main__":
    unittest.main()
