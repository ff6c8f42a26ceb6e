# SPDX-License-Identifier: MPL-2.0
"""A proxy in front of a real node that asks for a CURVE key, and loses certain replies:

- the first one to a SET, INCREMENT or APPEND of a key that ends in "/lost-once", and to the first APPLY;
- all but SESSION_EXPIRED if it ends in "/lost";
- the third change of every watch.

It passes parcels on, and fails at its end if the client has sent none.

Owns: its thread, its sockets and the key file. Must not know: who connects.
"""

import contextlib
import threading

import msgpack
import zmq

from harness.cluster import free_ports


@contextlib.contextmanager
def lossy_proxy(node, key_file, expects_parcels=True):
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
    parcel_came = threading.Event()
    threading.Thread(target=_forward, args=(front, back, parcel_came)).start()
    try:
        yield endpoint
        assert parcel_came.is_set() or not expects_parcels, "the node takes parcels, and the client has sent none"
    finally:
        context.term()


def _forward(front, back, parcel_came):
    keys, doomed = set(), set()

    def note(client, request):
        key = request["key"] if request["op"] in ("SET", "INCREMENT", "APPEND") else ""
        key = "machine/lost-once" if request["op"] == "APPLY" else key
        key = key.decode("latin-1") if isinstance(key, bytes) else key
        if key.endswith("/lost") or key.endswith("/lost-once") and key not in keys:
            keys.add(key)
            doomed.add((client, request["id"]))

    def passes(client, reply):
        return reply.get("error") == "SESSION_EXPIRED" or not (
            (client, reply["id"]) in doomed or reply.get("seq") == 3)

    with front, back, contextlib.suppress(zmq.ContextTerminated):
        while True:
            for socket in zmq.select([front, back], [], [])[0]:
                *route, packed = socket.recv_multipart()
                body = msgpack.unpackb(packed)
                bodies = body.get("parcel", [body])
                if socket is front:
                    if "parcel" in body:
                        parcel_came.set()
                    for request in bodies:
                        note(route[0], request)
                    back.send_multipart([*route, packed])
                elif passing := [reply for reply in bodies if passes(route[0], reply)]:
                    whole = passing == bodies
                    front.send_multipart(
                        [*route, packed if whole else msgpack.packb({"parcel": passing})])
