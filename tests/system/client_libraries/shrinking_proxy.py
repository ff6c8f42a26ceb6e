# SPDX-License-Identifier: MPL-2.0
"""A proxy that loses the reply to the first successful APPEND, and then lowers value-bytes-max.

The client's retry is therefore refused although its write was executed.

Owns: its thread and its sockets. Must not know: who connects.
"""

import contextlib
import threading

import msgpack
import zmq

from harness.cluster import free_ports


@contextlib.contextmanager
def shrinking_proxy(cluster):
    """Yields the endpoint of a proxy in front of node 1."""
    context = zmq.Context()
    context.linger = 0
    front, back = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
    endpoint = f"tcp://127.0.0.1:{free_ports(1)}"
    front.bind(endpoint)
    back.connect(cluster.node(1).client)
    threading.Thread(target=_forward, args=(front, back, cluster)).start()
    try:
        yield endpoint
    finally:
        context.term()


def _forward(front, back, cluster):
    with front, back, contextlib.suppress(zmq.ContextTerminated):
        while True:
            for socket in zmq.select([front, back], [], [])[0]:
                frames = socket.recv_multipart()
                body = msgpack.unpackb(frames[-1])
                if socket is front:
                    back.send_multipart(frames)
                elif any("size" in reply for reply in body.get("parcel", [body])):
                    cluster.ask(1, "CONFIG", name="value-bytes-max", value=4)
                else:
                    front.send_multipart(frames)
