# SPDX-License-Identifier: MPL-2.0
"""The names of clients in traces and in `raftbus top`, and what `top` shows of each client."""

import json
import subprocess
import unittest
from typing import Any

from etcd_api.etcd_port import EtcdCluster, JsonClient, etcdctl
from harness.cluster import Cluster, eventually
from harness.commands import WithClusters
from observability.diagnosis_test import ask_node


class Names(WithClusters):
    def senders(self, cluster: Cluster, key: str, *more: str) -> list[tuple[Any, Any]]:
        lines = self.cli(cluster, "trace", "last", "10m", "--key", key, "-o", "json", *more).stdout.splitlines()
        return [(mark.get("program"), mark.get("pid")) for mark in map(json.loads, lines) if "client" in mark]

    def top(self, cluster: Cluster) -> Any:
        return json.loads(self.cli(cluster, "top", "--every", "100ms", "-o", "json").stdout)

    def start(self, cluster: Cluster, *words: object) -> subprocess.Popen[bytes]:
        """The options precede the words, which may end with another command."""
        process = self.enterContext(subprocess.Popen([*self.command(cluster), *map(str, words)],
                                                     stdin=subprocess.PIPE, stdout=subprocess.DEVNULL))
        self.addCleanup(process.terminate)
        return process

    def test_a_name_lasts_for_its_connection_and_is_optional(self) -> None:
        cluster = self.cluster()
        with cluster.client(1) as client:
            client.done("STATUS", program="billing", pid=812)
            client.done("SET", key="k", value="1")
        self.done(cluster, "SET", key="k", value="2")
        self.assertEqual(self.senders(cluster, "k"), [("billing", 812), (None, None)])
        self.assertRegex(self.cli(cluster, "trace", "last", "10m", "--key", "k").stdout,
                         r"Set k \(1 B\) from 127\.0\.0\.1:\d+ by billing\[812\]")

    def test_an_invalid_request_can_name_its_client(self) -> None:
        cluster = self.cluster()
        with cluster.client(1) as client:
            self.assertEqual(client.ask("SET", key="k", program="billing", pid=812)["error"], "BAD_REQUEST")
        self.assertEqual(set(self.senders(cluster, "k", "--errors")), {("billing", 812)})
        self.assertIn("by billing[812]", self.cli(cluster, "trace", "why", "refused").stdout)

    def test_a_name_is_cut_and_cannot_control_a_terminal(self) -> None:
        cluster = self.cluster()
        client = self.enterContext(cluster.client(1))
        name = "\x1b[2J\t\n\u202e".encode() + b"\xff" + b"x" * 10_000
        for words in ["trace", "last", "10m", "--key", "k"], ["top", "--every", "100ms"]:
            shown = eventually(lambda: client.done("SET", key="k", value="", program=name)
                               and "xxx..." in (text := self.cli(cluster, *words).stdout) and text, "the name is shown")
            self.assertIn(r"\x1b[2J\x09\x0a", shown)
            self.assertNotRegex(shown, "[\x1b\t\u202e]|x{65}")

    def test_the_etcd_port_uses_the_user_agent(self) -> None:
        cluster = self.enterContext(EtcdCluster(1))
        with JsonClient(cluster.node(1).etcd) as client:
            self.assertEqual(client.raw("/v3/kv/put", '{"key": "aw=="}', {"User-Agent": "billing/1.2"})[0], 200)
        etcdctl(cluster.etcd_endpoints(), "put", "k", "v")
        (first, _), *_, (last, _) = self.senders(cluster, "k")
        self.assertEqual(first, "billing/1.2")
        self.assertRegex(last, "^grpc-go/")

    def test_a_command_names_itself_again_after_a_reconnect(self) -> None:
        cluster = self.cluster()
        watch = self.start(cluster, "watch", "k")

        def watches() -> bool:
            return any((row["pid"], row["watches"]) == (watch.pid, 1) for row in self.top(cluster)["clients"])
        eventually(watches, "top shows the watch")
        self.stop(cluster)
        cluster.start(1)
        cluster.wait_until_ready()
        eventually(watches, "top shows the watch after the restart")

    def test_top_shows_the_operations_and_errors_of_each_client(self) -> None:
        cluster = self.cluster()
        good, bad = self.enterContext(cluster.client(1)), self.enterContext(cluster.client(1))

        def rows() -> dict[str, Any] | None:
            good.done("GET", key="k", program="reader", pid=1)
            bad.ask("SET", key="k", value="v", if_revision=99, program="writer", pid=2)
            found = {row["program"]: (row["operations"], row["errors"]) for row in self.top(cluster)["busiest_clients"]
                     if row["program"]}
            return found if len(found) == 2 else None
        self.assertEqual(eventually(rows, "both are listed"), {"reader": ("GET", 0), "writer": ("SET", 100)})

    def test_top_shows_who_holds_a_lock_and_who_waits(self) -> None:
        cluster = self.cluster(size=3)

        def locks() -> list[tuple[str, str, int]]:
            return [(row["lock"], row["state"], row["pid"]) for row in self.top(cluster)["locks"]]
        holder = self.start(cluster, "lock", "job", "--", "cat")
        eventually(lambda: locks() == [("lock/job", "holds", holder.pid)], locks)
        waiter = self.start(cluster, "lock", "job", "--", "cat")
        eventually(lambda: locks() == [("lock/job", "holds", holder.pid), ("lock/job", "waits", waiter.pid)], locks)
        self.assertIn((holder.pid, 1), [(row["pid"], row["locks"]) for row in self.top(cluster)["clients"]])
        report = self.cli(cluster, "top", "--every", "100ms").stdout
        self.assertRegex(report.split("\nBusiest")[0], rf"lock/job +waits .* {waiter.pid}\n")
        for node in cluster.nodes.values():
            self.assertNotRegex(json.dumps([value for name, value in ask_node(
                node, ask="vitals", hide_keys=True)["answer"].items() if name not in ("metrics", "status")]),
                "lock/|raftbus")
        holder.communicate()
        eventually(lambda: locks() == [("lock/job", "holds", waiter.pid)], locks)
        waiter.communicate()
        eventually(lambda: not locks(), locks)

    def test_only_a_lock_that_nobody_has_released_is_stale(self) -> None:
        cluster = self.cluster()
        releases = {"txn": ("TXN", {"then": [{"op": "DELETE", "key": "lock/txn"}]}),
                    "previous": ("DELETE", {"key": "lock/previous", "prev": True}),
                    "range": ("DELETE", {"prefix": "lock/r"}),
                    "abandoned": ("NO-OP", {})}
        with cluster.client(1) as client:
            client.done("SET", key="lock/unrenewed", value="me", ttl_ms=2000)
            for name, release in releases.items():
                write = ("SET", {"key": f"lock/{name}", "value": "me", "ttl_ms": 2000})
                replies = client.ask_all([write, write, release])
                self.assertTrue(all(reply["ok"] for reply in replies), replies)
        findings = eventually(lambda: "lock/abandoned stopped renewing" in (
            text := self.cli(cluster, "trace", "why").stdout) and text, "the expiry is reported")
        self.assertNotRegex(findings, "holder of lock/(txn|previous|range|unrenewed)")


if __name__ == "__main__":
    unittest.main()
