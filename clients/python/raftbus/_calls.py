# SPDX-License-Identifier: MPL-2.0
"""A request from its call to its outcome, over as many attempts as it takes.

Owns: the session, deadlines, what may be sent again, and `executed`. Must not know: sockets.
"""

import asyncio
from dataclasses import dataclass, field
from time import monotonic
from typing import Any

from ._arguments import to_ms
from ._link import Link, pack, wait
from ._nodes import PASSING, Nodes
from ._values import Error, Fields, failure
from ._window import FIRST_PAGE_BYTES, Place, Window

WRITES = {"SET", "DELETE", "NO-OP", "NOOP", "TXN", "INCREMENT", "APPEND", "LEASE", "REVOKE",
          "QUOTA", "CONFIG", "COMPACT", "APPLY", "LOAD"}
# A renewal is repeated like a read; one that has failed may have lengthened its lease all the same.
READS = {"GET", "SCAN", "COUNT", "HISTORY", "RENEW", "LEASES", "QUOTAS", "STATUS", "HEARTBEAT",
         "LOG", "MEMBERS", "KEYS", "AUDIT", "QUERY"}
SCANS = {"SCAN", "COUNT"}  # They have their own window, so that they delay no other read.
QUICK = WRITES | READS | {"SESSION"}  # a node that is slow with these is not waited for
REPEATABLE = QUICK | {"SNAPSHOT", "ADD", "REMOVE", "PROMOTE", "DEMOTE", "UPDATE"}
# A node reports these only after it has consulted the session, so they are the outcome of every
# attempt of a write. Any other refusal, such as TOO_LARGE, applies to one attempt only.
SETTLING = {"CONDITION_FAILED", "LEASE_EXPIRED", "QUOTA_EXCEEDED"}
# After a refusal for one of these reasons, the next node gets all the remaining time, and decides.
OVERLOAD = {"apply-overload", "commit-overload", "scan-overload"}

DEFAULT_TIMEOUT = 10.0  # seconds; extended if a failover takes longer
REQUEST_BYTES_MAX = (16 << 20) - 100  # leaves room for id, timeout_ms, session and seq
ITEM_BYTES = 64  # the memory of an item besides its key and value
SLACK = 0.25  # seconds for the reply that a node sends at the deadline
CONFIRM_MS = 1000  # a node without a leader returns a QUERY after this time
FIRST_PAUSE, LONGEST_PAUSE = 0.002, 0.2


@dataclass(slots=True)
class Favourite:
    """The node that has answered some calls, and is asked first for the next one."""
    endpoint: str | None = None


@dataclass(slots=True)
class _Call:
    request: Fields
    deadline: float
    at: str | None
    favourite: Favourite
    began: float
    outlasts_failover: bool  # the caller has chosen no timeout
    changes_state: bool  # an attempt without a reply makes the call doubtful
    watches: set[asyncio.Task[Any]]  # they must have begun before the request is sent
    in_session: bool = False
    timeline: int = 0  # the number of the timeline to which the request's session belongs
    doubtful: bool = False  # an attempt may have been executed
    patience: float = 1.0  # seconds for one attempt
    lost: list[int] = field(default_factory=list)  # the nodes that a QUERY may have crashed
    met_overload: bool = False  # the last attempt was refused for overload
    final: bool = False  # the last attempt must not be repeated


def _page_bytes(reply: Fields) -> int:
    """Estimates the memory of a page from its first item."""
    items = reply.get("items")
    return len(items) * (ITEM_BYTES + len(items[0][0]) + len(items[0][1] or b"")) if items else 0


def _verdict(call: _Call, refusal: Fields) -> Fields:
    """The failure of a whole call, given the refusal of its last attempt."""
    if not call.doubtful or (call.request["op"] in WRITES and refusal["error"] in SETTLING):
        return {**refusal, "executed": "no"}
    if refusal.get("executed") == "unknown":
        return refusal
    return {**refusal, "executed": "unknown",
            "message": f"an earlier attempt may have been executed; the last one failed: {refusal['message']}"}


class Calls:
    """All requests of one client, except watches."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._writes, self._reads, self._scans = Window(), Window(), Window(FIRST_PAGE_BYTES)
        self._session: int | None = None
        self._session_timeline = 0
        self._opening = False
        self._starting_watches: set[asyncio.Task[Any]] = set()

    def delay_writes_until(self, beginning: asyncio.Task[Any]) -> None:
        """Later writes wait until a watch has begun or failed, so that the watch reports them."""
        self._starting_watches.add(beginning)
        beginning.add_done_callback(self._starting_watches.discard)

    async def call(self, request: Fields, timeout: float | None, at: str | None,
                   favourite: Favourite | None = None, renewal: bool = False) -> Fields:
        """The reply if it is `ok`; raises Error otherwise. A timeout of None is the default.
        A `renewal` waits for no other request, and is repeated like a read."""
        began, seconds = monotonic(), DEFAULT_TIMEOUT if timeout is None else timeout
        op, size = request["op"], len(pack(request))
        changes_state = op not in READS and not renewal
        call = _Call(request=request, deadline=began + seconds, at=at, favourite=favourite or Favourite(),
                     began=began, outlasts_failover=timeout is None, changes_state=changes_state,
                     watches=set(self._starting_watches) if changes_state else set())
        if size > REQUEST_BYTES_MAX:
            raise Error(failure("TOO_LARGE", f"the request has {size} bytes; the limit is 16 MiB"))
        if renewal or op == "RENEW":
            return await self._persist(call)
        if op not in QUICK:  # it would hold up a window
            call.patience = min(seconds, 600)
            return await self._persist(call)
        window = self._writes if op in WRITES else self._scans if op in SCANS else self._reads
        window.enter(place := Place(size, began, call.deadline))
        try:
            if place.turn:
                left = self._time_left(call)
                place.deadline = call.deadline
                await wait(place.turn, left)
            if not place.number:
                raise Error(failure("BUSY", "too many earlier requests of this client are waiting"))
            if op in WRITES and request.get("session") is None and request.get("seq") is None:
                call.in_session, request["seq"] = True, place.number
            admitted = monotonic()
            reply = await self._persist(call)
            window.latency = monotonic() - admitted
            if op in SCANS:
                window.reply_bytes = _page_bytes(reply)
            return reply
        finally:
            if call.met_overload and call.final:
                window.missed(place)
            window.leave(place)

    def _time_left(self, call: _Call) -> float:
        """Extends the deadline first. Only a call that is delayed needs this."""
        if call.outlasts_failover:
            call.deadline = max(call.deadline, call.began + self._nodes.failover_wait)
        return call.deadline - monotonic()

    async def _persist(self, call: _Call) -> Fields:
        pause = FIRST_PAUSE
        while not (reply := await self._attempt(call))["ok"]:
            again = self._may_repeat(call, reply) and pause < self._time_left(call)
            if again:
                await asyncio.sleep(pause)
            if not again or monotonic() >= call.deadline:  # a busy loop may wake it late
                raise Error(_verdict(call, reply))
            pause = min(2 * pause, LONGEST_PAUSE)
        return reply

    def _may_repeat(self, call: _Call, refusal: Fields) -> bool:
        code = refusal["error"]
        if call.final:
            return False
        if code == "SESSION_EXPIRED" and call.in_session:
            if self._session == call.request.pop("session"):
                self._session = None
            return not call.doubtful  # the next session would not know of the earlier attempt
        passing = code in PASSING or self._nodes.expects_new_key(refusal)
        return passing and (call.request["op"] in REPEATABLE or not call.doubtful)

    async def _attempt(self, call: _Call) -> Fields:
        if call.watches:
            _, call.watches = await asyncio.wait(call.watches, timeout=self._time_left(call))
        if call.watches:
            if not self._nodes.pick():
                return self._nodes.why_none()
            return failure("BUSY", "the write waits for an earlier watch of this client, which has not begun")
        if call.in_session and call.request.get("session") is None:
            if self._session is None and not (reply := await self._open_session(call))["ok"]:
                return reply
            call.request["session"], call.timeline = self._session, self._session_timeline
        # In another cluster, the same id may belong to the session of another client.
        if call.in_session and call.timeline != self._nodes.timeline.number:
            return failure("SESSION_EXPIRED", "the cluster was restored or replaced")
        reply = await self._ask(call, call.request)
        if reply.get("executed") == "unknown" and call.changes_state:
            call.doubtful = True
        return reply

    async def _open_session(self, call: _Call) -> Fields:
        if self._opening:
            return failure("TIMEOUT", "no session was opened in time")
        self._opening, self._session_timeline = True, self._nodes.timeline.number
        try:
            reply = await self._ask(call, {"op": "SESSION"})
            # A restore ends all sessions. If the client noticed the restore only later, a lock that
            # is taken in the new session would count as one of the earlier timeline.
            if reply["ok"] and (status := await self._ask(call, {"op": "STATUS"}))["ok"]:
                self._nodes.timeline.note(status)
        finally:
            self._opening = False
        self._session = reply.get("session")
        return reply

    async def _ask(self, call: _Call, request: Fields) -> Fields:
        if not (link := self._nodes.pick(call.at or call.favourite.endpoint)
                or self._nodes.pick(call.at)):
            return self._nodes.why_none(call.at)
        began = monotonic()
        if request["op"] == "QUERY":
            reply = await self._query(call, link)
        else:
            seconds = max(min(call.deadline - began, 600 if call.met_overload else call.patience), 0.001)
            reply = await link.ask({"timeout_ms": to_ms(seconds), **request}, seconds + SLACK)
        call.favourite.endpoint = link.endpoint if reply["ok"] else None
        if reply.get("error") in PASSING:
            call.patience += (monotonic() - began) / 2  # all nodes may be slow
            overload = reply.get("reason") in OVERLOAD
            # Under overload only this call moves, because a node needs a steady stream of requests
            # to refuse early. A pending write stays, because only there its retry adds no work.
            if not overload:
                self._nodes.put_last(link)
            elif following := link if reply.get("executed") == "unknown" else self._nodes.pick(avoid=[link]):
                call.favourite.endpoint = following.endpoint
            call.final |= overload and call.met_overload and not call.doubtful
            call.met_overload = overload
        if reply.get("error") == "TIMEOUT" and request["op"] == "COUNT":
            call.patience = 600  # Each attempt counts from the first key again.
        return reply

    async def _query(self, call: _Call, link: Link) -> Fields:
        """A query runs the user's code, which may be slow or crash its node. The node therefore has
        all the remaining time, and a timeout is repeated only if a quorum can afford a crash."""
        node, seconds = link.status.get("node", 0), max(self._time_left(call), 0.001)
        request = {"timeout_ms": to_ms(seconds), "confirm_ms": CONFIRM_MS, **call.request}
        reply = await link.ask(request, seconds + SLACK)
        if reply.get("error") != "TIMEOUT":
            return reply
        if "id" in reply or monotonic() >= call.deadline:
            call.final = True
            return reply
        call.lost.append(node)
        call.final = not self._nodes.can_lose_another(call.lost)
        return reply if not call.final else failure(
            "TIMEOUT", f"the connection to {link.endpoint} broke during the query, which may have "
            "crashed that node. The query is not repeated, because another crash might end the quorum")
