# SPDX-License-Identifier: MPL-2.0
"""Operating system threads and waiting, also in a program that gevent has patched.

Owns: all knowledge of gevent. Must not know: the client.
"""

import _thread
import selectors
import socket
import sys
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any


def _gevent() -> Any:
    """The module gevent if it has patched the standard library, or else None."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if monkey and monkey.is_anything_patched() else None


def native_selector() -> selectors.BaseSelector:
    if gevent := _gevent():
        original: type[selectors.BaseSelector] = gevent.monkey.get_original(
            "selectors", "DefaultSelector")
        return original()
    return selectors.DefaultSelector()


def native_getaddrinfo() -> Callable[..., Any]:
    """gevent's version would create a hub and a thread pool in each calling thread."""
    gevent = _gevent()
    original: Callable[..., Any] = (gevent.monkey.get_original("socket", "getaddrinfo") if gevent
                                    else socket.getaddrinfo)
    return original


def native_lock() -> AbstractContextManager[object]:
    """A lock for sections that never yield. It is reentrant for signal handlers, and gevent leaves it alone."""
    lock: AbstractContextManager[object] = vars(_thread)["RLock"]()
    return lock


def start_native_thread(work: Callable[[], None]) -> None:
    """A greenlet would not do: asyncio allows one running loop for each native thread."""
    if gevent := _gevent():
        gevent.monkey.get_original("_thread", "start_new_thread")(work, ())
    else:
        threading.Thread(target=work, name="raftbus", daemon=True).start()


class Wakeup:
    """Lets one caller wait once for the loop thread.

    wake() never blocks, unlike that of threading.Event or a Future, whose lock the caller may hold
    while a signal handler makes another call.
    """

    def __init__(self) -> None:
        self._woken = False
        self._hub = None
        gevent = _gevent()
        if gevent and gevent.getcurrent() is not gevent.get_hub():  # the hub itself cannot yield
            self._hub, self._event = gevent.get_hub(), gevent.event.Event()
            return
        self._lock = (gevent.monkey.get_original("_thread", "allocate_lock") if gevent
                      else _thread.allocate_lock)()
        self._lock.acquire()

    def wake(self) -> None:
        if self._woken:
            return
        self._woken = True
        if self._hub is None:
            self._lock.release()
        elif self._hub.loop is not None:
            self._hub.loop.run_callback_threadsafe(self._event.set)

    def wait(self) -> None:
        if self._hub is None:
            self._lock.acquire()
            return
        while not self._event.wait(60):  # without a timer, the hub would report a deadlock
            pass
