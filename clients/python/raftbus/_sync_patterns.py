# SPDX-License-Identifier: MPL-2.0
"""The elections, registrations and local copies of SyncClient.

Owns: their blocking form. Must not know: the protocol.
"""

import os
from contextlib import suppress
from typing import Self

from ._arguments import Duration, Value
from ._election import Election, Leadership
from ._local_copy import LocalCopy, Snapshot, Update
from ._loop_thread import Runner
from ._registration import Registration
from ._sync_handles import Stream, SyncLock
from ._values import Data, Error, Item


class SyncLeadership(SyncLock):
    """The lock that a candidate has won. It is already held, so `with` only releases it."""

    def __enter__(self) -> Self:
        return self


class SyncElection:
    """An Election whose methods block. It has no state, so any number of threads may share it."""

    def __init__(self, runner: Runner, election: Election) -> None:
        self._runner, self._election = runner, election

    def campaign(self, value: Value, *, ttl: Duration | None = None, wait: Duration | None = None) -> SyncLeadership:
        """Waits until this candidate leads. `ttl` and `wait` are those of SyncClient.lock()."""
        client, name = self._election._client, self._election._name
        leadership = SyncLeadership(self._runner, lambda: Leadership(client, name, value, ttl, wait))
        leadership._begin()
        return leadership

    def leader(self, *, timeout: Duration | None = None) -> bytes | None:
        """The value of the current leader; None if nobody leads."""
        return self._runner.thread().run(lambda: self._election.leader(timeout=timeout))

    def observe(self) -> Stream[bytes | None]:
        """As Election.observe."""
        return Stream(self._runner, self._election.observe())


class SyncRegistration:
    """A Registration for `with`, which the client's thread keeps alive."""

    def __init__(self, runner: Runner, registration: Registration) -> None:
        self._runner, self._registration = runner, registration
        self._pid = os.getpid()
        runner.thread().run(registration._open, undo=registration._stop)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """As Registration.close. In the child of a fork, it leaves the key to the parent."""
        if self._pid == os.getpid():
            with suppress(Error):  # a closed client has ended the registration
                self._runner.thread().run(self._registration.close)


class SyncLocalCopy:
    """A LocalCopy for `with`, which the client's thread keeps current. Any thread may read it."""

    def __init__(self, runner: Runner, copy: LocalCopy) -> None:
        self._runner, self._copy = runner, copy
        self._pid = os.getpid()
        runner.thread().run(copy._open, undo=copy._stop)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def revision(self) -> int:
        """A revision at which the store had exactly these items."""
        return self._copy.revision

    @property
    def age(self) -> float:
        """As LocalCopy.age."""
        return self._copy.age

    def wait_for(self, revision: int, *, timeout: Duration | None = None) -> None:
        """As LocalCopy.wait_for."""
        self._copy._check()
        self._runner.thread().run(lambda: self._copy.wait_for(revision, timeout=timeout))

    def get(self, key: Data) -> Item | None:
        """Reads a key from memory; None if it is absent. Use snapshot() to read several at one revision."""
        return self._copy.get(key)

    def snapshot(self) -> Snapshot:
        """All items at the current revision. The first call after a change copies them."""
        return self._copy.snapshot()

    def updates(self, *, timeout: Duration | None = None) -> Stream[Update]:
        """As LocalCopy.updates."""
        return Stream(self._runner, self._copy.updates(timeout=timeout), self._pid)

    def close(self) -> None:
        """Stops following the store, and ends the loops over updates()."""
        if self._pid == os.getpid():
            with suppress(Error):  # a closed client has ended the copy
                self._runner.thread().run(self._copy.close)
