# SPDX-License-Identifier: MPL-2.0
"""A local copy of a range of keys.

Owns: the items, the task that keeps them current, and what each reader has not seen yet. Must not
know: nodes, retries of single requests.
"""

import asyncio
import os
from collections.abc import AsyncGenerator, Iterator, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass, field
from typing import Self

from ._arguments import Duration, to_seconds
from ._calls import DEFAULT_TIMEOUT
from ._clock import boot_time
from ._nodes import PASSING
from ._operations import Operations
from ._threads import native_lock
from ._timeline import Checkpoint
from ._values import Data, Error, Fields, Item, failure, to_bytes
from ._watch import HISTORY_GONE

RELOAD_AFTER, RELOAD_AFTER_REFUSAL = 0.1, 1.0  # seconds
COPY_CLOSED = failure("CLOSED", "the local copy is closed")


def _key_within(prefix: bytes, key: Data) -> bytes:
    """A copy cannot know whether a key outside its prefix is absent."""
    if not (whole := to_bytes(key)).startswith(prefix):
        raise ValueError(f"the key {key!r} is outside the prefix {prefix!r} of this local copy: pass the whole key")
    return whole


class Snapshot(Mapping[bytes, Item]):
    """The items of a local copy at one `revision`, in key order. It never changes. A key may be text."""

    def __init__(self, items: dict[bytes, Item], revision: int, prefix: bytes = b"") -> None:
        self._items, self._prefix = items, prefix
        self.revision = revision

    def __getitem__(self, key: Data) -> Item:
        return self._items[_key_within(self._prefix, key)]

    def __iter__(self) -> Iterator[bytes]:
        return iter(sorted(self._items))

    def __len__(self) -> int:
        return len(self._items)

    def __repr__(self) -> str:
        return f"Snapshot({dict(self)}, revision={self.revision})"


@dataclass(frozen=True, slots=True)
class Update:
    """How a local copy at `revision` differs from the previous update: the items that are new or
    were written, and the items that are gone, as last reported. Both lists are in key order."""
    revision: int
    changed: list[Item]
    deleted: list[Item]


@dataclass(eq=False, slots=True)
class _Reader:
    # For each key that differs from the reader's last update, the item that the reader knows.
    known: dict[bytes, Item | None]
    woken: asyncio.Event = field(default_factory=asyncio.Event)


class LocalCopy:
    """The keys of a range, kept current in the background until close() or the end of `async with`.

    The items always equal the store's range at `revision`, because the changes of a revision, or the
    result of a new scan, are applied at once. During an outage the copy stays at its last revision.
    While the cluster refuses the copy, as after a lost permission, each read raises that Error.
    Any thread may call get() and snapshot().
    """

    def __init__(self, client: Operations, keys: Fields) -> None:
        """`keys` has the arguments that select the range in pages() and watch()."""
        self._client, self._keys = client, keys
        self._pid = os.getpid()
        prefix = keys.get("prefix")
        self._prefix = b"" if prefix is None else to_bytes(prefix)
        self._lock = native_lock()  # for the next three fields, which only the event loop changes
        self._items: dict[bytes, Item] = {}
        self._revision = 0
        self._snapshot: Snapshot | None = None  # of the current revision, once it was requested
        self._timeline_number: int | None = None  # of the last scan
        self._readers: set[_Reader] = set()
        self._complete_to = 0  # the items have all changes up to this revision; at least _revision
        self._confirmed_at = 0.0  # the items have all changes that were committed before this moment
        self._awaited = Checkpoint()  # It stays until it is reached, so that a copy with a steady lag advances.
        self._advanced = asyncio.Event()  # for wait_for(); replaced whenever it is set
        self._failure: Fields | None = None  # why the copy is not kept current; only CLOSED is final

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def revision(self) -> int:
        """A revision at which the store had exactly these items."""
        return self._revision

    @property
    def age(self) -> float:
        """The seconds since the copy was last known to have all changes. The client checks that once a second."""
        return boot_time() - self._current_at()

    async def wait_for(self, revision: int, *, timeout: Duration | None = None) -> None:
        """Returns once the copy has all changes up to that revision, such as the program's own write.
        Raises TIMEOUT after `timeout` (default: that of the client)."""
        seconds = self._client._time_for(timeout)
        if seconds is None:
            seconds = max(DEFAULT_TIMEOUT, self._client._connect().nodes.failover_wait)
        try:
            async with asyncio.timeout(seconds):
                self._check()
                while self._complete_to < revision:
                    await self._advanced.wait()
                    self._check()
        except TimeoutError:
            raise Error(failure("TIMEOUT", f"the local copy has reached only revision {self._complete_to}, "
                                           f"and not {revision}")) from None

    def get(self, key: Data) -> Item | None:
        """Reads a key from memory; None if it is absent. Use snapshot() to read several at one revision."""
        self._check()
        with self._lock:
            return self._items.get(_key_within(self._prefix, key))

    def snapshot(self) -> Snapshot:
        """All items at the current revision. The first call after a change copies them."""
        self._check()
        with self._lock:
            if self._snapshot is None:
                self._snapshot = Snapshot(self._items.copy(), self._revision, self._prefix)
            return self._snapshot

    async def updates(self, *, timeout: Duration | None = None) -> AsyncGenerator[Update, None]:
        """Yields all current items as changed, and then each difference, until the copy is closed. A
        slow reader gets several revisions as one update, and never a part of a revision. After
        `timeout` without a difference, it yields an update with empty lists."""
        seconds = None if timeout is None else to_seconds("timeout", timeout)
        reader = _Reader(dict.fromkeys(self._items))
        self._readers.add(reader)
        try:
            while self._failure is not COPY_CLOSED:
                self._check()
                known, reader.known = sorted(reader.known.items()), {}
                yield Update(self._revision,
                             changed=[self._items[key] for key, _ in known if key in self._items],
                             deleted=[item for key, item in known if item and key not in self._items])
                with suppress(TimeoutError):
                    async with asyncio.timeout(seconds):
                        while not reader.known and not self._failure:
                            reader.woken.clear()
                            await reader.woken.wait()
        finally:
            self._readers.discard(reader)

    async def close(self) -> None:
        """Stops following the store, and ends the loops over updates()."""
        self._stop()
        await asyncio.wait([self._following])

    async def _open(self) -> Self:
        await self._load()
        self._following = asyncio.create_task(self._keep_current())
        self._following.add_done_callback(lambda _: self._fail(COPY_CLOSED))  # as when its loop ends
        return self

    def _stop(self) -> None:
        self._fail(COPY_CLOSED)
        self._following.cancel()

    def _check(self) -> None:
        if self._pid != os.getpid():
            raise Error(failure("CLOSED", "the local copy belongs to the parent process: create one after the fork"))
        if self._failure:
            raise Error(self._failure)

    def _is_closed(self) -> bool:
        return self._failure is not None and self._failure["error"] == "CLOSED"

    def _fail(self, reason: Fields) -> None:
        if not self._is_closed():
            self._failure = reason
        for reader in self._readers:
            reader.woken.set()
        self._wake_waiters()

    def _wake_waiters(self) -> None:
        self._advanced.set()
        self._advanced = asyncio.Event()

    async def _keep_current(self) -> None:
        loaded = True
        while not self._is_closed():
            try:
                if not loaded:
                    await self._load()
                    if not self._is_closed():
                        self._failure = None
                await self._follow()
            except Error as error:
                if error.code not in HISTORY_GONE | PASSING:
                    self._fail(error.reply)
            loaded = False
            if not self._is_closed():
                await asyncio.sleep(RELOAD_AFTER_REFUSAL if self._failure else RELOAD_AFTER)

    async def _load(self) -> None:
        """Scans until it has all pages of one revision, in the client's current timeline."""
        timeline = self._client._timeline
        while True:
            number, began = timeline.number, boot_time()
            try:
                pages = [page async for page in self._client.pages(**self._keys)]
                if timeline.number == number:
                    break
            except Error as error:
                if error.code not in HISTORY_GONE:
                    raise
            await asyncio.sleep(RELOAD_AFTER)
        changes: dict[bytes, Item | None] = dict.fromkeys(self._items)
        changes.update((item.key, item) for page in pages for item in page.items)
        self._apply(changes, pages[0].at)
        self._timeline_number, self._confirmed_at, self._awaited = number, began, Checkpoint()

    async def _follow(self) -> None:
        if self._client._connect().nodes.timeline.number != self._timeline_number:
            return
        changes: dict[bytes, Item | None] = {}
        async with aclosing(self._client.watch(**self._keys, after=self._revision)) as watch:
            watch._on_progress = self._on_progress
            async for change in watch:
                changes[change.key] = None if change.value is None else Item(change.key, change.value, change.revision)
                if not change.more:
                    self._apply(changes, change.revision)
                    changes = {}

    def _on_progress(self, reply: Fields) -> None:
        if reply["revision"] >= self._complete_to:  # otherwise the node lags
            self._complete(reply["revision"])

    def _complete(self, revision: int) -> None:
        self._complete_to = revision
        self._confirmed_at = self._current_at()
        if revision >= self._awaited.revision:
            self._awaited = self._client._timeline.checkpoint
        self._wake_waiters()

    def _current_at(self) -> float:
        """The arrival of a change or of a progress notification proves nothing, because it may have waited."""
        timeline = self._client._timeline
        checkpoints = (self._awaited, timeline.checkpoint) if timeline.number == self._timeline_number else ()
        reached = [moment for revision, moment in checkpoints if revision <= self._complete_to]
        return max([self._confirmed_at, *reached])

    def _apply(self, changes: dict[bytes, Item | None], revision: int) -> None:
        """None stands for a deleted key."""
        for reader in self._readers:
            for key, item in changes.items():
                if reader.known.setdefault(key, self._items.get(key)) == item:
                    del reader.known[key]
            reader.woken.set()
        with self._lock:
            for key, item in changes.items():
                if item:
                    self._items[key] = item
                else:
                    self._items.pop(key, None)
            self._revision, self._snapshot = revision, None
        self._complete(revision)
