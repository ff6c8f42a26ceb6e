# SPDX-License-Identifier: MPL-2.0
"""Real nodes under a seeded storm of all kinds of requests keep applying, and end with the same state.

Tiny flushes and segments, and few open files, make work stop and restart as often as possible. RAFTBUS_STORM_SEEDS
names the seeds, as in 7 or 1..50. A seed determines the requests, but not their timing.
"""

import contextlib
import os
import random
import unittest

from etcd_api.etcd_port import EtcdCluster

FIRST_SEED, _, LAST_SEED = os.environ.get("RAFTBUS_STORM_SEEDS", "1").partition("..")
ROUNDS = 24
IN_FLIGHT = 100  # The number of requests that each node gets in a round.
TIMEOUT_MS = 30_000
OPTIONS = ["--flush-bytes", "32KiB", "--segment-bytes", "64KiB", "--log-keep-bytes", "256KiB", "--memory", "256MiB"]
# A random request may fail in these ways, which have nothing to do with progress.
ORDINARY_ERRORS = {"CONDITION_FAILED", "LEASE_EXPIRED", "COMPACTED", "TOO_LARGE", "NOT_A_NUMBER"}
AREAS, FOLDERS, KEYS = 3, 3, 12


class Requests:
    """Draws requests for the keys AREA/FOLDER/NUMBER.

    Ranges nest and overlap, so that gaps end inside and outside them.
    """

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.revision = 1  # A recent revision, for reads of the past.
        self.leases = [1]

    def folder(self):
        return f"{self.random.randrange(AREAS)}/{self.random.randrange(FOLDERS)}/"

    def key(self):
        return f"{self.folder()}{self.random.randrange(KEYS):02}"

    def value(self):
        return self.random.randbytes(self.random.choice([0, 10, 10, 200, 2000]))

    def keys(self, folder=None):
        """Returns the fields for the folder, its area, or a range near them."""
        folder = folder or self.folder()
        start, end = sorted([f"{folder}{self.random.randrange(KEYS):02}", self.key() + "+"])
        return self.random.choice([{"prefix": folder}, {"prefix": folder[:2]}, {"start": start, "end": end}])

    def scan(self, folder=None):
        if self.random.random() < 0.2:
            return {"op": "COUNT", **self.keys(folder)}
        return {"op": "SCAN", **self.keys(folder), "reverse": self.random.random() < 0.5,
                "limit": self.random.choice([1, 5, 100])}

    def write(self):
        lifetime = self.random.choice([{}, {}, {"ttl_ms": 300}, {"lease": self.random.choice(self.leases[-3:])}])
        return self.random.choice([
            {"op": "SET", "key": self.key(), "value": self.value(), **lifetime},
            {"op": "SET", "key": self.key(), "value": self.value(), "prev": True},
            {"op": "APPEND", "key": self.key(), "value": "+"},
            {"op": "INCREMENT", "key": "0/counter"},
            {"op": "DELETE", "key": self.key()}])

    def read(self):
        past = self.random.choice([{}, {"at": max(self.revision - self.random.randrange(500), 1)}])
        return {**self.random.choice([self.scan(), self.scan(), {"op": "GET", "key": self.key()},
                                      {"op": "HISTORY", "key": self.key()}]), **past}

    def fill(self):
        folder = self.folder()
        steps = [{"op": "SET", "key": f"{folder}{number:02}", "value": "x"} for number in range(KEYS)]
        return {"op": "TXN", "then": steps}

    def drain(self):
        """Deletes most keys of a folder, and scans over them."""
        folder, kept = self.folder(), self.random.choice([0, KEYS - 1, self.random.randrange(KEYS)])
        deletions = [{"op": "DELETE", "key": f"{folder}{number:02}"} for number in range(KEYS) if number != kept]
        return {"op": "TXN", "then": deletions + [self.scan(folder) for _ in range(4)]}

    def transaction(self):
        start, end = sorted([self.key(), self.key() + "+"])
        condition = self.random.choice([{"key": self.key(), "present": True}, {"prefix": self.folder(), "count": KEYS},
                                        {"start": start, "end": end, "compare": "version", "is": ">", "to": 0}])
        return {"op": "TXN", "if": [condition], "then": [self.write(), self.scan()],
                "else": [self.scan(), {"op": "GET", "key": self.key()}, self.write()]}

    def rare(self):
        return self.random.choice([{"op": "LEASE", "ttl_ms": 1000},
                                   {"op": "REVOKE", "lease": self.random.choice(self.leases)},
                                   {"op": "DELETE", **self.keys()}, {"op": "SNAPSHOT"}])

    def draw(self):
        kinds = [self.write, self.read, self.fill, self.drain, self.transaction, self.rare]
        return self.random.choices(kinds, [6, 6, 2, 2, 2, 1])[0]()


class Storm(unittest.TestCase):
    def play_round(self, cluster, requests, victim):
        """The victim, if there is one, is killed and restarted while its requests are in flight."""
        with contextlib.ExitStack() as stack:
            clients = {number: stack.enter_context(cluster.client(number)) for number in cluster.numbers()}
            sent = {}
            for _ in range(IN_FLIGHT):
                for number, client in clients.items():
                    request = requests.draw()
                    sent[number, client.send(**request, timeout_ms=TIMEOUT_MS)] = request
            if victim:
                del clients[victim]
                cluster.node(victim).kill()
                cluster.start(victim)
            for number, client in clients.items():
                for _ in range(IN_FLIGHT):
                    reply = client.receive(2 * TIMEOUT_MS / 1000)
                    self.take_reply(cluster, requests, sent[number, reply["id"]], reply)

    def take_reply(self, cluster, requests, request, reply):
        if reply["ok"]:
            requests.revision = max(requests.revision, reply.get("revision", 0))
            if request["op"] == "LEASE":
                requests.leases.append(reply["lease"])
        elif reply["error"] not in ORDINARY_ERRORS and "snapshot" not in reply["message"]:
            self.fail(f"{request} has failed with {reply}: {cluster.describe()}")

    def play(self, seed):
        requests, cluster = Requests(seed), EtcdCluster(options=OPTIONS)
        for node in cluster.nodes.values():
            node.prefix = ["prlimit", "--nofile=512"]
        with cluster:
            for _ in range(ROUNDS):
                restarts = requests.random.random() < 0.15
                self.play_round(cluster, requests, requests.random.choice(cluster.numbers()) if restarts else None)
                cluster.wait_until_ready()
            cluster.wait_until_equal()
            for node in cluster.nodes.values():
                self.assertNotIn("is stalled", node.log.read_text())

    def test_every_node_applies_everything(self):
        for seed in range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1):
            with self.subTest(seed=seed):
                self.play(seed)
