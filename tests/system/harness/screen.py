# SPDX-License-Identifier: MPL-2.0
"""A pseudo-terminal that also knows what a user would see: it models wrapping, scrolling and redrawing."""

import codecs
import fcntl
import re
import struct
import termios
import unicodedata
from typing import Any

from harness.cluster import eventually
from harness.terminal import Terminal

TOKEN = re.compile(r"\x1b\[([?\d;]*)([@-~])|([^\x1b])|\x1b[^[]")


class Screen(Terminal):
    """Use the methods of this class to read; those of Terminal would take output away from the model."""

    def __init__(self, command: list[str], columns: int = 80, rows: int = 24, locale: str = "C.UTF-8") -> None:
        self.rows, self.columns = rows, columns
        self.scrolled = 0  # the number of lines that have left the screen at its top
        self.wrapped = 0  # the number of lines that were too long
        self.modes = {"?25": True, "?7": True, "?1049": False}  # the cursor, wrapping, the alternate screen
        self._cells: list[list[str]] = [[]]
        self._row = self._column = 0
        self._saved: tuple[list[list[str]], int, int] = ([[]], 0, 0)
        self._decoder = codecs.getincrementaldecoder("utf-8")()
        self._unparsed = ""
        super().__init__(command, columns, locale)

    def resize(self, columns: int, rows: int | None = None) -> None:
        self.columns, self.rows = columns, rows or self.rows
        fcntl.ioctl(self._fd, termios.TIOCSWINSZ, struct.pack("4H", self.rows, columns, 0, 0))

    def text(self) -> str:
        """Returns what the screen shows now."""
        while self._read(0):
            pass
        self._unparsed += self._decoder.decode(self._shown)
        self._shown, position = b"", 0
        while token := TOKEN.match(self._unparsed, position):
            position = token.end()
            if token[2]:
                self._control(token[1], token[2])
            elif token[3]:
                self._put(token[3])
        self._unparsed = self._unparsed[position:]
        return "\n".join("".join(line).rstrip() for line in self._cells)

    def wait_for(self, pattern: str) -> str:
        """Returns the screen once it matches. In the pattern, a dot also matches a line break."""
        return eventually(lambda: re.search(pattern, text := self.text(), re.DOTALL) and text,
                          lambda: f"{pattern!r} is on the screen:\n{self.text()}")

    def at_exit(self) -> tuple[int, str]:
        """Returns the exit code and the last screen."""
        code = self.finish()[0]
        return code, self.text()

    def is_restored(self) -> bool:
        """Whether the terminal is in the state in which a shell starts a command."""
        self.text()
        flags: Any = termios.tcgetattr(self._fd)[3]
        return bool(flags & termios.ICANON and flags & termios.ECHO) and not self.is_full_screen()

    def is_full_screen(self) -> bool:
        self.text()
        return self.modes["?1049"] or not self.modes["?25"] or not self.modes["?7"]

    def _control(self, parameter: str, action: str) -> None:
        if action in "hl" and parameter in self.modes:
            self.modes[parameter] = action == "h"
            if parameter == "?1049" and action == "h":
                self._saved, self._cells, self._row = (self._cells, self._row, self._column), [[]], 0
            elif parameter == "?1049":
                self._cells, self._row, self._column = self._saved
        elif action == "H":
            self._row = self._column = 0
        elif action == "A":
            self._row = max(self._row - int(parameter or 1), 0)
        elif action in "JK":
            del self._cells[self._row][self._column:]
            if action == "J":
                del self._cells[self._row + 1:]

    def _put(self, character: str) -> None:
        if character == "\r":
            self._column = 0
        elif character == "\n":
            self._next_row()
        elif character >= " ":
            cells = [character, ""] if unicodedata.east_asian_width(character) == "W" else [character]
            if self._column + len(cells) > self.columns:
                self.wrapped += 1
                if not self.modes["?7"]:
                    return
                self._column = 0
                self._next_row()
            line = self._cells[self._row]
            line += " " * (self._column - len(line))
            line[self._column:self._column + len(cells)] = cells
            self._column += len(cells)

    def _next_row(self) -> None:
        self._row += 1
        if self._row == len(self._cells):
            self._cells.append([])
        while self._row >= self.rows:
            del self._cells[0]
            self._row -= 1
            self.scrolled += 1
