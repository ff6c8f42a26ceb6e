# SPDX-License-Identifier: MPL-2.0
"""A proxy that plays a store whose COUNT takes a minute: it lets a COUNT with less time fail at once."""

import contextlib
import threading

import zmq

from harness.client import pack, unpack
from harness.cluster import Cluster, free_ports

COUNT_MS = 60_000


@contextlib.contextmanager
def long_count_proxy():
    """Yields the endpoint of the proxy, and a list that receives the id of each COUNT that timed out."""
    with Cluster(1) as cluster:
        cluster.wait_until_ready()
        context = zmq.Context()
        context.linger = 0
        front, back = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
        endpoint, timed_out = f"tcp://127.0.0.1:{free_ports(1)}", []
        front.bind(endpoint)
        back.connect(cluster.node(1).client)
        threading.Thread(target=_forward, args=(front, back, timed_out)).start()
        try:
            yield endpoint, timed_out
        finally:
            context.term()


def _forward(front, back, timed_out):
    with front, back, contextlib.suppress(zmq.ContextTerminated):
        while True:
            for socket in zmq.select([front, back], [], [])[0]:
                *route, body = socket.recv_multipart()
                message = unpack(body)
                if socket is back:
                    # Clients must neither discover the node nor send parcels.
                    hidden = {"members": [], "parcel_max": 0} if "members" in message else {}
                    front.send_multipart([*route, pack(message | hidden)])
                elif message["op"] == "COUNT" and message["timeout_ms"] < COUNT_MS and len(timed_out) < 5:
                    timed_out.append(message["id"])
                    front.send_multipart([*route, pack({"ok": False, "id": message["id"], "error": "TIMEOUT",
                                                        "message": "not finished", "executed": "unknown"})])
                else:
                    back.send_multipart([*route, body])
