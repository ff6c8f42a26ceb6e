# SPDX-License-Identifier: MPL-2.0
"""Random requests get the same responses from raftbus and from Debian's etcd, apart from the revision numbers."""

import bisect
import os
import random
import shutil
import subprocess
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
    folder.mkdir(parents=True, exist_ok=True)
    code, said = run("sh", "-ec", "apt-get download etcd-server; dpkg -x *.deb .; rm *.deb", cwd=folder)
    if code:
        raise unittest.SkipTest(f"Debian's etcd-server cannot be fetched: {said}")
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
        return self.enterContext(JsonClient(f"127.0.0.1:{port}"))

    def test_the_responses_are_those_of_etcd(self):
        cluster = self.enterContext(EtcdCluster())
        etcd = self.start_etcd(cluster.directory / "etcd")
        nodes = [self.enterContext(JsonClient(node.etcd)) for node in cluster.nodes.values()]
        # Each list has the revision of each write that has changed a key.
        theirs, ours = [etcd.put("first")], [nodes[0].put("first")]
        requests = Requests()
        for number in range(REQUESTS):
            method, request = requests.draw()
            expected = etcd.done(f"kv/{method}", **converted(request, lambda write: theirs[write - 1]))
            got = nodes[number % 3].done(f"kv/{method}", **converted(request, lambda write: ours[write - 1]))
            if expected["header"]["revision"] > theirs[-1]:
                theirs.append(expected["header"]["revision"])
                ours.append(got["header"]["revision"])
                requests.writes += 1
            self.assertEqual(converted(got, lambda revision: bisect.bisect_right(ours, revision)),
                             converted(expected, lambda revision: bisect.bisect_right(theirs, revision)),
                             f"RAFTBUS_CHAOS_SEED={SEED}, request {number}: {method} {request}")


if __name__ == "__main__":
    unittest.main()
