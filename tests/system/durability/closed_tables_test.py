# SPDX-License-Identifier: MPL-2.0
"""A transaction is applied although one of its scans hops out of its range, towards a table file that is not open."""

import unittest

from etcd_api.etcd_port import EtcdCluster, JsonClient

JOBS = [f"jobs/new/{number}" for number in range(10)]
# After these steps, the node knows of a gap that begins before "jobs/new/".
MAKE_GAP = [*({"op": "DELETE", "key": job} for job in JOBS[:-1]), {"op": "SCAN", "prefix": "jobs/"}]
FLUSHES = 60  # With 1,024 file descriptors, a node leaves its new table files closed from the 41st on.


class ScanOverAKnownGap(unittest.TestCase):
    def setUp(self):
        cluster = EtcdCluster(1)
        self.node = cluster.node(1)
        self.node.prefix = ["prlimit", "--nofile=1024"]
        self.cluster = self.enterContext(cluster)
        self.client = self.enterContext(cluster.client(1))
        self.client.done("TXN", then=[{"op": "SET", "key": job, "value": "x"} for job in JOBS])
        for number in range(FLUSHES):  # Each flush adds one file to the history.
            self.client.done("SET", key="other", value=str(number))
            self.client.done("SNAPSHOT")
        self.client.done("SCAN", prefix="other")  # This opens the newest files of keys.

    def expect_one_job_after_a_restart(self):
        self.cluster.empty_caches()
        self.assertEqual(self.cluster.ask(1, "COUNT", prefix="jobs/")["count"], 1)

    def test_through_the_native_protocol(self):
        reply = self.client.done("TXN", then=[*MAKE_GAP, {"op": "SCAN", "prefix": "jobs/new/", "reverse": True}])
        self.assertEqual(len(reply["results"][-1]["items"]), 1)
        self.expect_one_job_after_a_restart()

    def test_through_the_api_of_etcd(self):
        self.client.done("TXN", then=MAKE_GAP)
        newest_jobs = {"key": "jobs/new/", "range_end": "jobs/new0", "sort_order": "DESCEND", "limit": 5}
        with JsonClient(self.node.etcd) as client:
            response = client.done("kv/txn", success=[{"request_put": {"key": "other", "value": "last"}},
                                                      {"request_range": newest_jobs}])
        self.assertEqual([item["key"] for item in response["responses"][-1]["response_range"]["kvs"]], JOBS[-1:])
        self.expect_one_job_after_a_restart()
