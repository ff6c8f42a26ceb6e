# SPDX-License-Identifier: MPL-2.0
"""The etcd port in the life of its node: the first start, removal, headers, URLs and metrics."""

import socket
import subprocess
import unittest

from harness.cluster import PATIENCE, Cluster, eventually
from etcd_api.etcd_port import EtcdCluster, JsonClient, etcdctl
from observability.metrics_test import figure, get, metrics, with_http


def cluster_settings(cluster):
    return {one["name"]: one["value"] for one in cluster.status(1)["settings"] if one["source"] == "cluster"}


def grpc_answer(address):
    """Returns the first byte that a new gRPC connection receives, which is empty if it is closed."""
    with socket.create_connection(address.split(":"), PATIENCE) as connection:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        return connection.recv(1)


class FirstStart(unittest.TestCase):
    def started(self, *options, size=1):
        cluster = Cluster(size, options)
        for node in cluster.nodes.values():
            node.options = ["--etcd", node.etcd]
        self.enterContext(cluster).wait_until_ready()
        eventually(lambda: get(cluster.node(1).etcd, "/readyz") == (200, "ok\n"), cluster.log_tails)
        return cluster

    def test_a_new_cluster_needs_only_the_port(self):
        cluster = self.started(size=3)
        client = self.enterContext(JsonClient(cluster.node(1).etcd))
        first = client.put("k", "x" * 1_200_000)
        client.put("k")
        self.assertEqual(client.done("kv/range", key="k", revision=first)["kvs"][0]["version"], 1)

    def test_the_options_of_a_new_node_stay_in_force(self):
        cluster = self.started("--history", "off", "--value-bytes-max", "1MiB")
        self.assertEqual(cluster_settings(cluster), {"key-versions": 1})

    def test_an_existing_cluster_is_told_what_to_set(self):
        cluster = self.enterContext(Cluster(1))
        node = cluster.node(1)
        cluster.wait_for_version()
        node.kill()
        node.options = ["--etcd", node.etcd]
        cluster.start()
        eventually(lambda: "config set history" in node.log_tail(), node.log_tail)
        self.assertIn("config set key-versions on", node.log_tail())
        self.assertIn("config set key-versions on", etcdctl(node.etcd, "put", "k", "v", fails=True))
        self.assertEqual((get(node.etcd, "/health")[0], cluster_settings(cluster)), (503, {}))

    def test_the_member_list_has_the_advertised_urls(self):
        urls = ["http://db1.example:2379", "http://10.0.0.1:2379"]
        cluster = self.started("--etcd-advertise", ", ".join(urls))
        node = cluster.node(1)
        [member] = self.enterContext(JsonClient(node.etcd)).raw("/v3/cluster/member/list", "{}")[1]["members"]
        self.assertEqual(member["clientURLs"], urls)
        other = Cluster(1, ["--etcd", "127.0.0.1:1", "--etcd-advertise", "db1.example"])
        self.addCleanup(other.close)
        refused = subprocess.run(other.node(1).command(other.peers, other.options), capture_output=True, text=True,
                                 timeout=PATIENCE, check=False)
        self.assertIn("https://db1.example:2379", refused.stderr)


class Running(unittest.TestCase):
    def test_a_removed_node_sends_its_clients_away_and_answers_its_probes(self):
        cluster = self.enterContext(EtcdCluster())
        leader = cluster.wait_until_ready()
        gone = cluster.node(cluster.others(leader)[0])
        responses = self.enterContext(JsonClient(gone.etcd)).stream("watch", {"create_request": {"key": "k"}})
        self.assertTrue(next(responses)["created"])
        self.assertNotEqual(grpc_answer(gone.etcd), b"")
        self.assertTrue(cluster.ask(leader, "REMOVE", node=gone.number)["ok"])
        self.assertEqual(next(responses)["error"]["code"], 14)
        eventually(lambda: grpc_answer(gone.etcd) == b"", "the node refuses gRPC")
        with JsonClient(gone.etcd) as client:
            self.assertEqual(client.ask("kv/range", key="k", serializable=True)["code"], 14)
        self.assertEqual([get(gone.etcd, path)[0] for path in ("/livez", "/readyz")], [200, 503])
        self.assertEqual([get(gone.etcd, f"/readyz/{check}")[0] for check in ("data_corruption", "serializable_read")],
                         [200, 503])

    def test_no_request_waits_at_a_removed_node(self):
        cluster = self.enterContext(EtcdCluster())
        leader = cluster.wait_until_ready()
        gone = cluster.node(cluster.others(leader)[0])
        client = self.enterContext(cluster.client(gone.number))
        client.done("SET", key="k", value="v")
        gone.pause()
        client.send("GET", key="k", timeout_ms=60_000)
        self.assertTrue(cluster.ask(leader, "REMOVE", node=gone.number)["ok"])
        gone.resume()
        client.receive()  # This fails long before the request's timeout.
        eventually(lambda: not cluster.status(gone.number)["member"], "the node knows of its removal")
        reply = eventually(lambda: (one := client.ask("SET", key="k", value="w", timeout_ms=60_000))
                           and "removed" in one["message"] and one, "the node names its removal")
        self.assertEqual((reply["error"], reply["executed"]), ("NO_LEADER", "no"))
        self.assertEqual(client.done("GET", key="k", consistency="local")["value"], b"v")

    def test_headers_follow_the_node(self):
        cluster = self.enterContext(EtcdCluster())
        leader = cluster.wait_until_ready()
        other = cluster.others(leader)[0]
        writer, granter, watcher = (self.enterContext(JsonClient(cluster.node(i).etcd)) for i in (leader, other, other))
        for _ in range(10):
            self.assertLessEqual(writer.put("k"), granter.done("lease/grant", TTL=600)["header"]["revision"])
        for _ in range(50):
            revision = writer.put("k")
            renewed, = granter.stream("lease/keepalive", {"ID": 7})
            self.assertLessEqual(revision, renewed["header"]["revision"])
        responses = watcher.stream("watch", {"create_request": {"key": "watched"}})
        term = next(responses)["header"]["raft_term"]
        writer.done("maintenance/transfer-leadership", targetID=other)
        eventually(lambda: writer.put("watched") and next(responses)["header"]["raft_term"] > term,
                   "an event has the new term")

    def test_metrics_count_calls_and_connections(self):
        node = self.enterContext(with_http(EtcdCluster(1))).node(1)
        client = self.enterContext(JsonClient(node.etcd))
        client.put("k")
        for _ in range(3):
            client.ask("kv/put")
        for code, count in ("OK", 1), ("InvalidArgument", 3):
            self.assertIn(f'\ngrpc_server_handled_total{{grpc_code="{code}",grpc_method="Put",'
                          f'grpc_service="etcdserverpb.KV",grpc_type="unary"}} {count}\n', metrics(node))
        self.assertEqual(figure(node, "etcd_connections"), 1)


if __name__ == "__main__":
    unittest.main()
