# SPDX-License-Identifier: MPL-2.0
"""The requests that freeze.py sends to a release.

Most scenes get another outcome or digest if a later cluster version's rules execute them. Such a scene runs at every
version that accepts its requests, so the fixtures hold the results on both sides of each change.
"""

import contextlib
import json
import time

from etcd_api.etcd_port import encoded
from upgrades.frozen_cluster import LEADER, EtcdUser, outcome
from upgrades.released_log_test import Commands

LONG_MS = 10**7  # No test runs long enough for this time to live to end.
MANY_KEYS = 10_050  # Expiry and the digest of a deletion have limits of 10,000 keys.


class BasicCommands(Commands):
    """Draws only the requests of cluster version 1."""

    def step(self):
        write = {"op": "SET", "key": self.key(), "value": self.value()}
        return self.random.choice([write, write, {**write, "ttl_ms": self.random.choice([1, 30, 400, LONG_MS])},
                                   {"op": "DELETE", "key": self.key()}])

    def transaction(self):
        draw = self.random.choice
        return {"op": "TXN", "if": [{"key": self.key(), **draw([{"revision": 0}, {"value": self.value()}])}],
                "then": [self.step(), draw([{"op": "GET", "key": self.key()}, {"op": "SCAN", "prefix": "a/"}])],
                "else": [self.step()]}

    def next(self):
        return self.random.choice([self.step(), self.step(), self.transaction(), {"op": "NO-OP"},
                                   {"op": "SET", "key": self.key(), "value": "1", "if_revision": 0}])


class Store:
    """Uses the native protocol. freeze.py calls begin(), then round() four times, and rare_scenes() in between."""

    def __init__(self, cluster, version):
        self.cluster, self.version = cluster, version
        self.client = cluster.client(LEADER)
        self.retries = []  # Requests with a session, each with its outcome.
        self._commands = (Commands if version >= 8 else BasicCommands)(version)
        self._session = None

    def done(self, op, **fields):
        return self.client.done(op, seconds=70, timeout_ms=60_000, **fields)

    def remember(self, op, **fields):
        request = {"op": op, **fields, "session": self._session, "seq": len(self.retries) + 1}
        reply = self.client.ask(**request)
        assert reply.get("error") not in ("UNSUPPORTED", "TIMEOUT", "BUSY", "NO_LEADER"), reply
        self.retries.append([request, outcome(reply)])

    def set_all(self, keys, **fields):
        for first in range(0, len(keys), 120):
            self.done("TXN", then=[{"op": "SET", "key": key, "value": "", **fields} for key in keys[first:first + 120]])

    def begin(self):
        self._session = self.done("SESSION")["session"]

    def round(self, name):
        self.draw_commands()
        self.remember("SET", key=f"{name}/once", value="1", if_revision=0)
        self.remember("SET", key=f"{name}/once", value="2", if_revision=0)
        if self.version >= 8:
            self.delete_ranges(name)
            self.delete_within_a_deleted_range(name)
            self.store_refusals(name)

    def rare_scenes(self):
        """These scenes are too large to repeat. Returns True if the digest counts a long deletion later."""
        if self.version < 8:
            self.scan_keys_of_large_values()
            self.expire_many_keys()
            return False
        self.expire_a_large_and_a_small_lease()
        self.set_all([f"many/{number:05}" for number in range(MANY_KEYS)])
        if self.version == 8:  # Later versions refuse to visit a million keys, and spend as long to find that out.
            self.done("TXN", then=[*[{"op": "COUNT", "prefix": "many/"}] * 102,
                                   {"op": "SET", "key": "walked", "value": "far"}])
        self.remember("DELETE", prefix="many/")
        return self.version >= 10

    def tail(self):
        """Returns the requests that the leader appends without a quorum."""
        return [{"op": "SET", "key": "tail/1", "value": "uncommitted"}, {"op": "DELETE", "key": "first/once"},
                {"op": "TXN", "if": [{"key": "tail/1", "value": "uncommitted"}],
                 "then": [{"op": "SET", "key": "tail/2", "value": "t" * 1500}]}]

    def draw_commands(self):
        for _ in range(100):
            request = self._commands.next()
            if request["op"] != "CONFIG":  # It would shorten the history.
                self._commands.answered(request, self.client.ask(**request))
            time.sleep(0.002)  # Keys and leases expire between the commands.

    def delete_ranges(self, name):
        """The digest omits the reply of a plain range deletion from version 10 on, and of any from 12 on."""
        prefix = f"{name}/range/"
        for deletion in {"op": "DELETE", "prefix": prefix}, {"op": "TXN", "then": [{"op": "DELETE", "prefix": prefix}]}:
            self.set_all([prefix + letter for letter in "abc"])
            self.remember(**deletion)

    def delete_within_a_deleted_range(self, name):
        """Version 8 merges the two deletions, so that the whole range counts as changed."""
        self.set_all([f"{name}/merged/{letter}" for letter in "az"])
        self.done("DELETE", prefix=f"{name}/merged/")
        since = self.done("SET", key=f"{name}/merged/c", value="")["revision"]
        self.done("DELETE", key=f"{name}/merged/c")
        self.done("TXN", **{"if": [{"prefix": f"{name}/merged/x", "unchanged_since": since}],
                            "then": [{"op": "SET", "key": f"{name}/intervals", "value": "split"}],
                            "else": [{"op": "SET", "key": f"{name}/intervals", "value": "merged"}]})

    def store_refusals(self, name):
        """Version 8 stores a refusal as text. Version 11 reports a missing key before a missing lease."""
        self.remember("INCREMENT", key=f"{name}/intervals")
        self.remember("SET", key=f"{name}/absent", value="", lease=1)
        if self.version >= 11:
            self.remember("SET", key=f"{name}/absent", value="", lease=1, existing=True)
        if self.version >= 9:  # Until version 15, this request creates the key.
            self.remember("SET", key=f"{name}/kept", value="", keep_ttl=True)

    def scan_keys_of_large_values(self):
        """From version 2 on, values that a scan omits count towards the 4 MiB of a transaction's reply."""
        self.done("SET", key="large", value="l" * 50_000)
        self.done("TXN", then=[{"op": "SCAN", "prefix": "large", "keys_only": True}] * 100)
        self.done("DELETE", key="large")

    @contextlib.contextmanager
    def expiring_at_once(self):
        """Yields a time to live. Everything that the block creates with it becomes due at one entry."""
        began, seconds = time.monotonic(), 15
        yield seconds * 1000
        self.cluster.node(LEADER).pause()
        assert time.monotonic() - began < seconds, "the machine is too busy: the first keys have already expired"
        time.sleep(seconds + 3)  # A lease lasts longer than its time to live.
        self.cluster.node(LEADER).resume()
        self.done("NO-OP")

    def expire_many_keys(self):
        """Version 1 expires all due keys before one entry, and later versions at most 10,000."""
        with self.expiring_at_once() as ttl_ms:
            self.set_all([f"many/{number:05}" for number in range(MANY_KEYS)], ttl_ms=ttl_ms)

    def expire_a_large_and_a_small_lease(self):
        """In version 8, the small lease waits until the large lease has lost all its keys."""
        with self.expiring_at_once() as ttl_ms:
            for name, count in ("large", 2_050), ("small", 2):
                lease = self.done("LEASE", ttl_ms=ttl_ms)["lease"]
                self.set_all([f"{name}/{number:04}" for number in range(count)], lease=lease)


class Secured(Store):
    def begin(self):
        super().begin()
        self.cluster.cli("keys", "add", "shop", "--write", "shop/", "--out", self.cluster.key_file("shop"))

    def round(self, name):
        """In version 8, a user may revoke its lease although it may not write one of the lease's keys."""
        self.remember("SET", key=f"{name}/once", value="1")
        with self.cluster.client(LEADER, "shop") as shop:
            lease = shop.done("LEASE", ttl_ms=LONG_MS)["lease"]
            self.done("SET", key=f"{name}/foreign", value="", lease=lease)
            shop.ask("REVOKE", lease=lease)
            shop.done("SET", key=f"shop/{name}", value="permitted")
            shop.ask("SET", key=f"{name}/denied", value="")

    def rare_scenes(self):
        return False


class Machine(Store):
    """Uses the commands of tests/testing/counter_machine.hpp, whose timer and events came with version 13."""

    def round(self, name):
        self.remember("SET", key=f"{name}/once", value="1")
        actions = ["wall", "publish 3", "alarm 50"] if self.version >= 13 else []
        for command in "add 7", "grow 200", "time", "version", "unknown", *actions, "add 1200":
            self.remember("APPLY", value=command)

    def rare_scenes(self):
        return False

    def tail(self):
        return [*super().tail(), {"op": "APPLY", "value": "add 1000000"}]


class Etcd(Store):
    """Uses etcd's API with passwords. The user "clerk" may write the keys below "inbox/", and read nothing."""

    def user(self, name=None):
        return EtcdUser(self.cluster.node(LEADER).etcd, name)

    def begin(self):
        super().begin()
        with self.user() as guest:
            guest.auth("role/add", name="clerk")
            inbox = encoded({"key": "inbox/", "range_end": "inbox0"})
            guest.auth("role/grant", name="clerk", perm={"permType": "WRITE", **inbox})
            for name in "root", "clerk":
                guest.auth("user/add", name=name, password=name)
                guest.auth("user/grant", user=name, role=name)
            guest.auth("enable")

    def round(self, name):
        self.remember("SET", key=f"{name}/once", value="1")
        # The first login after a start adds a signer. Before version 14, it replaces the member's earlier signer.
        with self.user("root") as root, self.user("clerk") as clerk:
            first = root.put(f"{name}/key", "1")
            root.put(f"{name}/key", "2" * 1500)
            root.put(f"{name}/deleted")
            root.done("kv/deleterange", key=f"{name}/d", range_end=f"{name}/e")
            root.done("kv/txn", compare=[{"key": f"{name}/key", "target": "VERSION", "version": 2}],
                      success=[{"request_put": {"key": f"{name}/compared", "value": "equal"}}])
            lease = root.done("lease/grant", TTL=LONG_MS // 1000)["ID"]
            root.put(f"{name}/leased", lease=lease)
            if name == "first":
                root.done("kv/compaction", revision=first)
            time.sleep(2)  # A gateway answers a renewal of a new lease without the log.
            clerk.raw("/v3/lease/keepalive", json.dumps({"ID": lease}))  # Only version 12 permits this renewal.
            clerk.ask("kv/txn", compare=[{"key": f"inbox/{name}", "target": "MOD", "mod_revision": 0}],
                      success=[{"request_put": {"key": f"inbox/{name}", "value": "guarded"}}])
            # Version 13 records the alarm as a mark in the quota on all keys.
            for action in ("ACTIVATE", "DEACTIVATE") if self.version >= 13 else ():
                member = root.done("maintenance/status")["header"]["member_id"]
                root.done("maintenance/alarm", action=action, alarm="NOSPACE", memberID=member)

    def rare_scenes(self):
        return False


WORKLOADS = {"store": Store, "secured": Secured, "machine": Machine, "etcd": Etcd}
