# SPDX-License-Identifier: MPL-2.0
"""Frozen views, as export and etcd's snapshot read them."""

import json
import signal
import subprocess
import unittest

from durability.full_disk_test import FullDisks, may_mount
from etcd_api.etcd_port import configure, etcdctl
from harness.cluster import Cluster, eventually
from harness.commands import HOUR_MS, WithClusters


def checkpoints(cluster: Cluster) -> list[str]:
    return [path.name for path in cluster.node(1).data.glob("*-snapshot*")]


class Exports(WithClusters):
    def test_an_export_equals_that_of_a_backup_and_only_a_stream_needs_a_temporary_file(self) -> None:
        cluster = self.cluster()
        lease = self.done(cluster, "LEASE", ttl_ms=HOUR_MS)["lease"]
        lifetimes = [{}, {"lease": lease}, {"ttl_ms": HOUR_MS}]
        with cluster.client(1) as client:
            replies = client.ask_all(("SET", {"key": f"{n % 2}/{n}", "value": "v" * (n % 5 * 400), **lifetimes[n % 3]})
                                     for n in range(9_000))
        self.assertTrue(all(reply["ok"] for reply in replies))
        self.cli(cluster, "backup", self.file)

        def exported(*options: object) -> list[dict[str, object]]:
            lines = map(json.loads, self.cli(cluster, "export", *options).stdout.splitlines())
            return [line | {"ttl_ms": round(line.get("ttl_ms", 0) / HOUR_MS)} for line in lines]

        for prefix, keys in ("", 9_000), ("1/", 4_500), ("0/8998", 1), ("2", 0):
            live = exported("--prefix", prefix)
            self.assertEqual(len(live), keys)
            self.assertTrue(live == exported("--prefix", prefix, "--backup", self.file), prefix)
        missing = "--tmp", self.home / "missing"
        self.cli(cluster, "export", self.home / "keys.jsonl", *missing)
        self.assertIn("--tmp", self.cli(cluster, "export", *missing, exits=2).stderr)

    def test_an_export_whose_reader_pauses_no_longer_needs_the_node(self) -> None:
        cluster = self.cluster()
        for number in range(8):
            self.done(cluster, "SET", key=f"k/{number}", value="v" * 500_000)
        with subprocess.Popen(self.command(cluster, "export"), stdout=subprocess.PIPE) as blocked:
            assert blocked.stdout
            blocked.stdout.read(1)
            eventually(lambda: not checkpoints(cluster), "the view is closed")
            self.done(cluster, "DELETE", key="k/7")
            self.assertEqual(len(self.cli(cluster, "export").stdout.splitlines()), 7)
            self.assertEqual(len(blocked.stdout.readlines()), 8)
        with subprocess.Popen(self.command(cluster, "export"), stdout=subprocess.PIPE) as cut:
            assert cut.stdout
            cut.stdout.read(1)
        self.assertEqual((blocked.returncode, cut.returncode), (0, -signal.SIGPIPE))
        with subprocess.Popen(self.command(cluster, "export"), stdout=subprocess.PIPE) as ended:
            assert ended.stdout
            ended.stdout.read(1)
            ended.terminate()
            self.assertLess(len(ended.stdout.readlines()), 7)
        self.assertEqual(ended.returncode, 128 + signal.SIGTERM)

    def test_a_piece_can_be_repeated_until_its_view_is_closed(self) -> None:
        cluster = self.cluster()
        for number in range(5):
            self.done(cluster, "SET", key=f"k/{number}", value=str(number) * 600_000)
        first = self.done(cluster, "BACKUP", prefix="k/", sort="revision")
        view = first["view"]
        second = self.done(cluster, "BACKUP", view=view, offset=first["next"])
        self.assertEqual((first["next"], second["next"], second["more"]), (2, 4, True))
        self.assertTrue(self.done(cluster, "BACKUP", view=view, offset=2)["records"] == second["records"])
        self.assertIn("'offset'", cluster.ask(1, "BACKUP", view=view, offset=3)["message"])
        self.assertTrue(self.done(cluster, "BACKUP", view=view)["records"] == first["records"])
        self.done(cluster, "BACKUP", view=view, close=True)
        self.assertIn("no longer has that view", cluster.ask(1, "BACKUP", view=view)["message"])


@unittest.skipUnless(may_mount(), "mounting a small file system needs root")
class FullDisk(WithClusters):
    def test_only_a_sort_beyond_the_memory_needs_room_and_its_error_names_a_backup_that_works(self) -> None:
        def serve_etcd(cluster: Cluster) -> None:
            cluster.node(1).options = ["--etcd", cluster.node(1).etcd]

        options = ["--memory", "256MiB", "--value-in-log", "0"]
        with FullDisks(1, "160m", options, "16MiB", serve_etcd) as disk:
            cluster, saved = disk.cluster, self.home / "saved.db"
            save = (cluster.node(1).etcd, "--command-timeout=60s", "snapshot", "save", saved)
            configure(cluster)
            self.done(cluster, "SET", key="small", value="v")
            disk.fill()
            etcdctl(*save)
            disk.free()
            for number in range(70):
                eventually(lambda: cluster.ask(1, "SET", key=f"k/{number}", value="v" * 500_000)["ok"], "a write")
            self.done(cluster, "SNAPSHOT")
            disk.leave(8 << 20)
            self.assertIn("`raftbus backup`", etcdctl(*save, fails=True))
            self.cli(cluster, "backup", self.file)
            self.done(cluster, "SET", key="small", value="w")
            disk.free()
            etcdctl(*save)
            self.assertGreater(saved.stat().st_size, 70 * 500_000)


if __name__ == "__main__":
    unittest.main()
