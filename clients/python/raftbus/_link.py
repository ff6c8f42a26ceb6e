# SPDX-License-Identifier: MPL-2.0
"""The connection to one node.

Owns: its socket, and which reply belongs to which request. Must not know: other nodes, retries.
"""

import asyncio
import contextlib
import itertools
import math
import os
from collections.abc import Callable, Iterator
from time import monotonic

import msgpack
import zmq
from zmq.utils.monitor import parse_monitor_message

from ._clock import boot_time
from ._handshake import WRONG_PORT, explain_failed_handshake
from ._inbox import Inbox
from ._names import HostName, has_name
from ._settings import Key
from ._values import Fields, failure

STATUS_EVERY = 1.0  # seconds; it also keeps this connection's watches alive
SILENCE = 5.0  # a node that owes a reply for this long counts as gone
RECONNECT_AFTER = 0.1
LOOK_UP_AFTER = 0.5  # when no address of a host name has accepted a connection
UNREAD_BYTES_MAX = 8 << 20  # of one exchange
TURN = 0.002  # seconds after which a link or a reader with a backlog lets other tasks run
BACKLOG_AGE_MAX = 0.2  # seconds after which a link empties its socket without a pause
PARCEL_BODIES_MAX, PARCEL_BODY_BYTES_MAX = 64, 1024  # longer requests gain nothing in a parcel

_ids = itertools.count(1)


def pack(request: Fields) -> bytes:
    """The body of a request, without the fields that are None."""
    return bytes(msgpack.packb({k: v for k, v in request.items() if v is not None}))


def in_parcels(bodies: list[bytes]) -> Iterator[bytes]:
    """The same requests in the same order, the short ones in parcels (docs/reference/protocol.md)."""
    for short, same in itertools.groupby(bodies, lambda body: len(body) <= PARCEL_BODY_BYTES_MAX):
        if not short:
            yield from same
        while some := list(itertools.islice(same, PARCEL_BODIES_MAX)):
            yield b"".join([b"\x81\xa6parcel\xdc\x00", bytes([len(some)]), *some])


def wake(waiter: asyncio.Future[None] | None) -> None:
    if waiter and not waiter.done():
        waiter.set_result(None)


async def wait(waiter: asyncio.Future[None], seconds: float) -> None:
    """Returns when `waiter` is woken or the time is over."""
    timer = waiter.get_loop().call_later(seconds, wake, waiter)
    try:
        await waiter
    finally:
        timer.cancel()


class Exchange:
    """One request that was sent, and its unread replies. It closes itself if they are too many."""

    def __init__(self, link: "Link", request: Fields) -> None:
        self.link, self._id, self._is_watch = link, next(_ids), request["op"] == "WATCH"
        self._unread = Inbox()
        self._turn_ends = 0.0  # for the reader, by monotonic()
        self._waiter: asyncio.Future[None] | None = None
        link.send({**request, "id": self._id})
        link.exchanges[self._id] = self

    def put(self, reply: Fields, encoded: bytes | None, length: int) -> None:
        self._unread.append(reply, encoded, length)
        wake(self._waiter)
        if self._unread.size > UNREAD_BYTES_MAX:
            self.close()
            self.link.send_now()  # the link may read without a pause until the node stops sending

    async def take(self, seconds: float) -> Fields:
        """The next reply; a TIMEOUT if it does not come in time, or cannot come."""
        if not self._unread.batch and self._id in self.link.exchanges:
            self._waiter = self.link.loop.create_future()
            await wait(self._waiter, seconds)
            self._turn_ends = monotonic() + TURN
        elif monotonic() >= self._turn_ends:
            await asyncio.sleep(0)
            self._turn_ends = monotonic() + TURN
        if not self._unread.batch:
            return failure("TIMEOUT", f"no answer from {self.link.endpoint}", "unknown")
        return self._unread.pop()

    def take_while(self, wanted: Callable[[Fields], bool]) -> Iterator[Fields]:
        """Yields at most one batch of the replies that have arrived, and leaves the first unwanted one unread."""
        for _ in range(len(self._unread.batch)):
            if not wanted(self._unread.batch[0]):
                return
            yield self._unread.pop()

    def close(self) -> None:
        if self.link.exchanges.pop(self._id, None) and self._is_watch:
            self.link.send({"op": "CANCEL", "id": self._id})
        wake(self._waiter)


class Link:
    """Keeps connecting until it is closed. Each connection has a new socket, so that nothing which
    was queued for an earlier one is sent late. `on_news` is called after each status and failure.
    A link with a host name leaves a node for which `is_wanted` is false, because the name may be stale."""

    def __init__(self, endpoint: str, key: Key | None, name: bytes, on_news: Callable[["Link"], None],
                 is_wanted: Callable[["Link"], bool]) -> None:
        self.endpoint, self._key, self._name = endpoint, key, name
        self._on_news, self._is_wanted = on_news, is_wanted
        self.loop = asyncio.get_running_loop()
        self.up = False
        self.trouble = "no connection"
        self.tried = False  # the node has answered, or an attempt to connect has failed
        self.status: Fields = {}
        self.status_asked_at = 0.0  # `status` describes a later moment than this boot_time()
        self.refusal: Fields = {}  # the last reply to STATUS on this connection, if it was an error
        self.exchanges: dict[int, Exchange] = {}
        self._next: asyncio.Task[None] | asyncio.TimerHandle | None = None
        self._unsent: list[bytes] = []
        self._emptied_at = 0.0  # when the socket last had no reply, by monotonic()
        self._next_turn: asyncio.Handle | None = None  # set while the socket has a backlog
        self._host = HostName(endpoint) if has_name(endpoint) else None
        self._untried: list[str] = []  # numeric endpoints from the last lookup of the name
        self._reached = False  # a server at an address from that lookup has caused `trouble`
        self._connect()

    async def ask(self, request: Fields, seconds: float) -> Fields:
        """Sends the request once, and returns its reply or a TIMEOUT."""
        with contextlib.closing(Exchange(self, request)) as exchange:
            return await exchange.take(seconds)

    def send(self, request: Fields) -> None:
        """Requests are handed over together: libzmq's thread would wake for each of them."""
        if not self.up:
            return
        self._unsent.append(pack(request))
        if len(self._unsent) == 1:
            self.loop.call_soon(self._flush)

    def _flush(self) -> None:
        self.send_now()
        self._read_replies()  # sending may use up the signal that replies have come

    def send_now(self) -> None:
        """Hands over the waiting requests. The caller must read replies afterwards."""
        bodies, self._unsent = self._unsent, []
        takes_parcels = self.status.get("parcel_max", 0) >= PARCEL_BODIES_MAX
        with contextlib.suppress(zmq.Again):  # it has just broken, as the monitor will tell
            for body in in_parcels(bodies) if takes_parcels else bodies:
                self._socket.send(b"", zmq.SNDMORE)
                self._socket.send(body)

    def close(self) -> None:
        self.up, self.status, self.refusal, self._unsent = False, {}, {}, []
        if self._next:
            self._next.cancel()
        if self._next_turn:
            self._next_turn.cancel()
            self._next_turn = None
        for exchange in list(self.exchanges.values()):
            exchange.close()
        if not self._socket.closed:
            self._socket.disable_monitor()
            for socket in self._socket, self._monitor:
                self.loop.remove_reader(socket.fileno())
                socket.close(linger=0)

    def reconnect_with(self, key: Key) -> None:
        self._key = key
        if self.endpoint.startswith("tcp://"):
            self.close()
            self._untried = []
            self._connect()

    def _connect(self) -> None:
        socket: zmq.Socket[bytes] = zmq.Context.instance().socket(zmq.DEALER)
        # A full queue would hold up heartbeats. Windows and exchanges set the limits instead.
        socket.sndhwm = socket.rcvhwm = socket.sndtimeo = socket.linger = 0
        socket.heartbeat_ivl, socket.heartbeat_timeout, socket.connect_timeout = 500, 2000, 2000
        socket.handshake_ivl = int(1000 * SILENCE)
        if self._key and self.endpoint.startswith("tcp://"):
            socket.curve_serverkey = self._key.server
            socket.curve_publickey, socket.curve_secretkey = self._key.public, self._key.secret
        self._socket: zmq.Socket[bytes] = socket
        self._monitor: zmq.Socket[bytes] = socket.get_monitor_socket(
            zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_DISCONNECTED | zmq.EVENT_CONNECT_RETRIED,
            f"inproc://raftbus-monitor-{next(_ids)}")
        self.loop.add_reader(socket.fileno(), self._read_replies)
        self.loop.add_reader(self._monitor.fileno(), self._read_events)
        self._read_events()  # a socket signals only after it was found empty
        if not self._host:
            self._connect_to(self.endpoint)
        elif self._untried:
            self._connect_to(self._untried.pop(0))
        else:
            self._next = self.loop.create_task(self._look_up(self._host))

    async def _look_up(self, host: HostName) -> None:
        self._untried, self._reached = await host.addresses(), False
        if not self._untried:
            return self._try_next_address("the host name cannot be resolved")
        self._connect_to(self._untried.pop(0))

    def _connect_to(self, address: str) -> None:
        self._address = address
        self._socket.ipv6 = "[" in address
        try:
            self._socket.connect(address)
        except zmq.ZMQError as error:
            self.trouble = str(error)
            if self._host:
                self._try_next_address(self.trouble)

    def _try_next_address(self, trouble: str, reached: bool = False) -> None:
        """The fault of a server that was `reached` explains more than an address without a server."""
        self.close()
        if reached or not self._reached:
            self.trouble, self._reached = trouble, reached
        self._next = self.loop.call_later(0 if self._untried else LOOK_UP_AFTER, self._connect)
        if not self._untried:
            self._report()

    def _reconnect(self, trouble: str) -> None:
        if self._host and not self._is_wanted(self):
            return self._try_next_address(trouble, reached=True)
        self.close()
        self.trouble, self._untried = trouble, []
        self._next = self.loop.call_later(RECONNECT_AFTER, self._connect)
        self._report()

    async def _reconnect_after_handshake(self) -> None:
        self._reconnect(await explain_failed_handshake(self._address, self._key is not None))

    def _report(self) -> None:
        self.tried = True
        self._on_news(self)

    def _read_events(self) -> None:
        for frames in _arrived(self._monitor):
            event = parse_monitor_message(frames)["event"]
            if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                self.up = True
                self._next = self.loop.create_task(self._keep_asking())
            elif event == zmq.EVENT_CONNECT_RETRIED and self._host:
                self._try_next_address("no connection")
            elif event == zmq.EVENT_CONNECT_RETRIED:
                self._report()
            elif self.up:
                self._read_until(math.inf)
                self._reconnect("the connection broke")
            else:
                self.close()
                self._next = self.loop.create_task(self._reconnect_after_handshake())

    def _read_replies(self) -> None:
        if not self._next_turn:
            self._take_turn()

    def _take_turn(self) -> None:
        """Pauses let a reader keep up with a burst. They must end soon, because nothing else bounds the backlog in
        the socket, and the replies to other calls wait behind it."""
        self._next_turn, now = None, monotonic()
        self._read_until(now + TURN if now - self._emptied_at < BACKLOG_AGE_MAX else math.inf)

    def _read_until(self, deadline: float) -> None:
        """Leaves the remaining replies to the next turn."""
        for body in _bodies(self._socket):
            try:
                whole = msgpack.unpackb(body)
                replies = whole["parcel"] if "parcel" in whole else [whole]
                exchanges = [self.exchanges.get(reply["id"]) for reply in replies]
            except (ValueError, TypeError, KeyError):
                return self._reconnect(WRONG_PORT)
            for exchange, reply in zip(exchanges, replies):
                if exchange:
                    exchange.put(reply, body if reply is whole else None, len(body) // len(replies))
            if monotonic() >= deadline:
                self._next_turn = self.loop.call_soon(self._take_turn)
                return
        self._emptied_at = monotonic()

    async def _keep_asking(self) -> None:
        introduction: Fields = {"program": self._name, "pid": os.getpid()}  # only in the first request
        asked_at = boot_time()
        while "id" in (reply := await self.ask({"op": "STATUS", "timeout_ms": 1000, **introduction}, SILENCE)):
            introduction = {}
            if reply["ok"]:
                self.status, self.status_asked_at = reply, asked_at
            self.refusal = {} if reply["ok"] else reply
            self._report()
            await asyncio.sleep(STATUS_EVERY)
            if self._host and not self._is_wanted(self):
                return self._reconnect(self.refusal.get("message", "the node belongs to another cluster"))
            asked_at = boot_time()
        self._reconnect("it does not answer")


def _arrived(socket: "zmq.Socket[bytes]") -> Iterator[list[bytes]]:
    with contextlib.suppress(zmq.Again):
        while not socket.closed:
            yield socket.recv_multipart(zmq.DONTWAIT)


def _bodies(socket: "zmq.Socket[bytes]") -> Iterator[bytes]:
    """The frames that are not empty. `recv_multipart` is much slower."""
    recv, flags = socket.recv, int(zmq.DONTWAIT)
    with contextlib.suppress(zmq.Again):
        while not socket.closed:
            if frame := recv(flags):
                yield frame
