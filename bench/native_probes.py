# SPDX-License-Identifier: MPL-2.0
"""Times running nodes of raftbus from outside, for native.py: until they answer, and with many connections."""

import contextlib
import socket
import statistics
import struct
import time
from collections.abc import Iterator
from typing import Any

import msgpack
import zmq

from measuring import proc_field
from harness.client import Client  # type: ignore

PATIENCE = 60  # The seconds until a probe gives up.
ATTEMPT = 0.1  # The seconds until a request is sent again.
CONNECTING_MAX = 100  # The number of handshakes that run at a time.
FIRST_KEY = "key0000000000000"


def address_of(node: Any) -> tuple[str, int]:
    host, port = node.client.removeprefix("tcp://").split(":")
    return host, int(port)


def failover_ms(leader: Any, followers: list[Any]) -> float:
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(node.client)) for node in followers]
        for client in clients:
            client.done("SET", key="failover", value="before", timeout_ms=1000 * PATIENCE, seconds=PATIENCE)
        killed = time.monotonic()
        leader.kill()  # This waits for its end, so the old leader cannot acknowledge a write.
        write_at_each(clients)
        took = time.monotonic() - killed
    return 1e3 * took


def write_at_each(clients: list[Any]) -> None:
    """Returns once each node has acknowledged a write. A node that refuses, or does not answer, is asked again."""
    last_sent = dict.fromkeys(clients, 0.0)  # It has the clients that still wait.
    until = time.monotonic() + PATIENCE
    while last_sent:
        now = time.monotonic()
        if now > until:
            raise SystemExit("A node has acknowledged no write after the kill.")
        for client, sent in last_sent.items():
            if now - sent >= ATTEMPT:
                client.send("SET", key="failover", value="after", timeout_ms=1000 * PATIENCE)
                last_sent[client] = now
        readable, _, _ = zmq.select([client.socket for client in last_sent], [], [], 0.005)
        for client in [client for client in last_sent if client.socket in readable]:
            if client.receive()["ok"]:
                del last_sent[client]
            else:
                last_sent[client] = 0.0


def ms_until_serving(node: Any) -> float:
    """Times a node that has just started, until it answers a linearizable read."""
    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(address_of(node)) == 0

    def pause() -> None:
        if time.monotonic() > began + PATIENCE:
            raise SystemExit(f"The node does not serve after its restart:\n{node.log_tail()}")
        time.sleep(0.001)

    began = time.monotonic()
    while not listens():  # ZeroMQ itself would wait before it connects again.
        pause()
    with Client(node.client) as client:
        while not client.ask("GET", key=FIRST_KEY, timeout_ms=int(1000 * ATTEMPT), seconds=PATIENCE)["ok"]:
            pause()
        return 1e3 * (time.monotonic() - began)


class Link:
    """A DEALER's connection in ZMTP 3.0 without security. Unlike a socket of ZeroMQ, it needs only one descriptor."""

    GREETING = (b"\xff" + bytes(8) + b"\x7f" + b"\x03\x00" + b"NULL".ljust(20, b"\0") + bytes(32))

    def __init__(self, address: tuple[str, int]) -> None:
        self.socket = socket.create_connection(address, timeout=PATIENCE)
        self.buffer = b""

    def begin(self) -> None:
        ready = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"
        self.socket.sendall(self.GREETING + bytes([4, len(ready)]) + ready)

    def read(self, count: int) -> bytes:
        while len(self.buffer) < count:
            got = self.socket.recv(65536)
            if not got:
                raise SystemExit("the node closed a connection")
            self.buffer += got
        got, self.buffer = self.buffer[:count], self.buffer[count:]
        return got

    def frame(self) -> tuple[int, bytes]:
        flags, size = self.read(1)[0], self.read(1)
        if flags & 2:
            size += self.read(7)
        return flags, self.read(int.from_bytes(size, "big"))

    def greeted(self) -> None:
        self.read(64)
        self.frame()

    def send(self, **fields: object) -> None:
        body = msgpack.packb(fields)
        self.socket.sendall(b"\x01\x00" + bytes([0, len(body)]) + body)

    def receive(self) -> Any:
        """The next reply; ZMTP commands in between are skipped."""
        while True:
            flags, body = self.frame()
            if not flags & 4 and body:
                return msgpack.unpackb(body)


def delivery_ms(writer: Link, watchers: list[Link]) -> float:
    """Times a write until the last watch has reported it."""
    began = time.monotonic()
    writer.send(op="SET", id=3, key="watched", value="now")
    if not all(link.receive().get("event") == "set" for link in watchers):
        raise SystemExit("A watch did not report the write.")
    took = 1e3 * (time.monotonic() - began)
    if not writer.receive()["ok"]:
        raise SystemExit("The write to the watched key was not acknowledged.")
    return took


def crowd(node: Any, connections: int, watches: int) -> Iterator[tuple[str, float]]:
    """Opens connections with one request each, and then watches on some of them. Yields the figures by name."""
    def resident_bytes() -> int:
        return 1024 * proc_field(node.process.pid, "status", "VmRSS")

    links: list[Link] = []
    with contextlib.ExitStack() as stack:
        before = resident_bytes()
        while len(links) < connections:
            some = [Link(address_of(node)) for _ in range(min(CONNECTING_MAX, connections - len(links)))]
            for link in some:
                stack.enter_context(link.socket)
                link.begin()
            for link in some:
                link.greeted()
            links += some
        for link in links:
            link.send(op="GET", id=1, key=FIRST_KEY)
        if not all(link.receive()["ok"] for link in links):
            raise SystemExit("A connection was not served.")
        connected = resident_bytes()
        yield "connections", connections
        yield "connections: memory", (connected - before) / connections
        for number, link in enumerate(links[:watches]):
            link.send(op="WATCH", id=2, prefix="watched")
            if not link.receive()["ok"]:
                raise SystemExit(f"The node has accepted only {number} watches.")
        yield "watches", watches
        yield "watches: memory", max(resident_bytes() - connected, 0) / watches
        yield "delivery", statistics.median(delivery_ms(links[-1], links[:watches]) for _ in range(5))
