# SPDX-License-Identifier: MPL-2.0
"""`keys` in the status of real nodes, after overwrites, snapshots, restarts and mass deletions."""

import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually
from client_libraries.long_count_proxy import long_count_proxy

SHORT_LOGS = ["--segment-bytes", "64KiB", "--log-keep-bytes", "64KiB", "--log-keep-entries", "10"]
PATIENT = {"seconds": 60, "timeout_ms": 60_000}


def write_and_flush(client, prefix, count):
    for first in range(0, count, 100):
        client.done("TXN", then=[{"op": "SET", "key": b"%s%06d" % (prefix, i), "value": b"v"}
                                 for i in range(first, first + 100)], **PATIENT)
    client.done("SNAPSHOT", **PATIENT)


def keys_at(cluster, number):
    return cluster.status(number, PATIENCE)["keys"]


class KeyCount(unittest.TestCase):
    def test_overwritten_keys_count_once_also_after_a_snapshot_and_a_restart(self):
        with Cluster(options=SHORT_LOGS) as cluster:
            leader = cluster.wait_until_ready()
            with cluster.client(leader) as client:
                cluster.wait_for_version(leader)
                behind = cluster.others(leader)[0]
                cluster.node(behind).kill()
                for _ in range(3):
                    write_and_flush(client, b"a/", 2_000)
                self.assertEqual(keys_at(cluster, leader), 2_000)
            cluster.start(behind)
            cluster.wait_until_equal()
            self.assertEqual([keys_at(cluster, i) for i in cluster.numbers()], [2_000] * 3)
            cluster.kill_all()
            cluster.start()
            cluster.wait_until_ready()
            cluster.wait_until_equal()
            self.assertEqual([keys_at(cluster, i) for i in cluster.numbers()], [2_000] * 3)

    def test_a_sampled_count_is_close_and_becomes_exact_after_a_mass_deletion(self):
        with Cluster(1) as cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            cluster.wait_for_version()
            write_and_flush(client, b"a/", 66_000)
            for _ in range(3):
                write_and_flush(client, b"b/", 1_500)
            self.assertAlmostEqual(keys_at(cluster, 1), 67_500, delta=67_500 * 0.02)
            self.assertEqual(client.done("COUNT", prefix=b"", **PATIENT)["count"], 67_500)
            client.done("DELETE", prefix=b"a/", **PATIENT)
            client.done("DELETE", key=b"b/000000")
            eventually(lambda: keys_at(cluster, 1) == 1_499, "the node has recounted its keys")


class LongCount(unittest.TestCase):
    def test_the_command_restarts_it_only_once(self):
        with long_count_proxy() as (proxy, timed_out):
            subprocess.run([PROGRAM, "-e", proxy, "-t", "100s", "count", ""], check=True, capture_output=True)
            self.assertEqual(len(timed_out), 1)


if __name__ == "__main__":
    unittest.main()
