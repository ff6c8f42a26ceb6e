# SPDX-License-Identifier: MPL-2.0
"""A proxy in front of a real node that asks for a CURVE key, and loses certain replies:

- the first one to a SET, INCREMENT or APPEND of a key that ends in "/lost-once";
- all but SESSION_EXPIRED if it ends in "/lost";
- the third change of every watch.

Owns: its thread, its sockets and the key file. Must not know: who connects.
"""

import contextlib
import threading

import msgpack
import zmq

from cluster import free_ports


@contextlib.contextmanager
def lossy_proxy(node, key_file):
    """Writes the key file, and yields the proxy's endpoint."""
    context = zmq.Context()
    context.linger = context.sndhwm = context.rcvhwm = 0
    front, back = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
    server, front.curve_secretkey = zmq.curve_keypair()
    front.curve_server = True
    key_file.write_bytes(b"server %s\npublic %s\nsecret %s\n" % (server, *zmq.curve_keypair()))
    endpoint = f"tcp://127.0.0.1:{free_ports(1)}"
    front.bind(endpoint)
    back.connect(node)
    threading.Thread(target=_forward, args=(front, back)).start()
    try:
        yield endpoint
    finally:
        context.term()


def _forward(front, back):
    keys, doomed = set(), set()
    with front, back, contextlib.suppress(zmq.ContextTerminated):
        while True:
            for socket in zmq.select([front, back], [], [])[0]:
                frames = socket.recv_multipart()
                body = msgpack.unpackb(frames[-1])
                name = frames[0], body["id"]
                if socket is front:
                    key = body["key"] if body["op"] in ("SET", "INCREMENT", "APPEND") else ""
                    key = key.decode("latin-1") if isinstance(key, bytes) else key
                    if key.endswith("/lost") or key.endswith("/lost-once") and key not in keys:
                        keys.add(key)
                        doomed.add(name)
                    back.send_multipart(frames)
                elif body.get("error") == "SESSION_EXPIRED" or not (
                        name in doomed or body.get("seq") == 3):
                    front.send_multipart(frames)
