# SPDX-License-Identifier: MPL-2.0
"""The permission fuzzer: drawn roles and drawn requests against real nodes, with a model beside them.

The model reasons about single keys, never about ranges: a request is permitted if every key that it
could touch is. Keys have four bytes to choose from, so most ranges end on a boundary of a prefix.

RAFTBUS_REQUESTS says how many are drawn (tests/soak.sh permissions), RAFTBUS_SEED from what.
"""

import bisect
import itertools
import os
import random
import unittest

from harness.secure import SecureCluster

REQUESTS = int(os.environ.get("RAFTBUS_REQUESTS", 15_000))
SEED = int(os.environ.get("RAFTBUS_SEED", 1))
ROUND = 500  # requests between two changes of a role
ROLES = ["watcher", "app", "operator", "admin"]


def words(letters, longest):
    return sorted(bytes(word) for n in range(longest + 1) for word in itertools.product(letters, repeat=n))


PREFIXES = words(b"\x00ab\xff", 2)
BOUNDS = words(b"\x00ab\xff", 3) + words(b"\x01c", 1)
KEYS = words(b"\x00ab\xff", 3)[1:]
# A key in each stretch between two bounds, drawn or not.
WITNESSES = words(b"\x00\x01abc\xff", 4)
# For ops without keys: the least role, whether it has to read all keys, and fields that do no harm.
OTHERS = {
    **dict.fromkeys(["STATUS", "MEMBERS", "HEARTBEAT", "CANCEL", "KEEPALIVE"], (0, False, {})),
    **dict.fromkeys(["NO-OP", "SESSION"], (1, False, {})),
    **dict.fromkeys(["ELECT", "REMOVE", "PROMOTE", "DEMOTE"], (2, False, {"node": 9})),
    **dict.fromkeys(["ADD", "UPDATE"], (2, False, {"node": 9, "peer": "nowhere", "client": "nowhere"})),
    **dict.fromkeys(["LOG", "AUDIT"], (2, True, {"from": 2**52})),
    "BACKUP": (2, True, {"backup": 1}),
    "KEYS": (3, False, {"name": "nobody"}),
    "CHANGE-KEY": (3, False, {"action": "revoke", "name": "nobody"}),
    "INCARNATE": (3, False, {"above": 2**62}),
    "LEASE": (1, False, {"ttl_ms": 1}),
    **dict.fromkeys(["RENEW", "REVOKE", "LEASES"], (1, False, {"lease": 1})),
    "QUOTA": (2, True, {"prefix": "a", "keys_max": 0}),
    "QUOTAS": (2, True, {}),
    "CONFIG": (2, False, {"name": "watches-max"}),
    "COMPACT": (2, False, {"revision": 2**52}),
    "SNAPSHOT": (2, False, {}),
}
# Asked alone. The writes have a condition that fails.
ON_ONE_KEY = {"HISTORY": {}, "INCREMENT": {"if_revision": 2**52}, "APPEND": {"value": b"", "if_revision": 2**52}}


def in_range(key, step):
    return key.startswith(step["prefix"]) if "prefix" in step else step["start"] <= key < step["end"]


class Role:
    """A drawn grant, and requests with whether it permits them."""

    def __init__(self, draw, value):
        self.draw, self.value = draw, value
        self.rank = draw.choices(range(4), (3, 10, 4, 1))[0]
        self.read = draw.sample(PREFIXES, draw.randrange(6) * (self.rank < 3))
        self.write = draw.sample(PREFIXES, draw.randrange(6) * (0 < self.rank < 3))
        self._writable = (b"",) if self.rank == 3 else tuple(self.write)
        self._readable = (*self._writable, *self.read)
        self._hidden = [key for key in WITNESSES if not self.reads(key)]
        self._locked = [key for key in WITNESSES if not key.startswith(self._writable)]
        self._own = [key for key in KEYS if self.reads(key)] or KEYS

    def reads(self, key):
        return key.startswith(self._readable)

    def _first_hidden(self, start):
        at = bisect.bisect_left(self._hidden, start)
        return self._hidden[at:at + 1]

    def _key(self):
        return self.draw.choice(self._own if self.draw.random() < 0.7 else KEYS)

    def _prefix(self):
        prefix = self._key()[:self.draw.randrange(4)]
        return {"prefix": prefix}, not any(key.startswith(prefix) for key in self._first_hidden(prefix))

    def _step(self):
        op, key = self.draw.choice(["GET", "SCAN", "SCAN", "COUNT", "SET", "SET", "DELETE"]), self._key()
        if op == "DELETE" and self.draw.random() < 0.3:
            step = self.draw.choice([{"prefix": key[:self.draw.randrange(1, 4)]},
                                     {"start": key, "end": self.draw.choice(BOUNDS)}])
            return {"op": op, **step}, self.rank > 0 and not any(in_range(key, step) for key in self._locked)
        if op in ("SET", "DELETE"):
            fields = {"value": self.value} if op == "SET" else {}
            return {"op": op, "key": key, **fields}, key.startswith(self._writable)
        if op == "GET":
            fields, permitted = {"key": key}, self.reads(key)
        elif self.draw.random() < 0.4:
            fields, permitted = self._prefix()
        else:
            start = self.draw.choice([key, self.draw.choice(BOUNDS)])
            edge = (self._first_hidden(start) or [key])[0][:3]
            end = self.draw.choice([edge, edge + b"\0", self.draw.choice(BOUNDS)])
            fields = {"start": start, "end": end}
            permitted = not any(hidden < end for hidden in self._first_hidden(start))
        return {"op": op, "consistency": self.draw.choice(["local", "linearizable"]), **fields}, permitted

    def _txn(self):
        tested = [self._key() for _ in range(self.draw.randrange(3))]
        then, otherwise = ([self._step() for _ in range(self.draw.randrange(3))] for _ in range(2))
        request = {"op": "TXN", "if": [{"key": key, "present": True} for key in tested],
                   "then": [step for step, _ in then], "else": [step for step, _ in otherwise]}
        counted, may_count = self._prefix() if self.draw.random() < 0.2 else (None, True)
        request["if"] += [{**counted, "count": 1}] if counted else []
        if self.draw.random() < 0.2:
            start, end = self._key(), self.draw.choice(BOUNDS)
            request["if"].append({"start": start, "end": end, "compare": "revision", "is": ">", "to": 0})
            may_count = may_count and not any(hidden < end for hidden in self._first_hidden(start))
        if self.draw.random() < 0.1:
            request = {"op": "TXN", "then": [request]}
        return request, (self.rank > 0 and may_count and all(map(self.reads, tested))
                         and all(ok for _, ok in then + otherwise))

    def request(self):
        """(request, whether it is permitted)"""
        kind = self.draw.random()
        if kind < 0.05:
            op, key = self.draw.choice(list(ON_ONE_KEY)), self._key()
            permitted = self.reads(key) if op == "HISTORY" else key.startswith(self._writable)
            return {"op": op, "key": key, **ON_ONE_KEY[op]}, permitted
        if kind < 0.6:
            return self._step()
        if kind < 0.93:
            return self._txn()
        if kind < 0.95:
            key = self._key()
            fields, permitted = self.draw.choice([self._prefix(), ({"key": key}, self.reads(key))])
            return {"op": "WATCH", **fields}, permitted
        op = self.draw.choice(list(OTHERS))
        rank, reads_all, fields = OTHERS[op]
        return {"op": op, **fields}, self.rank >= rank and not (reads_all and self._hidden)


class Permissions(unittest.TestCase):
    def judge(self, role, request, permitted, reply):
        """Returns the steps that were carried out."""
        error = reply.get("error")
        if not error and request["op"] == "TXN" and request["then"][:1] and request["then"][0]["op"] == "TXN":
            return self.judge(role, request["then"][0], permitted, {"ok": True, **reply["results"][0]})
        if permitted and request["op"] not in (*OTHERS, *ON_ONE_KEY):
            right = reply["ok"]
        else:
            right = (error == "UNAUTHORIZED") != permitted
        seen = [item[0] for part in (reply, *reply.get("results", ())) for item in part.get("items", ())]
        if not right or not all(map(role.reads, seen)):
            self.fail(f"seed {SEED}: {ROLES[role.rank]} {role.read} {role.write}: {request}: {reply}")
        if error:
            return []
        return request["then" if reply["succeeded"] else "else"] if request["op"] == "TXN" else [request]

    def play(self, client, role, state, since):
        """One round. `state` follows the writes that were permitted."""
        asked, writes = {}, []
        for request, permitted in (role.request() for _ in range(ROUND)):
            if request["op"] == "WATCH" and role.draw.random() < 0.5:
                request["from"] = since
            asked[client.send(timeout_ms=19_000, **request)] = request, permitted
        while asked:
            reply = client.receive()
            if "event" in reply:
                self.assertTrue(role.reads(reply["key"]), reply)
            elif reply["id"] in asked:
                request, permitted = asked.pop(reply["id"])
                if not (permitted and reply.get("error") == "COMPACTED"):
                    writes.append((reply.get("revision", 0), self.judge(role, request, permitted, reply)))
        for _, steps in sorted(writes, key=lambda write: write[0]):
            for step in steps:
                if step["op"] == "SET":
                    state[step["key"]] = step["value"]
                elif step["op"] == "DELETE":
                    gone = [step["key"]] if "key" in step else [key for key in state if in_range(key, step)]
                    state.update(dict.fromkeys(gone))

    def test_nothing_outside_a_role_is_seen_or_changed_and_nothing_inside_is_refused(self):
        draw, state = random.Random(SEED), {}
        with SecureCluster() as cluster:
            key = cluster.add("fuzzer", "--role", "app")
            ops = cluster.ask(1, "?")["message"].split(" are ")[1].split(", ")
            self.assertEqual(set(ops) - {"APPLY", "QUERY", "LOAD"},  # keys_test.py has a cluster with a machine.
                             {*OTHERS, *ON_ONE_KEY, "GET", "SCAN", "COUNT", "SET", "DELETE", "TXN", "WATCH"})
            for number in range(REQUESTS // ROUND):
                role, at = Role(draw, b"%d" % number), draw.choice(cluster.numbers())
                changed = cluster.done(at, "CHANGE-KEY", action="grant", name="fuzzer",
                                       role=ROLES[role.rank], read=role.read, write=role.write)
                with cluster.client(at, key) as client:
                    self.play(client, role, state, max(changed["revision"] - 20, 1))
                found = {key: value for key, value, _ in cluster.done(at, "SCAN", prefix="")["items"]}
                self.assertEqual(found, {key: value for key, value in state.items() if value}, f"seed {SEED}")
            cluster.wait_until_equal()


if __name__ == "__main__":
    unittest.main()
