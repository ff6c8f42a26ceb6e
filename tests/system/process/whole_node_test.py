# SPDX-License-Identifier: MPL-2.0
"""All threads of a node work at the same time, so that a sanitizer sees them meet.

Native clients, etcd clients, watches, the web UI and probes use a cluster with a history, while it
flushes its state and changes its leader. RAFTBUS_WHOLE_NODE_SECONDS makes the load last longer.
"""

import concurrent.futures
import itertools
import os
import threading
import time
import unittest

from hardships.loads import PoliteClient
from hardships.modes import Tls
from hardships.trial import Trial, etcd_snapshot, largest_value, renewed_certificate
from harness.cluster import PATIENCE, Cluster, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient, etcdctl
from observability.metrics_test import figure, get, with_http

SECONDS = float(os.environ.get("RAFTBUS_WHOLE_NODE_SECONDS", 0))
ROUNDS_MIN = 3
KEYS = 400


def value(number):
    return "%05d" % number * 100


class WholeNode(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(with_http(EtcdCluster(options=["--election-timeout", "3s-6s"])))
        with self.cluster.client(1) as client:
            # A list fills the cache, so the keys that must be read from the disk have their own prefix.
            replies = client.ask_all(("SET", {"key": f"{prefix}/{n}", "value": value(n), "timeout_ms": 25_000})
                                     for prefix in ("cold", "listed") for n in range(KEYS))
        self.assertTrue(all(reply["ok"] for reply in replies))

    def read_from_disk(self, node, number):
        key = number * 37 % KEYS
        self.assertEqual(self.done(node, "GET", key=f"cold/{key}")["value"], value(key).encode())

    def read_the_past(self, node, number):
        revision = self.done(node, "SET", key="past", value=value(number))["revision"]
        self.done(node, "SET", key="past", value="newer")
        self.assertEqual(self.done(node, "GET", key="past", at=revision)["value"], value(number).encode())

    def put_and_watch_as_json(self, node, number):
        with JsonClient(node.etcd) as client:
            response = client.ask("kv/put", key="json", value=value(number))
            if "error" in response:  # The leader has changed.
                return
            request = {"key": "json", "start_revision": response["header"]["revision"]}
            events = next(result["events"] for result in client.stream("watch", {"create_request": request})
                          if "events" in result)
        self.assertEqual(events[0]["kv"]["value"], value(number))

    def list_through_grpc(self, node, _):
        listed = etcdctl(node.etcd, "get", "--prefix", "--keys-only", "--consistency", "s", "listed/")
        self.assertEqual(len(listed.split()), KEYS)

    def use_http(self, node, _):
        for path in "/metrics", "/livez", "/status", "/", "/offer":
            # A probe may fail while a sanitizer slows the node down.
            eventually(lambda: get(node.http, path)[0] == 200, f"{path} succeeds")

    def flush_and_elect(self, node, _):
        self.done(node, "SNAPSHOT")
        self.done(node, "ELECT")

    def done(self, node, op, **fields):
        """Repeats a request that a change of the leader has failed, and returns its reply."""
        with self.cluster.client(node.number) as client:
            return eventually(lambda: (reply := client.ask(op, **fields))["ok"] and reply, f"{op} succeeds")

    def test_clients_probes_flushes_and_elections_at_once(self):
        self.cluster.wait_until_equal()
        nodes = list(self.cluster.nodes.values())
        for node in nodes:
            self.done(node, "SNAPSHOT")  # The flush moves the keys from memory to disk.
        self.cluster.empty_caches()
        enough = threading.Event()

        def repeat(step):
            for number, node in enumerate(itertools.cycle(nodes)):
                if enough.is_set() and number >= len(nodes):
                    return
                step(node, number)

        steps = [self.read_from_disk, self.read_the_past, self.put_and_watch_as_json, self.list_through_grpc,
                 self.use_http]
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
            loads = [pool.submit(repeat, step) for step in steps]
            try:
                end = time.monotonic() + SECONDS
                for number, node in enumerate(itertools.cycle(nodes)):
                    if number >= ROUNDS_MIN and time.monotonic() > end:
                        break
                    self.flush_and_elect(node, number)
                    for _ in range(10):
                        self.done(node, "NO-OP")
            finally:
                enough.set()
            for load in loads:
                load.result()
        self.assertGreater(sum(figure(node, "state_background_lookups_total") for node in nodes), 0)
        for node in nodes:
            node.terminate()
            self.assertEqual(node.process.wait(PATIENCE), 0, node.log_tail())


class Relay(unittest.TestCase):
    def test_members_with_tls_serve_through_a_restart_and_a_new_certificate(self):
        """The relay and the etcd port share the threads of the pool with the actors."""
        cluster = Tls()
        for member in cluster.nodes.values():
            member.options.append("--election-timeout=3000")
            del member.environment["LD_PRELOAD"]
        with cluster:
            trial = Trial(cluster)
            with PoliteClient(cluster.caller(trial.near)) as first, PoliteClient(cluster.caller(trial.far)) as second:
                renewed_certificate(trial)
                largest_value(trial)
                cluster.node(trial.third).stop()
                cluster.start(trial.third)
                cluster.node(trial.third).wait()
                etcd_snapshot(trial)
                for check in trial.last_checks:
                    check()
            self.assertTrue(first.written and second.written)
            for member in cluster.nodes.values():
                member.stop()


class Reports(unittest.TestCase):
    def test_a_finding_in_the_log_of_a_node_fails_its_test(self):
        for line in ("==7==ERROR: AddressSanitizer: heap-use-after-free", "WARNING: ThreadSanitizer: data race",
                     "log.cpp:1:2: runtime error: signed integer overflow"):
            cluster = Cluster(size=1)
            cluster.node(1).log.write_text(f"started\n{line}\n")
            with self.assertRaisesRegex(AssertionError, f"^{line}"):
                cluster.close()
