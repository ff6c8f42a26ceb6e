# SPDX-License-Identifier: MPL-2.0
"""The end of a key, in `raftbus trace why KEY` and in the key's trace."""

import json
import unittest

from harness.cluster import Cluster, eventually
from harness.commands import HOUR_MS, WithClusters


class WhyKey(WithClusters):
    def why(self, cluster: Cluster, *words: str, cause: str) -> str:
        """Returns the links of the chain, the effect first."""
        done = self.cli(cluster, "trace", "why", *words, "-o", "json", exits=1 if cause == "unknown" else 0)
        answer = json.loads(done.stdout)
        self.assertEqual(answer["cause"], cause, answer)
        return " < ".join(link["text"] for link in answer["chain"])

    def wait_until_gone(self, cluster: Cluster, key: str) -> None:
        eventually(lambda: self.done(cluster, "COUNT", prefix=key)["count"] == 0, f"{key} has expired")

    def test_the_last_write_and_the_deletion_name_their_clients(self) -> None:
        cluster = self.cluster(size=3)
        self.done(cluster, "SET", key="app/k", value="old", program="first", pid=1)
        written = self.done(cluster, "SET", at=2, key="app/k", value="new", ttl_ms=HOUR_MS, program="second", pid=2)
        self.done(cluster, "GET", key="app/k", program="reader", pid=3)
        cluster.ask(1, "SET", key="app/k", value="refused", if_revision=0)
        self.assertRegex(self.why(cluster, "app/k", cause="write"),
                         rf'^"app/k" expires in .* < "app/k" was last written at revision {written["revision"]}: '
                         r"Set app/k .* by second\[2\] \(n2-\d+\)$")
        deleted = self.done(cluster, "DELETE", at=3, prefix="app/", program="cleaner", pid=4)
        self.assertRegex(self.why(cluster, "app/k", cause="delete"),
                         rf'^"app/k" was deleted at revision {deleted["revision"]}: Delete app/\* .* by cleaner\[4\]')

    def test_an_expiry_names_the_write_that_set_the_ttl(self) -> None:
        cluster = self.cluster()
        revision = self.done(cluster, "SET", key="member", value="ann", ttl_ms=1, program="agent", pid=7)["revision"]
        self.wait_until_gone(cluster, "member")
        self.assertRegex(self.why(cluster, "member", cause="ttl"),
                         rf"because its TTL ended < .* last written at revision {revision}: Set member .* by agent")
        for words in ["--key", "member"], ["--prefix", "mem"], ["--type", "Expire"]:
            self.assertIn(f"Expire member (TTL of revision {revision})",
                          self.cli(cluster, "trace", "last", "10m", *words).stdout)
        self.assertNotIn("Expire", self.cli(cluster, "trace", "last", "10m", "--key", "other").stdout)

    def test_an_expiry_names_the_lease_and_its_last_renewal(self) -> None:
        cluster = self.cluster()

        def renewed_lease() -> int | None:  # A stalled machine can outlast the TTL.
            lease = self.done(cluster, "LEASE", ttl_ms=1000)["lease"]
            with cluster.client(1) as client:
                attached = client.ask("SET", key="member", value="ann", lease=lease)["ok"]
                return lease if attached and client.ask("RENEW", lease=lease, program="agent", pid=7)["ok"] else None
        lease = eventually(renewed_lease, "the lease is renewed")
        self.wait_until_gone(cluster, "member")
        self.assertRegex(self.why(cluster, "member", cause="lease-expired"),
                         rf"because lease {lease} was not renewed within its TTL of 1 s < .*Renew .* by agent\[7\]")
        self.assertIn(f"Expire member (lease {lease}, not renewed for 1 s)",
                      self.cli(cluster, "trace", "last", "10m", "--key", "member").stdout)

    def test_a_mass_expiry_leaves_few_marks_and_each_key_is_still_explained(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="early", value="")
        self.done(cluster, "TXN", then=[{"op": "SET", "key": f"many/{i:04}", "value": "", "ttl_ms": 1}
                                        for i in range(1000)])
        self.wait_until_gone(cluster, "many/")
        expiries = self.cli(cluster, "trace", "last", "10m", "--type", "Expire").stdout
        self.assertIn("keys that are not listed", expiries)
        self.assertLess(len(expiries.splitlines()), 500)
        self.assertIn("Set early", self.why(cluster, "early", cause="write"))
        self.assertIn('"many/0000" expired at revision', self.why(cluster, "many/0000", cause="unknown"))

    def test_after_a_restart_the_log_still_shows_the_change(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="k", value="")
        revision = self.done(cluster, "DELETE", key="k")["revision"]
        with cluster.client(1) as client:
            client.ask_all([("NO-OP", {})] * 1500)
        cluster.node(1).kill()
        cluster.start(1)
        cluster.wait_until_ready()
        self.assertEqual(self.why(cluster, "k", cause="unknown"),
                         f'"k" was deleted at revision {revision}; no node remembers that request')

    def test_a_key_can_have_the_name_of_a_question(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="leader", value="")
        self.assertIn('"leader" was last written', self.why(cluster, "key", "leader", cause="write"))
        self.assertRegex(self.cli(cluster, "trace", "why", "leadr", exits=1).stderr,
                         r"(?s)does not exist.*did you mean .?leader")

    def test_the_name_of_a_lock_leads_to_its_key(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="lock/nightly", value="me", ttl_ms=HOUR_MS)
        self.assertIn('is the key "lock/nightly"', self.cli(cluster, "trace", "why", "nightly", exits=1).stderr)


if __name__ == "__main__":
    unittest.main()
