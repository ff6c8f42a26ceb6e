# SPDX-License-Identifier: MPL-2.0
"""A TCP proxy on loopback that delays all bytes, as a long distance does."""

import asyncio
import contextlib
import socket
import threading


class SlowLink:
    """Leads from `port` to `target`, and delays each direction by `delay` seconds."""

    def __init__(self, port, target, delay):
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
        while data := await reader.read(65536):
            asyncio.get_running_loop().call_later(self._delay, writer.write, data)
        await asyncio.sleep(self._delay)
        writer.close()
