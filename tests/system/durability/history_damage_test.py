# SPDX-License-Identifier: MPL-2.0
"""Damage in the history costs only the history."""

import json
import os
import subprocess
import unittest

from harness.cluster import NEWEST, PROGRAM, Cluster, eventually
from etcd_api.etcd_members import WithMembers
from etcd_api.etcd_port import JsonClient, encoded
from protocol.watch_test import receive_events

OPTIONS = ["--history", "1h", "--flush-bytes", "256KiB", "--segment-bytes", "256KiB", "--log-keep-bytes", "0"]
KEYS = [f"k/{number:02}" for number in range(60)]
# The history refers to large values in their files, and copies small values into its segments.
LARGE, SMALL = 6_000, 600
GIVEN_UP = "has given up its history"


class Generation:
    """One value for each key, written by one transaction."""

    def __init__(self, client, size):
        self.values = {key: os.urandom(size) for key in KEYS}
        steps = [{"op": "SET", "key": key, "value": value} for key, value in self.values.items()]
        self.revision = client.done("TXN", then=steps)["revision"]
        self.marker = self.values[KEYS[30]][100:132]


def files_with(node, marker):
    paths = [*node.data.glob("val-*"), *node.data.glob("seg-*"), *node.data.glob("state/*.sst")]
    return [path for path in paths if marker in path.read_bytes()]


def flip_a_bit(path, marker):
    offset = path.read_bytes().index(marker)
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(bytes([marker[0] ^ 1]))


def raftbus(*words):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=120)


class DamagedHistory(unittest.TestCase):
    def start(self, nodes=1, size=LARGE, options=()):
        """Writes five generations, and stops the nodes once the first ones have left the log."""
        self.cluster = cluster = self.enterContext(Cluster(nodes, [*OPTIONS, *options]))
        cluster.wait_until_ready()
        eventually(lambda: cluster.ask(1, "STATUS")["cluster_version"] == NEWEST, "the cluster has agreed")
        self.generations = []
        with cluster.client(1) as client:
            for _ in range(5):
                self.generations.append(Generation(client, size))
                client.done("SET", key="filler", value=os.urandom(300_000))
                cluster.wait_until_equal()
                for number in cluster.numbers():
                    self.assertTrue(cluster.ask(number, "SNAPSHOT")["ok"])
        self.old, self.recent, self.present = self.generations[0], self.generations[3], self.generations[4]
        cluster.kill_all()

    def damage(self, generation, number=1):
        """Changes one value in the value files, or in the segments of the history."""
        # Only the tables with the keys have the record of the applied index.
        paths = [path for path in files_with(self.cluster.node(number), generation.marker)
                 if path.name.startswith("val-") or path.suffix == ".sst" and b"progress" not in path.read_bytes()]
        self.assertTrue(paths)
        for path in paths:
            flip_a_bit(path, generation.marker)

    def restart(self):
        self.cluster.start()
        return self.cluster.wait_until_ready()

    def read(self, generation, number=1):
        """Returns the values as of that generation, or the error."""
        with self.cluster.client(number) as client:
            reply = client.ask("SCAN", prefix="k/", at=generation.revision)
        return {key.decode(): value for key, value, _ in reply["items"]} if reply["ok"] else reply["error"]

    def check(self):
        done = raftbus("check", self.cluster.node(1).data, "-o", "json")
        return done.returncode, json.loads(done.stdout)

    def assert_only_the_old_part_is_lost(self, number=1):
        self.assertEqual(self.read(self.old, number), "COMPACTED")
        self.assertEqual(self.read(self.recent, number), self.recent.values)
        self.assertEqual(self.read(self.present, number), self.present.values)
        self.assertTrue(self.cluster.ask(number, "SET", key="new", value="v")["ok"])

    def assert_the_loss_is_reported_and_lasts(self):
        self.assert_only_the_old_part_is_lost()
        self.assertEqual(self.cluster.status(1)["history_cut"], "damage")
        eventually(lambda: GIVEN_UP in self.cluster.node(1).log.read_text(), "the node logs the loss")
        self.assertTrue(self.cluster.ask(1, "SNAPSHOT")["ok"])
        self.cluster.kill_all()
        code, report = self.check()
        self.assertEqual((code, report["damages"]), (0, []))
        self.restart()
        self.assert_only_the_old_part_is_lost()

    def assert_check_blames_the_history(self):
        code, report = self.check()
        self.assertEqual((code, report["sound"], report["keys_intact"]), (1, False, True))
        self.assertEqual(report["state"]["keys"], len(KEYS) + 1)
        self.assertEqual({damage["in_history"] for damage in report["damages"]}, {True})
        self.assertIn("The current keys are intact", raftbus("check", self.cluster.node(1).data).stdout)

    def test_a_read_finds_a_damaged_value(self):
        self.start()
        self.damage(self.old)
        self.assert_check_blames_the_history()
        self.restart()
        self.assert_the_loss_is_reported_and_lasts()

    def test_a_read_finds_a_damaged_segment(self):
        self.start(size=SMALL)
        self.damage(self.old)
        self.assert_check_blames_the_history()
        self.restart()
        self.assert_the_loss_is_reported_and_lasts()

    def test_a_start_finds_a_file_missing(self):
        self.start()
        for path in files_with(self.cluster.node(1), self.old.marker):
            path.unlink()
        self.assert_check_blames_the_history()
        self.restart()
        self.assert_the_loss_is_reported_and_lasts()

    def test_a_watch_that_finds_damage_learns_where_it_can_resume(self):
        self.start()
        self.damage(self.old)
        self.restart()
        with self.cluster.client(1) as client:
            client.send("WATCH", key=KEYS[30], **{"from": self.old.revision})
            while (reply := client.receive())["ok"]:
                self.assertNotIn("event", reply)
            self.assertEqual(reply["error"], "COMPACTED")
            remaining = [one.values[KEYS[30]] for one in self.generations if one.revision >= reply["first"]]
            self.assertGreaterEqual(len(remaining), 3)
            client.send("WATCH", key=KEYS[30], **{"from": reply["first"]})
            self.assertEqual([event["value"] for event in receive_events(client, len(remaining))], remaining)

    def test_a_backup_that_finds_damage_succeeds_when_it_is_repeated(self):
        for size in (LARGE, SMALL):
            with self.subTest(size=size):
                self.start(size=size)
                self.damage(self.old)
                self.restart()
                file, endpoint = self.cluster.directory / "backup", self.cluster.node(1).client
                eventually(lambda: raftbus("backup", file, "-e", endpoint).returncode == 0, "a backup succeeds")
                self.assertEqual(raftbus("backup", "--verify", file).returncode, 0)
                self.assertEqual(self.cluster.status(1)["history_cut"], "damage")
                self.assert_only_the_old_part_is_lost()

    def test_a_damaged_current_value_is_no_damage_of_the_history(self):
        self.start()
        for path in files_with(self.cluster.node(1), self.present.marker):
            flip_a_bit(path, self.present.marker)
        code, report = self.check()
        self.assertEqual((code, report["keys_intact"]), (1, False))

    def test_a_damaged_value_can_be_overwritten(self):
        """The history copies a replaced value that was written before the history was turned on."""
        self.cluster = cluster = self.enterContext(Cluster(1, OPTIONS[2:]))
        cluster.wait_until_ready()
        with cluster.client(1) as client:
            old = Generation(client, LARGE)
            for _ in range(3):
                client.done("SET", key="filler", value=os.urandom(300_000))
                client.done("SNAPSHOT")
        cluster.kill_all()
        self.damage(old)
        cluster.options = OPTIONS
        self.restart()
        with cluster.client(1) as client:
            present = Generation(client, LARGE)
            client.done("SNAPSHOT")
        self.assertEqual(cluster.status(1)["history_cut"], "damage")
        self.assertEqual(self.read(present), present.values)

    def test_followers_with_damage_remain_a_quorum(self):
        self.start(nodes=3)
        for number in self.cluster.numbers():
            self.damage(self.old, number)
        leader = self.restart()
        followers = self.cluster.others(leader)
        for number in followers:
            self.assertEqual(self.read(self.old, number), "COMPACTED")
        self.assertTrue(self.cluster.ask(leader, "SET", key="brief", value="v", ttl_ms=3_000)["ok"])
        eventually(lambda: self.cluster.ask(leader, "GET", key="brief").get("found") is False,
                   "the followers have had a healthy leader for a while")
        self.cluster.node(leader).kill()
        self.cluster.wait_for_leader(followers)
        for number in followers:
            self.assertNotIn("serves no data", self.cluster.node(number).log.read_text())
            self.assert_only_the_old_part_is_lost(number)


class MembersWithPasswords(WithMembers):
    LOGIN = ("--user", "root:top")

    def damaged_cluster(self):
        """Returns three members. On the first one, the current value of large/0 is damaged."""
        members = [self.member("--bcrypt-cost", "4", "--election-timeout", "1000") for _ in range(3)]
        for member in members:
            member.environment = {"RAFTBUS_SEGMENT_BYTES": "256KiB", "RAFTBUS_LOG_KEEP_BYTES": "0"}
        first = self.start(*members)[0]
        values = [os.urandom(100_000).hex() for _ in range(5)]
        with JsonClient(first.url.removeprefix("http://")) as client:
            for number, value in enumerate(values):
                client.put(f"large/{number}", value)
        for command in "user add root:top", "user grant-role root root", "auth enable":
            first.ctl(*command.split())
        first.tool("snapshot")
        first.stop()
        marker = values[0][100:132].encode()
        [path] = [path for path in first.data.glob("raftbus/val-*") if marker in path.read_bytes()]
        flip_a_bit(path, marker)
        return self.start(*members)

    def test_a_watch_of_etcdctl_outlives_the_replacement_of_the_state(self):
        damaged, healthy, _ = self.damaged_cluster()
        events = self.directory / "events"
        with events.open("w") as file:
            watch = subprocess.Popen(["etcdctl", "--endpoints", damaged.url, "--dial-timeout", "60s", *self.LOGIN,
                                      "watch", "k"], stdout=file, stderr=file)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)

        def is_delivered(value):
            self.assertIsNone(watch.poll(), events.read_text())
            healthy.ctl(*self.LOGIN, "put", "k", value)
            return value in events.read_text()

        eventually(lambda: is_delivered("before the damage"), "the watch has begun")
        with JsonClient(damaged.url.removeprefix("http://")) as client:
            token = client.raw("/v3/auth/authenticate", json.dumps({"name": "root", "password": "top"}))[1]["token"]
            request = json.dumps(encoded({"key": "large/0"}))
            self.assertIn("error", client.raw("/v3/kv/range", request, {"Authorization": token})[1])
        damaged.wait_for_line("is intact again")
        eventually(lambda: is_delivered("after the snapshot"), "the watch has resumed")


if __name__ == "__main__":
    unittest.main()
