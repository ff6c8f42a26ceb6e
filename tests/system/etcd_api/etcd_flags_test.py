# SPDX-License-Identifier: MPL-2.0
"""`raftbus etcd` starts with the flags and values that the real etcd accepts, and applies those that show."""

import re
import subprocess
import unittest

from harness.cluster import PROGRAM, eventually
from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_members import WithMembers, cluster_of
from etcd_api.grpc_client import ACK, PING, GrpcClient

# Each row has flags, and the warnings that they cause. etcd starts with all flags of a row.
UNUSUAL_VALUES = (
    (["--auth-token-ttl=315360000", "--log-level=INFO", "--bcrypt-cost=31", "--auto-compaction-mode=revision",
      "--auto-compaction-retention=5m", "--grpc-keepalive-interval=2562047h", "--grpc-keepalive-timeout=-1s"],
     ["--auth-token-ttl 315360000 exceeds the maximum, so 365d applies", "31 exceeds the maximum, so 16 applies",
      "keeps 300000000000 revisions"]),
    (["--auth-token-ttl=0", "--log-level=WARN", "--bcrypt-cost=0", "--auto-compaction-retention=1000000",
      "--max-txn-ops=0", "--max-request-bytes=10000000000", "--grpc-keepalive-interval=0"],
     ["--bcrypt-cost 0 is not usable, so 10 applies", "--max-txn-ops 0 is not usable, so 128 applies"]),
    (["--auth-token-ttl=9999999999", "--bcrypt-cost=99", "--auto-compaction-retention=3600000000000ns",
      "--experimental-watch-progress-notify-interval=500000\u00b5s", "--enable-pprof", "--cors=*",
      "--strict-reconfig-check=false", "--max-txn-ops=0x100", "--"],
     ["--enable-pprof: this member does not serve", "--cors: this member refuses", "--strict-reconfig-check: this"]),
)


def flags_in_help(*program: str) -> set[str]:
    done = subprocess.run([*program, "--help"], capture_output=True, text=True, check=False)
    return {name.removeprefix("experimental-") for name in re.findall(r"(?m)^ +--([\w-]+)", done.stdout + done.stderr)}


class AsEtcd(WithMembers):
    def test_the_table_has_each_flag_of_etcd(self) -> None:
        of_etcd = flags_in_help(etcd_program())
        self.assertIn("data-dir", of_etcd)
        self.assertEqual(of_etcd - flags_in_help(PROGRAM, "etcd"), set())

    def test_unusual_values_start_a_member(self) -> None:
        for flags, warnings in UNUSUAL_VALUES:
            with self.subTest(flags=flags):
                # Only etcd 3.5 and later accept a level in capitals.
                control = self.member(*(flag.lower() for flag in flags))
                words = control.command(cluster_of(control))[2:]
                control.arguments = [etcd_program(), "--advertise-client-urls", control.url, *words]
                self.start(control)[0].kill()
                member = self.one(*flags)
                member.ctl("put", "k", "v")
                for warning in warnings:
                    member.wait_for_line(warning)

    def test_the_number_of_learners_is_limited(self) -> None:
        member = self.one("--experimental-max-learners=1")
        first, second = (("member", "add", name, "--peer-urls", self.member().peer_url) for name in ("a", "b"))
        member.ctl(*first, "--learner")
        self.assertIn("etcdserver: too many learner members in cluster", member.ctl(*second, "--learner", fails=True))
        self.assertEqual(len(member.members()), 2)

    def test_a_silent_client_is_pinged_and_closed_once_it_stops_answering(self) -> None:
        member = self.one("--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout=5s")
        with GrpcClient(member.url.removeprefix("http://")) as client:
            for _ in range(3):
                eventually(lambda: client.read_frame() == PING, "a ping arrives")
                client.send(PING, ACK, 0, bytes(8))
            self.assertEqual(client.read_frame(), PING)
            self.assertEqual(client.input.read(), b"")


if __name__ == "__main__":
    unittest.main()
