# SPDX-License-Identifier: MPL-2.0
"""The unread replies to one request.

Owns: their order, their form in memory, and their size. Must not know: sockets, the limit on that size.
"""

from collections import deque

import msgpack

from ._values import Fields

REPLY_OVERHEAD = 512  # about what a decoded reply takes beyond its bytes
BATCH_BYTES_MAX = 512 << 10
CHUNK_BYTES_MAX = 64 << 10
SHORT_BYTES_MAX = 2048  # a longer reply stays decoded, because a chunk would save little memory


class Inbox:
    """A queue of replies. A node sends the events of a watch faster than a program reads them, and a short event
    takes several times its bytes once it is decoded. So the oldest replies form a decoded batch, and the short ones
    behind that batch wait in encoded chunks.

    `batch` is empty only if the inbox is empty. A batch or a chunk grows only while it is below its limit.
    """

    def __init__(self) -> None:
        self.batch: deque[Fields] = deque()
        self.size = 0  # in bytes; a batch counts in full until its last reply is removed
        self._batch_size = 0
        self._later: deque[bytearray | tuple[Fields, int]] = deque()  # chunks, and replies with their sizes

    def append(self, reply: Fields, encoded: bytes | None, length: int) -> None:
        """A reply from a parcel is not available in `encoded` form, and its `length` in bytes is an estimate."""
        later, size = self._later, length + REPLY_OVERHEAD
        if not later and self._batch_size < BATCH_BYTES_MAX:
            self.batch.append(reply)
            self._batch_size += size
        elif not encoded or length > SHORT_BYTES_MAX:
            later.append((reply, size))
        else:
            size = length
            if later and isinstance(chunk := later[-1], bytearray) and len(chunk) < CHUNK_BYTES_MAX:
                chunk += encoded
            else:
                later.append(bytearray(encoded))
        self.size += size

    def pop(self) -> Fields:
        reply = self.batch.popleft()
        if not self.batch:
            self._begin_next_batch()
        return reply

    def _begin_next_batch(self) -> None:
        self.size -= self._batch_size
        self._batch_size = 0
        while self._later and self._batch_size < BATCH_BYTES_MAX:
            oldest = self._later.popleft()
            if isinstance(oldest, bytearray):
                replies = _decode(oldest)
                self.batch.extend(replies)
                self._batch_size += len(oldest) + len(replies) * REPLY_OVERHEAD
                self.size += len(replies) * REPLY_OVERHEAD
            else:
                reply, size = oldest
                self.batch.append(reply)
                self._batch_size += size
        assert self.batch or not self.size


def _decode(chunk: bytearray) -> list[Fields]:
    unpacker = msgpack.Unpacker(read_size=len(chunk))
    unpacker.feed(chunk)
    return list(unpacker)
