# SPDX-License-Identifier: MPL-2.0
"""Tries each node in turn until one replies (docs/clients/raw-zeromq.md).

Run: python3 failover.py tcp://127.0.0.1:7238 tcp://127.0.0.1:7248
A retried write can execute twice unless you send it in a session.
"""

import sys

import msgpack
import zmq

nodes = sys.argv[1:]


def ask(op: str, **fields: str) -> object:
    for node in list(nodes):
        with zmq.Context.instance().socket(zmq.REQ) as socket:
            socket.linger, socket.rcvtimeo = 0, 6000
            socket.connect(node)
            socket.send(msgpack.packb({"op": op, **fields}))
            try:
                return msgpack.unpackb(socket.recv())
            except zmq.Again:
                nodes.append(nodes.pop(0))  # The next request starts at another node.
    raise TimeoutError(op)


print(ask("SET", key="colour", value="red"))
print(ask("GET", key="colour"))
