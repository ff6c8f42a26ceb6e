# SPDX-License-Identifier: MPL-2.0
"""A bit that flips in a node's state, under real processes: an answer with an error, and a repair."""

import hashlib
import unittest

from harness.cluster import Cluster, eventually

SMALL = ("--segment-bytes", "64K", "--flush-entries", "100", "--log-keep-bytes", "64K")
KEYS = [f"k{i:04}" for i in range(600)]
LOCAL = {"consistency": "local"}


def value_of(key):
    return hashlib.shake_128(key.encode()).digest(300)  # cannot be compressed


def rot(cluster, number, third=1):
    """Flips a bit of a value in each large file of the node's state; none of them has been read yet.

    In a small file the bit could hit the metadata, without which the node refuses to start.
    """
    files = [path for path in (cluster.node(number).data / "state").glob("*.sst") if path.stat().st_size > 24 << 10]
    assert files
    for path in files:
        with open(path, "r+b") as file:
            data = file.read()
            at = len(data) * third // 4
            file.seek(at)
            file.write(bytes([data[at] ^ 0x10]))


def read_by_get(client):
    return client.ask_all([("GET", {"key": k, **LOCAL}) for k in KEYS])


def read_by_scan(client):
    return [client.ask("SCAN", prefix="k", limit=10_000, **LOCAL)]


def read_by_txn(client):
    """Each node looks the keys up when it applies this."""
    return [client.ask("TXN", timeout_ms=5000,
                       then=[{"op": "GET", "key": k} for k in KEYS[i:i + 50]])
            for i in range(0, len(KEYS), 50)]


def read_by_backup(client):
    reply = client.ask("BACKUP")
    while reply["ok"] and (end := reply["offset"] + len(reply["bytes"])) < reply["size"]:
        reply = client.ask("BACKUP", backup=reply["backup"], offset=end)
    return [reply]


class Rot(unittest.TestCase):
    def fill(self, cluster, at):
        with cluster.client(at) as client:
            replies = client.ask_all([("SET", {"key": k, "value": value_of(k)}) for k in KEYS])
            self.assertTrue(all(r["ok"] for r in replies))
        cluster.wait_until_equal()
        for number in cluster.numbers():
            self.assertTrue(cluster.ask(number, "SNAPSHOT")["ok"])
        cluster.empty_caches()

    def errors(self, cluster, at, read):
        with cluster.client(at) as client:
            return {r["error"] for r in read(client) if not r["ok"]}

    def becomes_sound(self, cluster, *bad):
        """The damaged nodes say why, get another state by themselves, and nobody else is harmed."""
        for number in bad:
            log = cluster.node(number).log
            eventually(lambda: "installed a snapshot" in log.read_text(),
                       lambda: f"it gets another state: {cluster.node(number).log_tail()}")
            for words in ("checksum mismatch", ".sst"):
                cluster.node(number).wait_for_line(words)
            eventually(lambda: "damaged" not in (cluster.status(number) or {"damaged": 1}),
                       lambda: f"it is whole again: {cluster.node(number).log_tail()}")
        cluster.wait_until_equal()
        for number in cluster.numbers():
            self.assertTrue(cluster.node(number).runs())
            with cluster.client(number) as client:
                self.assertEqual([r.get("value") for r in read_by_get(client)],
                                 [value_of(k) for k in KEYS])
            if number not in bad:
                self.assertNotIn("checksum mismatch", cluster.node(number).log.read_text())

    def test_the_leader_answers_with_an_error_hands_over_and_gets_another_state(self):
        with Cluster(options=SMALL) as cluster:
            bad = cluster.wait_until_ready()
            self.fill(cluster, bad)
            rot(cluster, bad)
            self.assertEqual(self.errors(cluster, bad, read_by_get), {"DAMAGED"})
            eventually(lambda: cluster.leader() not in (None, bad), "another node leads")
            self.becomes_sound(cluster, bad)

    def test_a_follower_is_repaired_however_the_damage_is_met(self):
        with Cluster(options=SMALL) as cluster:
            self.fill(cluster, cluster.wait_until_ready())
            for read in (read_by_scan, read_by_backup, read_by_txn):
                with self.subTest(read.__name__):
                    bad = cluster.others(cluster.wait_until_ready())[0]
                    cluster.node(bad).kill()  # what it has read before is in its cache
                    cluster.node(bad).log.write_text("")
                    cluster.start(bad)
                    cluster.wait_until_equal()
                    rot(cluster, bad)
                    errors = self.errors(cluster, bad, read)
                    self.assertLessEqual(errors, {"DAMAGED", "TIMEOUT"})
                    self.becomes_sound(cluster, bad)

    def test_watches_end_with_the_reason_and_go_on_elsewhere(self):
        with Cluster(options=SMALL) as cluster:
            leader = cluster.wait_until_ready()
            self.fill(cluster, leader)
            bad, other = cluster.others(leader)
            with cluster.client(bad) as watcher, cluster.client(other) as next_one:
                watcher.send("WATCH", prefix="k")
                begun = watcher.receive()
                self.assertTrue(begun["watching"])
                rot(cluster, bad)
                self.assertEqual(self.errors(cluster, bad, read_by_scan), {"DAMAGED"})
                self.assertEqual(watcher.receive()["error"], "DAMAGED")
                self.assertTrue(cluster.ask(other, "SET", key="k", value="new")["ok"])
                next_one.send("WATCH", prefix="k", **{"from": begun["revision"] + 1})
                self.assertTrue(next_one.receive()["watching"])
                self.assertEqual(next_one.receive()["key"], b"k")
            self.becomes_sound(cluster, bad)

    def test_a_node_that_was_damaged_while_it_was_down(self):
        with Cluster(options=SMALL) as cluster:
            leader = cluster.wait_until_ready()
            self.fill(cluster, leader)
            bad = cluster.others(leader)[0]
            cluster.node(bad).kill()
            rot(cluster, bad)
            cluster.start(bad)
            cluster.wait_until_equal()
            self.assertEqual(self.errors(cluster, bad, read_by_get), {"DAMAGED"})
            self.becomes_sound(cluster, bad)

    def test_two_of_three_are_damaged_in_different_places(self):
        with Cluster(options=SMALL) as cluster:
            leader = cluster.wait_until_ready()
            self.fill(cluster, leader)
            bad = cluster.others(leader)[0]
            rot(cluster, leader, 1)
            rot(cluster, bad, 2)
            # The leader finds its own damage when it is to repair the other one.
            self.assertEqual(self.errors(cluster, bad, read_by_get), {"DAMAGED"})
            self.becomes_sound(cluster, leader, bad)

    def test_all_are_damaged_and_say_what_helps(self):
        with Cluster(options=SMALL) as cluster:
            leader = cluster.wait_until_ready()
            self.fill(cluster, leader)
            for number in cluster.numbers():
                rot(cluster, number, number)
            for number in cluster.numbers():
                self.assertEqual(self.errors(cluster, number, read_by_get), {"DAMAGED"})
            for number in cluster.numbers():
                self.assertTrue(cluster.node(number).runs())
                self.assertIn("is damaged", cluster.status(number)["damaged"])
                cluster.node(number).wait_for_line("raftbus restore")

    def test_one_node_alone_says_what_is_wrong_and_lives(self):
        with Cluster(1, options=SMALL) as cluster:
            cluster.wait_until_ready()
            self.fill(cluster, 1)
            rot(cluster, 1)
            self.assertEqual(self.errors(cluster, 1, read_by_get), {"DAMAGED"})
            self.assertIn("is damaged", cluster.status(1)["damaged"])
            self.assertEqual(cluster.ask(1, "SET", key="a", value="b")["error"], "DAMAGED")
            cluster.node(1).wait_for_line("raftbus restore")
            cluster.node(1).kill()
            cluster.start()
            cluster.wait_until_ready()
            self.assertEqual(self.errors(cluster, 1, read_by_get), {"DAMAGED"})


if __name__ == "__main__":
    unittest.main()
