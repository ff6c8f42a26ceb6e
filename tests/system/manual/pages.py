# SPDX-License-Identifier: MPL-2.0
"""The code blocks of README.md and docs/, and whether an output is the one that a page shows.

Owns: which differences are allowed. Numbers, digests and who leads differ from run to run, and "…"
stands for anything. Must not know: how a block is run.
"""

import dataclasses
import re
import textwrap

from harness.cluster import ROOT

# Ports stay: they have four digits.
VARYING = re.compile(r"\b[0-9a-f]{16}\b|n\d-\w+-\d+|\d+\.\d+(?![.\d:])|(?<![\d.])\d{1,3}(?![.\d])"
                     r"|\d+\.\.\d+|\b(leader|follower)\b|(?<=from 127\.0\.0\.1:)\d+|(?<=\w\[)\d+(?=\])")
# For pages whose other numbers mean something.
REVISIONS = re.compile(r"(?<=revision )(is )?\d+|^\d+(?=\t)|\d{16}")
# Marks a block that needs launch/cluster.sh and the default ports. readme_test.py runs these.
LOCAL_CLUSTER = "on the local cluster"
BLOCK = re.compile(r"^(?: *<!-- ([^\n]*) -->\n)?( *)```(\w*)\n(.*?)^\2```\n", re.MULTILINE | re.DOTALL)


@dataclasses.dataclass
class Block:
    page: str  # from the top of the tree
    line: int
    mark: str  # the comment in the line above it; empty: none
    language: str
    text: str
    output: str = ""  # the text block that follows without a gap

    def __str__(self):
        return f"{self.page}:{self.line}"

    def steps(self):
        """(command, the lines that it shows) of a console block."""
        for step in re.split(r"^\$ ", self.text, flags=re.MULTILINE)[1:]:
            parts = re.fullmatch(r"([^\n]*<<'END'.*?\nEND|[^\n]*)\n(.*)", step, re.DOTALL)
            yield parts[1], parts[2].splitlines()

    def commands(self):
        """Those of an sh block, without comments."""
        lines = self.text.replace("\\\n", " ").splitlines()
        return [command for line in lines if (command := re.sub(r"(^| )# .*", "", line).strip())]


def pages():
    return ["README.md", *sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md"))]


def blocks_of(page, text=None):
    text = text or (ROOT / page).read_text()
    blocks, end = [], None
    for found in BLOCK.finditer(text):
        body = textwrap.dedent(found[4]) if found[2] else found[4]  # a block in a numbered step
        if found.start() == end and found[3] == "text" and not found[1]:
            blocks[-1].output = body
        else:
            line = text.count("\n", 0, found.start(3)) + 1
            blocks.append(Block(page, line, found[1] or "", found[3], body))
        end = found.end()
    assert not re.search("^ *(```|~~~)", BLOCK.sub("", text), re.MULTILINE), f"{page}: a stray fence"
    return blocks


def general(line, varying=VARYING):
    return " ".join(varying.sub("#", line.removesuffix("  leads")).split())


def missing(shown, printed, in_order=True, varying=VARYING):
    """The lines of `shown` that `printed` lacks."""
    lines = [general(line, varying) for line in printed.splitlines()]
    rest = iter(lines)
    patterns = [".*".join(re.escape(part.strip()) for part in general(line, varying).split("…"))
                for line in shown]
    return [line for line, pattern in zip(shown, patterns)
            if not any(re.fullmatch(pattern, other) for other in (rest if in_order else lines))]
