# SPDX-License-Identifier: MPL-2.0
"""A client's key file, which an operator may replace at any time.

Owns: the working key, and the key that may replace it. Must not know: connections.
"""

import os
import stat

from ._log import warn
from ._settings import Key, read_key


class KeyFile:
    """`key` changes only through adopt(). `candidate` is the file's key if that is valid and differs from `key`."""

    def __init__(self, path: str) -> None:
        self._path = path if os.path.isabs(path) else os.path.join(os.getcwd(), path)
        self._stamp = self._current_stamp()
        self.key = read_key(path)
        self.candidate: Key | None = None
        self.user = ""  # of `key`; empty until a node has reported it
        self._reported = False  # the log has a problem of the file's current content

    def refresh(self) -> None:
        """Reads the file again if it has changed."""
        previous, self._stamp = self._stamp, self._current_stamp()
        if self._stamp == previous:
            return
        self.candidate, self._reported = None, False
        if not self._stamp:
            return self.report("it is missing, or is no regular file")
        try:
            key = read_key(self._path)
        except (OSError, ValueError) as error:
            return self.report(str(error))
        self.candidate = None if key == self.key else key

    def adopt(self, user: str) -> bool:
        """Takes the candidate, which a node has authenticated as `user`, unless the user would change."""
        assert self.candidate
        candidate, self.candidate = self.candidate, None
        if self.user not in ("", user):
            self._reported = False
            self.report(f"it belongs to the user {user}, and a change from {self.user} needs a restart")
            return False
        self.key = candidate
        return True

    def report(self, problem: str) -> None:
        """Logs only the first problem of each content."""
        if not self._reported:
            warn(f"The key file {self._path} has changed, but the raftbus client keeps its previous key: {problem}")
        self._reported = True

    def _current_stamp(self) -> tuple[int, ...] | None:
        """None for a missing file, and for a pipe, which cannot be read twice."""
        try:
            status = os.stat(self._path)
        except OSError:
            return None
        return (status.st_ino, status.st_size, status.st_ctime_ns) if stat.S_ISREG(status.st_mode) else None
