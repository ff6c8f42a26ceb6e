# SPDX-License-Identifier: MPL-2.0
"""The keys of requests in traces, in the slow-request log and in `raftbus top`, through both protocols."""

import json
import re
import subprocess
import unittest

from harness.cluster import PROGRAM, eventually
from harness.commands import WithClusters
from observability.diagnosis_test import ask_node
from etcd_api.etcd_port import EtcdCluster, etcdctl
from harness.secure import SecureCluster


def output_of(*words):
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=True).stdout


class Traces(WithClusters):
    def wait_until_recorded(self, cluster, key):
        eventually(lambda: self.done(cluster, "GET", key=key) and self.file.exists() and key in self.file.read_bytes(),
                   "the recording has a new request")

    def marks(self, key):
        lines = output_of("trace", "read", self.file, "--key", key, "-o", "json").splitlines()
        return [event["text"].split()[0] for event in map(json.loads, lines)
                if event["type"] == "Mark" and not event["text"].startswith("Reply")]

    def test_a_key_selects_every_request_that_uses_it(self):
        cluster = self.enterContext(EtcdCluster(1))
        recorder = self.enterContext(subprocess.Popen(self.command(cluster, "trace", "record", "-w", self.file),
                                                      stderr=subprocess.DEVNULL))
        self.addCleanup(recorder.kill)
        self.wait_until_recorded(cluster, b"beginning")
        key = "app/" + "long" * 30
        fillers = [{"op": "GET", "key": f"other/{i}"} for i in range(20)]
        self.done(cluster, "SET", key=key, value="1")
        self.done(cluster, "SET", key=key + "x", value="1")
        self.done(cluster, "TXN", then=fillers, **{"else": [{"op": "DELETE", "key": key}]})
        self.done(cluster, "TXN", then=fillers)
        self.done(cluster, "SCAN", prefix="app/")
        self.done(cluster, "SCAN", prefix="apq/")
        self.done(cluster, "INCREMENT", key=key, by=1)
        etcdctl(cluster.etcd_endpoints(), "txn", typed='mod("/registry/pod") = "0"\n\nput /registry/pod v\n\n\n')
        etcdctl(cluster.etcd_endpoints(), "txn", typed='mod("/registry/pod") > "0"\n\nput /registry/pod w\n\n\n')
        etcdctl(cluster.etcd_endpoints(), "txn", typed="\nget /registry/node\nget /registry/pod\n\n\n")
        self.wait_until_recorded(cluster, b"the end")
        self.assertEqual(self.marks(key), ["Set", "Txn", "Scan", "Increment"])
        self.assertEqual(self.marks("/registry/pod"), ["Set", "Txn", "Get"])

    def test_every_data_command_shows_its_path(self):
        cluster = self.cluster()
        self.cli(cluster, "config", "set", "history", "1h")
        revision = self.done(cluster, "SET", key="other", value="1")["revision"]
        (self.home / "txn").write_text('{"then": [{"op": "GET", "key": "k"}]}')
        commands = [["set", "k", "2"], ["get", "k"], ["increment", "k"], ["append", "k", "0"], ["exists", "k"],
                    ["ttl", "k"], ["scan", "k"], ["count", "k"], ["txn", self.home / "txn"], ["history", "k"],
                    ["diff", revision], ["undo", revision], ["lease", "grant", "1m"], ["delete", "k"],
                    ["no-op"], ["lock", "job", "true"]]
        overview = output_of("help").partition("Data")[2].partition("\n\n")[0]
        self.assertEqual({"apply", "query", *(words[0] for words in commands)},  # machine_test.py traces those two.
                         set(re.findall(r"^  (\S+)", overview, re.MULTILINE)))
        for words in commands:
            with self.subTest(words):
                command = [*self.command(cluster, words[0], "--trace"), *map(str, words[1:])]
                self.assertRegex(subprocess.check_output(command, text=True), r"gateway +Reply")
        traced = json.loads(self.cli(cluster, "count", "k", "--trace", "-o", "json").stdout)
        self.assertEqual(set(traced), {"reply", "took_us", "events"})
        refused = self.cli(cluster, "set", "k", "v", "--if-value", "other", "--trace", exits=1)
        self.assertRegex(refused.stdout, r"(?s)^CONDITION_FAILED in .*gateway +Reply")

    def test_a_trace_shows_text_keys_as_text_and_a_long_value_whole(self):
        cluster = self.cluster()
        self.assertIn("größe\\u202e\\x09", self.cli(cluster, "set", "größe\u202e\t", "v" * 100, "--trace").stdout)
        self.assertIn("v" * 100, self.cli(cluster, "get", "größe\u202e\t", "--trace").stdout)

    def test_slow_and_refused_transactions_show_their_keys(self):
        cluster = self.cluster("--slow-request", "50ms", "--allow-faults")
        self.cli(cluster, "quota", "set", "full/", "--keys", "1")
        steps = [{"op": "SET", "key": f"full/{i}", "value": ""} for i in range(2)]
        self.assertEqual(cluster.ask(1, "TXN", then=steps)["error"], "QUOTA_EXCEEDED")
        self.assertIn("full/1", self.cli(cluster, "trace", "why", "refused").stdout)
        ask_node(cluster.node(1), ask="faults", sync_us=100_000)
        # A node logs one slow request a second, and an earlier one may have been slow too.
        eventually(lambda: self.done(cluster, "TXN", then=[{"op": "SET", "key": "slow/key", "value": ""}])
                   and "keys: slow/key" in cluster.node(1).log.read_text(), "the slow request is logged")
        self.assertIn("slow/key", self.cli(cluster, "trace", "why", "slow").stdout)


class Busiest(WithClusters):
    def test_top_lists_prefixes_and_clients_of_both_protocols(self):
        cluster = self.enterContext(EtcdCluster(3))

        def listed():
            with cluster.client(2) as client:
                client.ask_all([("GET", {"key": f"many/{i}"}) for i in range(300)])
            etcdctl(cluster.node(3).etcd, "put", "/large/value", typed="v" * 500_000)
            top = json.loads(self.cli(cluster, "top", "--count", "1", "-o", "json").stdout)
            return {row["protocol"] for row in top["busiest_clients"]} >= {"native", "etcd"} and top

        top = eventually(listed, "both protocols are listed")
        self.assertEqual(top["busiest_prefixes"][0]["prefix"], "many/*")
        self.assertEqual(max(top["busiest_prefixes"], key=lambda row: row["bytes"])["prefix"], "/large/value")
        largest = max(top["busiest_clients"], key=lambda row: row["bytes"])
        self.assertEqual((largest["protocol"], largest["client"].partition(":")[0]), ("etcd", "127.0.0.1"))

    def test_only_a_user_who_may_read_all_keys_sees_prefixes(self):
        cluster = self.enterContext(SecureCluster(1))
        shop = cluster.add("shop", "--write", "secret/")
        cluster.add("viewer", "--role", "operator", "--read", "public/")

        def top(user):
            with cluster.client(1, shop) as client:
                client.ask_all([("SET", {"key": f"secret/{i}", "value": ""}) for i in range(100)])
            return cluster.cli("top", "--count", "1", key=cluster.file(user))

        eventually(lambda: re.search(r"(?s)secret/\*.*native +shop", top("admin")), "the admin sees the load")
        self.assertNotIn("secret/", top("viewer"))


if __name__ == "__main__":
    unittest.main()
