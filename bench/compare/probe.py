# SPDX-License-Identifier: MPL-2.0
"""Measures nodes from outside, for compare.sh: how long until they answer, how many they serve.

Owns: the connections. Must not know: how nodes are started. Prints what was measured, or fails.

    probe.py failover PID ENDPOINT...      kills PID; ms until each ENDPOINT has acknowledged a write
    probe.py reconnect PID ENDPOINT...     the same until 1,000 new clients have each written
    probe.py half-open ENDPOINT PID N      memory for N connections that never finish a handshake
    probe.py serving ENDPOINT              "ready", then when a linearizable read was answered
    probe.py redis-serving PORT            the same of a Redis
    probe.py connections ENDPOINT PID N WATCHES
"""

import contextlib
import itertools
import os
import select
import signal
import socket
import statistics
import struct
import sys
import time

import msgpack
import zmq

PATIENCE = 60  # seconds until it gives up
ATTEMPT = 0.1  # seconds until a request is sent again


def microseconds():
    return time.time_ns() // 1000


class Node:
    """A DEALER that reconnects at once."""

    def __init__(self, endpoint):
        self.numbers = itertools.count(1)
        self.socket = zmq.Context.instance().socket(zmq.DEALER)
        self.socket.linger = 0
        self.socket.reconnect_ivl = 1
        if os.environ.get("RAFTBUS_KEY", "none") != "none":
            with open(os.environ["RAFTBUS_KEY"], "rb") as file:
                keys = file.read().split()[1::2]
            self.socket.curve_serverkey, self.socket.curve_publickey, self.socket.curve_secretkey = keys
        self.socket.connect(endpoint)

    def send(self, op, **fields):
        number = next(self.numbers)
        body = msgpack.packb({"op": op, "id": number, "timeout_ms": 1000 * PATIENCE, **fields})
        self.socket.send_multipart([b"", body])
        return number

    def receive(self, seconds):
        """A reply, or None."""
        if not self.socket.poll(max(0, seconds * 1000)):
            return None
        return msgpack.unpackb(self.socket.recv_multipart()[1])

    def ask(self, op, seconds=PATIENCE, **fields):
        number = self.send(op, **fields)
        until = time.monotonic() + seconds
        while (left := until - time.monotonic()) > 0:
            reply = self.receive(left)
            if reply and reply["id"] == number:
                return reply
        return None


def failover(pid, *endpoints):
    nodes = [Node(endpoint) for endpoint in endpoints]
    for node in nodes:
        if not node.ask("SET", key="failover", value="before")["ok"]:
            raise SystemExit("no write was acknowledged before the kill")
    process = os.pidfd_open(int(pid))
    killed = time.monotonic()
    os.kill(int(pid), signal.SIGKILL)
    select.select([process], [], [])  # so that the dead leader cannot acknowledge it
    print(f"{1000 * (all_have_written(nodes) - killed):.1f}")


def reconnect(pid, *endpoints):
    killed = time.monotonic()
    os.kill(int(pid), signal.SIGKILL)
    nodes = [Node(endpoints[i % len(endpoints)]) for i in range(1000)]
    for node in nodes:
        node.send("SET", key="failover", value="after")
    if not all((node.receive(PATIENCE) or {}).get("ok") for node in nodes):
        raise SystemExit("a write was not acknowledged after the kill")
    print(f"{1000 * (time.monotonic() - killed):.1f}")


def all_have_written(nodes):
    """When the last node acknowledged a write. A node that refuses, or does not answer, is asked again."""
    poller = zmq.Poller()
    begun = time.monotonic()
    sent = {}
    for node in nodes:
        poller.register(node.socket, zmq.POLLIN)
    while (now := time.monotonic()) - begun < PATIENCE:
        for node in nodes:
            if now - sent.get(node, 0) >= ATTEMPT:
                node.send("SET", key="failover", value="after")
                sent[node] = now
        poller.poll(5)
        for node in nodes.copy():
            if not (reply := node.receive(0)):
                continue
            sent[node] = 0
            if reply["ok"]:
                nodes.remove(node)
                poller.unregister(node.socket)
        if not nodes:
            return time.monotonic()
    raise SystemExit("a node has acknowledged no write after the kill")


def serving(endpoint):
    print("ready", flush=True)
    node = Node(endpoint)
    until = time.monotonic() + PATIENCE
    while time.monotonic() < until:
        reply = node.ask("GET", key="key0000000000000", timeout_ms=int(1000 * ATTEMPT))
        if reply and reply["ok"]:
            print(microseconds())
            return
        time.sleep(0.001)
    raise SystemExit("no read was answered")


def redis_serving(port):
    print("ready", flush=True)
    until = time.monotonic() + PATIENCE
    while time.monotonic() < until:
        try:
            with socket.create_connection(("127.0.0.1", int(port)), timeout=PATIENCE) as link:
                while True:
                    link.sendall(b"GET key:000000000000\r\n")
                    if link.recv(4096).startswith(b"$64"):
                        print(microseconds())
                        return
                    time.sleep(0.001)
        except OSError:
            time.sleep(0.001)
    raise SystemExit("no read was answered")


# ---- many connections: one descriptor each, so this side does without ZeroMQ


class Link:
    """The connection of a DEALER, written by hand: ZMTP 3.0 without security."""

    GREETING = (b"\xff" + bytes(8) + b"\x7f" + b"\x03\x00" + b"NULL".ljust(20, b"\0") + bytes(32))

    def __init__(self, address):
        self.socket = socket.create_connection(address, timeout=PATIENCE)
        self.buffer = b""

    def begin(self):
        ready = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"
        self.socket.sendall(self.GREETING + bytes([4, len(ready)]) + ready)

    def read(self, count):
        while len(self.buffer) < count:
            got = self.socket.recv(65536)
            if not got:
                raise SystemExit("the node closed a connection")
            self.buffer += got
        got, self.buffer = self.buffer[:count], self.buffer[count:]
        return got

    def frame(self):
        flags, size = self.read(1)[0], self.read(1)
        if flags & 2:
            size += self.read(7)
        return flags, self.read(int.from_bytes(size, "big"))

    def greeted(self):
        self.read(64)
        self.frame()

    def send(self, **fields):
        body = msgpack.packb(fields)
        self.socket.sendall(b"\x01\x00" + bytes([0, len(body)]) + body)

    def receive(self):
        """The next reply; ZMTP commands in between are skipped."""
        while True:
            flags, body = self.frame()
            if not flags & 4 and body:
                return msgpack.unpackb(body)


def resident_kib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS"))


def connect(address, count, abreast=100):
    links = []
    while len(links) < count:
        some = [Link(address) for _ in range(min(abreast, count - len(links)))]
        for link in some:
            link.begin()
        for link in some:
            link.greeted()
        links += some
    return links


def connections(endpoint, pid, count, watches):
    host, port = endpoint.removeprefix("tcp://").split(":")
    count, watches = int(count), int(watches)
    before = resident_kib(pid)
    links = connect((host, int(port)), count)
    for link in links:
        link.send(op="GET", id=1, key="key0000000000000")
    for link in links:
        if not link.receive()["ok"]:
            raise SystemExit("a connection was not served")
    connected = resident_kib(pid)
    print("connections", count)
    print("connection_KiB", f"{(connected - before) / count:.1f}")
    for number, link in enumerate(links[:watches]):
        link.send(op="WATCH", id=2, prefix="watched")
        if not link.receive()["ok"]:
            raise SystemExit(f"only {number} watches were begun")
    print("watches", watches)
    print("watch_KiB", f"{(resident_kib(pid) - connected) / watches:.1f}")
    print("all_told_ms", f"{statistics.median(told(links, watches) for _ in range(5)):.1f}")


def told(links, watches):
    """Milliseconds from sending a write until the last watch has reported it."""
    begun = time.monotonic()
    links[-1].send(op="SET", id=3, key="watched", value="now")
    for link in links[:watches]:
        if link.receive().get("event") != "set":
            raise SystemExit("a watch did not report the write")
    elapsed = 1000 * (time.monotonic() - begun)
    if not links[-1].receive()["ok"]:
        raise SystemExit("the write was not acknowledged")
    return elapsed


def half_open(endpoint, pid, count):
    """From ten addresses. Each sends a greeting, and then nothing."""
    greeting = (b"\xff" + bytes(8) + b"\x7f\x03\x01CURVE").ljust(64, b"\0")
    before = most = resident_kib(pid)
    with contextlib.ExitStack() as crowd:
        for i in range(int(count)):
            link = crowd.enter_context(socket.create_connection(
                ("127.0.0.1", int(endpoint.rpartition(":")[2])), PATIENCE, (f"127.0.0.{2 + i % 10}", 0)))
            link.sendall(greeting)
            most = max(most, resident_kib(pid))
        if not Node(endpoint).ask("STATUS")["ok"]:
            raise SystemExit("a client with a key was not served beside them")
    print(f"half_open_MB {(most - before) * 1024 / 1e6:.1f}")


def main():
    works = {"failover": failover, "serving": serving, "redis-serving": redis_serving,
             "connections": connections, "reconnect": reconnect, "half-open": half_open}
    if len(sys.argv) < 3 or sys.argv[1] not in works:
        raise SystemExit(__doc__)
    works[sys.argv[1]](*sys.argv[2:])


if __name__ == "__main__":
    main()
