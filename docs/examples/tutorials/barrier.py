# SPDX-License-Identifier: MPL-2.0
"""Waits until a group has two members (docs/start/import.md)."""

from raftbus import SyncClient

with SyncClient() as client, client.lease(ttl=60) as lease:
    client.set("group/ann", "", lease=lease.id)
    group = client.count("group/")
    client.set("group/bob", "", lease=lease.id)  # normally another process

    present, changes = group.count, client.watch(prefix="group/", after=group.at)
    while present < 2:
        present += 1 if next(changes).event == "set" else -1  # each member writes once
    print(present, "members")
