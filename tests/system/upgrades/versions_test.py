# SPDX-License-Identifier: MPL-2.0
"""Nodes of several releases in one cluster, with versions that they pretend to speak, and files of a
release to come."""

import pathlib
import struct
import subprocess
import unittest

from harness.client import NO
from harness.cluster import NEWEST, OLDEST, PROGRAM, TEST_PROGRAM, Cluster, eventually
from harness.timing import FREQUENT_ELECTIONS


def pretend(cluster, number, versions):
    cluster.node(number).hooks = {"RAFTBUS_FAKE_VERSIONS": versions}


def spoken(cluster):
    return {(cluster.status(i) or {}).get("cluster_version") for i in cluster.numbers()}


def says(cluster, number, *words):
    text = cluster.node(number).log.read_text()
    return all(word in text for word in words)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


class TheReleasedProgram(unittest.TestCase):
    def test_has_no_hooks_for_tests(self):
        product, with_hooks = (pathlib.Path(p).read_bytes() for p in (PROGRAM, TEST_PROGRAM))
        for name in (b"RAFTBUS_FAULT", b"RAFTBUS_FAKE_VERSIONS"):
            self.assertFalse(name in product, name)
            self.assertTrue(name in with_hooks, name)


class FoundedWithAQuorum(unittest.TestCase):
    def test_has_leases_at_once(self):
        cluster = Cluster(options=["--found-with-quorum", *FREQUENT_ELECTIONS])
        self.addCleanup(cluster.close)
        cluster.start(1, 2)
        reply = cluster.ask(1, "LEASE", ttl_ms=60_000, timeout_ms=15_000)
        self.assertTrue(reply["ok"], reply)
        self.assertEqual(cluster.status(1)["cluster_version"], OLDEST)
        cluster.start(3)
        eventually(lambda: spoken(cluster) == {NEWEST}, "the last member has been heard")


class RollingUpgrade(unittest.TestCase):
    def test_the_cluster_speaks_what_all_know(self):
        cluster = Cluster()
        pretend(cluster, 3, str(OLDEST))
        with cluster:
            cluster.wait_until_ready()
            with cluster.client(1) as client:
                client.done("SET", key=b"k", value=b"v")
                reply = eventually(
                    lambda: (r := client.ask("SET", key=b"k", value=b"w", needs_version=NEWEST))
                    and "node 3" in r.get("message", "") and r,
                    "node 1 knows who holds the cluster back")
                self.assertEqual((reply["error"], reply["executed"]), ("UNSUPPORTED", NO))
                self.assertIn(f"cluster version is {OLDEST}", reply["message"])
                self.assertEqual(client.done("GET", key=b"k", needs_version=9)["value"], b"v")
            self.assertEqual(spoken(cluster), {OLDEST})
            self.assertEqual(cluster.status(1)["speaks"], [OLDEST, NEWEST])
            self.assertEqual(cluster.status(3)["speaks"], [OLDEST, OLDEST])
            self.assertIn(f"{OLDEST}..{NEWEST}, cluster {OLDEST}", subprocess.run(
                [PROGRAM, "status", "-e", cluster.node(1).client], capture_output=True, text=True, check=False).stdout)
            eventually(lambda: [m["speaks"] for m in cluster.ask(1, "MEMBERS")["members"]]
                       == [[OLDEST, NEWEST], [OLDEST, NEWEST], [OLDEST, OLDEST]], "MEMBERS tells each node's versions")

            cluster.node(3).kill()
            cluster.node(3).hooks = {}
            cluster.start(3)
            eventually(lambda: spoken(cluster) == {NEWEST}, "the cluster speaks the newest")
            self.assertTrue(cluster.ask(1, "SET", key=b"k", value=b"w", needs_version=NEWEST)["ok"])

            # It never goes back: neither in a restart of all, nor for one of an older release.
            cluster.kill_all()
            cluster.start()
            eventually(lambda: spoken(cluster) == {NEWEST}, "it still speaks the newest")
            cluster.node(3).kill()
            pretend(cluster, 3, str(OLDEST))
            cluster.start(3)
            self.assertNotEqual(cluster.node(3).process.wait(30), 0)
            self.assertTrue(says(cluster, 3, f"at version {NEWEST}, but this release supports {OLDEST}", "newer release"))
            cluster.node(3).hooks = {}
            cluster.start(3)
            cluster.wait_until_equal()


class NothingInCommon(unittest.TestCase):
    def test_both_sides_say_so(self):
        with Cluster() as cluster:
            cluster.wait_until_ready()
            cluster.node(3).kill()
            pretend(cluster, 3, "99")
            cluster.start(3)
            eventually(lambda: says(cluster, 3, f"refuses this node: it supports cluster version {OLDEST}..{NEWEST}, "
                                                "but this node supports 99; these releases cannot run in one cluster"),
                       "the node says why it is refused")
            for i in (1, 2):
                eventually(lambda i=i: says(cluster, i, "refused node 3, which supports cluster version 99: this node "
                                                        f"supports {OLDEST}..{NEWEST}; these releases"),
                           f"node {i} says why it refuses")
            self.assertTrue(cluster.ask(1, "SET", key=b"k", value=b"v")["ok"], "two of three go on")
            cluster.node(3).kill()
            cluster.node(3).hooks = {}
            cluster.start(3)
            cluster.wait_until_equal()


class FilesOfAReleaseToCome(unittest.TestCase):
    def refused(self, cluster, path, content, *words):
        path.write_bytes(content)
        cluster.start(1)
        self.assertNotEqual(cluster.node(1).process.wait(30), 0)
        self.assertTrue(says(cluster, 1, *words), cluster.node(1).log_tail())
        self.assertEqual(path.read_bytes(), content, "it is left as it is")

    def test_are_refused_and_left_alone(self):
        with Cluster(size=1) as cluster:
            cluster.wait_until_ready()
            self.assertTrue(cluster.ask(1, "SET", key=b"k", value=b"v")["ok"])
            cluster.node(1).kill()

            identity = cluster.node(1).data / "identity"
            before = identity.read_bytes()
            text, mark, _ = before.replace(b"format=1\n", b"format=2\n").partition(b"crc32c=")
            self.refused(cluster, identity, text + mark + b"%08x\n" % crc32c(text),
                         "format version 2", "reads version 1", "newer release")
            self.called_newer(cluster)
            identity.write_bytes(before)

            segment = sorted(cluster.node(1).data.glob("seg-*"))[-1]
            before = segment.read_bytes()
            header = bytearray(before[:72])
            struct.pack_into("<I", header, 8, 2)
            struct.pack_into("<I", header, 68, crc32c(bytes(header[:68])))
            self.refused(cluster, segment, bytes(header) + before[72:],
                         "log format version 2", "reads version 1")
            self.called_newer(cluster)
            segment.write_bytes(before)

            cluster.start(1)
            cluster.wait_until_ready()
            self.assertEqual(cluster.ask(1, "GET", key=b"k")["value"], b"v")

    def offline(self, cluster, command):
        done = subprocess.run([PROGRAM, command, cluster.node(1).data], capture_output=True, text=True,
                              env={"RAFTBUS_KEY": "none", "RAFTBUS_ENDPOINTS": cluster.node(1).client}, check=False)
        return done.returncode, done.stdout + done.stderr

    def called_newer(self, cluster):
        for code, text in (self.offline(cluster, "check"), self.offline(cluster, "repair")):
            self.assertEqual((code, "newer release" in text, "damaged" in text), (2, True, False), text)
        self.assertFalse(says(cluster, 1, "damaged") or says(cluster, 1, "raftbus repair"))

    def test_a_log_record_of_an_unknown_kind_is_not_truncated(self):
        with Cluster(size=1) as cluster:
            cluster.wait_until_ready()
            cluster.node(1).kill()
            segment = min(cluster.node(1).data.glob("seg-*"))
            content, offset = bytearray(segment.read_bytes()), 72
            while content[offset + 8]:
                offset += 16 + (struct.unpack_from("<I", content, offset + 4)[0] + 7) // 8 * 8
            record = struct.pack("<III", 0, 99, offset)
            place = bytes(content[16:32]) + struct.pack("<Q", offset)
            content[offset:offset + 16] = struct.pack("<I", crc32c(place + record)) + record
            self.refused(cluster, segment, bytes(content), "newer release", "unknown kind")
            self.called_newer(cluster)

    def test_data_of_a_newer_cluster_version_is_called_newer(self):
        for flushed in False, True:
            cluster = Cluster(size=1)
            pretend(cluster, 1, f"{NEWEST}..{NEWEST + 1}")
            with self.subTest(flushed=flushed), cluster:
                eventually(lambda cluster=cluster: spoken(cluster) == {NEWEST + 1}, "the version is raised")
                if flushed:
                    backup = cluster.directory / "newer.rbb"
                    subprocess.run([PROGRAM, "backup", backup, "-e", cluster.node(1).client, "--key-file", "none"],
                                   capture_output=True, check=True)
                    done = subprocess.run([PROGRAM, "backup", "--verify", backup], capture_output=True, text=True,
                                          check=False)
                    self.assertIn("install a newer release", done.stderr)
                    self.assertNotIn("another backup", done.stderr)
                cluster.node(1).kill()
                self.called_newer(cluster)

    def test_a_newer_rocksdb_format_is_told_from_damage(self):
        with Cluster(size=1) as cluster:
            cluster.wait_until_ready()
            self.assertTrue(cluster.ask(1, "SET", key=b"k", value=b"v")["ok"])
            self.assertTrue(cluster.ask(1, "SNAPSHOT")["ok"])
            cluster.node(1).kill()
            table, manifest = (max(cluster.node(1).data.glob(name)) for name in ("state/*.sst", "state/MANIFEST-*"))

            # From version 6 on, a footer has a marker after its checksum type.
            unmarked = table.read_bytes()[:-12] + struct.pack("<I", 69) + table.read_bytes()[-8:]
            marked = unmarked[:-52] + b"\x3e\x00\x7a\x00" + unmarked[-48:]
            record = b"\x01\x63"  # A complete record (1) with the unknown tag 99.
            crc = crc32c(record)
            record = struct.pack("<IH", ((crc >> 15 | crc << 17) + 0xA282EAD8) % 2**32, 1) + record
            for path, content, evidence in ((table, marked, "table format version 69"),
                                            (manifest, manifest.read_bytes() + record, "MANIFEST has a record")):
                before = path.read_bytes()
                self.refused(cluster, path, content, "newer format", evidence)
                self.assertFalse(says(cluster, 1, "damaged"))
                for command in "check", "repair":
                    code, text = self.offline(cluster, command)
                    self.assertEqual((code, evidence in text, "damaged" in text), (2, True, False), text)
                path.write_bytes(before)

            table.write_bytes(unmarked)  # One bit of the version has flipped.
            code, text = self.offline(cluster, "check")
            self.assertEqual((code, "damaged" in text), (1, True), text)


if __name__ == "__main__":
    unittest.main()
