# SPDX-License-Identifier: MPL-2.0
"""A TCP proxy on loopback that delays all bytes, as a long distance does."""

import asyncio
import contextlib
import math
import socket
import threading

BUFFERED_SECONDS = 0.02  # The link takes bytes this far ahead, so that it stays busy.


class SlowLink:
    """Leads from `port` to `target`, and delays each direction by `delay` seconds. Each direction of each
    connection carries at most `bytes_per_second`."""

    def __init__(self, port, target, delay, bytes_per_second=math.inf):
        self._bytes_per_second = bytes_per_second
        self._listener, self._target, self._delay = socket.create_server(("127.0.0.1", port)), target, delay
        self._closed = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._serve()))

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._closed.set()
        self._thread.join()

    async def _serve(self):
        server = await asyncio.start_server(self._connect, sock=self._listener)
        await asyncio.to_thread(self._closed.wait)
        server.close()

    async def _connect(self, near_reader, near_writer):
        with contextlib.closing(near_writer), contextlib.suppress(OSError, asyncio.CancelledError):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._target)
            with contextlib.closing(far_writer):
                await asyncio.gather(self._carry(near_reader, far_writer), self._carry(far_reader, near_writer))

    async def _carry(self, reader, writer):
        loop, sent_at = asyncio.get_running_loop(), 0
        while data := await reader.read(65536):
            sent_at = max(sent_at, loop.time()) + len(data) / self._bytes_per_second
            loop.call_at(sent_at + self._delay, writer.write, data)
            await asyncio.sleep(sent_at - loop.time() - BUFFERED_SECONDS)
        await asyncio.sleep(BUFFERED_SECONDS + self._delay)
        writer.close()
