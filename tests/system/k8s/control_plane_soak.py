# SPDX-License-Identifier: MPL-2.0
"""A Kubernetes control plane with many large objects keeps working while its store is maintained.

tests/soak.sh etcd runs this test.
"""

import concurrent.futures
import contextlib
import json
import os
import threading
import time
import unittest

from k8s.api_server import MAPS, ApiServer
from harness.cluster import Node, eventually
from harness.secure import SecureCluster

OBJECTS = int(os.environ.get("RAFTBUS_KUBE_OBJECTS", "20000"))
OBJECT_BYTES = 10_000
WRITERS = 8
COUNTER = f"{MAPS}/counter"
ONLY_COUNTER = f"{MAPS}?fieldSelector=metadata.name%3Dcounter"


class Traffic(contextlib.ExitStack):
    """Reads, increments and watches one object. Leaving the context fails if a request has failed, or if the
    watch has missed an increment."""

    def __init__(self, api):
        super().__init__()
        self.api, self.stopping, self.seen = api, threading.Event(), []
        listed = self.expect("GET", ONLY_COUNTER)
        self.first = self.count = int(listed["items"][0]["data"]["n"])
        # A watch that ends is not resumed: the API server ends its watches when it loses its own.
        self.watch = api.connect()
        self.watch.request("GET", f"{ONLY_COUNTER}&watch=1&resourceVersion={listed['metadata']['resourceVersion']}",
                           headers=api.headers)
        threading.Thread(target=self.note_events, args=[self.watch.getresponse()], daemon=True).start()
        self.writing = self.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(self.write)
        self.callback(self.finish)

    def expect(self, method, path, body=None):
        status, objects = self.api.call(method, path, body)
        assert status == 200, f"{method} {path}: {status} {objects}"
        return objects[0]

    def note_events(self, response):
        with contextlib.suppress(OSError, ValueError):
            for line in response:
                self.seen.append(int(json.loads(line)["object"]["data"]["n"]))

    def write(self):
        while not self.stopping.wait(0.02):
            counter = self.expect("GET", COUNTER)
            assert int(counter["data"]["n"]) == self.count, counter
            self.expect("PUT", COUNTER, counter | {"data": {"n": str(self.count + 1)}})
            self.count += 1

    def wait_for_more(self):
        wanted = self.count + 50
        eventually(lambda: self.count >= wanted or self.writing.done(), "the writer continues", 120)

    def finish(self):
        self.stopping.set()
        self.writing.result()
        eventually(lambda: self.count in self.seen, lambda: f"the watch reaches {self.count}: {self.seen[-3:]}")
        assert self.seen == list(range(self.first + 1, self.count + 1)), self.seen
        print(f"{len(self.seen)} updates and their events")


class ControlPlane(unittest.TestCase):
    def setUp(self):
        self.cluster = SecureCluster(3, ["--memory", "1GiB"], spares=1)
        self.tls = self.cluster.directory / "tls"
        for subject in ["node", "--host", "127.0.0.1"], ["kube"]:
            self.cluster.cli("keys", "certificate", *subject, "--out", self.tls, key="none")
        for node in self.cluster.nodes.values():
            node.options += self.etcd_options(node)
        self.enterContext(self.cluster)
        self.cluster.add("kube", "--role", "operator", "--write", "")
        self.spare = Node(4, self.cluster.directory, int(self.cluster.node(3).client.rpartition(":")[2]) + 10)
        self.api = ApiServer(self.cluster.directory)

    def etcd_options(self, node):
        return ["--etcd", node.etcd, "--etcd-cert", str(self.tls / "node.pem"),
                "--etcd-key", str(self.tls / "node-key.pem"), "--etcd-ca", str(self.tls / "ca.pem")]

    @contextlib.contextmanager
    def control_plane(self):
        urls = {f"https://{node.etcd}" for node in (*self.cluster.nodes.values(), self.spare)}
        began = time.monotonic()
        with self.api.serving(urls, {"etcd-cafile": self.tls / "ca.pem", "etcd-certfile": self.tls / "kube.pem",
                                     "etcd-keyfile": self.tls / "kube-key.pem"}):
            print(f"kube-apiserver was ready after {time.monotonic() - began:.0f} s")
            with self.api.controller_manager() as manager:
                self.expect_controllers_to_work()
                yield
                self.expect_controllers_to_work()
                self.assertIsNone(manager.poll())

    def expect_controllers_to_work(self):
        name = f"space-{time.time_ns()}"
        self.assertEqual(self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})[0], 201)
        account = f"/api/v1/namespaces/{name}/serviceaccounts/default"
        eventually(lambda: time.sleep(0.5) or self.api.call("GET", account)[0] == 200, "the account is created", 300)

    def create_objects(self, numbers):
        with contextlib.closing(self.api.connect()) as connection:
            for number in numbers:
                body = {"metadata": {"name": f"map-{number}", "labels": {"size": "large"}},
                        "data": {"text": os.urandom(OBJECT_BYTES // 2).hex()}}
                connection.request("POST", MAPS, json.dumps(body), self.api.headers)
                response = connection.getresponse()
                text = response.read()
                self.assertEqual(response.status, 201, text)

    def count_objects(self):
        count, token = 0, ""
        while token is not None:
            status, objects = self.api.call("GET", f"{MAPS}?labelSelector=size&limit=500&continue={token}")
            self.assertEqual(status, 200, objects)
            count, token = count + len(objects[0]["items"]), objects[0]["metadata"].get("continue")
        return count

    def restart_all_nodes(self, traffic):
        for number in self.cluster.numbers():
            self.cluster.restart(number)
            self.cluster.wait_until_ready()
            traffic.wait_for_more()

    def replace_the_leader(self, traffic):
        old = self.cluster.wait_until_ready()
        other = self.cluster.others(old)[0]
        self.cluster.cli("keys", "add", "n4", "--node-file", self.cluster.file("n1"), "--out", self.cluster.file("n4"))
        self.cluster.join(4, other, "--keys", str(self.cluster.file("n4")), "--key-file", str(self.cluster.key_file),
                          *self.etcd_options(self.spare))
        eventually(lambda: time.sleep(0.5) or 4 in self.cluster.voters(other), "node 4 is a voter", 300)
        self.cluster.node(old).terminate()
        self.cluster.node(old).process.wait()
        self.cluster.done(other, "REMOVE", node=old)
        traffic.wait_for_more()
        self.cluster.start(old)  # The API server still has the address of the removed node.
        traffic.wait_for_more()

    def test_no_request_fails_and_no_event_is_lost(self):
        try:
            self.maintain_the_store()
        except BaseException:
            print(self.cluster.log_tails())
            raise

    def maintain_the_store(self):
        with self.control_plane(), concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
            self.assertEqual(self.api.call("POST", MAPS, {"metadata": {"name": "counter"}, "data": {"n": "0"}})[0], 201)
            list(pool.map(self.create_objects, (range(first, OBJECTS, WRITERS) for first in range(WRITERS))))
        with self.control_plane(), Traffic(self.api) as traffic:
            self.restart_all_nodes(traffic)
            self.replace_the_leader(traffic)
            self.assertEqual(self.count_objects(), OBJECTS)
        for node in self.cluster.nodes.values():
            self.assertLess(node.resident_bytes(), 1 << 30)
