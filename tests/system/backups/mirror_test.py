# SPDX-License-Identifier: MPL-2.0
"""`raftbus mirror` between two clusters of real processes."""

import contextlib
import json
import shutil
import subprocess
import unittest

from harness.cluster import PROGRAM, Cluster, eventually
from harness.secure import SecureCluster


def endpoints(cluster):
    """The leader comes first, so the mirror talks to the node that a test kills."""
    leader = cluster.wait_until_ready()
    return ",".join(cluster.node(i).client for i in [leader, *cluster.others(leader)])


def write(cluster, *requests):
    with cluster.client(cluster.wait_until_ready()) as client:
        replies = client.ask_all([(op, {"timeout_ms": 30_000, **fields}) for op, fields in requests])
    assert all(reply["ok"] for reply in replies), replies
    return max(reply["revision"] for reply in replies)


def sets(*keys, value=b"v"):
    return [("SET", {"key": key, "value": value}) for key in keys]


def contents(cluster, prefix=b"a/"):
    with cluster.client(cluster.wait_until_ready()) as client:
        return {key: value for key, value, _ in client.scan_all(prefix, timeout_ms=19_000)}


class Mirrors(unittest.TestCase):
    def begin(self, size, *options):
        self.source = self.enterContext(Cluster(size, options))
        self.target = self.enterContext(Cluster(size))

    def command(self, *options):
        return [PROGRAM, "mirror", endpoints(self.source), "-e", endpoints(self.target), "-t", "20s",
                "-o", "json", *options]

    def once(self, *options, exits=0):
        done = subprocess.run(self.command("--once", *options), capture_output=True, text=True,
                              timeout=120, check=False)
        self.assertEqual(done.returncode, exits, done)
        return done

    @contextlib.contextmanager
    def running(self, *options):
        with subprocess.Popen(["timeout", "120", *self.command("--every=20ms", *options)], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as mirror:
            try:
                yield mirror
            finally:
                mirror.terminate()

    def reach(self, mirror, revision):
        """Reads the mirror's lines until it says that the target has this revision."""
        for line in mirror.stdout:
            if (said := json.loads(line)).get("revision", 0) >= revision and "behind_ms" in said:
                return self.assertEqual(contents(self.target), contents(self.source))
        return self.fail(mirror.stderr.read())

    def test_no_change_is_missed_or_repeated_across_restarts_and_failovers(self):
        self.begin(3)
        write(self.source, *sets(b"other", *(b"a/%d" % i for i in range(2_500))))
        count = 0

        def change():
            """The largest transaction, which does not fit into one of the mirror."""
            nonlocal count
            steps = [{"op": "SET", "key": b"a/n", "value": b"%d" % (count + i)} for i in range(1024)]
            count += 1024
            return write(self.source, ("TXN", {"then": steps}), ("DELETE", {"prefix": b"a/%d" % (count // 1024)}))

        with self.running("--prefix=a/") as mirror:
            changed = write(self.source, *sets(*(b"a/%d" % i for i in range(0, 3_000, 7)), value=b"new"))
            self.reach(mirror, changed)
            change()  # the mirror is stopped before, while or after it writes this
        change()
        with self.running("--prefix=a/") as mirror:
            self.reach(mirror, change())
            for cluster in self.source, self.target:
                cluster.node(cluster.wait_until_ready()).kill()
                self.reach(mirror, change())
        watcher = self.enterContext(self.target.client(self.target.wait_until_ready()))
        first = watcher.ask("WATCH", key=b"a/n", **{"from": 1})["first"]  # The source's revisions are compacted.
        watcher.done("WATCH", key=b"a/n", **{"from": first})
        self.assertEqual([int(watcher.receive()["value"]) for _ in range(count)], list(range(count)))
        self.assertEqual(contents(self.target, b"o"), {})

    def test_all_keys_are_compared_again_when_the_changes_are_gone(self):
        self.begin(1, "--segment-bytes=64KiB", "--log-keep-bytes=64KiB", "--log-keep-entries=10")
        write(self.source, *sets(b"a/stays", b"a/leaves", b"a/changes", b"\xff" * 4096))
        self.once()
        stays = self.target.ask(1, "GET", key=b"a/stays")["revision"]
        write(self.source, *sets(b"a/changes", b"a/comes", value=b"2"), ("DELETE", {"key": b"a/leaves"}))
        for _ in range(3):
            write(self.source, *sets(*[b"a/filler"] * 200, value=bytes(500)))
        self.source.ask(1, "SNAPSHOT")
        self.assertIn("COMPACTED", self.once().stderr)
        self.assertEqual(contents(self.target), contents(self.source))
        self.assertEqual(self.target.ask(1, "GET", key=b"a/stays")["revision"], stays)
        self.assertTrue(self.target.ask(1, "GET", key=b"\xff" * 4096)["found"])
        with self.running() as mirror:
            self.reach(mirror, 1)
            self.source.ask(1, "INCARNATE")
            self.assertIn("the source was restored or recovered", mirror.communicate()[1])
        with self.running("--replace") as mirror:
            self.reach(mirror, write(self.source, ("DELETE", {"key": b"a/comes"})))
            write(self.source, ("SET", {"key": b"a/brief", "value": b"", "ttl_ms": 1}))
            eventually(lambda: b"a/brief" not in contents(self.source), "the key expires")
            self.reach(mirror, write(self.source, ("NO-OP", {})))

    def test_it_waits_for_a_cluster_that_is_away_and_yields_to_another_mirror(self):
        self.begin(1)
        with self.running() as mirror:
            self.reach(mirror, 1)
            for cluster in self.source, self.target:
                cluster.kill_all()
                if cluster is self.target:
                    write(self.source, *sets(b"a/meanwhile"))
                cluster.start()
                self.reach(mirror, write(self.source, *sets(b"a/after", value=cluster.peers)))
            self.once()
            write(self.source, *sets(b"a/last"))
            self.assertIn("another mirror", mirror.communicate()[1])
            self.assertEqual(mirror.returncode, 2)

    def test_it_deletes_keys_from_elsewhere_only_when_told_to(self):
        self.begin(1)
        write(self.source, *sets(b"a/0", b"a/2000"))
        write(self.target, *sets(*(b"a/%d" % i for i in range(1, 1_500))))
        self.assertIn("keys of its own", self.once(exits=2).stderr)
        self.once("--replace")
        self.assertEqual(list(contents(self.target)), [b"a/0", b"a/2000"])
        self.source.kill_all()
        shutil.rmtree(self.source.node(1).data)
        self.source.start()
        self.assertIn("the target mirrors the cluster", self.once(exits=2).stderr)
        self.assertEqual(len(contents(self.target)), 2)
        self.source = self.target
        self.assertIn("the same cluster", self.once(exits=2).stderr)

    def test_each_cluster_has_its_own_key(self):
        self.source, self.target = (self.enterContext(SecureCluster(1)) for _ in range(2))
        self.source.add("reader", "--role", "watcher", "--read", "a/")
        self.target.add("writer", *(f"--{may}={keys}" for may in ("read", "write")
                                    for keys in ("a/", ".raftbus/")))
        write(self.source, *sets(b"a/open", b"secret"))
        keys = ["--source-key-file", self.source.file("reader"), "--key-file", self.target.file("writer")]
        self.assertIn("UNAUTHORIZED", self.once(*keys, exits=6).stderr)
        self.assertIn("admin credential", self.once("--prefix=a/", *keys, exits=2).stderr)
        self.once("--prefix=a/", "--keep-revisions", *keys)
        self.assertEqual(contents(self.target), {b"a/open": b"v"})


if __name__ == "__main__":
    unittest.main()
