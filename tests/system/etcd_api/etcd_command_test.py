# SPDX-License-Identifier: MPL-2.0
"""`raftbus etcd` on one node: its flags, variables and file, its limits, its metrics and its sockets."""

import json
import os
import re
import socket
import stat
import subprocess
import unittest

from harness.cluster import PATIENCE, PROGRAM, eventually
from etcd_api.etcd_members import WithMembers, cluster_of, fetch
from etcd_api.etcd_port import JsonClient


def port_of(url):
    return int(url.rpartition(":")[2])


def json_client(member):
    return JsonClient(member.url.removeprefix("http://"))


class Sources(WithMembers):
    def test_a_link_named_etcd_runs_the_command(self):
        link = self.directory / "etcd"
        link.symlink_to(os.path.abspath(PROGRAM))
        self.assertRegex(subprocess.check_output([link, "--version"], text=True), r"\Aetcd Version: 3\.\d+\.\d+\n")
        self.assertRegex(subprocess.check_output([link, "-h"], text=True), r"(?m)^  --unsafe-no-fsync$")
        member = self.member()
        member.arguments = [link, f"--data-dir={member.data}", f"-listen-client-urls={member.url}",
                            "--listen-peer-urls=http://localhost:0", "--unsafe-no-fsync=true"]
        self.start(member)
        self.assertEqual(member.members()["http://localhost:2380"]["clientURLs"], [member.url])
        member.wait_for_line("ignoring flags that only tune etcd: --unsafe-no-fsync")

    def test_a_single_member_may_advertise_wildcards_as_container_images_do(self):
        member = self.one("--initial-advertise-peer-urls=http://0.0.0.0:1", "--advertise-client-urls=http://0.0.0.0:2",
                          "--initial-cluster=default=http://localhost:2380")
        self.assertEqual(member.members()["http://0.0.0.0:1"]["clientURLs"], ["http://0.0.0.0:2"])
        self.assertRegex(member.tool("members"), r"m1 +http://0.0.0.0:2")

    def test_without_arguments_it_serves_the_default_ports(self):
        if subprocess.run(["unshare", "--net", "ip", "link", "set", "lo", "up"], capture_output=True).returncode:
            self.skipTest("this test needs root and iproute2")
        member = self.member()
        member.arguments = ["unshare", "--net", "sh", "-c", 'ip link set lo up && cd "$1" && exec "$0" etcd',
                            os.path.abspath(PROGRAM), self.directory]
        member.start("")
        member.wait_for_line("ready to serve")
        self.assertEqual(member.listening_ports(), {2379, 2380})
        listed = subprocess.check_output(["nsenter", f"--target={member.process.pid}", "--net", "etcdctl", "member",
                                          "list"], text=True, timeout=PATIENCE)
        self.assertEqual(listed, "1, started, default, http://localhost:2380, http://localhost:2379, false\n")
        self.assertTrue((self.directory / "default.etcd").is_dir())

    def test_a_wildcard_in_a_listen_url_covers_ipv4_and_ipv6(self):
        isolated = ["unshare", "--net", "sh", "-c", 'ip link set lo up && ip -6 route get ::1 && exec "$@"', "sh"]
        if subprocess.run([*isolated, "true"], capture_output=True).returncode:
            self.skipTest("this test needs root, iproute2 and IPv6")
        member, ports = self.member(), {"client": 2379, "peer": 2380, "metrics": 2381}
        member.arguments = [*isolated, PROGRAM, "etcd", "--data-dir", member.data,
                            *(f"--listen-{kind}-urls=http://0.0.0.0:{port}" for kind, port in ports.items())]
        member.start("")
        member.wait_for_line("ready to serve")
        connections = [f"3</dev/tcp/{host}/{port}" for host in ("127.0.0.1", "::1") for port in ports.values()]
        subprocess.run(["nsenter", f"--target={member.process.pid}", "--net", "bash", "-c",
                        " ".join([":", *connections])], timeout=PATIENCE, check=True)

    def test_variables_count_unless_a_flag_contradicts_them(self):
        member = self.member()
        member.environment = {"ETCD_ADVERTISE_CLIENT_URLS": member.spare_url, "ETCD_VERSION": "3.5.0",
                              "ETCD_PORT": "tcp://127.0.0.1:1", "ETCD_CERT_FILE": "", "RAFTBUS_SCAN_ITEMS_MAX": "77",
                              "ETCD_TRUSTED_CAFILE": "ca.pem", "ETCD_CLIENT_CERT_AUTH": "", "ETCD_ENABLE_V2": "true",
                              "RAFTBUS_BACKUP_DRI": "backups"}
        self.start(member)
        member.wait_for_line("did you mean ETCD_TRUSTED_CA_FILE?")
        member.wait_for_line("did you mean RAFTBUS_BACKUP_DIR?")
        member.wait_for_line("ETCD_ENABLE_V2: this member serves neither")
        self.assertNotRegex(member.log.read_text(), "ETCD_PORT|RAFTBUS_KEY|RAFTBUS_SCAN")
        self.assertEqual(member.members()[member.peer_url]["clientURLs"], [member.spare_url])
        self.assertRegex(member.tool("config"), r"scan-items-max +77 ")
        member.stop()
        for variable, refusal in (("ETCD_NAME", "ETCD_NAME and --name are both set"),
                                  ("RAFTBUS_HTTP", "does not apply to raftbus etcd")):
            member.environment = {variable: "x"}
            member.start(cluster_of(member))
            self.assertIn(refusal, member.refusal())

    def with_file(self, text):
        member, path = self.member(), self.directory / "etcd.yml"
        path.write_text(f"data-dir: '{member.data}'\nlisten-client-urls: [{member.url}, {member.spare_url}]\n"
                        f"listen-peer-urls: {member.peer_url}  # a comment\n{text}")
        member.arguments = [PROGRAM, "etcd", "--config-file", path, "--name", "ignored"]
        member.start("")
        return member

    def test_the_file_replaces_the_flags(self):
        member = self.with_file('name: "filed"\nwal-dir: ~\ncolour: red\nclient-transport-security:\n  cert-file:\n')
        member.wait()
        self.assertEqual([one["name"] for one in member.members().values()], ["filed"])
        self.assertEqual(fetch(f"{member.spare_url}/health")[0], 200)
        member.wait_for_line("--name and its variable have no effect")
        member.wait_for_line("line 6) is unknown")

    def test_the_file_may_use_the_spellings_that_etcd_reads(self):
        member = self.with_file("<<: [{name: first}, {name: second, max-txn-ops: 0x400}]\nenable-grpc-gateway: y\n"
                                "Quota-Backend-Bytes: 8.589934592e+09\n"
                                "Client-Transport-Security: {auto-tls: n}\nauto-tls: true\n")
        member.wait()
        self.assertEqual([one["name"] for one in member.members().values()], ["first"])
        self.assertRegex(member.tool("config"), r"txn-parts-max +3072 ")
        with json_client(member) as client:
            eventually(lambda: client.done("maintenance/status").get("dbSizeQuota") == 2**33, "the quota counts")

    def test_the_file_may_have_the_keys_of_the_sample_of_etcd_3_3(self):
        member = self.with_file("peer-transport-security:\n  ca-file: ca.pem\n  peer-client-cert-auth: false\n")
        member.wait().wait_for_line("has no effect, as in etcd 3.5")
        member.stop()
        for keys in "peer-client-cert-auth: true", "client-cert-auth: true, peer-client-cert-auth: false":
            self.assertIn("cannot protect the peers without a certificate",
                          self.with_file(f"peer-transport-security: {{{keys}}}\n").refusal())

    def test_the_section_for_clients_cannot_change_a_setting_of_the_peers(self):
        self.assertIn("is not a supported setting of TLS",
                      self.with_file("client-transport-security: {peer-auto-tls: false}\n").refusal())

    def test_a_full_log_is_rotated(self):
        log = self.directory / "etcd.log"
        log.write_text("x" * (1 << 20))
        older, oldest, other = (self.directory / f"etcd-{name}.log"
                                for name in ("2021-01-01T00-00-00.000", "2020-01-01T00-00-00.000", "notes"))
        for path in older, oldest, other:
            path.touch()
        self.one(f"--log-outputs={log}", "--enable-log-rotation",
                 '--log-rotation-config-json={"maxsize": 1, "maxbackups": 2}')
        eventually(lambda: not oldest.exists() and log.exists() and log.stat().st_size, "the log is rotated")
        self.assertLess(log.stat().st_size, 1 << 20)
        [newest] = set(self.directory.glob("etcd-*")) - {older, other}
        self.assertEqual((newest.read_text()[:3], older.exists(), other.exists()), ("xxx", True, True))
        self.assertIn("is not a valid configuration",
                      self.refusal_of("--enable-log-rotation", "--log-rotation-config-json={maxsize: 1}"))

    def test_log_rotation_without_a_file_causes_a_warning(self):
        member = self.one("--enable-log-rotation", "--log-outputs=stderr")
        member.wait_for_line("--enable-log-rotation has no effect without a log file")

    def test_a_lease_needs_a_longer_election_timeout_than_the_default(self):
        variables = {**os.environ, "RAFTBUS_LEASE_DURATION": "1s"}
        done = subprocess.run([PROGRAM, "etcd", "--check"], env=variables, cwd=self.directory, capture_output=True,
                              text=True, timeout=PATIENCE, check=False)
        self.assertIn("a longer --election-timeout", done.stderr)

    def test_a_faulty_file_is_refused(self):
        for text, refusal in (("name: [a\n", "line 5"), ("name: a\n\tb: c\n", "line 5"),
                              ("name: &a [*a]\n", "expected a single value"), ("#" * 70_000, "exceeds 64 KiB"),
                              ("peer-transport-security:\n  cert-fiel: x\n", "is not a supported setting of TLS"),
                              ("client-transport-security:\n  auto-tls: true\n", "no client URL has TLS"),
                              ("client-transport-security:\n  client-cert-auth: ''\n", "has an empty value"),
                              ("Data-Dir: other\n", "has capital letters"), ("<<: &a {<<: *a}\n", "too many merges"),
                              ("data_dir: /srv/etcd\n", "did you mean data-dir?"),
                              ("dataDir: /srv/etcd\n", "did you mean data-dir?"),
                              ("nmae: m1\n", "did you mean name?"),
                              ("initial_cluster_state: existing\n", "did you mean initial-cluster-state?"),
                              ("tls_min_version: TLS1.3\n", "did you mean tls-min-version?"),
                              ("client_transport_security: {client-cert-auth: true}\n",
                               "did you mean client-transport-security?"),
                              ("force-new-cluster: perhaps\n", "is neither true nor false")):
            self.assertIn(refusal, self.with_file(text).refusal())

    def test_faulty_flags_are_refused(self):
        for flags, refusal in ((["--data-dri", "x"], "did you mean data-dir"), (["grpc-proxy"], "is not a flag"),
                               (["--name"], "needs a value"), (["--max-txn-ops", "x"], "is not a"),
                               (["--listen-client-urls", "localhost:1"], "does not begin with http"),
                               (["--listen-client-urls", "http://a:1/v3"], "must not have a path"),
                               (["--initial-cluster", "other=http://127.0.0.1:1"], "has no member with the name"),
                               (["--initial-advertise-peer-urls", "http://127.0.0.1:1"], "use the same URLs"),
                               (["--initial-cluster-state", "existing"], "lists no other member"),
                               (["--auto-compaction-retention", "soon"], "--auto-compaction-retention"),
                               (["--heartbeat-interval", "9000"], "--heartbeat-interval"),
                               (["--snapshot-count", ""], "has an empty value"),
                               (["--auth-token", "jwt,ttl=soon"], "the ttl of --auth-token"),
                               (["--log-level", "loud"], "must be one of")):
            self.assertIn(refusal, self.refusal_of(*flags))

    def test_no_flag_for_security_or_recovery_is_ignored(self):
        for flag, refusal in (("--auto-tls", "cannot protect the clients"), ("--host-whitelist=x", "is not supported"),
                              ("--peer-crl-file=x", "cannot protect the peers"),
                              ("--client-crl-file=x", "cannot protect the clients"),
                              ("--auth-token=other", "unknown type"), ("--discovery-srv=x", "--initial-cluster"),
                              ("--client-cert-auth=", "has an empty value"),
                              ("--peer-cert-allowed-hostname=", "has an empty value"),
                              ("--client-cert-auth", "cannot protect the clients"),
                              ("--cert-file=x", "cannot protect the clients"),
                              ("--peer-client-cert-auth", "cannot protect the peers"),
                              ("--peer-cert-allowed-cn=x", "cannot protect the peers"),
                              ("--listen-client-urls=https://127.0.0.1:0", "no certificate is given"),
                              ("--listen-peer-urls=https://127.0.0.1:0", "no certificate is given"),
                              ("--force-new-cluster", "has no data")):
            self.assertIn(refusal, self.refusal_of(flag))

    def test_it_notifies_systemd(self):
        member = self.member()
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(str(self.directory / "notify"))
            manager.settimeout(PATIENCE)
            member.environment = {"NOTIFY_SOCKET": manager.getsockname()}
            member.start(cluster_of(member))
            self.assertEqual(manager.recv(100), b"READY=1")
        member.ctl("put", "at", "once")


class Limits(WithMembers):
    def test_the_limits_apply_as_soon_as_the_node_is_healthy_and_can_change(self):
        def txn(size):
            puts = [{"request_put": {"key": f"k{number}", "value": "v"}} for number in range(size)]
            with json_client(member) as client:
                return client.ask("kv/txn", compare=[{"key": "absent"}] * size, success=puts, failure=puts)

        def put(size):
            with json_client(member) as client:
                return client.ask("kv/put", key="k" * 30_000, value="v" * size)

        member = self.one()
        self.assertTrue(txn(128)["succeeded"])
        self.assertIn("too many operations", txn(129)["error"])
        self.assertIn("header", put(1_500_000))
        self.assertIn("request is too large", put(1_600_000)["error"])
        member.stop()
        member.options = ["--max-txn-ops", "3000", "--max-request-bytes", "4000000"]
        self.start(member)
        self.assertTrue(txn(3000)["succeeded"])
        self.assertIn("too many operations", txn(3001)["error"])
        self.assertIn("header", put(3_900_000))
        member.ctl("put", "grpc", typed="v" * 2_090_000)
        member.kill()
        member.options = ["--max-request-bytes", "33554432"]
        self.start(member)
        member.wait_for_line("exceeds the maximum, so 15728640 applies")
        self.assertEqual(member.value("k2999"), "v")
        self.assertIn("too many operations", txn(129)["error"])

    def test_auto_compaction_follows_the_retention(self):
        member = self.one("--auto-compaction-retention", "300ms")
        with json_client(member) as client:
            old, new = client.put("k", "old"), client.put("k", "new")
            eventually(lambda: "compacted" in client.ask("kv/range", key="k", revision=old).get("error", ""),
                       "the old revision is compacted")
            self.assertEqual(client.done("kv/range", key="k")["kvs"][0]["mod_revision"], new)


class Ports(WithMembers):
    def test_only_the_requested_ports_are_open_and_the_metrics_url_has_no_keys(self):
        member = self.member()
        member.options = ["--listen-metrics-urls", member.spare_url]
        self.start(member)
        self.assertEqual(member.listening_ports(), {port_of(member.url), member.peer_port, port_of(member.spare_url)})
        for path in "livez", "readyz", "health?serializable=true", "metrics":
            self.assertEqual(fetch(f"{member.spare_url}/{path}")[0], 200, path)
        self.assertEqual(fetch(f"{member.spare_url}/v3/kv/range", body=b'{"key":"YQ=="}')[0], 404)
        with socket.create_connection(("127.0.0.1", port_of(member.spare_url)), PATIENCE) as grpc:
            grpc.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            self.assertEqual(grpc.recv(1), b"")

    def test_the_json_gateway_can_be_turned_off(self):
        member = self.one("--enable-grpc-gateway=false")
        member.ctl("put", "a", "b")
        self.assertEqual(fetch(f"{member.url}/v3/kv/range", body=b'{"key":"YQ=="}')[0], 404)

    def test_a_taken_port_or_directory_is_refused_without_harm(self):
        first = self.one()
        self.assertIn("--listen-client-urls", self.refusal_of("--listen-client-urls", first.url))
        self.assertIn("another process is using", self.refusal_of("--data-dir", first.data))
        self.assertIn("is the data directory of a node", self.refusal_of("--data-dir", first.data / "raftbus"))
        first.tool("status")

    def test_the_metrics_have_true_values(self):
        member = self.one()
        with json_client(member) as client:
            revision = [client.put(f"k{number}") for number in range(7)][-1]
        member.tool("snapshot")
        figures = {name: float(value) for name, value in
                   re.findall(r"(?m)^([a-z].*) (\S+)$", fetch(f"{member.url}/metrics")[1])}
        for name, value in {"etcd_server_has_leader": 1, "etcd_server_is_leader": 1, "etcd_server_is_learner": 0,
                            "etcd_server_leader_changes_seen_total": 1, "etcd_server_proposals_pending": 0,
                            "etcd_server_proposals_committed_total": revision, "etcd_server_proposals_failed_total": 0,
                            "etcd_server_proposals_applied_total": revision, "etcd_debugging_mvcc_keys_total": 7,
                            "etcd_disk_backend_commit_duration_seconds_count": 1, "raftbus_live": 1}.items():
            self.assertEqual(figures[name], value, name)
        put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
        watch = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"'
        for name, value in {f"started_total{{{put}}}": 7, f"handling_seconds_count{{{put}}}": 7,
                            f"started_total{{{watch}}}": 0, f'handled_total{{grpc_code="OK",{watch}}}': 0}.items():
            self.assertEqual(figures[f"grpc_server_{name}"], value, name)
        self.assertLess(0, figures[f"grpc_server_handling_seconds_sum{{{put}}}"])
        self.assertEqual(figures["etcd_network_client_grpc_received_bytes_total"],
                         7 * len('{"key": "azA=", "value": "dg=="}'))
        self.assertLess(0, figures["etcd_network_client_grpc_sent_bytes_total"])
        self.assertGreaterEqual(figures["etcd_disk_wal_fsync_duration_seconds_count"], 7)
        self.assertLess(0, figures["etcd_mvcc_db_total_size_in_bytes"])
        self.assertLess(figures["etcd_mvcc_db_total_size_in_bytes"], figures["etcd_server_quota_backend_bytes"])
        with JsonClient(member.url.removeprefix("http://")) as client:
            client.done("kv/txn", success=[{"request_put": {"key": "k0"}}])
            client.done("kv/deleterange", key="k0", range_end="k3")
            for key in "k0", "k4":
                client.done("kv/range", key=key)
        eventually(lambda: dict(re.findall(r"(?m)^etcd_mvcc_(\w+)_total (\d+)$", fetch(f"{member.url}/metrics")[1]))
                   == {"put": "8", "delete": "3", "range": "2", "txn": "1"}, "the operations are counted")

    def test_the_tools_use_private_sockets_also_in_a_deep_directory(self):
        member = self.member()
        member.data = self.directory / ("deep" * 30) / "data"
        self.start(member)
        for words in ("user", "add", "root:secret"), ("user", "grant-role", "root", "root"), ("auth", "enable"):
            member.ctl(*words)
        self.assertEqual(stat.S_IMODE((member.data / "sockets").stat().st_mode), 0o700)
        member.tool("set", "by", "socket")
        self.assertEqual(member.value("by", "--user", "root:secret"), "socket")
        self.assertIn("n1", member.tool("top"))
        by_name = subprocess.run([PROGRAM, "get", "by", "-e", "data"], cwd=member.data.parent,
                                 capture_output=True, text=True, timeout=60, check=True)
        self.assertEqual(by_name.stdout.strip(), "socket")
        member.tool("backup", self.directory / "backup")
        self.assertEqual(json.loads(member.tool("get", "by", "-o", "json"))["value"], "socket")
        member.stop()
        self.assertEqual(list((member.data / "sockets").iterdir()), [])


if __name__ == "__main__":
    unittest.main()
