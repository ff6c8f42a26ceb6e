# SPDX-License-Identifier: MPL-2.0
"""The history on the disks of real nodes: watches, small limits, full disks, and the format of cluster version 8.

This command, in tests/system, writes the old data:
  RAFTBUS_OLD_BIN=PROGRAM RAFTBUS_TEST_PORTS=9400-9440 python3 -m durability.history_disk_test FILE
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
import urllib.request

from harness.cluster import NEWEST, PROGRAM, Cluster, eventually
from durability.full_disk_test import FullDisks, delete_values, may_mount, write_values
from upgrades.released_log_test import OLD, OPTIONS, anonymous
from protocol.watch_test import receive_events

ARCHIVE = pathlib.Path(__file__).parents[1] / "dumps" / "history-version-8.tar.xz"


def set_all(client, values, key="k"):
    return [client.done("SET", key=key, value=value)["revision"] for value in values]


class OnDisk(unittest.TestCase):
    def test_a_watch_begins_in_the_history_after_the_log_has_gone_and_the_node_has_restarted(self):
        values = [b"%d" % number * 1_000 for number in range(300)]
        with Cluster(1, ["--history", "1h", "--flush-bytes", "256KiB"]) as cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                revisions = set_all(client, values[:200])
                client.done("SNAPSHOT")
                revisions += set_all(client, values[200:])
            cluster.kill_all()
            cluster.start()
            with cluster.client(1) as client:
                self.assertGreater(client.done("LOG", limit=1)["first"], revisions[100])
                client.send("WATCH", key="k", prev=True, **{"from": revisions[1]})
                events = receive_events(client, 299)
        self.assertEqual([(event["revision"], event["previous"]["value"], event["value"]) for event in events],
                         list(zip(revisions[1:], values[:-1], values[1:], strict=True)))

    def test_large_values_stay_in_their_files_and_reach_a_follower_and_a_backup(self):
        values = [os.urandom(20_000) for _ in range(150)]
        options = ["--history", "1h", "--flush-bytes", "1MiB", "--segment-bytes", "1MiB", "--log-keep-bytes", "0"]
        with Cluster(3, options) as cluster, tempfile.TemporaryDirectory() as home:
            cluster.wait_until_ready()
            eventually(lambda: cluster.ask(1, "STATUS")["cluster_version"] == NEWEST, "the cluster has agreed")
            cluster.node(3).kill()
            with cluster.client(1) as client:
                eventually(lambda: client.ask("NO-OP")["ok"], "two nodes have a leader")
                revisions = set_all(client, values)
            for node in 1, 2:
                cluster.ask(node, "SNAPSHOT")
            tables = pathlib.Path(cluster.node(1).data, "state").glob("*.sst")
            self.assertLess(sum(table.stat().st_size for table in tables), sum(map(len, values)) / 4)

            cluster.start(3)
            with cluster.client(3) as client:
                eventually(lambda: client.ask("GET", key="k")["ok"], "the follower has caught up")
                self.assertGreater(client.done("LOG", limit=1)["first"], revisions[50])
                client.send("WATCH", key="k", **{"from": revisions[0]})
                self.assertEqual([event["value"] for event in receive_events(client, len(values))], values)
            subprocess.run([PROGRAM, "backup", f"{home}/backup", "-e", cluster.node(1).client],
                           check=True, capture_output=True, timeout=120)
            with Cluster(1) as restored:
                restored.wait_until_ready()
                subprocess.run([PROGRAM, "restore", f"{home}/backup", "--at", str(revisions[70]),
                                "-e", restored.node(1).client], check=True, capture_output=True, timeout=120)
                self.assertEqual(restored.ask(1, "GET", key="k")["value"], values[70])

    def test_a_small_history_is_reported_and_does_not_break_the_pages_of_a_scan(self):
        cluster = Cluster(1, ["--history", "1h,1MiB"])
        cluster.node(1).options = ["--http", cluster.node(1).http]
        with cluster, cluster.client(1) as client:
            cluster.wait_until_ready()
            for key in "ab":
                set_all(client, [b"old"], key)
            self.assertNotIn("history_cut", client.done("STATUS"))
            set_all(client, [b"x" * 50_000] * 30, "elsewhere")
            at = client.done("SCAN", start="a", end="c", limit=1)["at"]
            set_all(client, [b"new"], "b")
            set_all(client, [b"x" * 50_000] * 30, "elsewhere")
            self.assertEqual(client.done("SCAN", start="b", end="c", at=at)["items"][0][1], b"old")
            self.assertEqual(client.done("STATUS")["history_cut"], "bytes")
            status = subprocess.run([PROGRAM, "status", "-e", cluster.node(1).client, "-o", "text"],
                                    capture_output=True, text=True, check=True, timeout=60)
            self.assertRegex(status.stderr, r"n1 has cut its history before revision \d+, because .* size limit")

            def metrics():
                with urllib.request.urlopen(f"http://{cluster.node(1).http}/metrics") as page:
                    return page.read().decode()

            eventually(lambda: "\nraftbus_history_cut_short 1\n" in metrics(), "the metric shows the cut")
            self.assertIn("raise history-bytes", cluster.node(1).log_tail())

    @unittest.skipUnless(may_mount(), "mounting a small file system needs root")
    def test_deleting_is_the_way_out_of_a_full_disk_also_with_a_history(self):
        with FullDisks(1, "48m", ["--history", "1h"], reserve="7MiB") as disk:
            cluster = disk.cluster
            cluster.wait_until_ready()
            self.assertGreater(write_values(cluster, 0), 500)
            self.assertEqual(cluster.ask(1, "STATUS")["history_cut"], "disk")
            delete_values(cluster)
            for number in range(100):
                eventually(lambda key=f"new/{number}": cluster.ask(1, "SET", key=key, value=os.urandom(50_000))["ok"],
                           "writes succeed again")


def read_past(client, revisions):
    """Returns the keys at each revision, and the changes of one key, as JSON would hold them."""
    scans = [client.done("SCAN", prefix="", at=at)["items"] for at in revisions]
    events = client.done("HISTORY", key="k/1", at=revisions[-1])["events"]
    return json.loads(json.dumps({"revisions": revisions, "scans": scans, "events": events}, default=bytes.decode))


def write_old_data(home):
    """Lets the release write a data directory and a backup with a history of several pages."""
    cluster = Cluster(1, [*OPTIONS, "--history", "100000revisions"])
    cluster.node(1).program = OLD
    with cluster, cluster.client(1) as client:
        cluster.wait_for_version()
        revisions = []
        for number in range(60):
            request = ({"op": "DELETE", "prefix": "k/"} if number % 25 == 24 else
                       {"op": "SET", "key": f"k/{number % 3}", "value": f"{number}," * (number % 4 * 700)})
            revisions.append(client.done(**request)["revision"])
        subprocess.run([OLD, "backup", home / "backup", "-e", cluster.node(1).client], check=True)
        (home / "past.json").write_text(json.dumps(read_past(client, revisions)))
        cluster.node(1).terminate()
        cluster.node(1).process.wait()
        shutil.copytree(cluster.node(1).data, home / "data",
                        ignore=shutil.ignore_patterns("lock", "unfinished-*", "LOG*", "OPTIONS-*"))


class OfVersion8(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.unpack_archive(ARCHIVE, self.home)
        self.past = json.loads((self.home / "past.json").read_text())

    def test_a_data_directory_keeps_its_history_through_the_conversion(self):
        cluster = Cluster(1, [*OPTIONS, "--history", "100000revisions"])
        shutil.copytree(self.home / "data", cluster.node(1).data)
        with cluster:
            for step in "NO-OP", "SNAPSHOT", "NO-OP":
                with cluster.client(1) as client:
                    cluster.wait_until_ready()
                    self.assertEqual(read_past(client, self.past["revisions"]), self.past)
                    client.done(step)
                cluster.kill_all()
                cluster.start()

    def test_a_backup_is_restored_to_a_revision_of_its_history(self):
        with Cluster(1) as cluster:
            cluster.wait_until_ready()
            subprocess.run([PROGRAM, "restore", self.home / "backup", "--at", str(self.past["revisions"][20]),
                            "-e", cluster.node(1).client], check=True, capture_output=True, timeout=120)
            items = cluster.ask(1, "SCAN", prefix="")["items"]
        self.assertEqual([[key.decode(), value.decode()] for key, value, _ in items],
                         [item[:2] for item in self.past["scans"][20]])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name, tarfile.open(sys.argv[1], "w:xz") as archive:
        write_old_data(pathlib.Path(name))
        for part in "data", "backup", "past.json":
            archive.add(pathlib.Path(name) / part, part, filter=anonymous)
