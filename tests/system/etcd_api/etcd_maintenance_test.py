# SPDX-License-Identifier: MPL-2.0
"""The maintenance of a store that is large for its memory."""

import base64
import hashlib
import json
import re
import shutil
import subprocess

from harness.cluster import PROGRAM
from etcd_api.etcd_members import WithMembers, cluster_of
from etcd_api.etcd_port import EtcdCluster, JsonClient
from etcd_api.grpc_client import GrpcClient, decode, encode
from observability.metrics_test import figure, with_http
from upgrades.versions_test import crc32c


class Maintenance(WithMembers):
    def test_replacements_at_the_same_urls_log_no_error(self):
        members = self.start(*(self.member() for _ in range(3)))
        first, *others = members
        for old in others:
            for _ in range(8):  # The new member then spends some time in each earlier configuration.
                first.ctl("put", "key", typed="v" * 1_000_000)
            old.stop()
            shutil.rmtree(old.data)
            first.wait().ctl("member", "remove", first.id_of(old))
            first.ctl("member", "add", old.name, "--peer-urls", old.peer_url)
            old.start(cluster_of(*members), ["--initial-cluster-state", "existing"])
            old.wait()
        for member in members:
            self.assertNotIn('"level":"error"', member.log.read_text())

    def test_a_scan_returns_the_sizes_of_present_and_past_values(self):
        sizes = {"a": 0, "b": 5, "c": 3000, "d": 70_000}
        scan = {"prefix": "", "keys_only": True, "with_version": True, "with_size": True}
        with EtcdCluster(1) as cluster, cluster.client(1) as client:
            for key, size in sizes.items():
                revision = client.done("SET", key=key, value="v" * size)["revision"]
            items = client.done("SCAN", **scan)["items"]
            self.assertEqual([(item[1], item[6:]) for item in items],
                             [(b"", [size] if size else []) for size in sizes.values()])
            for change, fields in ("SET", {"key": "c", "value": "new"}), ("DELETE", {"prefix": ""}), ("SNAPSHOT", {}):
                client.done(change, **fields)
                self.assertEqual(client.done("SCAN", at=revision, **scan)["items"], items)
            for key, size in sizes.items():
                revision = client.done("SET", key=key, value="v" * size, ttl_ms=3_600_000)["revision"]
            for change, fields in ("NO-OP", {}), ("SNAPSHOT", {}), ("DELETE", {"prefix": ""}):
                client.done(change, **fields)
                self.assertEqual([item[6:] for item in client.done("SCAN", at=revision, **scan)["items"]],
                                 [[size] if size else [] for size in sizes.values()])
            for wrong in {"keys_only": False}, {"with_version": False}, {"sort": "revision"}:
                self.assertIn("'with_size' needs", client.ask("SCAN", **scan | wrong)["message"])

    def test_the_hash_is_the_crc_of_the_encoded_keys_but_reads_no_large_value(self):
        """Members of different releases compare their hashes."""
        with with_http(EtcdCluster(1)) as cluster, JsonClient(cluster.nodes[1].etcd) as client, \
                GrpcClient(cluster.nodes[1].etcd) as grpc, cluster.client(1) as native:
            lease = client.done("lease/grant", ID=2**63 - 1, TTL=3_600)["ID"]
            for size in 0, 1, 127, 128, 256, 1023, 1024, 16_384, 70_000:
                client.put(f"plain/{size}", "p" * size)
                revision = client.put(f"leased/{size}", "l" * size, lease=lease)
            (response,), *_ = grpc.finish(grpc.begin("/etcdserverpb.KV/Range", {1: b"\0", 2: b"\0"}))
            expected = crc32c(b"keys" + b"".join(encode({2: key}) for key in decode(response)[2]))

            def values_read():
                return sum(figure(cluster.node(1), f'cache_{kind}_total{{cache="large_values"}}')
                           for kind in ("hits", "misses"))

            self.assertGreater(values_read(), 0)
            for change, fields in ("NO-OP", {}), ("SNAPSHOT", {}), ("DELETE", {"prefix": ""}), ("SNAPSHOT", {}):
                native.done(change, **fields)
                before = values_read()
                self.assertEqual(client.done("maintenance/hashkv", revision=revision)["hash"], expected)
                self.assertEqual(values_read(), before)

    def test_a_snapshot_stores_each_key_under_its_own_revision(self):
        """etcd 3.7 takes the revisions of a keys-only Range from the names of the records."""
        for padding in 1, 4000:  # The longer keys exceed the memory in which the member sorts them.
            with self.subTest(padding=padding), EtcdCluster(1, ["--memory", "256MiB"]) as cluster, \
                    JsonClient(cluster.nodes[1].etcd) as client:
                revisions = {}
                for group in reversed(range(90)):
                    names = [f"k/{number:03}/{group:02}" for number in range(100)]
                    puts = [{"request_put": {"key": name + "." * padding, "value": name}} for name in names]
                    revisions |= dict.fromkeys(names, client.done("kv/txn", success=puts)["header"]["revision"])
                client.put("gone")
                newest = client.done("kv/deleterange", key="gone")["header"]["revision"]
                client.connection.request("POST", "/v3/maintenance/snapshot", "{}")
                saved = b"".join(base64.b64decode(json.loads(line)["result"]["blob"])
                                 for line in client.connection.getresponse())
                records = re.findall(rb"(.{8})_.{8}\n.{1,2}(k/\d{3}/\d\d)\.", saved, re.DOTALL)
                self.assertEqual(len(records), len(revisions))
                self.assertTrue(all(int.from_bytes(name) == revisions[key.decode()] for name, key in records))
                self.assertIn(newest.to_bytes(8) + b"_", saved)

    def test_a_snapshot_beyond_the_budget_outlasts_a_deletion_and_a_compaction(self):
        sizes = [0, 1, 127, 128, 1000, 3000, 16_383, 16_384, 60_000] * 10
        with EtcdCluster(1, ["--memory", "256MiB"]) as cluster, JsonClient(cluster.nodes[1].etcd) as client, \
                JsonClient(cluster.nodes[1].etcd) as reader:
            for group in range(25):
                client.done("kv/txn", success=[{"request_put": {"key": f"k/{group}/{number}", "value": "v" * size}}
                                               for number, size in enumerate(sizes)])
            reader.connection.request("POST", "/v3/maintenance/snapshot", "{}")
            lines = reader.connection.getresponse()
            head = next(lines)
            client.done("kv/deleterange", key="k/", range_end="k0")
            client.done("kv/compaction", revision=client.put("later"))
            *parts, checksum = (base64.b64decode(json.loads(line)["result"]["blob"]) for line in (head, *lines))
        self.assertEqual(hashlib.sha256(b"".join(parts)).digest(), checksum)
        saved = self.directory / "saved.db"
        saved.write_bytes(b"".join([*parts, checksum]))
        read = subprocess.run([PROGRAM, "import", "--from", "etcd", "--dry-run", saved],
                              capture_output=True, text=True, check=True)
        self.assertRegex(read.stdout, r"\b2,?250 keys")
