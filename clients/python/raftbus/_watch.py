# SPDX-License-Identifier: MPL-2.0
"""A watch that continues from node to node.

Owns: how far it has come. Must not know: sockets, sessions.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import suppress
from time import monotonic
from types import TracebackType

from ._connection import Connection
from ._link import SILENCE, Exchange, Link
from ._log import warn
from ._nodes import PASSING
from ._values import Change, Error, Fields, failure, read_change

RESUME_AFTER, LONGEST_PAUSE = 0.02, 0.5  # seconds
# The seconds for which a watch that has begun waits for an operator to end a refusal, by its reason.
REFUSAL_PATIENCE = {"key-suspended": float("inf"), "key-expired": 30.0, "key-rotated": 30.0}
# With keepalive_ms a node stops sending to a program whose event loop is blocked.
WATCH = {"op": "WATCH", "timeout_ms": 2000, "progress_ms": 1000, "keepalive_ms": 5000}
# After these failures of a watch, its keys have to be read again.
HISTORY_GONE = {"COMPACTED", "BAD_REVISION"}
OTHER_TIMELINE = failure("BAD_REVISION", "the cluster was restored or replaced, so the watch cannot continue: "
                         "read the keys again, and start a new watch")


class Watch(AsyncGenerator[Change, None]):
    """Yields each change once, in order, and from one timeline.

    The watch starts when it is created, or at its first read if no event loop runs then. `timeout`
    limits the time until a first node has begun. Unread changes stay in the exchange, which is
    bounded. The position advances only when a change is returned, so a cancelled read loses nothing.
    """

    def __init__(self, connect: Callable[[], Connection], fields: Fields, timeout: float) -> None:
        self._exchange: Exchange | None = None  # with the node that serves the watch
        self._connect, self._timeout = connect, timeout
        self._request = {**WATCH, **fields}  # asks for the changes that were not returned yet
        self._seq = 0  # of the exchange's next reply
        self._compacted: set[Link] = set()  # the others may have longer logs
        self._beginning: asyncio.Task[Error | None] | None = None
        self._reading = self._closed = self._begun = False
        self._pause = RESUME_AFTER  # before the next request
        self._refused_since: float | None = None
        self._on_progress: Callable[[Fields], None] = lambda reply: None  # called during a read
        if asyncio._get_running_loop():
            self._start()

    def __del__(self) -> None:
        if self._exchange:
            with suppress(RuntimeError):  # the loop is closed
                self._exchange.link.loop.call_soon_threadsafe(self._exchange.close)

    async def begun(self) -> None:
        """Returns once a node serves the watch, or raises the Error that has prevented it."""
        beginning = self._beginning or self._start()
        if error := beginning.result() if beginning.done() else await asyncio.shield(beginning):
            raise error

    async def asend(self, _: None, /) -> Change:
        if self._reading:
            raise RuntimeError("another task is already reading this watch")
        self._reading = True
        try:
            if not self._closed:
                await self.begun()
            while reply := await self._next_reply():
                if "event" in reply:
                    return read_change(reply)
                if "progress" in reply:
                    self._on_progress(reply)
        except Error:
            self._closed = True
            raise
        finally:
            self._reading = False
        raise StopAsyncIteration

    async def athrow(self, kind: type[BaseException] | BaseException, value: object = None,
                     traceback: TracebackType | None = None, /) -> Change:
        await self.aclose()
        raise value if isinstance(value, BaseException) else kind

    async def aclose(self) -> None:
        """Ends the watch, and the loop of a task that waits for a change."""
        self._close()

    def _close(self) -> None:
        self._closed = True
        if self._exchange:
            self._exchange.close()

    def _take_arrived(self) -> Iterator[Change]:
        """Continues a read with the changes that need no waiting. Any other reply is left to the next read."""
        assert self._exchange
        for reply in self._exchange.take_while(lambda next_: "event" in next_ and next_.get("seq") == self._seq):
            self._advance(reply)
            yield read_change(reply)

    def _start(self) -> asyncio.Task[Error | None]:
        connection = self._connect()
        self._nodes, self._timeline_number = connection.nodes, connection.nodes.timeline.number
        self._deadline = monotonic() + self._timeout
        self._beginning = asyncio.create_task(self._begin())
        if self._request["from"] is None:
            connection.calls.delay_writes_until(self._beginning)
        return self._beginning

    async def _begin(self) -> Error | None:
        try:
            await self._next_reply()
        except Error as error:
            return error
        return None

    async def _next_reply(self) -> Fields | None:
        """The next successful reply of any node, or None once the watch is closed."""
        while not self._closed:
            if not self._exchange and (link := self._nodes.pick(avoid=self._compacted) or self._nodes.pick()):
                self._exchange, self._seq = Exchange(link, self._request), 0
            if self._exchange:
                reply = await self._exchange.take(min(SILENCE, self._deadline - monotonic()))
            else:
                reply = self._nodes.why_none()
            if self._closed:
                break
            if self._has_left_its_timeline():
                reply = OTHER_TIMELINE
            elif reply["ok"] and reply.get("seq", 0) != self._seq:
                reply = failure("BUSY", "replies were lost on the way")
            elif "progress" in reply and self._should_move():
                reply = failure("BUSY", "the node is cut off from the leader")
            if reply["ok"]:
                self._advance(reply)
                return reply
            await self._recover_from(reply)
        return None

    def _should_move(self) -> bool:
        """A watch that may need history to move stays, because its node may return in time."""
        needs_history = self._request.get("prev") or self._request.get("with_version")
        return not needs_history and self._exchange is not None and self._nodes.is_cut_off(self._exchange.link)

    def _has_left_its_timeline(self) -> bool:
        """The watch may have begun in a new incarnation before the client has noticed that one."""
        timeline, incarnation = self._nodes.timeline, self._request["incarnation"]
        if self._request["from"] is None or (incarnation and incarnation == timeline.incarnation):
            self._timeline_number = timeline.number
        return self._timeline_number != timeline.number

    def _advance(self, reply: Fields) -> None:
        """Makes the request ask for what comes after `reply`."""
        if self._seq:
            self._compacted.clear()
        self._seq, self._deadline = self._seq + 1, float("inf")
        self._begun, self._pause, self._refused_since = True, RESUME_AFTER, None
        request, revision = self._request, reply["revision"]
        if "watching" in reply:
            request["incarnation"] = reply["incarnation"]
            if request["from"] is None:
                request["from"] = revision + 1
        elif reply.get("more"):
            request["from"], request["from_part"] = revision, reply["part"] + 1
        elif revision >= request["from"]:  # a node that lags reports progress from before it
            request["from"], request["from_part"] = revision + 1, 0

    async def _recover_from(self, refusal: Fields) -> None:
        """Leaves the current node. Raises the refusal unless another attempt may succeed."""
        if exchange := self._exchange:
            self._exchange = None
            exchange.close()
            self._nodes.put_last(exchange.link)
            if refusal["error"] == "COMPACTED":
                self._compacted.add(exchange.link)
                if self._nodes.pick(avoid=self._compacted):
                    return
        if not self._outlasts(refusal) or monotonic() >= self._deadline:
            raise Error({**refusal, "executed": "no"})
        await asyncio.sleep(self._pause if exchange else RESUME_AFTER)
        if exchange:
            self._pause = min(2 * self._pause, LONGEST_PAUSE)

    def _outlasts(self, refusal: Fields) -> bool:
        if refusal["error"] in PASSING:
            return True
        if not self._begun:
            return self._nodes.expects_new_key(refusal)
        if not (patience := REFUSAL_PATIENCE.get(refusal.get("reason", ""))):
            return False
        if self._refused_since is None:
            self._refused_since = monotonic()
            warn(f"In the raftbus client, a watch is refused, and keeps trying: {refusal['message']}")
        return monotonic() - self._refused_since < patience
