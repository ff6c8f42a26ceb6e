# SPDX-License-Identifier: MPL-2.0
"""The load generator of run.py for the Python client."""

import asyncio
import sys
from time import monotonic

import raftbus


async def offer(op: str, value: str, rate: float, calls: int, timeout: float) -> None:
    requests: dict[str, dict[str, object]] = {
        "SCAN": {"prefix": value, "limit": 10_000}, "SET": {"key": "load", "value": value},
        "APPLY": {"value": value}, "QUERY": {"value": value}}

    async def call(due: float) -> None:
        try:
            await client.request(op, timeout, None, **requests[op])
            outcome = "ok"
        except raftbus.Error as error:
            outcome = error.executed
        print(outcome, due, monotonic() - began)

    async with raftbus.Client() as client, asyncio.TaskGroup() as tasks:
        await client.noop()
        began = monotonic()
        for number in range(calls):
            if (early := began + number / rate - monotonic()) > 0:
                await asyncio.sleep(early)
            tasks.create_task(call(number / rate))


if __name__ == "__main__":
    asyncio.run(offer(sys.argv[1], sys.argv[2], float(sys.argv[3]), int(sys.argv[4]), int(sys.argv[5]) / 1000))
