# SPDX-License-Identifier: MPL-2.0
"""A watch that continues from node to node.

Owns: how far it has come. Must not know: sockets, sessions.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import closing
from time import monotonic

from ._connection import Connection
from ._link import SILENCE, Exchange, Link
from ._nodes import PASSING
from ._values import Change, Error, Fields, failure, read_change

RESUME_AFTER = 0.02  # seconds
# With keepalive_ms a node stops sending to a program whose event loop is blocked.
WATCH = {"op": "WATCH", "timeout_ms": 2000, "progress_ms": 1000, "keepalive_ms": 5000}


async def watch(connect: Callable[[], Connection], fields: Fields,
                timeout: float) -> AsyncGenerator[Change, None]:
    """Each change once, in order. `timeout` limits the time until a first node has begun."""
    request = {**WATCH, **fields}
    deadline = monotonic() + timeout
    compacted: set[Link] = set()  # the others may have longer logs
    while True:
        nodes = connect().nodes
        if link := nodes.pick(avoid=compacted) or nodes.pick():
            with closing(Exchange(link, request)) as exchange:
                seq = 0
                while (reply := await exchange.take(min(SILENCE, deadline - monotonic())))["ok"]:
                    if reply.get("seq", 0) != seq:
                        reply = failure("BUSY", "replies were lost on the way")
                        break
                    if seq:
                        compacted.clear()
                    seq, deadline = seq + 1, float("inf")
                    advance(request, reply)
                    if "event" in reply:
                        yield read_change(reply)
            nodes.put_last(link)
            if reply["error"] == "COMPACTED":
                compacted.add(link)
                if nodes.pick(avoid=compacted):
                    continue
        else:
            reply = nodes.why_none()
        if reply["error"] not in PASSING or monotonic() >= deadline:
            raise Error({**reply, "executed": "no"})
        await asyncio.sleep(RESUME_AFTER)


def advance(request: Fields, reply: Fields) -> None:
    """Makes `request` ask for what comes after `reply`."""
    revision = reply["revision"]
    if "watching" in reply:
        request["incarnation"] = reply["incarnation"]
        if request["from"] is None:
            request["from"] = revision + 1
    elif reply.get("more"):
        request["from"], request["from_part"] = revision, reply["part"] + 1
    elif revision >= request["from"]:  # a node that lags reports progress from before it
        request["from"], request["from_part"] = revision + 1, 0
