# SPDX-License-Identifier: MPL-2.0
"""The rolling upgrade of docs/operations/upgrade.md: nodes change between the previous release and this one
while clients write.

Owns: the writers, and the faults of the mixed cluster. RAFTBUS_OLD_BIN names the old program, which
`tests/soak.sh upgrade` builds from old_releases.txt;
without it this one pretends to know only the previous cluster version.
RAFTBUS_MIXED_SECONDS: how long the mixed cluster lasts (default: each fault once).
"""

import itertools
import json
import os
import random
import re
import subprocess
import threading
import time
import unittest

from etcd_api.etcd_members import WithMembers, cluster_of
from harness.client import NoAnswer
from harness.cluster import NEWEST, OLDEST, PATIENCE, PROGRAM, Cluster, eventually
from harness.timing import FREQUENT_ELECTIONS

OLD = os.environ.get("RAFTBUS_OLD_BIN")
MIXED_SECONDS = float(os.environ.get("RAFTBUS_MIXED_SECONDS", "0"))
SHORT_LOGS = ["--segment-bytes", "1MiB", "--log-keep-bytes", "1MiB", "--log-keep-entries", "100"]
SIZES = [1, 10, 100, 5_000] * 4  # of a writer's values; the large ones stay in the log
AT_REST = [(b"rest/%05d" % i, b"%d" % i) for i in range(1_000)]
PASSING = {"TIMEOUT", "NO_LEADER", "BUSY"}
# (the releases of n1 to n3, whether faults follow, the cluster's version, the last safe point in `status`)
STEPS = [
    (["old", "old", "old"], False, "old", ""),
    (["old", "old", "new"], False, "old", "before the last of n1, n2 is upgraded"),
    (["old", "new", "new"], True, "old", "before n1 is upgraded"),
    (["old", "old", "old"], False, "old", ""),
    (["new", "new", "old"], False, "old", "before n3 is upgraded"),
    (["new", "new", "new"], False, "new", ""),
]


class Writer(threading.Thread):
    """Writes the number of each round into all its keys, in one session, at any node that answers.
    Each write demands the value of the round before: one that is lost or doubled fails."""

    def __init__(self, cluster, number):
        super().__init__(daemon=True)
        self.cluster, self.number = cluster, number
        self.session = cluster.ask(number, "SESSION")["session"]
        self.rounds = 0
        self.wrong = []
        self.stopped = threading.Event()

    def items(self, turn):
        return [(b"load/%d/%02d" % (self.number, i), (b"%d" % turn).ljust(size))
                for i, size in enumerate(SIZES)]

    def requests(self):
        before, first = dict(self.items(self.rounds)), self.rounds * len(SIZES) + 1
        return [("SET", {"key": key, "value": value, "if_value": before[key] if self.rounds else None,
                         "session": self.session, "seq": seq, "timeout_ms": 500})
                for seq, (key, value) in enumerate(self.items(self.rounds + 1), first)]

    def run(self):
        for node in itertools.islice(itertools.cycle(self.cluster.numbers()), self.number - 1, None):
            with self.cluster.client(node) as client:
                while not self.wrong and self.write_a_round(client):
                    if self.stopped.is_set():
                        return
            if self.wrong:
                return

    def write_a_round(self, client):
        try:
            failed = [reply for reply in client.ask_all(self.requests(), seconds=1) if not reply["ok"]]
        except NoAnswer:
            return False
        self.wrong += [reply for reply in failed if reply["error"] not in PASSING]
        self.rounds += not failed
        return not failed


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(options=[*SHORT_LOGS, *FREQUENT_ELECTIONS])
        self.releases = dict.fromkeys(self.cluster.nodes)
        for number in self.releases:
            self.install(number, "old")
        self.enterContext(self.cluster).wait_until_ready()
        self.cluster.wait_for_version()
        self.version = {"old": self.cluster.status(1, PATIENCE)["speaks"][1], "new": NEWEST}
        # Between releases of one cluster version, the way back stays open.
        self.reversible = self.version["old"] == NEWEST
        with self.cluster.client(1) as client:
            replies = client.ask_all([("SET", {"key": key, "value": value, "ttl_ms": 10**9})
                                      for key, value in AT_REST])
        self.assertTrue(all(reply["ok"] for reply in replies))
        self.writers = [Writer(self.cluster, number) for number in self.cluster.nodes]
        for writer in self.writers:
            writer.start()
            self.addCleanup(setattr, writer, "wrong", ["the test is over"])

    def install(self, number, release):
        node, self.releases[number] = self.cluster.node(number), release
        if OLD:
            node.program = OLD if release == "old" else PROGRAM
        else:
            node.hooks = {"RAFTBUS_FAKE_VERSIONS": str(OLDEST)} if release == "old" else {}

    def restart(self, number, release):
        self.cluster.node(number).terminate()
        self.cluster.node(number).process.wait(PATIENCE)
        self.install(number, release)
        self.cluster.start(number)

    def until_writes_go_on(self):
        """All writers get on, and all running nodes apply that."""
        before = {writer: writer.rounds for writer in self.writers}
        eventually(lambda: all(one.wrong or one.rounds > rounds + 1 for one, rounds in before.items()),
                   lambda: f"writes continue: {self.cluster.describe()}")
        self.assertEqual([reply for writer in self.writers for reply in writer.wrong], [])
        commit = self.cluster.status(self.cluster.wait_for_leader(), PATIENCE)["commit"]
        eventually(lambda: all((self.cluster.status(i) or {}).get("applied", 0) >= commit
                               for i, node in self.cluster.nodes.items() if node.process),
                   lambda: f"all have applied {commit}: {self.cluster.describe()}")

    def change(self, releases):
        for number, release in zip(self.releases, releases):
            if release != self.releases[number]:
                self.restart(number, release)
                self.until_writes_go_on()

    def status_says(self, speaks, last_safe_point):
        eventually(lambda: {self.cluster.status(i, PATIENCE)["cluster_version"] for i in self.releases}
                   == {self.version[speaks]}, f"the cluster speaks the {speaks} version")
        endpoints = ",".join(node.client for node in self.cluster.nodes.values())
        done = subprocess.run([PROGRAM, "status", "-e", endpoints], capture_output=True, text=True,
                              check=False)
        named = re.search("the last safe point is (.*)", done.stderr)
        self.assertEqual(named[1] if named else "", last_safe_point, done.stdout + done.stderr)

    def all_is_there(self):
        for writer in self.writers:
            writer.stopped.set()
            writer.join(PATIENCE)
            self.assertEqual((writer.is_alive(), writer.wrong), (False, []))
        self.cluster.wait_until_equal()
        written = [item for writer in self.writers for item in writer.items(writer.rounds)]
        for number in self.releases:
            with self.cluster.client(number) as client:
                for prefix, items in (b"load/", written), (b"rest/", AT_REST):
                    self.assertEqual([tuple(item[:2]) for item in client.scan_all(prefix)], items)
            eventually(lambda: self.cluster.status(number, PATIENCE)["keys"] == len(written) + len(AT_REST),
                       f"node {number} counts its keys exactly")
        print(f"{sum(one.rounds for one in self.writers) * len(SIZES)} writes", end=" ", flush=True)

    # ---- faults of a mixed cluster

    def lead(self, number):
        eventually(lambda: self.cluster.ask(number, "ELECT").get("leader") == number, "it leads")

    def kill_as_leader(self, number):
        self.lead(number)
        self.cluster.node(number).kill()
        self.cluster.start(number)

    def pause_as_leader(self, number):
        self.lead(number)
        self.cluster.node(number).pause()
        self.cluster.wait_for_leader()
        self.cluster.node(number).resume()

    def get_a_snapshot(self, number):
        """From a node of the other release."""
        others = self.cluster.others(number)
        self.lead(next(i for i in others if self.releases[i] != self.releases[number]))
        self.cluster.node(number).kill()
        last = self.cluster.status(self.cluster.wait_for_leader(), PATIENCE)["last"]
        for other in others:
            eventually(lambda: self.cluster.ask(other, "SNAPSHOT")
                       and self.cluster.status(other, PATIENCE)["first"] > last + 1, "logs are compacted")
        self.cluster.start(number)

    def stay_mixed(self):
        faults = list(itertools.product(
            (self.kill_as_leader, self.pause_as_leader, self.get_a_snapshot), ("old", "new")))
        end, draw = time.monotonic() + MIXED_SECONDS, random.Random(0)
        while True:
            for fault, release in faults:
                fault(draw.choice([i for i, its in self.releases.items() if its == release]))
                self.until_writes_go_on()
            if time.monotonic() > end:
                return
            self.change(["old", draw.choice(["old", "new"]), "new"])

    # ---- the tests

    def test_upgrade_downgrade_and_upgrade_again(self):
        for releases, with_faults, speaks, last_safe_point in STEPS:
            self.change(releases)
            if with_faults:
                self.stay_mixed()
                self.change(releases)
            self.status_says(speaks, "" if self.reversible else last_safe_point)
        self.assertEqual(speaks, "new")
        self.restart(3, "old")
        if not self.reversible:
            self.assertEqual(self.cluster.node(3).process.wait(PATIENCE), 2, "there is no way back now")
            self.install(3, "new")
            self.cluster.start(3)
        self.until_writes_go_on()
        self.all_is_there()


class PeerTls(WithMembers):
    def test_members_with_peer_tls_are_upgraded_one_by_one(self):
        """The old release has libzmq behind its relay, and this one speaks ZMTP itself."""
        members = [self.tls_peer() for _ in range(3)]
        for member in members:
            member.program = OLD or PROGRAM
        self.start(*members)
        for upgraded in members:
            upgraded.stop()
            upgraded.program = PROGRAM
            upgraded.start(cluster_of(*members))
            upgraded.wait()
            for leader in members[0], members[-1]:
                eventually(lambda: self.lead(leader, members), f"{leader.name} leads")
                value = os.urandom(100_000).hex()
                members[1].ctl("put", "k", typed=value)
                self.assertTrue(all(member.value("k") == value for member in members))

    def lead(self, leader, members):
        endpoints = ",".join(member.url for member in members)
        subprocess.run(["etcdctl", "--endpoints", endpoints, "move-leader", leader.id_of(leader)],
                       capture_output=True, timeout=PATIENCE, check=False)
        status = json.loads(leader.ctl("endpoint", "status", "-w", "json"))[0]["Status"]
        return status.get("leader") == status["header"]["member_id"]


if __name__ == "__main__":
    unittest.main()
