# SPDX-License-Identifier: MPL-2.0
"""The operations of the protocol, for asyncio.

Owns: a method for each op of docs/reference/protocol.md. Must not know: sockets, retries, locks.
"""

import weakref
from collections.abc import AsyncGenerator, Iterable, Sequence
from typing import Any, Literal, Self

from ._arguments import (OMITTED, Duration, LeaseLike, NodeLike, Omitted, Value, check_conditions, check_deletions,
                         conditions, deleted_range, lease_id, node_id, to_ms, to_seconds, to_value)
from ._calls import DEFAULT_TIMEOUT, Favourite
from ._connection import Connection
from ._key_file import KeyFile
from ._nodes import Nodes
from ._settings import Endpoints, KeyPath, find_key_file, read_endpoint, read_endpoints, read_name
from ._timeline import Timeline
from ._txn import Txn, TxnResult, read_txn
from ._values import (Appended, Consistency, Counted, Data, Deleted, DeletedKeys, Fields, History,
                      Incremented, Item, LeaseInfo, Lifetime,
                      MachineResult, Member, Page, Quota, Taken, Written, read_deleted_keys,
                      read_history, read_item, read_leases, read_lifetime, read_members, read_page,
                      read_quotas, read_taken, read_written, to_bytes, version_fields)
from ._watch import Watch

Seconds = Duration | None

PAGE_SIZE = 1000  # the nodes' default


class Operations:
    """The base of Client, on which locks and leases are built."""

    def __init__(self, endpoints: Endpoints = None, *, key: KeyPath = None, timeout: Seconds = None,
                 discover: bool = True, name: str | None = None) -> None:
        self._seeds, self._name = read_endpoints(endpoints), read_name(name)
        path = find_key_file(key, self._seeds[0])
        self._key_file, self._discover = KeyFile(path) if path else None, discover
        self._timeline = Timeline()  # it outlasts a connection
        self._timeout = None if timeout is None else to_seconds("timeout", timeout)
        self._connection: Connection | None = None
        self._discard_connection: Any = None  # runs by itself when this client is collected
        self._closed = False

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes all connections. Calls and watches that are under way fail with CLOSED."""
        connection = self._connect()
        self._closed = True
        await connection.close()

    async def request(self, /, op: str, timeout: Seconds = None, endpoint: str | None = None,
                      **fields: Any) -> Fields:
        """Any op but WATCH, with the protocol's fields. `endpoint`: ask only the node there."""
        if op == "WATCH":
            raise ValueError("WATCH has many replies: call watch()")
        check_conditions(fields)
        check_deletions(request := {"op": op, **fields})
        return await self._connect().calls.call(request, self._time_for(timeout),
                                                read_endpoint(endpoint) if endpoint else None)

    async def _read(self, op: str, timeout: Seconds, favourite: Favourite | None = None,
                    **fields: Any) -> Fields:
        """As request(), for ops whose field `at` is a revision."""
        return await self._connect().calls.call({"op": op, **fields}, self._time_for(timeout), None,
                                                favourite)

    async def _renew_key(self, key: Data, value: Data, ttl: float) -> int:
        """Extends the life of an unchanged key. The request passes waiting writes, here and in the node."""
        request = {"op": "SET", "key": key, "value": value, "if_value": value, "ttl_ms": to_ms(ttl)}
        return int((await self._connect().calls.call(request, self._timeout, None, renewal=True))["revision"])

    def _time_for(self, timeout: Seconds) -> float | None:
        return self._timeout if timeout is None else to_seconds("timeout", timeout)

    def _connect(self) -> Connection:
        """The connection of the running event loop. After a fork, or in a later asyncio.run(), the
        client starts again with new sockets and a new session."""
        if self._connection and self._connection.is_current():
            return self._connection
        if self._connection and self._connection.is_in_use():
            raise RuntimeError("this Client is in use by another event loop: create a Client for "
                               "each loop, or share a SyncClient")
        if self._connection:
            self._discard_connection()
        self._connection = Connection(Nodes(self._seeds, self._key_file, self._name, self._discover, self._timeline))
        self._discard_connection = weakref.finalize(self, self._connection.discard)
        self._discard_connection.atexit = False
        if self._closed:
            self._connection.nodes.close()
        return self._connection

    # ---- keys

    async def get(self, key: Data, *, at: int | None = None, consistency: Consistency | None = None,
                  with_version: bool = False, timeout: Seconds = None) -> Item | None:
        """Reads a key, as of the revision `at` if that is given; None if it is absent. With
        `with_version`, the result is a VersionedItem."""
        return read_item(key, await self._read("GET", timeout, key=key, at=at,
                                               consistency=consistency,
                                               **version_fields(with_version)))

    async def ttl(self, key: Data, *, consistency: Consistency | None = None,
                  timeout: Seconds = None) -> Lifetime | None:
        """Reads the remaining time and the lease of a key; None if the key is absent."""
        return read_lifetime(await self._read("GET", timeout, key=key, with_ttl=True,
                                              consistency=consistency))

    async def history(self, key: Data, *, limit: int | None = None,
                      timeout: Seconds = None) -> History:
        """The changes of a key that the cluster still knows."""
        return read_history(await self.request("HISTORY", timeout, key=key, limit=limit))

    async def set(self, key: Data, value: Value, *, if_revision: int | Omitted = OMITTED,
                  if_value: Value | Omitted = OMITTED, if_absent: bool = False, ttl: Seconds = None,
                  lease: LeaseLike | None = None, keep_ttl: bool | None = None,
                  timeout: Seconds = None) -> int:
        """Writes a key if the conditions hold, and returns the revision. It expires after `ttl`,
        or with the `lease`. With `keep_ttl`, the key keeps the TTL or lease that it has."""
        reply = await self.request(
            "SET", timeout, key=key, value=to_value(value), ttl_ms=to_ms(ttl), lease=lease_id(lease),
            keep_ttl=keep_ttl, **conditions(if_revision, if_value, if_absent))
        return int(reply["revision"])

    async def swap(self, key: Data, value: Value, *, if_revision: int | Omitted = OMITTED,
                   if_value: Value | Omitted = OMITTED, if_absent: bool = False, ttl: Seconds = None,
                   lease: LeaseLike | None = None, keep_ttl: bool | None = None,
                   timeout: Seconds = None) -> Written:
        """As set(), and tells what the key held."""
        return read_written(key, await self.request(
            "SET", timeout, key=key, value=to_value(value), ttl_ms=to_ms(ttl), lease=lease_id(lease),
            prev=True, keep_ttl=keep_ttl, **conditions(if_revision, if_value, if_absent)))

    async def set_sequential(self, prefix: Data, value: Value, *, ttl: Seconds = None,
                             lease: LeaseLike | None = None, timeout: Seconds = None) -> Written:
        """Writes a new key: `prefix`, and the revision in 16 digits."""
        return read_written(prefix, await self.request(
            "SET", timeout, key=prefix, value=to_value(value), ttl_ms=to_ms(ttl),
            lease=lease_id(lease), sequence=True))

    async def increment(self, key: Data, by: int = 1, *, timeout: Seconds = None) -> Incremented:
        """Adds to a decimal number. An absent key counts as 0."""
        reply = await self.request("INCREMENT", timeout, key=key, by=by)
        return Incremented(reply["revision"], int(reply["value"]))

    async def append(self, key: Data, value: Data, *, timeout: Seconds = None) -> Appended:
        """Adds bytes at the end of a value. An absent key counts as empty."""
        reply = await self.request("APPEND", timeout, key=key, value=value)
        return Appended(reply["revision"], reply["size"])

    async def apply(self, command: Data, *, timeout: Seconds = None) -> MachineResult:
        """Sends a command to the user's state machine, which executes it at most once."""
        reply = await self.request("APPLY", timeout, value=command)
        return MachineResult(reply["value"], reply["rejected"], reply["revision"])

    async def query(self, question: Data, *, consistency: Consistency | None = None,
                    timeout: Seconds = None) -> MachineResult:
        """Asks the user's state machine a question."""
        reply = await self._read("QUERY", timeout, value=question, consistency=consistency)
        return MachineResult(reply["value"], reply["rejected"], reply["at"])

    async def delete(self, key: Data, *, if_revision: int | Omitted = OMITTED,
                     if_value: Value | Omitted = OMITTED, timeout: Seconds = None) -> Deleted:
        """Deletes a key if the conditions hold. The result is false if the key was absent."""
        reply = await self.request("DELETE", timeout, key=key, **conditions(if_revision, if_value))
        return Deleted(reply["revision"], reply["found"])

    async def take(self, key: Data, *, if_revision: int | Omitted = OMITTED,
                   if_value: Value | Omitted = OMITTED, timeout: Seconds = None) -> Taken:
        """As delete(), and tells what the key held."""
        return read_taken(key, await self.request(
            "DELETE", timeout, key=key, prev=True, **conditions(if_revision, if_value)))

    async def noop(self, *, timeout: Seconds = None) -> int:
        """Commits an entry that changes nothing, and returns its revision."""
        return int((await self.request("NO-OP", timeout))["revision"])

    async def compact(self, revision: int, *, timeout: Seconds = None) -> int:
        """Discards the history before `revision`, and returns the revision of this request."""
        return int((await self.request("COMPACT", timeout, revision=revision))["revision"])

    async def txn(self, txn: Txn, *, timeout: Seconds = None) -> TxnResult:
        """Carries out a transaction."""
        return read_txn(txn, await self.request("TXN", timeout, **txn.fields))

    # ---- ranges: the keys with a prefix, or from `start` to before `end`. A read may omit one bound.

    async def delete_range(self, prefix: Data | None = None, *, start: Data | None = None,
                           end: Data | None = None, all: bool = False, timeout: Seconds = None) -> DeletedKeys:
        """Deletes all keys of a range, at one revision. Deleting every key needs `all=True`."""
        return read_deleted_keys(await self.request("DELETE", timeout, **deleted_range(prefix, start, end, all)))

    async def count(self, prefix: Data | None = None, *, start: Data | None = None,
                    end: Data | None = None, at: int | None = None,
                    consistency: Consistency | None = None, timeout: Seconds = None) -> Counted:
        """Counts the keys of a range, as of the revision `at` if that is given."""
        reply = await self._read("COUNT", timeout, prefix=prefix, at=at, consistency=consistency,
                                 **_bounds(start, end))
        return Counted(reply["count"], reply["at"])

    async def sorted_keys(self, prefix: Data | None = None, *, by: str = "revision",
                          start: Data | None = None, end: Data | None = None,
                          limit: int | None = None, reverse: bool | None = None,
                          at: int | None = None, consistency: Consistency | None = None,
                          timeout: Seconds = None) -> Page:
        """Returns up to 1,000 keys of a range, without values, in the order of their "revision",
        "created" or "version"."""
        return read_page(await self._read(
            "SCAN", timeout, prefix=prefix, **_bounds(start, end), sort=by, keys_only=True,
            limit=limit, reverse=reverse, at=at, consistency=consistency,
            with_version=by != "revision"))

    async def pages(self, prefix: Data | None = None, *, start: Data | None = None,
                    end: Data | None = None, limit: int | None = None, page_size: int | None = None,
                    keys_only: bool | None = None, reverse: bool | None = None,
                    at: int | None = None, one_revision: bool = True, with_version: bool = False,
                    consistency: Consistency | None = None,
                    timeout: Seconds = None) -> AsyncGenerator[Page, None]:
        """The keys of a range in order, as one page or more; each has `timeout` to itself.
        `limit` is the maximum number of keys in all pages together.

        All are as of the revision `at`, or of the first page's; COMPACTED is raised if that is
        gone. Without `one_revision` each page is of its own moment, and the reader may be slow."""
        if limit is not None and limit < 1:
            raise ValueError(f"limit must be at least 1, not {limit}: omit it to read all keys")
        favourite = Favourite()  # only that node keeps the revision for the next page
        while True:
            if limit is not None:
                page_size = min(limit, PAGE_SIZE if page_size is None else page_size)
            page = read_page(await self._read(
                "SCAN", timeout, favourite, prefix=prefix, **_bounds(start, end),
                limit=page_size, keys_only=keys_only, reverse=reverse, at=at,
                consistency=consistency, **version_fields(with_version)))
            if prefix is not None:
                start, end, prefix = prefix, _end_of(to_bytes(prefix)), None
            if page.more and reverse:
                end = page.items[-1].key
            elif page.more:
                start = page.items[-1].key + b"\0"
            if one_revision:
                at = page.at or None
            if limit is not None:
                limit -= len(page.items)
            yield page
            if not page.more or limit == 0:
                return

    async def scan(self, prefix: Data | None = None, *, start: Data | None = None,
                   end: Data | None = None, limit: int | None = None, page_size: int | None = None,
                   keys_only: bool | None = None, reverse: bool | None = None,
                   at: int | None = None, one_revision: bool = True, with_version: bool = False,
                   consistency: Consistency | None = None,
                   timeout: Seconds = None) -> AsyncGenerator[Item, None]:
        """The items of pages(), one by one."""
        async for page in self.pages(prefix, start=start, end=end, limit=limit, page_size=page_size,
                                     keys_only=keys_only, reverse=reverse, at=at,
                                     one_revision=one_revision, consistency=consistency,
                                     with_version=with_version, timeout=timeout):
            for item in page.items:
                yield item

    def watch(self, key: Data | None = None, *, prefix: Data | None = None,
              start: Data | None = None, end: Data | None = None, with_version: bool = False,
              after: int | None = None, incarnation: int | None = None, prev: bool | None = None,
              only: Literal["set", "delete"] | None = None,
              timeout: Seconds = None) -> Watch:
        """Every change of a key, prefix or range after the revision `after` (of that
        `incarnation`), or from this call on: the client's later writes wait until the watch has begun.
        Once the watch has begun within `timeout`, it outlasts any outage. A range without `end`
        includes the last key.
        With `prev` changes tell what the key held before; `only` leaves out the other kind."""
        fields = {"key": key, "prefix": prefix, "incarnation": incarnation, "prev": prev,
                  "only": only, "from": None if after is None else after + 1,
                  **_bounds(start, end), **version_fields(with_version)}
        seconds = self._time_for(timeout)
        return Watch(self._connect, fields, DEFAULT_TIMEOUT if seconds is None else seconds)

    # ---- leases

    async def grant_lease(self, ttl: Duration, *, id: int | None = None,
                          timeout: Seconds = None) -> int:
        """Returns the id of a new lease, which expires unless it is renewed within `ttl`. The
        call fails with CONDITION_FAILED if a chosen `id` is in use."""
        chosen: Fields = {} if id is None else {"lease_id": id}
        return int((await self.request("LEASE", timeout, ttl_ms=to_ms(ttl), **chosen))["lease"])

    async def lease_keys(self, lease: LeaseLike, prefix: Data = b"", *,
                         timeout: Seconds = None) -> list[bytes]:
        """Returns the keys of a lease that have the prefix. A lease that has ended has none."""
        keys: list[bytes] = []
        end = _end_of(to_bytes(prefix))
        while True:
            reply = await self.request("LEASES", timeout, lease=lease_id(lease),
                                       start=keys[-1] + b"\0" if keys else prefix, end=end,
                                       no_end=end is None)
            keys += reply.get("keys", [])
            if not reply["more"]:
                return keys

    async def renew_lease(self, lease: LeaseLike, *, timeout: Seconds = None) -> float:
        """Gives a lease its whole time again, and returns that. LEASE_EXPIRED: it is gone."""
        reply = await self.request("RENEW", timeout, lease=lease_id(lease))
        return float(reply["ttl_ms"] / 1000)

    async def renew_leases(self, leases: Iterable[LeaseLike], *,
                           timeout: Seconds = None) -> list[int]:
        """Renews many leases with one request, and returns those that are gone."""
        reply = await self.request("RENEW", timeout, leases=list(map(lease_id, leases)))
        return [one["lease"] for one in reply["leases"] if not one["ttl_ms"]]

    async def revoke_lease(self, lease: LeaseLike, *, timeout: Seconds = None) -> DeletedKeys:
        """Ends a lease, and deletes its keys at one revision."""
        return read_deleted_keys(await self.request("REVOKE", timeout, lease=lease_id(lease)))

    async def leases(self, *, timeout: Seconds = None) -> list[LeaseInfo]:
        """All leases that are alive."""
        found = read_leases(reply := await self.request("LEASES", timeout))
        while reply.get("more"):
            reply = await self.request("LEASES", timeout, after=found[-1].lease)
            found += read_leases(reply)
        return found

    # ---- quotas, settings and credentials

    async def set_quota(self, prefix: Data, *, keys_max: int = 0, bytes_max: int = 0,
                        timeout: Seconds = None) -> int:
        """Limits the keys with a prefix, and returns the revision. A limit of 0 means no limit, and
        two of them remove the quota."""
        reply = await self.request("QUOTA", timeout, prefix=prefix, keys_max=keys_max,
                                   bytes_max=bytes_max)
        return int(reply["revision"])

    async def quotas(self, *, timeout: Seconds = None) -> list[Quota]:
        """All quotas, with their current usage."""
        return read_quotas(await self.request("QUOTAS", timeout))

    async def set_config(self, name: str, value: int, *, timeout: Seconds = None) -> int:
        """Changes a setting on all nodes, and returns the revision. `value` is a count, bytes or
        milliseconds. status() lists the settings."""
        if value is None:
            raise TypeError("a setting needs a value: unset_config() removes it")
        return int((await self.request("CONFIG", timeout, name=name, value=value))["revision"])

    async def unset_config(self, name: str, *, timeout: Seconds = None) -> int:
        """Reverts each node to its local value of a setting, and returns the revision."""
        return int((await self.request("CONFIG", timeout, name=name))["revision"])

    async def keys(self, *, timeout: Seconds = None) -> Fields:
        """The credentials of a secured cluster: `names` and `nodes`. scan() lists stored keys."""
        return await self.request("KEYS", timeout)

    async def change_key(self,
                         action: Literal["add", "grant", "rotate", "revoke", "suspend", "resume"],
                         name: str | None = None, *, public_key: str | None = None,
                         role: Literal["watcher", "app", "operator", "admin"] | None = None,
                         read: Data | Sequence[Data] | None = None,
                         write: Data | Sequence[Data] | None = None, rate: int | None = None,
                         bytes_per_second: int | None = None, expires: Seconds = None,
                         grace: Seconds = None, timeout: Seconds = None) -> int:
        """Changes a user's credential or permissions, and returns the revision. `read` and `write`
        are prefixes; `public_key` is in Z85."""
        reply = await self.request(
            "CHANGE-KEY", timeout, action=action, name=name, public_key=public_key, role=role,
            read=_as_list(read), write=_as_list(write), rate=rate,
            bytes_per_second=bytes_per_second, expires_ms=to_ms(expires), grace_ms=to_ms(grace))
        return int(reply["revision"])

    async def audit(self, at: str | None = None, *, first: int | None = None,
                    key: Data | None = None, by: str | None = None,
                    offset: int | None = None, timeout: Seconds = None) -> Fields:
        """A page of a node's audit `records`, from the revision `first` on. Continue from `next`
        until that is above `applied`. Pass `offset` (0, and then each reply's) to read a very
        large revision in several pages."""
        return await self.request("AUDIT", timeout, at, key=key, by=by, offset=offset,
                                  **{"from": first})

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

    async def elect(self, node: NodeLike, *, timeout: Seconds = None) -> int:
        """Has a node campaign, and returns the one that was elected."""
        return int((await self.request("ELECT", timeout, node=node_id(node)))["leader"])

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

    async def remove_member(self, node: NodeLike, *, timeout: Seconds = None) -> list[Member]:
        """Removes a node for good."""
        return read_members(await self.request("REMOVE", timeout, node=node_id(node)))

    async def promote_member(self, node: NodeLike, *, timeout: Seconds = None) -> list[Member]:
        """Makes a learner a voter."""
        return read_members(await self.request("PROMOTE", timeout, node=node_id(node)))

    async def demote_member(self, node: NodeLike, *, learner: bool | None = None,
                            timeout: Seconds = None) -> list[Member]:
        """Makes a voter a learner: until it has caught up, or for good with `learner`."""
        return read_members(await self.request("DEMOTE", timeout, node=node_id(node),
                                               learner=learner))

    async def update_member(self, node: NodeLike, *, peer: str | None = None,
                            client: str | None = None, timeout: Seconds = None) -> list[Member]:
        """Says where a node is reached from now on."""
        reply = await self.request("UPDATE", timeout, node=node_id(node), peer=peer, client=client)
        return read_members(reply)


def _as_list(prefixes: Data | Sequence[Data] | None) -> Sequence[Data] | None:
    return [prefixes] if isinstance(prefixes, (str, bytes)) else prefixes


def _bounds(start: Data | None, end: Data | None) -> Fields:
    """One bound alone selects the keys up to the last one, or from the first one."""
    if end is not None:
        return {"start": b"" if start is None else start, "end": end}
    return {} if start is None else {"start": start, "no_end": True}


def _end_of(prefix: bytes) -> bytes | None:
    """The first bytes after all keys with this prefix; None if the range has no end."""
    stem = prefix.rstrip(b"\xff")
    return stem[:-1] + bytes([stem[-1] + 1]) if stem else None
