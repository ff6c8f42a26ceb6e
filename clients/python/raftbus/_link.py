# SPDX-License-Identifier: MPL-2.0
"""The connection to one node.

Owns: its socket, and which reply belongs to which request. Must not know: other nodes, retries.
"""

import asyncio
import contextlib
import itertools
import os
from collections import deque
from collections.abc import Callable, Iterator

import msgpack
import zmq
from zmq.utils.monitor import parse_monitor_message

from ._handshake import WRONG_PORT, explain_failed_handshake
from ._names import has_name, look_up
from ._settings import Key
from ._values import Fields, failure

STATUS_EVERY = 1.0  # seconds; it also keeps this connection's watches alive
SILENCE = 5.0  # a node that owes a reply for this long counts as gone
RECONNECT_AFTER = 0.1
LOOK_UP_AFTER = 0.5  # when no address of a host name has accepted a connection
UNREAD_BYTES_MAX = 8 << 20  # of one exchange
BATCH_BYTES_MAX = 512 << 10  # of the replies that one call of take_while() yields
REPLY_OVERHEAD = 512  # about what a decoded reply takes beyond its bytes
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
        self._unread: deque[tuple[Fields, int]] = deque()
        self._bytes = 0
        self._waiter: asyncio.Future[None] | None = None
        link.send({**request, "id": self._id})
        link.exchanges[self._id] = self

    def put(self, reply: Fields, size: int) -> None:
        self._unread.append((reply, size))
        self._bytes += size
        wake(self._waiter)
        if self._bytes > UNREAD_BYTES_MAX:
            self.close()
            self.link.send_now()  # the link reads without a pause until the node stops sending

    async def take(self, seconds: float) -> Fields:
        """The next reply; a TIMEOUT if it does not come in time, or cannot come."""
        if not self._unread and self._id in self.link.exchanges:
            self._waiter = self.link.loop.create_future()
            await wait(self._waiter, seconds)
        if not self._unread:
            return failure("TIMEOUT", f"no answer from {self.link.endpoint}", "unknown")
        reply, size = self._unread.popleft()
        self._bytes -= size
        return reply

    def take_while(self, wanted: Callable[[Fields], bool]) -> Iterator[Fields]:
        """Yields replies that have already arrived, and leaves the first unwanted one unread."""
        taken = 0
        while self._unread and taken < BATCH_BYTES_MAX and wanted(self._unread[0][0]):
            reply, size = self._unread.popleft()
            self._bytes -= size
            taken += size
            yield reply

    def close(self) -> None:
        if self.link.exchanges.pop(self._id, None) and self._is_watch:
            self.link.send({"op": "CANCEL", "id": self._id})
        wake(self._waiter)


class Link:
    """Keeps connecting until it is closed. Each connection has a new socket, so that nothing which
    was queued for an earlier one is sent late. `on_news` is called after each status and failure."""

    def __init__(self, endpoint: str, key: Key | None, name: bytes, on_news: Callable[["Link"], None]) -> None:
        self.endpoint, self._key, self._name, self._on_news = endpoint, key, name, on_news
        self.loop = asyncio.get_running_loop()
        self.up = False
        self.trouble = "no connection"
        self.tried = False  # the node has answered, or an attempt to connect has failed
        self.status: Fields = {}
        self.refusal: Fields = {}  # the last reply to STATUS on this connection, if it was an error
        self.exchanges: dict[int, Exchange] = {}
        self._next: asyncio.Task[None] | asyncio.TimerHandle | None = None
        self._unsent: list[bytes] = []
        self._named = has_name(endpoint)
        self._untried: list[str] = []  # numeric endpoints from the last lookup of the name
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
        for exchange in list(self.exchanges.values()):
            exchange.close()
        if not self._socket.closed:
            self._socket.disable_monitor()
            for socket in self._socket, self._monitor:
                self.loop.remove_reader(socket.fileno())
                socket.close(linger=0)

    def _connect(self) -> None:
        socket: zmq.Socket[bytes] = zmq.Context.instance().socket(zmq.DEALER)
        # A full queue would hold up heartbeats. Windows and exchanges set the limits instead.
        socket.sndhwm = socket.rcvhwm = socket.sndtimeo = socket.linger = 0
        socket.heartbeat_ivl, socket.heartbeat_timeout, socket.connect_timeout = 500, 2000, 2000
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
        if not self._named:
            self._connect_to(self.endpoint)
        elif self._untried:
            self._connect_to(self._untried.pop(0))
        else:
            look_up(self.endpoint, self.loop, lambda found: None if socket.closed else self._on_lookup(found))

    def _on_lookup(self, endpoints: list[str]) -> None:
        if not endpoints:
            return self._try_next_address("the host name cannot be resolved")
        self._untried = endpoints[1:]
        self._connect_to(endpoints[0])

    def _connect_to(self, address: str) -> None:
        self._address = address
        self._socket.ipv6 = "[" in address
        try:
            self._socket.connect(address)
        except zmq.ZMQError as error:
            self.trouble = str(error)
            if self._named:
                self._try_next_address(self.trouble)

    def _try_next_address(self, trouble: str) -> None:
        self.close()
        self.trouble = trouble
        self._next = self.loop.call_later(0 if self._untried else LOOK_UP_AFTER, self._connect)
        if not self._untried:
            self._report()

    def _reconnect(self, trouble: str) -> None:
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
            elif event == zmq.EVENT_CONNECT_RETRIED and self._named:
                self._try_next_address("no connection")
            elif event == zmq.EVENT_CONNECT_RETRIED:
                self._report()
            elif self.up:
                self._read_replies()
                self._reconnect("the connection broke")
            else:
                self.close()
                self._next = self.loop.create_task(self._reconnect_after_handshake())

    def _read_replies(self) -> None:
        for body in _bodies(self._socket):
            try:
                whole = msgpack.unpackb(body)
                replies = whole["parcel"] if "parcel" in whole else [whole]
                exchanges = [self.exchanges.get(reply["id"]) for reply in replies]
            except (ValueError, TypeError, KeyError):
                return self._reconnect(WRONG_PORT)
            for exchange, reply in zip(exchanges, replies):
                if exchange:
                    exchange.put(reply, len(body) // len(replies) + REPLY_OVERHEAD)

    async def _keep_asking(self) -> None:
        introduction: Fields = {"program": self._name, "pid": os.getpid()}  # only in the first request
        while "id" in (reply := await self.ask({"op": "STATUS", "timeout_ms": 1000, **introduction}, SILENCE)):
            introduction = {}
            if reply["ok"]:
                self.status = reply
            self.refusal = {} if reply["ok"] else reply
            self._report()
            await asyncio.sleep(STATUS_EVERY)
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
