# SPDX-License-Identifier: MPL-2.0
"""Explains a failed handshake.

A node closes the connection on a key that it cannot use, and so does a server of another kind. Only
the server's greeting distinguishes them. Owns: the connection that reads it. Must not know: links.
"""

import asyncio
from contextlib import closing

GREETING = b"\xff\0\0\0\0\0\0\0\x01\x7f\x03\x01"  # ZMTP 3.1, up to the name of the mechanism
MECHANISM_BYTES = 20
GREETING_TIMEOUT = 1.0  # seconds
WRONG_PORT = "the address is not a node's client port"


async def explain_failed_handshake(address: str, has_key: bool) -> str:
    """`address` is a numeric endpoint."""
    if not address.startswith("tcp://"):  # other transports use no key
        return WRONG_PORT
    host, _, port = address.removeprefix("tcp://").rpartition(":")
    try:
        async with asyncio.timeout(GREETING_TIMEOUT):
            reader, writer = await asyncio.open_connection(host.strip("[]"), int(port))
            with closing(writer):
                writer.write(GREETING)
                greeting = await reader.readexactly(len(GREETING) + MECHANISM_BYTES)
    except TimeoutError:
        return f"no ZeroMQ handshake: the node is stalled, or {WRONG_PORT}"
    except (asyncio.IncompleteReadError, ConnectionResetError):
        return WRONG_PORT
    except OSError:
        return "no connection"
    mechanism = greeting[len(GREETING):].rstrip(b"\0")
    if mechanism == b"CURVE":
        return f"the handshake failed: the key may be missing or wrong, or {WRONG_PORT}"
    if mechanism == b"NULL" and has_key:
        return "the server runs without authentication, but this client has a key file"
    return WRONG_PORT
