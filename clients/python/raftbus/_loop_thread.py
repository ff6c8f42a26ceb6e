# SPDX-License-Identifier: MPL-2.0
"""An event loop in a thread of its own, for callers that block.

Owns: the thread, and the hand-over of calls. The caller's side takes no lock, so a signal handler
may call while the interrupted code is in a call. Must not know: what a call does.
"""

import asyncio
import os
import sys
import weakref
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Generic, TypeVar

from ._threads import Wakeup, native_selector, start_native_thread
from ._values import Error, failure

T = TypeVar("T")

FINISH_TIMEOUT = 1.0  # seconds after which the tasks of a closed client are cancelled

# The child of a fork has none of these threads, and must never let their loops be collected:
# closing a loop changes the epoll instance that the parent still uses.
_unfinished: set["LoopThread"] = set()


def closed_error(executed: str = "no") -> Error:
    return Error(failure("CLOSED", "the client is closed", executed))


class _Call(Generic[T]):
    """One call. Its methods run on the loop."""

    result: T  # exists once the call has succeeded

    def __init__(self, begin: Callable[[], Awaitable[T]]) -> None:
        self.wakeup = Wakeup()
        self.succeeded = False
        self.error: BaseException | None = None
        self._begin = begin
        self._task: asyncio.Task[T] | None = None

    def start(self) -> None:
        self._task = asyncio.create_task(self._run())
        self._task.add_done_callback(self._on_done)

    def cancel(self, undo: Callable[[], object] | None) -> None:
        if self._task and not self._task.cancel():
            self._on_done(self._task)
        if self.succeeded and undo:
            undo()

    async def _run(self) -> T:
        return await self._begin()

    def _on_done(self, task: asyncio.Task[T]) -> None:
        # The task is freed here, since its finalizer could swallow the caller's KeyboardInterrupt.
        self._task = None
        self.error = closed_error("unknown") if task.cancelled() else task.exception()
        if self.error is None:
            self.result, self.succeeded = task.result(), True
        self.wakeup.wake()


class LoopThread:
    """Runs from its creation until stop(), in one process."""

    def __init__(self) -> None:
        self._loop = asyncio.SelectorEventLoop(native_selector())
        self._waiting: set[Wakeup] = set()  # all of them are woken when the thread ends
        self._stopping = self._finished = False
        _unfinished.add(self)
        start_native_thread(self._main)

    def run(self, begin: Callable[[], Awaitable[T]], undo: Callable[[], object] | None = None) -> T:
        """Awaits begin() on the loop. If an exception such as KeyboardInterrupt ends the wait, the
        call is cancelled; if the call has succeeded by then, `undo` runs on the loop instead."""
        if self._stopping or sys.is_finalizing():
            raise closed_error()
        if self._is_current():
            raise RuntimeError("a SyncClient cannot be called from its own thread, as by __del__")
        call = _Call(begin)
        try:
            self.post(lambda: None if self._stopping else call.start())
            self._wait(call.wakeup)
        except BaseException:
            self.post(lambda: call.cancel(undo))
            raise
        if call.succeeded:
            return call.result
        raise call.error or closed_error()

    def post(self, action: Callable[[], object]) -> None:
        """Runs `action` on the loop, unless the thread has ended."""
        with suppress(RuntimeError):
            self._loop.call_soon_threadsafe(action)

    def stop(self, close: Callable[[], Awaitable[None]] | None = None) -> None:
        """Makes the thread await close(), let its other tasks finish, and end."""
        def start() -> None:
            if not self._stopping:
                self._stopping = True
                self._finishing = asyncio.create_task(self._finish(close))

        self.post(start)

    def join(self) -> None:
        if not self._is_current() and not sys.is_finalizing():
            self._wait(Wakeup())

    def _is_current(self) -> bool:
        return asyncio._get_running_loop() is self._loop

    def _wait(self, wakeup: Wakeup) -> None:
        self._waiting.add(wakeup)
        try:
            if not self._finished:
                wakeup.wait()
        finally:
            self._waiting.discard(wakeup)

    def _main(self) -> None:
        try:
            self._loop.run_forever()
            self._loop.close()
        finally:
            _unfinished.discard(self)
            self._finished = True
            for wakeup in self._waiting.copy():
                wakeup.wake()

    async def _finish(self, close: Callable[[], Awaitable[None]] | None) -> None:
        try:
            if close:
                await close()
            while others := asyncio.all_tasks() - {asyncio.current_task()}:
                _, sleeping = await asyncio.wait(others, timeout=FINISH_TIMEOUT)
                for task in sleeping:
                    task.cancel()
            await self._loop.shutdown_asyncgens()
        finally:
            self._loop.stop()


class Runner:
    """Gives each process that uses a client a LoopThread, and stops it when the Runner is closed or
    collected."""

    def __init__(self, close: Callable[[], Awaitable[None]]) -> None:
        self._close = close
        self._closed = False
        self._threads: dict[int, LoopThread] = {}  # by process id
        finalizer: Any = weakref.finalize(self, _stop_own, self._threads, close)
        finalizer.atexit = False
        self.thread()

    def thread(self) -> LoopThread:
        pid = os.getpid()
        if pid not in self._threads and not self._closed and not sys.is_finalizing():
            started = LoopThread()
            if self._threads.setdefault(pid, started) is not started or self._closed:
                started.stop()  # another thread or a signal handler was faster
        if self._closed or pid not in self._threads:
            raise closed_error()
        return self._threads[pid]

    def post(self, action: Callable[[], object]) -> None:
        """Runs `action` on this process's loop, if it has one."""
        if thread := self._threads.get(os.getpid()):
            thread.post(action)

    def close(self) -> None:
        self._closed = True
        if thread := _stop_own(self._threads, self._close):
            thread.join()


def _stop_own(threads: dict[int, LoopThread],
              close: Callable[[], Awaitable[None]]) -> LoopThread | None:
    if thread := threads.get(os.getpid()):
        thread.stop(close)
    return thread
