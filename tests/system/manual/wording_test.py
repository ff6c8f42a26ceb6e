# SPDX-License-Identifier: MPL-2.0
"""The manual describes the present product: no page has a date, a commit hash, an issue number or
"used to".

Code blocks are exempt, because commands and their output can contain times and digests.
"""

import re
import unittest

from harness.cluster import ROOT
from manual.pages import BLOCK, pages

MONTHS = "January|February|March|April|May|June|July|August|September|October|November|December"
FORBIDDEN = {
    "a date": rf"\b20\d\d-\d\d-\d\d|\b(?:{MONTHS})\s+(?:\d\d?,\s+)?20\d\d\b",
    "a commit hash": r"\b(?=[a-f]*\d)(?=\d*[a-f])(?:[0-9a-f]{7,12}|[0-9a-f]{40})\b",
    "an issue number": r"\b[Ii]ssues?\s+#?\d+|(?<!\S)\(?#\d+\b(?!-)",
    "past behaviour": r"\b[Uu]sed\s+to\b",
}


def violations(text: str) -> list[str]:
    """Returns one "LINE: KIND: WORDS" for each forbidden phrase outside of code blocks."""
    prose = BLOCK.sub(lambda block: "\n" * block[0].count("\n"), text)
    return [f"{len(prose[:found.end()].splitlines())}: {kind}: {found[0]}"
            for kind, pattern in FORBIDDEN.items() for found in re.finditer(pattern, prose)]


class Wording(unittest.TestCase):
    maxDiff = None

    def test_no_page_tells_the_history_of_the_project(self) -> None:
        found = [f"{page}:{violation}"
                 for page in [*pages(), "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]
                 for violation in violations((ROOT / page).read_text())]
        self.assertEqual(found, [])

    def test_each_kind_is_found_with_its_line(self) -> None:
        text = "```sh\nls 2026-01-02\n```\nOn 2026-01-02, `af685d7`\nfixed issue 7 (#8). It used to fail.\n"
        self.assertEqual(violations(text), [
            "4: a date: 2026-01-02", "4: a commit hash: af685d7", "5: an issue number: issue 7",
            "5: an issue number: (#8", "5: past behaviour: used to"])

    def test_numbers_words_and_anchors_are_allowed(self) -> None:
        self.assertEqual(violations("1048576 bytes, defaced, CRC32C, [steps](#3-steps), refused to"), [])


if __name__ == "__main__":
    unittest.main()
