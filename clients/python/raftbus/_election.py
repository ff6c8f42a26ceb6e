# SPDX-License-Identifier: MPL-2.0
"""An election: the holder of a lock leads, and publishes a value in the lock's key.

Owns: the form of that value. Must not know: how a lock is renewed, or how a key is followed.
"""

from collections.abc import AsyncGenerator
from contextlib import aclosing

from ._arguments import Duration, Value, lock_key, to_value
from ._local_copy import LocalCopy
from ._lock import Lock
from ._operations import Operations
from ._values import Data, Item, to_bytes

SEPARATOR = b" value="  # between the lock's unique holder and the candidate's value
VALUE_BYTES_MAX = 1024  # only a small renewal passes waiting writes


class Leadership(Lock):
    """The lock that a candidate has won. It is already held, so `async with` only releases it."""

    def __init__(self, client: Operations, name: Data, value: Value, ttl: Duration | None,
                 wait: Duration | None) -> None:
        data = to_value(value)
        if not isinstance(data, (str, bytes)):
            raise TypeError(f"a candidate's value must be str, bytes or int, not {value!r}")
        published = to_bytes(data)
        if len(published) > VALUE_BYTES_MAX:
            raise ValueError(f"a candidate's value has {len(published)} bytes, and the limit is "
                             f"{VALUE_BYTES_MAX}: store larger data in another key")
        super().__init__(client, name, ttl, wait, suffix=SEPARATOR + published)

    async def __aenter__(self) -> "Leadership":
        return self


class Election:
    """The election that uses the lock `name`. It has no state, so any number of tasks may share it."""

    def __init__(self, client: Operations, name: Data) -> None:
        self._client, self._name, self._key = client, name, lock_key(name)

    async def campaign(self, value: Value, *, ttl: Duration | None = None, wait: Duration | None = None) -> Leadership:
        """Waits until this candidate leads. `ttl` and `wait` are those of Client.lock()."""
        leadership = Leadership(self._client, self._name, value, ttl, wait)
        await leadership.acquire()
        return leadership

    async def leader(self, *, timeout: Duration | None = None) -> bytes | None:
        """The value of the current leader; None if nobody leads."""
        return _value_of(await self._client.get(self._key, timeout=timeout))

    async def observe(self) -> AsyncGenerator[bytes | None, None]:
        """Yields leader() at once, and again whenever a leadership begins or ends. It outlasts
        outages, compactions and restores. A slow reader gets only the latest leader."""
        copy = await LocalCopy(self._client, {"start": self._key, "end": self._key + b"\0"})._open()
        async with copy, aclosing(copy.updates()) as updates:
            known: list[bytes] | None = None
            async for update in updates:
                holders = [item.value for item in update.changed]
                if holders != known:  # a renewal changes only the revision
                    known = holders
                    yield _value_of(update.changed[0] if holders else None)


def _value_of(item: Item | None) -> bytes | None:
    """The holder of a plain lock has no value, and is represented by its description."""
    return None if item is None else item.value.split(SEPARATOR, 1)[-1]
