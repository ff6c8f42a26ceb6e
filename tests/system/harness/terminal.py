# SPDX-License-Identifier: MPL-2.0
"""Runs a command on a pseudo-terminal of its own, as a user would."""

import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import time
import unittest

from harness.cluster import PATIENCE, eventually


def _begin_session() -> None:
    """A command inherits ignored signals, as under nohup, but a new terminal session ignores none."""
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT:
        signal.signal(number, signal.SIG_DFL)


def open_terminal() -> tuple[int, int]:
    """Returns both ends of a new pseudo-terminal. Skips the test on a system without any, such as a chroot."""
    try:
        return pty.openpty()
    except OSError as error:
        raise unittest.SkipTest(f"this system has no pseudo-terminals: {error}") from error


class Terminal:
    """A context manager: on the way out, the command has ended."""

    def __init__(self, command: list[str], columns: int = 80, locale: str = "C.UTF-8") -> None:
        self._fd, theirs = open_terminal()
        self._shown = b""
        self.resize(columns)
        environment = {name: value for name, value in os.environ.items()
                       if name not in ("COLUMNS", "HOME", "XDG_STATE_HOME")}
        self.process = subprocess.Popen(
            command, stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True,
            env={**environment, "LC_ALL": locale, "TERM": "xterm", "NO_COLOR": "1"},
            preexec_fn=_begin_session)
        os.close(theirs)

    def __enter__(self) -> "Terminal":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self._fd)

    def resize(self, columns: int) -> None:
        fcntl.ioctl(self._fd, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))

    def type(self, keys: str | bytes) -> None:
        os.write(self._fd, keys.encode() if isinstance(keys, str) else keys)

    def echoes(self) -> bool:
        """Whether the terminal is in its normal mode, in which it shows what is typed."""
        return bool(termios.tcgetattr(self._fd)[3] & termios.ECHO)

    def hang_up(self) -> None:
        """Closes the terminal, as a lost connection does."""
        with open(os.devnull, "rb") as nothing:
            os.dup2(nothing.fileno(), self._fd)

    def shows(self, text: str) -> bool:
        """Whether the unread output contains `text`. Does not wait."""
        self._read(0)
        return text.encode() in self._shown

    def read_until(self, text: str) -> str:
        """Returns the unread output up to the end of `text`."""
        eventually(lambda: self.shows(text), lambda: f"{text!r} is in {self._shown[-2000:]!r}")
        before, _, self._shown = self._shown.partition(text.encode())
        return before.decode(errors="surrogateescape").replace("\r\n", "\n") + text

    def finish(self) -> tuple[int, str]:
        """Returns the exit code and the unread output."""
        end = time.monotonic() + 10 * PATIENCE  # A command that keeps drawing must not hang the test.
        while self._read(PATIENCE) and time.monotonic() < end:
            pass
        return self.process.wait(PATIENCE), self._shown.decode().replace("\r\n", "\n")

    def _read(self, seconds: float) -> bool:
        try:
            piece = os.read(self._fd, 1 << 16) if select.select([self._fd], [], [], seconds)[0] else b""
        except OSError:  # the command has closed the terminal
            return False
        self._shown += piece
        return bool(piece)
