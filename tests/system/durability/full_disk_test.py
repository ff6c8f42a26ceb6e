# SPDX-License-Identifier: MPL-2.0
"""A file system that is really full: writes are refused, and nothing else is (P5)."""

import os
import pathlib
import subprocess
import tempfile
import time
import unittest

from harness.cluster import PROGRAM, Cluster, eventually

SIZE = "24m"
SMALL = ["--segment-bytes", "1MiB", "--flush-bytes", "1MiB", "--log-keep-bytes", "1MiB",
         "--value-bytes-max", "64KiB"]


class FullDisks:
    """A cluster whose nodes' directories are on small file systems, one for each."""

    def __init__(self, nodes=3, size=SIZE, options=(), reserve="4MiB", prepare=lambda cluster: None):
        self.options = [*SMALL, "--disk-reserve", reserve, *options]
        self.nodes = nodes
        self.size = size
        self.prepare = prepare  # It gets the cluster before the first start.

    def __enter__(self):
        self.cluster = Cluster(self.nodes, options=self.options)
        self.directories = [self.cluster.directory / f"n{i}" for i in self.cluster.numbers()]
        for directory in self.directories:
            directory.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size}", "tmpfs", directory],
                           check=True)
        self.prepare(self.cluster)
        self.cluster.start()
        return self

    def __exit__(self, kind, *_):
        for node in self.cluster.nodes.values():
            if kind and node.process:
                print(f"--- node {node.number}, end of its log\n{node.log_tail()}")
            node.kill()
        for directory in self.directories:
            subprocess.run(["umount", directory], check=True)
        self.cluster.close()

    def fill(self):
        """Takes all room that there is."""
        for directory in self.directories:
            with open(directory / "filler", "ab", buffering=0) as file:
                try:
                    while True:
                        file.write(b"\0" * 4096)
                except OSError:
                    pass

    def leave(self, room):
        """Takes what there is but for `room` bytes, on each."""
        for directory in self.directories:
            space = os.statvfs(directory)
            with open(directory / "filler", "ab") as file:
                file.write(b"\0" * max(space.f_bavail * space.f_frsize - room, 0))

    def free(self):
        for directory in self.directories:
            (directory / "filler").unlink()


def may_mount():
    here = pathlib.Path(tempfile.mkdtemp(prefix="raftbus-test-mount-"))
    mounted = subprocess.run(["mount", "-t", "tmpfs", "tmpfs", here], capture_output=True)
    if mounted.returncode == 0:
        subprocess.run(["umount", here], check=True)
    here.rmdir()
    return mounted.returncode == 0


def write_until_refused(disk, client, first):
    """Writes and fills up what that frees until a write is refused for lack of space, and stays so.
    Returns how many were acknowledged."""
    acknowledged = first
    refused = 0
    while refused < 20:
        disk.fill()
        reply = client.ask("SET", key=b"k%d" % acknowledged, value=b"v" * 50_000, timeout_ms=2000)
        if reply["ok"]:
            acknowledged += 1
            refused = 0
        else:
            assert reply["error"] in ("NO_SPACE", "TIMEOUT", "NO_LEADER", "BUSY"), reply
            refused += 1
    return acknowledged


def write_values(cluster, first, most=10_000):
    """Writes the keys k/NUMBER at node 1, until 50 writes in a row are refused. Returns the next number."""
    number, refused = first, 0
    with cluster.client(1) as client:
        while refused < 50 and number < most:
            reply = client.ask("SET", key=b"k/%d" % number, value=os.urandom(50_000), timeout_ms=2000)
            number, refused = number + reply["ok"], 0 if reply["ok"] else refused + 1
    return number


def delete_values(cluster):
    """Deletes the keys k/NUMBER at node 1. A full leader refuses deletions too, until it has
    compacted its log or handed over, so the request is repeated."""
    replies = []

    def deleted():
        replies.append(cluster.ask(1, "DELETE", prefix="k/"))
        return replies[-1]["ok"]

    eventually(deleted, lambda: f"the keys are deleted; the last reply was {replies[-1]}")


@unittest.skipUnless(may_mount(), "mounting a small file system needs root")
class ADiskIsFull(unittest.TestCase):
    def test_a_follower_without_room_for_a_snapshot_s_files_waits(self):
        with FullDisks() as disk:
            cluster = disk.cluster
            leader = cluster.wait_until_ready()
            cluster.wait_until_equal()
            late, other = cluster.others(leader)
            cluster.node(late).kill()
            self.assertTrue(cluster.ask(leader, "SET", key="k", value="v")["ok"])
            cluster.wait_until_equal()
            for number in (leader, other):
                self.assertTrue(cluster.ask(number, "SNAPSHOT")["ok"])
            cluster.kill_all()  # they no longer have the entry in memory either
            cluster.start(late)
            eventually(lambda: cluster.status(late), "the node runs")
            directory = disk.directories[late - 1]
            subprocess.run(["mount", "-o", "remount,nr_inodes=100", directory], check=True)
            for number in range(os.statvfs(directory).f_ffree):
                (directory / f"filler{number}").touch()
            cluster.start(leader, other)
            eventually(lambda: "no disk space for the snapshot" in cluster.node(late).log.read_text(),
                       "the node says what it lacks")
            for filler in directory.glob("filler*"):
                filler.unlink()
            cluster.wait_until_equal()
            self.assertTrue(cluster.node(late).runs())

    def test_writes_are_refused_and_nothing_else(self):
        with FullDisks() as disk:
            cluster = disk.cluster
            leader = cluster.wait_until_ready()
            with cluster.client(leader) as client:
                client.done("SET", key=b"before", value=b"x")
                count = write_until_refused(disk, client, 0)
                self.assertGreater(count, 0)
                self.assertEqual(client.done("GET", key=b"before")["value"], b"x")
                eventually(lambda: client.ask("SET", key=b"no", value=b"v" * 50_000)["error"]
                           == "NO_SPACE", "the refusal names its cause")
            for i in cluster.numbers():
                self.assertTrue(cluster.node(i).runs(), cluster.node(i).log_tail())
            # Nodes that are started on a full disk serve what they have, and hold elections.
            cluster.kill_all()
            disk.fill()
            cluster.start()
            leader = cluster.wait_until_ready()
            with cluster.client(leader) as client:
                self.assertEqual(client.done("GET", key=b"before")["value"], b"x")
                for i in range(count):
                    self.assertEqual(len(client.done("GET", key=b"k%d" % i)["value"]), 50_000)
            disk.free()
            with cluster.client(1) as client:
                eventually(lambda: client.ask("SET", key=b"after", value=b"y")["ok"],
                           "writes go on by themselves")
            cluster.wait_until_equal()

    def test_a_disk_that_is_full_of_live_values_takes_deletions_and_then_writes(self):
        with FullDisks(reserve="7MiB") as disk:
            self.fill_and_delete(disk.cluster)

    def test_the_same_where_the_values_are_in_the_files_of_the_state(self):
        with FullDisks(nodes=1, options=("--value-in-log", "0"), reserve="16MiB") as disk:
            self.fill_and_delete(disk.cluster)

    def test_full_disks_with_a_node_that_has_no_room_for_its_snapshot(self):
        with FullDisks() as disk:
            cluster = disk.cluster
            cluster.wait_until_ready()
            written = write_values(cluster, 0, most=250)
            cluster.wait_until_equal()
            cluster.node(3).kill()
            for _ in range(4):
                written = write_values(cluster, written)
                cluster.kill_all()
                cluster.start()
                eventually(lambda: cluster.ask(1, "GET", key="k/1")["ok"], "reads go on")
            complaint = "no disk space for the snapshot"
            eventually(lambda: complaint in cluster.node(3).log.read_text(), "node 3 says what it lacks")
            delete_values(cluster)
            for number in cluster.numbers():
                eventually(lambda: cluster.ask(number, "SET", key="after", value="v")["ok"], "writes go on")
            self.assertLessEqual(cluster.node(3).log.read_text().count(complaint), 4, "once for each start")

    def test_a_follower_whose_own_disk_is_full_recovers_when_keys_are_deleted(self):
        with FullDisks() as disk:
            cluster = disk.cluster
            cluster.wait_until_ready()
            (disk.directories[2] / "filler").write_bytes(bytes(6 << 20))
            write_values(cluster, 0)
            delete_values(cluster)
            eventually(lambda: cluster.ask(3, "SET", key="after", value="v")["ok"], "node 3 serves again")

    def test_renewals_and_deletions_outlast_many_segments_of_a_full_disk(self):
        with FullDisks(nodes=1) as disk:
            cluster = disk.cluster
            cluster.wait_until_ready()
            lease = cluster.ask(1, "LEASE", ttl_ms=600_000)["lease"]
            written = 0
            with cluster.client(1) as client:
                for _ in range(30):  # 3 MB
                    written = write_values(cluster, written)  # takes whatever has become free
                    eventually(lambda: all(reply["ok"] for reply in client.ask_all([("DELETE", dict(key="-" * 4000))] * 25)),
                               "deletions are taken")
                    eventually(lambda: client.ask("RENEW", lease=lease)["ok"], "renewals are taken")

    def test_a_node_starts_again_and_again_while_another_program_takes_all_room(self):
        with FullDisks(nodes=1) as disk:
            cluster = disk.cluster
            cluster.wait_until_ready()
            self.assertTrue(cluster.ask(1, "SET", key="k", value="v")["ok"])
            for _ in range(8):
                disk.fill()
                cluster.kill_all()
                cluster.start()
                cluster.wait_until_ready()
                self.assertEqual(cluster.ask(1, "GET", key="k")["value"], b"v")

    def fill_and_delete(self, cluster, restart=True):
        def write(key):
            return "SET", dict(key=key, value=os.urandom(50_000))

        cluster.wait_until_ready()
        with cluster.client(1) as client:
            written = refused = 0
            while refused < 50:
                reply, = client.ask_all([write(b"k/%d" % written)])
                self.assertIn(reply.get("error"), (None, "NO_SPACE"), reply)
                written, refused = written + reply["ok"], 0 if reply["ok"] else refused + 1
        if restart:  # an operator's first idea must not use up the room
            cluster.kill_all()
            cluster.start()
            cluster.wait_until_ready()
        with cluster.client(1) as client:
            _, one, _ = client.ask_all([write("k/before"), ("DELETE", dict(key="k/0")), write("k/after")])
            self.assertTrue(one["ok"], one)
            typed = subprocess.run([PROGRAM, "delete", "--prefix", "k/", "-e", cluster.node(1).client],
                                   capture_output=True, text=True, check=False)
            self.assertEqual(typed.returncode, 0, typed.stderr)
            for number in range(40):
                eventually(lambda: client.ask_all([write(b"new/%d" % number)])[0]["ok"], "writes go on")
        cluster.wait_until_equal()

    def test_files_of_the_state_are_merged_once_there_is_room_for_it(self):
        with FullDisks(nodes=1, size="64m", options=("--value-in-log", "0")) as disk:
            state = disk.cluster.node(1).data / "state"
            failed = self.fail_a_merge(disk)
            disk.free()
            eventually(lambda: disk.cluster.ask(1, "SET", key="after", value="y")["ok"], "writes go on")
            eventually(lambda: not failed <= set(state.glob("*.sst")), "files are merged")
            self.assertTrue(disk.cluster.node(1).runs())

    def test_deletions_free_room_although_a_merge_has_found_none(self):
        with FullDisks(nodes=1, size="64m", options=("--value-in-log", "0"), reserve="16MiB") as disk:
            self.fail_a_merge(disk)
            self.fill_and_delete(disk.cluster, restart=False)

    def test_a_warning_of_rocksdb_that_finds_no_room_ends_no_node(self):
        with FullDisks(nodes=1, size="64m", options=("--value-in-log", "0")) as disk:
            node = disk.cluster.node(1)
            self.fail_a_merge(disk)  # RocksDB complains of that once a second
            for _ in range(8):
                node.pause()
                os.truncate(node.data / "state/LOG", 0)  # so its next line needs a new block
                disk.fill()
                node.resume()
                time.sleep(0.5)
                self.assertTrue(node.runs())

    def fail_a_merge(self, disk):
        """Writes until RocksDB finds no room for a merge. Returns its files."""
        state = disk.cluster.node(1).data / "state"
        disk.cluster.wait_until_ready()
        disk.leave(15 << 20)  # for what is to be merged, and not for what comes of it
        with disk.cluster.client(1) as client:
            def fails():
                client.ask_all([("SET", dict(key=b"k/" + os.urandom(8), value=os.urandom(2000))) for _ in range(100)])
                return (state / "LOG").exists() and "compaction error" in (state / "LOG").read_text()
            eventually(fails, "a merge fails")
        return set(state.glob("*.sst"))


if __name__ == "__main__":
    unittest.main()
