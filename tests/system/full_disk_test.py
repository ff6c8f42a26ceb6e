# SPDX-License-Identifier: MPL-2.0
"""A file system that is really full: writes are refused, and nothing else is (P5)."""

import os
import pathlib
import random
import subprocess
import tempfile
import unittest

from cluster import Cluster, eventually

SIZE = "24m"
SMALL = ["--segment-bytes", "1MiB", "--flush-bytes", "1MiB", "--log-keep-bytes", "1MiB",
         "--value-bytes-max", "64KiB"]
MERGED_FROM = 8  # files of flushes


class FullDisks:
    """A cluster whose nodes' directories are on small file systems, one for each."""

    def __init__(self, nodes=3, size=SIZE, options=(), reserve="4MiB"):
        self.options = [*SMALL, "--disk-reserve", reserve, *options]
        self.nodes = nodes
        self.size = size

    def __enter__(self):
        self.cluster = Cluster(self.nodes, options=self.options)
        self.directories = [self.cluster.directory / f"n{i}" for i in self.cluster.numbers()]
        for directory in self.directories:
            directory.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.size}", "tmpfs", directory],
                           check=True)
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
            eventually(lambda: "no room on the disk for the snapshot" in cluster.node(late).log.read_text(),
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

    def test_files_of_the_state_are_merged_once_there_is_room_for_it(self):
        with FullDisks(nodes=1, size="48m", options=("--value-in-log", "0")) as disk:
            node = disk.cluster.node(1)
            disk.cluster.wait_until_ready()

            def tables():
                return len(list((node.data / "state").glob("*.sst")))

            with disk.cluster.client(1) as client:
                disk.leave(14 << 20)  # for what is to be merged, and not for what comes of it
                reply = {"ok": True}
                while reply["ok"]:
                    reply = client.ask("SET", key=b"%d" % random.randrange(40),
                                       value=os.urandom(50_000), timeout_ms=2000)
                unmerged = tables()
                self.assertGreaterEqual(unmerged, MERGED_FROM)
                disk.free()
                eventually(lambda: client.ask("SET", key="after", value="y")["ok"], "writes go on")
                eventually(lambda: tables() < MERGED_FROM, lambda: f"{tables()} files are merged")
            self.assertTrue(node.runs())


if __name__ == "__main__":
    unittest.main()
