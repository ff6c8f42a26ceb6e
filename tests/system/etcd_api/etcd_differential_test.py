# SPDX-License-Identifier: MPL-2.0
"""Random requests get the same responses from raftbus and from Debian's etcd, apart from the revision numbers."""

import bisect
import contextlib
import itertools
import os
import random
import shutil
import subprocess
import tempfile
import unittest

from harness.cluster import ROOT, eventually, free_ports
from etcd_api.etcd_port import EtcdCluster, JsonClient
from observability.metrics_test import get, run

REQUESTS = int(os.environ.get("RAFTBUS_ETCD_REQUESTS", "1000"))
SEED = int(os.environ.get("RAFTBUS_CHAOS_SEED", "611808487"))  # This seed soon draws an empty Txn.
KEYS = "abcdef"
REVISION_FIELDS = {"revision", "create_revision", "mod_revision"}


def etcd_program():
    """Debian's package is only unpacked: installing it would start a service on this machine."""
    folder = ROOT / "build/etcd-server"
    if found := shutil.which("etcd", path=f"{os.environ['PATH']}:{folder}/usr/bin"):
        return found
    folder.parent.mkdir(exist_ok=True)
    # Other tests run at the same time, and must not see a program that is partly written.
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        code, said = run("sh", "-ec", "apt-get download etcd-server; dpkg -x *.deb unpacked", cwd=scratch)
        if code:
            raise unittest.SkipTest(f"Debian's etcd-server cannot be fetched: {said}")
        with contextlib.suppress(OSError):  # Another test was faster.
            os.rename(f"{scratch}/unpacked", folder)
    return folder / "usr/bin/etcd"


def converted(value, convert, name=""):
    """Converts every revision, and omits the other fields of headers. Inner transactions have no header in etcd."""
    if isinstance(value, list):
        return [converted(one, convert) for one in value]
    if isinstance(value, dict):
        omitted = {"cluster_id", "member_id", "raft_term", "header" if name == "response_txn" else ""}
        return {field: converted(one, convert, field) for field, one in value.items() if field not in omitted}
    return convert(value) if name in REVISION_FIELDS and value else value


class Requests:
    """Draws requests whose revisions count the writes so far."""

    def __init__(self):
        self.random = random.Random(SEED)
        self.writes = 1

    def keys(self):
        first, end = sorted(self.random.sample(KEYS + "g", 2))
        return self.random.choice([{"key": first}, {"key": first, "range_end": end}])

    def revision(self):
        return self.random.randint(max(1, self.writes - 10), self.writes)

    def range(self):
        options = {"limit": self.random.randint(1, 3), "keys_only": True, "sort_order": "DESCEND"}
        return self.keys() | {name: value for name, value in options.items() if self.random.random() < 0.3}

    def compare(self):
        operand = self.random.choice([{"target": "VERSION", "version": self.random.randint(0, 3)},
                                      {"target": "VALUE", "value": self.random.choice("xyz")},
                                      {"target": "CREATE", "create_revision": self.revision()},
                                      {"target": "MOD", "mod_revision": self.revision()}])
        return self.keys() | operand | {"result": self.random.choice(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"])}

    def write(self):
        previous = {"prev_kv": self.random.random() < 0.5}
        if self.random.random() < 0.25:
            return "delete_range", self.keys() | previous
        return "put", {"key": self.random.choice(KEYS), "value": self.random.choice("xyz")} | previous

    def txn(self, may_write, may_nest=True):
        def branch():
            steps = [{"request_range": self.range()} for _ in range(self.random.randint(0, 2))]
            if may_write:
                kind, request = self.write()
                steps.append({f"request_{kind}": request})
            if may_nest and self.random.random() < 0.3:
                steps.append({"request_txn": self.txn(may_write=False, may_nest=False)})
            self.random.shuffle(steps)
            return steps
        compares = [self.compare() for _ in range(self.random.randint(0, 2))]
        return {"compare": compares, "success": branch(), "failure": branch()}

    def draw(self):
        kind, write = self.write()
        return self.random.choice([(kind.replace("_", ""), write), ("range", self.range()),
                                   ("range", self.range() | {"revision": self.revision()}),
                                   ("txn", self.txn(may_write=True)), ("txn", self.txn(may_write=False))])


class Differential(unittest.TestCase):
    def start_etcd(self, directory):
        port = free_ports(2)
        client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
        etcd = self.enterContext(subprocess.Popen(
            [etcd_program(), "--data-dir", directory, "--listen-client-urls", client, "--advertise-client-urls", client,
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
            stderr=subprocess.DEVNULL, env={**os.environ, "ETCD_UNSUPPORTED_ARCH": "arm64"}))
        self.addCleanup(etcd.kill)
        eventually(lambda: get(f"127.0.0.1:{port}", "/health")[0] == 200, "etcd has started")
        return f"127.0.0.1:{port}"

    def setUp(self):
        self.cluster = self.enterContext(EtcdCluster())
        self.etcd_address = self.start_etcd(self.cluster.directory / "etcd")
        self.etcd = self.enterContext(JsonClient(self.etcd_address))
        self.nodes = itertools.cycle([self.enterContext(JsonClient(node.etcd)) for node in self.cluster.nodes.values()])
        # Each list has the revision of each write that has changed a key.
        self.theirs, self.ours = [self.etcd.put("first")], [next(self.nodes).put("first")]
        self.requests = Requests()

    def assert_alike(self, got, expected, what):
        self.assertEqual(converted(got, lambda revision: bisect.bisect_right(self.ours, revision)),
                         converted(expected, lambda revision: bisect.bisect_right(self.theirs, revision)), what)

    def call(self, path, only_header=False, **request):
        """Sends the request to both stores. Either both raise their revision, or neither does."""
        what = f"RAFTBUS_CHAOS_SEED={SEED}, after {self.requests.writes} writes: {path} {request}"
        expected = self.etcd.done(path, **converted(request, lambda write: self.theirs[write - 1]))
        got = next(self.nodes).done(path, **converted(request, lambda write: self.ours[write - 1]))
        expected, got = expected.get("result", expected), got.get("result", got)
        if expected["header"]["revision"] > self.theirs[-1]:
            self.assertGreater(got["header"]["revision"], self.ours[-1], what)
            self.theirs.append(expected["header"]["revision"])
            self.ours.append(got["header"]["revision"])
            self.requests.writes += 1
        self.assertEqual(got["header"]["revision"], self.ours[-1], what)
        if not only_header:
            self.assert_alike(got, expected, what)

    def idle(self, lease):
        """Changes no key until the log has a tick, which the lease causes."""
        self.call("lease/keepalive", ID=lease)
        self.cluster.wait_for_tick()
        self.call("lease/timetolive", only_header=True, ID=lease)
        self.call("lease/leases")
        self.call("maintenance/status", only_header=True)
        self.call("auth/role/add", name=f"role{lease}")

    def resume_watch(self, node, seen):
        """Watches both stores as a client does that has seen this many writes, up to one more write."""
        def begin(address, revisions):
            create = {"key": "a", "range_end": "z", "start_revision": revisions[seen - 1] + 1}
            stream = self.enterContext(JsonClient(address)).stream("watch", {"create_request": create})
            self.assertTrue(next(stream)["created"])
            return stream

        def events_of(stream, last):
            events = []
            while not events or events[-1]["kv"]["mod_revision"] < last:
                response = next(stream)
                self.assertIn("events", response)
                events += response["events"]
            return events

        theirs, ours = begin(self.etcd_address, self.theirs), begin(node.etcd, self.ours)
        self.call("kv/put", key="last", value="v")
        self.assert_alike(events_of(ours, self.ours[-1]), events_of(theirs, self.theirs[-1]), f"a watch after {seen}")

    def test_the_responses_are_those_of_etcd(self):
        for _ in range(REQUESTS):
            method, request = self.requests.draw()
            self.call(f"kv/{method}", **request)

    def test_idle_periods_and_compactions_end_no_watch(self):
        for lease, node in self.cluster.nodes.items():
            self.call("lease/grant", ID=lease, TTL=600)
            self.call("kv/put", key="leased", value="v", lease=lease if lease % 2 else 0)
            self.idle(lease)
            seen = self.requests.writes
            self.call("kv/compaction", revision=seen)
            self.call("kv/range", key="leased", revision=seen)
            self.resume_watch(node, seen)
            for _ in range(10):
                kind, request = self.requests.write()
                self.call(f"kv/{kind.replace('_', '')}", **request)
            self.call("lease/revoke", ID=lease)
            self.resume_watch(node, seen)


if __name__ == "__main__":
    unittest.main()
