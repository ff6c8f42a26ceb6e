# SPDX-License-Identifier: MPL-2.0
"""Clients that work in the background. Each is a context manager."""

import itertools
import os
import signal
import threading
import time

from harness.client import NoAnswer

LOCK_SECONDS = 8


class Background:
    """Runs work() until `stopping` is set. An exception of that method is raised again on the way out."""

    def __enter__(self):
        self.stopping, self._error = threading.Event(), None
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self._thread.join()
        if self._error:
            raise self._error

    def _run(self):
        try:
            self.work()
        except Exception as error:
            self._error = error


class PoliteClient(Background):
    """Holds a lock, and writes one small key at a time with the default timeout."""

    def __init__(self, caller):
        self._caller = caller
        self.written, self.failures = [], []
        caller.lock(b"lock/polite", LOCK_SECONDS)

    def work(self):
        for number in itertools.count():
            if self.stopping.wait(0.1):
                return
            key = b"polite/%06d" % number
            (self.written if self._caller.put(key, b"v") else self.failures).append(key)
            if not self._caller.renew():
                self.failures.append("a renewal")


class SteadyWriter(Background):
    """Sends writes at a fixed rate, whatever becomes of them."""

    def __init__(self, client, per_second, value_bytes, timeout_ms):
        self._client, self._interval = client, 1 / per_second
        self._fields = {"value": os.urandom(value_bytes), "timeout_ms": timeout_ms}
        self.failures = []

    def work(self):
        unanswered, due = 0, time.monotonic()
        while unanswered or not self.stopping.is_set():
            if time.monotonic() >= due and not self.stopping.is_set():
                self._client.send("SET", key=f"steady/{self._fields['timeout_ms']}", **self._fields)
                unanswered, due = unanswered + 1, due + self._interval
            try:
                reply = self._client.receive(max(due - time.monotonic(), 0.001))
            except NoAnswer:
                continue
            unanswered -= 1
            if not reply["ok"]:
                self.failures.append(reply["message"])


class CpuQuota(Background):
    """Lets a member run for only half of each 100 ms, as the quota of a control group does."""

    def __init__(self, process):
        self._process = process

    def work(self):
        while not self.stopping.wait(0.05):
            self._process.send_signal(signal.SIGSTOP)
            time.sleep(0.05)
            self._process.send_signal(signal.SIGCONT)
