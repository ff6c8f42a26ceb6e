# SPDX-License-Identifier: MPL-2.0
"""The client for asyncio.

Owns: a method for each op of docs/protocol.md. Must not know: sockets, retries.
"""

from collections.abc import AsyncGenerator
from typing import Any

from ._calls import Calls
from ._lock import Lock
from ._nodes import Nodes
from ._settings import Endpoints, KeyPath, read_endpoints, read_key
from ._txn import Txn, TxnResult, read_txn
from ._values import (Change, Consistency, Data, Deleted, Fields, Item, Member, read_item,
                      read_members, read_page, to_bytes, to_ms)
from ._watch import watch

Seconds = float | None


class Client:
    """One cluster, for any number of tasks of one event loop. Calls that fail raise Error.

    `endpoints` names one node or more (default: $RAFTBUS_ENDPOINTS, or the local cluster); with
    `discover` the other members are used, too. `key` is the path of a key file (default:
    $RAFTBUS_KEY, or ~/.config/raftbus/key if it exists). `timeout` is for calls that name no other.
    All times are in seconds.
    """

    def __init__(self, endpoints: Endpoints = None, *, key: KeyPath = None, timeout: float = 10,
                 discover: bool = True) -> None:
        given = read_endpoints(endpoints)
        self._nodes = Nodes(given, read_key(key, given[0]), discover)
        self._calls = Calls(self._nodes)
        self._timeout = timeout

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes all connections. Calls and watches that are under way fail with CLOSED."""
        self._nodes.close()

    async def request(self, /, op: str, timeout: Seconds = None, at: str | None = None,
                      **fields: Any) -> Fields:
        """Any op but WATCH, with the protocol's fields. `at`: only the node at this endpoint."""
        if op == "WATCH":
            raise ValueError("WATCH has many replies: call watch()")
        timeout = self._timeout if timeout is None else timeout
        return await self._calls.call({"op": op, **fields}, timeout, at and read_endpoints(at)[0])

    # ---- keys

    async def get(self, key: Data, *, consistency: Consistency | None = None,
                  timeout: Seconds = None) -> Item | None:
        """Reads a key; None if it is absent."""
        return read_item(key, await self.request("GET", timeout, key=key, consistency=consistency))

    async def set(self, key: Data, value: Data, *, if_revision: int | None = None,
                  if_value: Data | None = None, ttl: Seconds = None,
                  timeout: Seconds = None) -> int:
        """Writes a key if the conditions hold, and returns the revision. It expires after `ttl`."""
        reply = await self.request("SET", timeout, key=key, value=value, if_revision=if_revision,
                                   if_value=if_value, ttl_ms=to_ms(ttl))
        return int(reply["revision"])

    async def delete(self, key: Data, *, if_revision: int | None = None,
                     if_value: Data | None = None, timeout: Seconds = None) -> Deleted:
        """Deletes a key if the conditions hold."""
        reply = await self.request("DELETE", timeout, key=key, if_revision=if_revision,
                                   if_value=if_value)
        return Deleted(reply["revision"], reply["found"])

    async def noop(self, *, timeout: Seconds = None) -> int:
        """Commits an entry that changes nothing, and returns its revision."""
        return int((await self.request("NO-OP", timeout))["revision"])

    async def txn(self, txn: Txn, *, timeout: Seconds = None) -> TxnResult:
        """Carries out a transaction."""
        return read_txn(txn, await self.request("TXN", timeout, **txn.fields))

    async def scan(self, prefix: Data | None = None, *, start: Data | None = None,
                   end: Data | None = None, page_size: int | None = None,
                   keys_only: bool | None = None, consistency: Consistency | None = None,
                   timeout: Seconds = None) -> AsyncGenerator[Item, None]:
        """The keys with a prefix, or from `start` to before `end`, in order. Each page is of one
        moment, and has `timeout` to itself."""
        while True:
            page = read_page(await self.request(
                "SCAN", timeout, prefix=prefix, start=start, end=end, limit=page_size,
                keys_only=keys_only, consistency=consistency))
            for item in page.items:
                yield item
            if not page.more:
                return
            if prefix is not None:
                end, prefix = _end_of(to_bytes(prefix)), None
            start = page.items[-1].key + b"\0"

    def watch(self, key: Data | None = None, *, prefix: Data | None = None,
              after: int | None = None, incarnation: int | None = None,
              timeout: Seconds = None) -> AsyncGenerator[Change, None]:
        """Every change of a key or prefix after the revision `after` (of that `incarnation`), or
        from the first iteration on. Once it has begun within `timeout`, it outlasts any outage."""
        fields = {"key": key, "prefix": prefix, "incarnation": incarnation,
                  "from": None if after is None else after + 1}
        return watch(self._nodes, fields, self._timeout if timeout is None else timeout)

    def lock(self, name: str, *, ttl: float = 10, wait: Seconds = None) -> Lock:
        """A lock for `async with`. It outlasts a dead holder by `ttl`. Raises LOCK_HELD if another
        holder keeps it for `wait`, which has no limit by default."""
        return Lock(self, name, ttl, wait)

    # ---- the cluster

    async def status(self, at: str | None = None, *, timeout: Seconds = None) -> Fields:
        """The view of the node at the endpoint `at`, or of any."""
        return await self.request("STATUS", timeout, at)

    async def heartbeat(self, *, timeout: Seconds = None) -> Fields:
        """Has a majority confirm the leader: `leader`, `term`, `round_trip_us`."""
        return await self.request("HEARTBEAT", timeout)

    async def log(self, at: str | None = None, *, first: int = 0, limit: int | None = None,
                  timeout: Seconds = None) -> Fields:
        """A page of a node's log, from the index `first` on."""
        return await self.request("LOG", timeout, at, **{"from": first, "limit": limit})

    async def elect(self, node: int, *, timeout: Seconds = None) -> int:
        """Has a node campaign, and returns the one that was elected."""
        return int((await self.request("ELECT", timeout, node=node))["leader"])

    async def snapshot(self, at: str, *, timeout: Seconds = None) -> int:
        """Has a node flush its state and compact its log, and returns the index that is on disk."""
        return int((await self.request("SNAPSHOT", timeout, at))["index"])

    async def backup(self, at: str, *, timeout: Seconds = None) -> AsyncGenerator[Fields, None]:
        """The pieces of a node's backup, which holds every write that was acknowledged so far."""
        await self.request("SCAN", timeout, at, prefix="", limit=1, keys_only=True)
        yield (piece := await self.request("BACKUP", timeout, at))
        while (offset := piece["offset"] + len(piece["bytes"])) < piece["size"]:
            piece = await self.request("BACKUP", timeout, at, backup=piece["backup"], offset=offset)
            yield piece

    async def incarnate(self, above: int | None = None, *, timeout: Seconds = None) -> Fields:
        """Begins another incarnation, which ends the sessions and watches of all clients."""
        return await self.request("INCARNATE", timeout, above=above)

    async def members(self, *, timeout: Seconds = None) -> list[Member]:
        """The nodes of the cluster."""
        return read_members(await self.request("MEMBERS", timeout))

    async def add_member(self, node: int, *, peer: str, client: str, learner: bool | None = None,
                         timeout: Seconds = None) -> list[Member]:
        """Adds a node. It votes once it has caught up, unless it is to stay a `learner`."""
        return read_members(await self.request("ADD", timeout, node=node, peer=peer, client=client,
                                               learner=learner))

    async def remove_member(self, node: int, *, timeout: Seconds = None) -> list[Member]:
        """Removes a node for good."""
        return read_members(await self.request("REMOVE", timeout, node=node))

    async def promote_member(self, node: int, *, timeout: Seconds = None) -> list[Member]:
        """Makes a learner a voter."""
        return read_members(await self.request("PROMOTE", timeout, node=node))

    async def demote_member(self, node: int, *, learner: bool | None = None,
                            timeout: Seconds = None) -> list[Member]:
        """Makes a voter a learner: until it has caught up, or for good with `learner`."""
        return read_members(await self.request("DEMOTE", timeout, node=node, learner=learner))

    async def update_member(self, node: int, *, peer: str | None = None, client: str | None = None,
                            timeout: Seconds = None) -> list[Member]:
        """Says where a node is reached from now on."""
        reply = await self.request("UPDATE", timeout, node=node, peer=peer, client=client)
        return read_members(reply)


def _end_of(prefix: bytes) -> bytes:
    """The first bytes after all keys with this prefix."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else b"\xff" * 4097
