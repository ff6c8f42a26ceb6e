# SPDX-License-Identifier: MPL-2.0
"""No client of etcd's API sees the revision fall while a cluster begins to track its last change.

RAFTBUS_OLD_BIN names a release of cluster version 13. Without it, this program pretends to be one.
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import os
import threading
import unittest

from harness.cluster import NEWEST, PROGRAM, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient

OLD = os.environ.get("RAFTBUS_OLD_BIN")
# These calls are linearizable, and change no key.
CALLS = [("kv/range", {"key": "k"}), ("kv/deleterange", {"key": "absent"}), ("lease/timetolive", {"ID": 1}),
         ("kv/txn", {"failure": [{"request_put": {"key": "k"}}]})]


class RevisionUpgrade(unittest.TestCase):
    def setUp(self):
        self.cluster = EtcdCluster(version=13)
        for node in self.cluster.nodes.values():
            node.program, node.hooks = (OLD, {}) if OLD else (PROGRAM, {"RAFTBUS_FAKE_VERSIONS": "13"})
        self.enterContext(self.cluster)
        self.seen = []  # The node and the revision of each response, in order.
        self.stop = threading.Event()

    def observe(self):
        for (path, fields), node in itertools.cycle(itertools.product(CALLS, self.cluster.nodes.values())):
            if self.stop.is_set():
                return
            with contextlib.suppress(OSError, http.client.HTTPException), JsonClient(node.etcd) as client:
                if header := client.ask(path, **fields).get("header"):
                    self.seen.append((node.number, header["revision"]))

    def wait_for_responses(self):
        """Returns the revisions that arrive until each node has answered as often as there are calls."""
        start = len(self.seen) + 1  # One call may have begun already.
        eventually(lambda: all(sum(node == i for node, _ in self.seen[start:]) >= len(CALLS)
                               for i in self.cluster.nodes), self.cluster.log_tails)
        return {revision for _, revision in self.seen[start:]}

    def test_the_revision_never_falls_and_then_rests(self):
        with JsonClient(self.cluster.node(1).etcd) as client:
            client.done("lease/grant", ID=1, TTL=600)
            client.put("k")
        observer = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(self.observe)
        self.addCleanup(self.stop.set)
        self.assertGreater(len(self.wait_for_responses()), 1)
        self.cluster.kill_all()
        for node in self.cluster.nodes.values():
            node.program, node.hooks = PROGRAM, {}
        self.cluster.start()
        eventually(lambda: all((self.cluster.status(i) or {}).get("cluster_version") == NEWEST
                               for i in self.cluster.nodes), self.cluster.describe)
        self.wait_for_responses()  # The new version is now committed.
        self.assertEqual(len(self.wait_for_responses()), 1)
        self.stop.set()
        observer.result()
        revisions = [revision for _, revision in self.seen]
        self.assertEqual(revisions, sorted(revisions))


if __name__ == "__main__":
    unittest.main()
