# SPDX-License-Identifier: MPL-2.0
"""Large values stay in the log's files, on real nodes: garbage, snapshots, backups, rot, a full disk,
a power cut."""

import hashlib
import os
import pathlib
import random
import subprocess
import tempfile
import threading
import unittest

from harness import volatile_disk
from harness.client import NoAnswer
from harness.cluster import PROGRAM, Cluster, eventually
from durability.full_disk_test import FullDisks, may_mount

SMALL = ("--segment-bytes", "256K", "--flush-bytes", "256K", "--log-keep-bytes", "64K",
         "--disk-reserve", "1M", "--value-cache-bytes", "0")
SIZE = 20_000
KEYS = [b"k%03d" % i for i in range(100)]


def value_of(key, version=0):
    return hashlib.shake_128(key + b"/%d" % version).digest(SIZE)


def raftbus(*words):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=120)


def copies(node):
    """The files that collections have written."""
    return {path.name for path in node.data.glob("val-8*")}


def ready(cluster):
    leader = cluster.wait_until_ready()
    eventually(lambda: cluster.status(leader)["cluster_version"] >= 5, "all nodes know references and pieces")
    return leader


def write(cluster, at, keys, **fields):
    with cluster.client(at) as client:
        for key in keys:
            client.done("SET", key=key, value=value_of(key), **fields)


def delete(cluster, at, keys):
    with cluster.client(at) as client:
        client.done("TXN", then=[{"op": "DELETE", "key": key} for key in keys])


class LargeValues(unittest.TestCase):
    def assert_holds(self, cluster, at, keys):
        with cluster.client(at) as client:
            items = client.scan_all(b"k")
        self.assertEqual([key for key, value, _ in items if value == value_of(key)], keys)
        self.assertEqual(len(items), len(keys))

    def wait_until_collected(self, cluster, at, keys):
        def collected():
            status = cluster.status(at)
            live = status["large_value_bytes"]
            return live == len(keys) * SIZE and status["value_file_bytes"] <= 1.5 * live
        eventually(collected, lambda: f"the garbage is gone: {cluster.status(at)}")

    def test_they_are_not_written_again_and_their_garbage_goes(self):
        with Cluster(1, SMALL) as cluster:
            node = cluster.node(ready(cluster))
            write(cluster, 1, KEYS)
            self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
            cluster.kill_all()
            self.assertLess(sum(f.stat().st_size for f in node.data.glob("state/*.sst")), 5 * SIZE)
            cluster.start()
            ready(cluster)
            delete(cluster, 1, set(KEYS) - set(KEYS[::5]))
            self.wait_until_collected(cluster, 1, KEYS[::5])
            self.assert_holds(cluster, 1, KEYS[::5])
            write(cluster, 1, KEYS, ttl_ms=1000)
            self.wait_until_collected(cluster, 1, [])
            self.assertEqual(list(node.data.glob("val-*")), [])

    def test_a_new_node_a_backup_and_a_survivor_have_them(self):
        with Cluster(1, SMALL, spares=1) as cluster, Cluster(1, SMALL) as new:
            write(cluster, ready(cluster), KEYS)
            self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
            cluster.kill_all()  # it no longer has the entries in memory either
            cluster.start()
            ready(cluster)
            cluster.join(2, 1)
            eventually(lambda: cluster.voters(1) == [1, 2], "the new node votes")
            cluster.wait_until_equal()
            cluster.node(2).wait_for_line("installed a snapshot")
            file = cluster.directory / "backup.rbb"
            for verb, node in (("backup", cluster.node(2)), ("restore", new.node(ready(new)))):
                done = raftbus(verb, file, "-e", node.client, "-t", "20s")
                self.assertEqual(done.returncode, 0, done)
            self.assert_holds(new, 1, KEYS)
            cluster.kill_all()
            done = raftbus("recover", cluster.node(2).data, "--yes")
            self.assertEqual(done.returncode, 0, done)
            cluster.start(2)
            ready(cluster)
            self.assert_holds(cluster, 2, KEYS)

    def test_rot_is_found_by_check_and_by_a_read_and_is_repaired(self):
        # A value in a full file is not read by a collection.
        with Cluster(3, SMALL) as cluster:
            leader = ready(cluster)
            write(cluster, leader, KEYS)
            cluster.wait_until_equal()
            node = cluster.node(cluster.others(leader)[0])
            self.assertTrue(cluster.ask(node.number, "SNAPSHOT")["ok"])
            node.kill()
            self.assertEqual(raftbus("check", node.data).returncode, 0)
            value = value_of(KEYS[40])
            file, = (f for f in node.data.glob("val-*") if value in f.read_bytes())
            file.write_bytes(file.read_bytes().replace(value, bytes([value[0] ^ 1]) + value[1:]))
            checked = raftbus("check", node.data)
            self.assertEqual(checked.returncode, 1)
            self.assertIn(file.name, checked.stdout)
            cluster.start(node.number)
            cluster.wait_until_equal()
            reply = cluster.ask(node.number, "GET", key=KEYS[40])
            self.assertEqual(reply["error"], "DAMAGED")
            self.assertIn(file.name, reply["message"])
            eventually(lambda: not file.exists(), "another node's state takes the place of this one")
            self.assert_holds(cluster, node.number, KEYS)

    @unittest.skipUnless(may_mount(), "mounting a small file system needs root")
    def test_a_full_disk_is_freed_by_collecting_garbage(self):
        # The least reserve that storage/formats.md allows with segments of 1 MiB.
        with FullDisks(nodes=1, size="27m", reserve="7MiB") as disk:
            cluster = disk.cluster
            ready(cluster)
            # More than the disk holds. A quarter becomes garbage: too little, while there is room.
            keys = [b"k%04d" % (number if number % 4 else 0) for number in range(1000)]
            kept = sorted(set(keys))
            with cluster.client(1) as client:
                for key in keys:
                    eventually(lambda: client.ask("SET", key=key, value=value_of(key))["ok"],
                               "writes go on by themselves")
            cluster.node(1).wait_for_line("no disk space for another log segment")
            cluster.kill_all()
            cluster.start()
            self.assert_holds(cluster, ready(cluster), kept)

    def test_a_value_of_15_mib(self):
        value = os.urandom(15 << 20)
        with Cluster(3, (*SMALL, "--value-bytes-max", "15MiB")) as cluster:
            one, other = cluster.others(ready(cluster))
            self.assertTrue(cluster.ask(one, "SET", key="k", value=value, timeout_ms=15_000)["ok"])
            self.assertTrue(cluster.ask(other, "GET", key="k", timeout_ms=15_000)["value"] == value)
            self.assertEqual(cluster.ask(one, "SET", key="k", value=value + b"!")["error"], "TOO_LARGE")

    def test_huge_values_have_files_of_their_own_also_on_a_follower_that_was_away(self):
        values = {key: os.urandom(3 << 20) for key in KEYS[:3]}
        with Cluster(3, ("--value-bytes-max", "15MiB")) as cluster:
            one, away = cluster.others(ready(cluster))
            cluster.node(away).kill()
            for key, value in values.items():
                self.assertTrue(cluster.ask(one, "SET", key=key, value=value, timeout_ms=15_000)["ok"])
            for _ in range(2):  # the leader reads them back for it; then it does so itself
                cluster.kill_all()
                # A leader sends pieces only once it has committed, and so knows the cluster's version.
                cluster.start(*cluster.others(away))
                ready(cluster)
                cluster.start(away)
                for key, value in values.items():
                    self.assertTrue(cluster.ask(away, "GET", key=key, timeout_ms=15_000)["value"] == value)
            cluster.kill_all()
            self.assertTrue(copies(cluster.node(away)))
            self.assertEqual(raftbus("check", cluster.node(away).data).returncode, 0)

    @unittest.skipIf(volatile_disk.missing(), volatile_disk.missing())
    def test_a_power_cut_during_collections_loses_nothing(self):
        versions = {key: [0] for key in KEYS}  # the one acknowledged last, then those in doubt
        with tempfile.TemporaryDirectory(prefix="raftbus-disk-tools-") as tools:
            program, _ = volatile_disk.build(pathlib.Path(tools))
            with volatile_disk.VolatileDisk(program, "ext4", 512, False) as disk:
                cluster = Cluster(1, SMALL)
                cluster.node(1).data = disk.path / "n1"
                with cluster:
                    write(cluster, ready(cluster), KEYS)
                    for _ in range(int(os.environ.get("RAFTBUS_POWER_CUTS", "2"))):
                        self.overwrite_until_cut(cluster, disk, versions)
                        disk.restore()
                        cluster.start()
                        with cluster.client(ready(cluster)) as client:
                            for key in KEYS:
                                value = client.done("GET", key=key)["value"]
                                self.assertTrue(any(value == value_of(key, v) for v in versions[key]), key)

    @unittest.skipIf(volatile_disk.missing(), volatile_disk.missing())
    def test_a_power_cut_during_or_after_an_installation_loses_nothing(self) -> None:
        with tempfile.TemporaryDirectory(prefix="raftbus-disk-tools-") as tools:
            program, _ = volatile_disk.build(pathlib.Path(tools))
            for installed in (False, True):
                with self.subTest(installed=installed), volatile_disk.VolatileDisk(program, "ext4", 512, False) as disk:
                    self.install_and_cut(disk, installed)

    def install_and_cut(self, disk: volatile_disk.VolatileDisk, installed: bool) -> None:
        """Cuts a follower's power once it has adopted its first value file, or has installed the whole snapshot."""
        cluster = Cluster(3, SMALL)
        late = cluster.node(3)
        late.data = disk.path / "n3"
        with cluster:
            cluster.wait_for_version(ready(cluster))
            late.kill()
            write(cluster, ready(cluster), KEYS)
            cluster.wait_until_equal()
            for number in (1, 2):
                self.assertTrue(cluster.ask(number, "SNAPSHOT")["ok"])
            cluster.kill_all()  # The nodes then no longer have the entries in memory either.
            cluster.start()
            eventually(lambda: copies(late), "the follower adopts a value file")
            if installed:
                late.wait_for_line("installed a snapshot")
            disk.cut()
            late.kill()
            disk.restore()
            late.log.unlink()
            cluster.start(3)
            ready(cluster)
            cluster.wait_until_equal()
            self.assert_holds(cluster, 3, KEYS)
            self.assertNotIn("damaged", late.log.read_text(), "a repair would hide the loss")

    def overwrite_until_cut(self, cluster, disk, versions):
        """Some keys are overwritten often and others seldom, so files do not become empty."""
        stop = threading.Event()

        def overwrite():
            with cluster.client(1) as client:
                while not stop.wait(0.01):
                    key = random.choice(KEYS if random.random() < 0.2 else KEYS[:5])
                    version = versions[key][-1] + 1
                    versions[key].append(version)
                    try:
                        if client.ask("SET", key=key, value=value_of(key, version), seconds=1)["ok"]:
                            versions[key] = [version]
                    except NoAnswer:
                        pass

        def newest_copy():
            return max(copies(cluster.node(1)), default="")

        writer = threading.Thread(target=overwrite)
        writer.start()
        try:
            for _ in range(2):
                before = newest_copy()
                eventually(lambda: newest_copy() > before, "a collection writes a file")
            disk.cut()
        finally:
            stop.set()
            writer.join()
            cluster.kill_all()


if __name__ == "__main__":
    unittest.main()
