# SPDX-License-Identifier: MPL-2.0
"""The HTTP port of real nodes, as Prometheus and a probe see it; `raftbus check live|ready`."""

import ctypes
import functools
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import unittest
import urllib.parse

from etcd_api.etcd_port import EtcdCluster
from harness.cluster import PROGRAM, ROOT, Cluster, eventually, free_ports
from harness.secure import SecureCluster


def with_http(cluster):
    for node in cluster.nodes.values():
        node.options += ["--http", node.http]
    return cluster


def get(address, path, method="GET", **headers):
    """(status, body); status 0 if nothing listens there."""
    connection = http.client.HTTPConnection(address, timeout=30)
    try:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except ConnectionRefusedError:
        return 0, ""
    finally:
        connection.close()


def metrics(node):
    def whole():
        text = get(node.http, "/metrics")[1]
        return "raftbus_live 1\n" in text and text
    return eventually(whole, "the node is live")


def figure(node, series):
    found = re.search(rf"^raftbus_{re.escape(series)} (.*)", metrics(node), re.M)
    return float(found[1]) if found else 0


def run(*command, **more):
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False, **more)
    return done.returncode, done.stdout + done.stderr


@functools.cache
def of_prometheus(program):
    """Debian's package is only unpacked: installing it would start a service on this machine."""
    folder = ROOT / "build/prometheus"
    if not (found := shutil.which(program, path=f"{folder}/usr/bin:{os.environ['PATH']}")):
        folder.mkdir(parents=True, exist_ok=True)
        # Debian 13 has promtool in a package of its own.
        fetch = f"apt-get download {program} || apt-get download prometheus"
        code, said = run("sh", "-ec", f"{fetch}; dpkg -x *.deb .; rm *.deb", cwd=folder)
        if code:
            raise unittest.SkipTest(f"Debian's prometheus cannot be fetched: {said}")
    return found or folder / "usr/bin" / program


class Metrics(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(with_http(Cluster(options=["--election-timeout", "1s-2s"])))
        cls.cluster.wait_until_ready()
        cls.node = cls.cluster.node(1)
        cls.client = cls.enterClassContext(cls.cluster.client(1))

    def test_requests_are_counted_by_op_and_code_and_name_no_key(self):
        for _ in range(7):
            self.client.done("SET", key="private", value="private")
        self.client.ask("DELETE", key="private", if_revision=1)
        self.client.ask("private")
        self.client.done("WATCH", key="private")
        for op, code, count in (("SET", "OK", 7), ("DELETE", "CONDITION_FAILED", 1), ("none", "BAD_REQUEST", 1)):
            self.assertEqual(figure(self.node, f'request_duration_seconds_count{{op="{op}",code="{code}"}}'), count)
        self.assertEqual(figure(self.node, "watches"), 1)
        for series in ("log_sync_duration_seconds_sum", 'actor_queue_duration_seconds_count{actor="storage"}',
                       'actor_handle_duration_seconds_sum{actor="gateway"}', 'peer_sent_bytes_total{peer="2"}',
                       'actor_messages_total{actor="storage",type="Append"}', 'peer_connections_total{peer="3"}'):
            eventually(lambda: figure(self.node, series) > 0, series)
        eventually(lambda: figure(self.node, 'actor_queue_depth{actor="storage"}') == 0, "its mailbox is empty")
        self.assertNotIn("private", metrics(self.node) + get(self.node.http, "/status")[1])

    def test_sessions_locks_and_flushes_are_counted(self):
        self.client.done("SESSION")
        revision = self.client.done("TXN", then=[{"op": "SET", "key": "lock/a", "value": "", "ttl_ms": 600_000}])["revision"]
        self.client.done("SNAPSHOT")
        self.assertEqual([figure(self.node, name) for name in ("sessions", "keys_expiring")], [1, 1])
        self.assertGreaterEqual(figure(self.node, "state_flushed_index"), revision)

    def test_the_page_has_each_metric(self):
        page = (ROOT / "docs/reference/metrics.md").read_text()
        rows = re.findall(r"^\| `(\w+_\w+)\S*` \| (.*) \|$", page, re.M)
        with_etcd_port = self.enterContext(with_http(EtcdCluster(1))).node(1)
        served = re.findall(r"^# HELP (\w+) (.*)", metrics(with_etcd_port), re.M)
        self.assertEqual(rows, served)
        used = re.findall(r"(raftbus_\w+?)(?:_bucket)?\b", (ROOT / "launch/alerts.yml").read_text())
        self.assertLessEqual(set(used), set(dict(served)))

    def test_promtool_takes_the_metrics_and_each_alert_fires(self):
        promtool, tests = of_prometheus("promtool"), ROOT / "tests/system/observability/alerts_test.yml"
        for node in self.cluster.nodes.values():
            self.assertEqual(run(promtool, "check", "metrics", input=metrics(node)), (0, ""))
        code, said = run(promtool, "test", "rules", tests)
        self.assertEqual(code, 0, said)
        self.assertEqual(re.findall(r"- alert: (\w+)", (ROOT / "launch/alerts.yml").read_text()),
                         re.findall(r"- alertname: (\w+)", tests.read_text()))

    def node_with_every_feature(self):
        """Returns the address of its metrics."""
        cluster = with_http(SecureCluster(1))
        node, folder = cluster.node(1), cluster.directory
        cluster.cli("keys", "certificate", "node", "--host", "127.0.0.1", "--out", folder, key="none")
        node.options += ["--metrics", node.etcd, "--archive", folder / "archive", "--backup-dir", folder / "backups",
                         "--http-cert", folder / "node.pem", "--http-key", folder / "node-key.pem"]
        self.enterContext(cluster).add("temporary", "--read", "", "--expires", "1d")
        cluster.done(1, "QUOTA", prefix="", keys_max=10)
        return node.etcd

    def test_prometheus_scrapes_the_nodes_and_each_panel_has_data(self):
        folder, address = self.cluster.directory, f"127.0.0.1:{free_ports(1)}"
        targets = [node.http for node in self.cluster.nodes.values()] + [self.node_with_every_feature()]
        (folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [
            {"job_name": "raftbus", "scrape_interval": "1s", "static_configs": [{"targets": targets}]}]}))
        server = self.enterContext(subprocess.Popen(
            [of_prometheus("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=series",
             f"--web.listen-address={address}", "--log.level=error"], cwd=folder))
        self.addCleanup(server.kill)

        def query(text):
            text = text.replace("$job", "raftbus").replace("$__rate_interval", "1m")
            status, body = get(address, "/api/v1/query?" + urllib.parse.urlencode({"query": text}))
            return status == 200 and json.loads(body)["data"]["result"]
        eventually(lambda: query("sum(raftbus_live) == 4"), "all are scraped", 90)
        for panel in json.loads((ROOT / "launch/grafana.json").read_text())["panels"]:
            eventually(lambda: query(panel["targets"][0]["expr"]), panel["title"])

    def test_the_port_is_read_only_and_for_this_machine(self):
        at = self.node.http
        self.assertEqual(get(at, "/status", "POST")[0], 405)
        self.assertEqual(get(at, "/status", Host="example.org")[0], 403)
        self.assertEqual(get(at, "/status", Origin="http://example.org")[0], 403)
        self.assertEqual(get(at, "/", "HEAD", Host="localhost:1"), (200, ""))
        self.assertRegex(str(get(at, "/metricz")), "404.*/metrics")
        for address, says in (("0.0.0.0:7240", "not a loopback address"), ("7240", "HOST:PORT"), (at, "cannot bind")):
            other = Cluster(1, ["--disk-reserve", "0", "--http", address])
            self.addCleanup(other.close)
            code, said = run(*other.node(1).command(other.peers, other.options))
            self.assertEqual(code, 2)
            self.assertIn(says, said)


class Health(unittest.TestCase):
    def test_a_cluster_falls_apart_and_says_so(self):
        with with_http(Cluster(options=["--election-timeout", "1s-2s"])) as cluster:
            def check(what):
                return run(PROGRAM, "check", what, "-e", ",".join(node.client for node in cluster.nodes.values()))
            eventually(lambda: check("ready") == (0, "OK: 3 of 3 ready\n"), "all are ready")
            dead = cluster.wait_until_ready()
            left, other = map(cluster.node, cluster.others(dead))
            eventually(lambda: "[+]leader ok\n" in get(left.http, "/readyz?verbose")[1], "it is ready")
            self.assertEqual(figure(left, 'raft_leader_changes_total{reason="start"}'), 1)

            cluster.node(dead).kill()
            eventually(lambda: any(figure(node, 'raft_leader_changes_total{reason="disconnected"}')
                                   for node in (left, other)), "another node leads")
            eventually(lambda: figure(left, "raft_voters_reachable") == 2, "it misses the dead one")
            eventually(lambda: any(figure(node, f'raft_peer_lag_entries{{peer="{dead}"}}') for node in (left, other)),
                       "the dead one lags")
            eventually(lambda: check("ready")[1].startswith("WARNING: 2 of 3"), "two are ready")

            other.kill()
            eventually(lambda: get(left.http, "/readyz") == (503, "[-]leader failed: no known leader\n"),
                       "it is not ready")
            self.assertEqual(get(left.http, "/readyz?exclude=room&exclude=leader"), (200, "ok\n"))
            status, body = get(left.http, "/readyz?exclude=laeder&exclude=actors&verbose")
            self.assertEqual(status, 503)
            self.assertRegex(body, r"(?s)\[\+\]actors ok.*leader failed.*unknown check")
            eventually(lambda: get(left.http, "/livez") == (200, "ok\n"), "it is still live")
            self.assertEqual((check("live")[0], check("ready")[0]), (1, 2))
            left.terminate()
            self.assertEqual(left.process.wait(), 0)

    def test_a_node_whose_main_thread_hangs_is_not_live(self):
        seize, interrupt, any_child = 0x4206, 0x4207, 0x40000000  # These are constants of ptrace and wait.
        own_threads = "--cpus", str(min(os.sched_getaffinity(0)))  # Otherwise another thread would take over.
        with with_http(Cluster(1, options=own_threads)) as cluster:
            cluster.wait_until_ready()
            node, libc = cluster.node(1), ctypes.CDLL(None)
            thread, = (int(name.parent.name) for name in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")
                       if name.read_text() == "raftbus-main\n")
            if libc.ptrace(seize, thread, None, None) != 0:
                self.skipTest("this system does not allow ptrace, which stops a single thread")
            try:
                libc.ptrace(interrupt, thread, None, None)
                eventually(lambda: get(node.http, "/livez") == (503, "[-]actors failed: no answer within a second\n"),
                           "it hangs")
                node.process.send_signal(signal.SIGUSR1)
                eventually(lambda: run(PROGRAM, "replay", node.data / "dump.rbt")[0] == 0, "another thread dumps")
                self.assertIn("raftbus_live 0\n", get(node.http, "/metrics")[1])
            finally:
                node.process.kill()
                while not os.WIFSIGNALED(os.waitpid(thread, any_child)[1]):
                    pass

    def test_with_keys_the_port_hides_the_digest(self):
        with with_http(SecureCluster(1)) as cluster:
            node = cluster.node(1)
            eventually(lambda: '"digest":"0000000000000000"' in get(node.http, "/status")[1], "it answers")
            self.assertEqual(cluster.cli("check", "ready"), "OK: 1 of 1 ready\n")
            cluster.cli("check", "ready", key="none", exits=3)

    def test_sighup_opens_the_log_file_anew(self):
        cluster = Cluster(1)
        node, log = cluster.node(1), cluster.directory / "log"
        node.options += ["--log-file", log]
        with cluster:
            cluster.wait_until_ready()
            old = log.rename(cluster.directory / "log.1")
            node.process.send_signal(signal.SIGHUP)
            eventually(log.exists, "there is a new file")
            node.terminate()
            self.assertEqual(node.process.wait(), 0)
            self.assertEqual(["msg=stopped" in file.read_text() for file in (old, log)], [False, True])


if __name__ == "__main__":
    unittest.main()
