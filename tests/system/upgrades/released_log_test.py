# SPDX-License-Identifier: MPL-2.0
"""A log that a release wrote replays to the state that the release computed.

The digest covers every command and its outcome. dumps/log-version-8.tar.xz holds one log and the digest of the release.
If RAFTBUS_OLD_BIN names a release of cluster version 8, further logs are written and compared.

This command, in tests/system, writes such an archive:
  RAFTBUS_OLD_BIN=PROGRAM RAFTBUS_TEST_PORTS=9400-9440 python3 -m upgrades.released_log_test FILE
"""

import json
import os
import pathlib
import random
import shutil
import sys
import tarfile
import tempfile
import time
import unittest

from harness.cluster import PROGRAM, Cluster, eventually

OLD = os.environ.get("RAFTBUS_OLD_BIN")
ARCHIVE = pathlib.Path(__file__).parents[1] / "dumps" / "log-version-8.tar.xz"
OPTIONS = ["--segment-bytes", "1MiB", "--disk-reserve", "0"]


class Commands:
    """Draws requests of every kind that changes the state, many of which fail or are repeated."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.leases, self.sessions, self.revision = [1], {}, 1

    def key(self):
        return f"{self.random.choice('abc')}/{self.random.randrange(8)}"

    def value(self):
        return self.random.choice(["7", "-3", "text", "x" * 300, "y" * 1500])

    def step(self):
        draw, key = self.random.choice, self.key()
        lifetime = draw([{}, {}, {"ttl_ms": draw([1, 30, 400, 10**7])}, {"lease": draw(self.leases)}])
        write = {"op": "SET", "key": key, "value": self.value(), **lifetime}
        return draw([write, write, write, {**write, "prev": True}, {**write, "sequence": True},
                     {"op": "DELETE", "key": key},
                     {"op": "DELETE", "prefix": key[:draw([2, 3])], "limit": draw([1, 5])},
                     {"op": "INCREMENT", "key": key, "by": draw([1, -5, 2**63 - 1])},
                     {"op": "APPEND", "key": key, "value": self.value()}])

    def transaction(self):
        draw, since = self.random.choice, max(1, self.revision - self.random.randrange(20))
        conditions = [{"key": self.key(), "revision": 0}, {"key": self.key(), "value": self.value()},
                      {"lease": draw(self.leases)}, {"prefix": self.key(), "count": draw([0, 1])},
                      {"prefix": self.key(), "unchanged_since": since}]
        reads = [{"op": "GET", "key": self.key()}, {"op": "SCAN", "prefix": "a/"}, {"op": "COUNT", "prefix": "b/"}]
        return {"op": "TXN", "if": [draw(conditions)], "then": [self.step(), draw(reads), self.step()],
                "else": [self.step()]}

    def next(self):
        draw = self.random.choice
        request = draw([
            self.step(), self.step(), self.step(), self.transaction(), self.transaction(),
            {"op": "SET", "key": self.key(), "value": "1", **draw([{"if_revision": 0}, {"if_value": "7"}])},
            draw([{"op": "LEASE", "ttl_ms": draw([100, 1000, 10**7])}, {"op": "REVOKE", "lease": draw(self.leases)},
                  {"op": "RENEW", "leases": [draw(self.leases), draw(self.leases)]},
                  {"op": "SESSION", **draw([{}, {"ttl_ms": 1000}])}, {"op": "NO-OP"},
                  {"op": "QUOTA", "prefix": "c/", "keys_max": draw([0, 4, 30])},
                  {"op": "CONFIG", "name": "history-revisions", **draw([{}, {"value": 50}])}])])
        if self.sessions and request["op"] not in ("SESSION", "RENEW") and draw([True, False]):
            session = draw(list(self.sessions)[-4:])
            self.sessions[session] += draw([0, 1, 1, 1])
            request = {**request, "session": session, "seq": self.sessions[session]}
        return request

    def answered(self, request, reply):
        self.revision = reply.get("revision", self.revision)
        if reply["ok"] and request["op"] == "LEASE" and "lease" in reply:
            self.leases = [*self.leases[-4:], reply["lease"]]
        if reply["ok"] and request["op"] == "SESSION":
            self.sessions[reply["session"]] = 1


def replay(log, program=PROGRAM):
    """Applies the log in a node that has no quorum and therefore adds nothing. Returns the resulting state."""
    cluster = Cluster(2, OPTIONS)
    try:
        node = cluster.node(1)
        shutil.copytree(log, node.data)
        node.program = program
        cluster.start(1)
        with cluster.client(1) as client:
            items = client.done("SCAN", prefix="", consistency="local", timeout_ms=19_000)["items"]
            status = client.done("STATUS")
        return {"applied": status["applied"], "digest": status["digest"],
                "items": [[key.decode(), value.decode(), revision] for key, value, revision in items]}
    finally:
        cluster.close(tell=sys.exc_info()[0] is not None)


def write_log(seed, log):
    """Lets the release execute drawn commands, and copies one node's log without its state."""
    cluster, commands = Cluster(2, OPTIONS), Commands(seed)
    for node in cluster.nodes.values():
        node.program = OLD
    with cluster, cluster.client(1) as client:
        cluster.wait_for_version()
        for _ in range(2_000):
            request = commands.next()
            commands.answered(request, client.ask(**request))
            time.sleep(0.002)  # Keys and leases expire between the commands.

        def at_rest():
            """A node replays its log only if it knew at its stop that every entry was committed."""
            cluster.node(2).resume()
            client.ask("ELECT", node=2)
            cluster.wait_until_equal()
            cluster.node(2).pause()
            status = client.done("STATUS")
            return status["role"] != "leader" and status["last"] == status["applied"]
        eventually(at_rest, "node 1 follows, and has applied its whole log")
        cluster.node(1).terminate()
        cluster.node(1).process.wait()
        shutil.copytree(cluster.node(1).data, log, ignore=shutil.ignore_patterns("state*", "lock", "unfinished-*"))


def anonymous(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


class ReleasedLogs(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_stored_log_replays_to_the_digest_of_its_release(self):
        shutil.unpack_archive(ARCHIVE, self.home)
        self.assertEqual(replay(self.home / "log"), json.loads((self.home / "state.json").read_text()))

    if OLD:
        def test_new_logs_of_the_release_replay_to_its_digest(self):
            for seed in range(2, 12):
                log = self.home / str(seed)
                write_log(seed, log)
                self.assertEqual(replay(log), replay(log, OLD), f"seed {seed}")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name, tarfile.open(sys.argv[1], "w:xz") as archive:
        home = pathlib.Path(name)
        write_log(1, home / "log")
        (home / "state.json").write_text(json.dumps(replay(home / "log", OLD)))
        for part in "log", "state.json":
            archive.add(home / part, part, filter=anonymous)
