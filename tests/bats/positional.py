# SPDX-License-Identifier: MPL-2.0
"""Prints each initializer that gives a message, or a part of one, too many values without their names.

Usage: positional.py SOURCE...
"""
import re
import sys
from pathlib import Path

VALUES_MAX = 5
# The beginning of `Type{`, `Type name{` or `message.part = {`, unless a designator follows.
INITIALIZER = re.compile(r"(?:\b(?P<type>[A-Z]\w*)(?: \w+| \w+ = )?|\w\.\w+ = )\{(?!\s*[.{])")
COMMENT_OR_LITERAL = re.compile(r"""//.*|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\])+'""")


def count_values(text: str, start: int) -> int:
    """Counts the values of the list whose opening brace precedes `start`; 0 for a block of code."""
    depth, count = 0, 1
    for sign in re.compile(r"[][(){};]|,(?!\s*})").finditer(text, start):
        depth += (sign[0] in "([{") - (sign[0] in ")]}")
        if depth < 0:
            break
        if depth == 0 and sign[0] == ";":
            return 0
        count += depth == 0 and sign[0] == ","
    return count


def main() -> None:
    headers = "".join(path.read_text() for path in Path("messages").rglob("*.hpp"))
    structs = set(re.findall(r"RAFTBUS_\w+\(\s*(\w+),", headers))
    for name in sys.argv[1:]:
        text = COMMENT_OR_LITERAL.sub("", Path(name).read_text())
        for found in INITIALIZER.finditer(text):
            if found["type"] and found["type"] not in structs:
                continue
            if (count := count_values(text, found.end())) > VALUES_MAX:
                line = text.count("\n", 0, found.start()) + 1
                print(f"{name}:{line}: {count} values have no names")


main()
