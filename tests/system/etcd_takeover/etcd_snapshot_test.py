# SPDX-License-Identifier: MPL-2.0
"""A snapshot of a store that keeps changing restores into the real etcd."""

import base64
import concurrent.futures
import itertools
import json
import random
import threading
import unittest
from typing import Any

from etcd_api.etcd_differential_test import etcd_program
from etcd_api.etcd_port import JsonClient
from etcd_takeover.etcd_switch import RAFTBUS, Members
from harness.cluster import eventually

ALL = {"key": "\0", "range_end": "\xff"}
SIZES = [0, 1, 100, 1023, 1024, 3000, 8000]
LONG_LEASES = {7: 600, 2**62 + 5: 3_600, 2**63 - 1: 7_200}  # These are the TTLs in seconds, by the id.


def keep_changing(client: JsonClient, stop: threading.Event) -> None:
    """Sets and deletes keys, and binds some of them to leases that end."""
    dice = random.Random(1)
    for number in itertools.count():
        if stop.is_set():
            return
        key, value = f"k/{dice.randrange(500):03}/0", str(number).ljust(dice.choice(SIZES), ".")
        if number % 10 == 0:
            client.done("kv/deleterange", key=key)
        elif number % 10 == 1:
            lease = client.done("lease/grant", TTL=1)["ID"]
            client.ask("kv/put", key=key, value=value, lease=lease)
        else:
            client.put(key, value, lease=dice.choice([0, *LONG_LEASES]))


class Snapshots(unittest.TestCase):
    def setUp(self) -> None:
        self.members = self.enterContext(Members(1))
        self.members.server_flags += ["--heartbeat-interval", "50", "--election-timeout", "500"]

    def client(self) -> JsonClient:
        return self.enterContext(JsonClient(self.members.all[0].client.removeprefix("http://")))

    def fill(self, client: JsonClient) -> None:
        """The keys fill several groups of the walk, and their values exceed the buffers of a connection."""
        for lease, seconds in LONG_LEASES.items():
            client.done("lease/grant", ID=lease, TTL=seconds)
        sizes, leases = itertools.cycle(SIZES), itertools.cycle([0, 0, *LONG_LEASES])
        for group in reversed(range(50)):
            client.done("kv/txn", success=[
                {"request_put": {"key": f"k/{number:03}/{group}", "value": "v" * next(sizes), "lease": next(leases)}}
                for number in range(100)])

    def begin_snapshot(self) -> tuple[int, Any]:
        """Returns the revision, and an iterator of the parts."""
        parts = self.client().stream("maintenance/snapshot", {})
        first = next(parts)
        return first["header"]["revision"], itertools.chain([first], parts)

    def test_snapshots_under_writes_expiries_and_compactions_have_the_keys_of_their_revision(self) -> None:
        etcd = etcd_program()
        self.members.start(RAFTBUS)
        client, stop = self.client(), threading.Event()
        self.fill(client)
        snapshots = []
        with concurrent.futures.ThreadPoolExecutor() as pool:
            changes = pool.submit(keep_changing, self.client(), stop)
            try:
                for _ in range(2):
                    revision, parts = self.begin_snapshot()
                    snapshots.append((revision, parts, client.done("kv/range", **ALL, revision=revision)["kvs"]))
                    client.put("expiring", lease=client.done("lease/grant", TTL=1)["ID"])
                    eventually(lambda: "kvs" not in client.done("kv/range", key="expiring"), "a lease expires")
                    client.done("kv/compaction", revision=client.put("later"))
            finally:
                stop.set()
            changes.result()
        client.done("lease/revoke", ID=7)
        client.done("kv/compaction", revision=client.done("kv/deleterange", **ALL)["header"]["revision"])
        for revision, parts, _ in reversed(snapshots):  # The first reader has stalled all this time.
            content = b"".join(base64.b64decode(part["blob"]) for part in parts)
            (self.members.directory / f"{revision}.db").write_bytes(content)

        for revision, _, keys in snapshots:
            self.members.stop()
            self.members.restore(self.members.directory / f"{revision}.db")
            self.members.start([etcd])
            restored = self.client()
            # The file is compacted at the next revision, and the short leases expire after that one.
            self.assertTrue(restored.done("kv/range", **ALL, revision=revision + 1)["kvs"] == keys)
            for lease, seconds in LONG_LEASES.items():
                granted = json.loads(self.members.ctl("lease", "timetolive", f"{lease:x}", "-w", "json"))
                self.assertEqual(granted["granted-ttl"], seconds)
        lasting = [key for key in keys if key.get("lease", 0) in (0, *LONG_LEASES)]
        eventually(lambda: restored.done("kv/range", **ALL, count_only=True)["count"] == len(lasting),
                   "the keys of the short leases expire in etcd")


if __name__ == "__main__":
    unittest.main()
