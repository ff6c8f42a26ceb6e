# SPDX-License-Identifier: MPL-2.0
"""advice.txt names a test for all advice to move, delete, restore or force something."""

import ast
import functools
import re
import unittest

from harness.cluster import ROOT
from manual.advice import advising_messages, advising_sections, count_advice, messages_in

LIST = "tests/system/manual/advice.txt"
WITH_TESTS, WITH_REASON = ("followed by",), ("no data", "no advice")


def read_list():
    """Returns the headings as (kind, text), and the entries as (file, words, number of steps)."""
    lines = [line for line in (ROOT / LIST).read_text().splitlines() if line and not line.startswith("#")]
    entries = [re.fullmatch(r"  (\S+) (\d+) (.+)", line) for line in lines if line.startswith(" ")]
    return ([line.split(": ", 1) for line in lines if not line.startswith(" ")],
            [(entry[1], entry[3], int(entry[2])) for entry in entries])


@functools.cache
def names_in(module):
    [path] = ROOT.glob(f"tests/system/*/{module}.py")
    return {node.name for node in ast.walk(ast.parse(path.read_text()))
            if isinstance(node, (ast.ClassDef, ast.FunctionDef))}


class Advice(unittest.TestCase):
    def test_the_list_has_exactly_the_advice_of_the_product(self):
        entries = read_list()[1]
        found = [(file, text, count_advice(text)) for file, text in advising_messages()]
        found += [(*section, count) for section, count in advising_sections().items()]
        faults = []
        for file, text, count in found:
            fitting = [entry for entry in entries if entry[0] == file and entry[1] in text and entry[2] == count]
            if fitting:
                entries.remove(max(fitting, key=lambda entry: len(entry[1])))
            else:
                faults.append(f"without a test: {file} {count} {text}")
        faults += [f"changed or gone: {file} {count} {words}" for file, words, count in entries]
        if faults:
            self.fail("\n".join([f"Write a test that follows the advice, and update {LIST}.", *faults]))

    def test_the_listed_tests_exist(self):
        for kind, text in read_list()[0]:
            self.assertIn(kind, WITH_TESTS + WITH_REASON)
            for test in text.split() if kind in WITH_TESTS else []:
                module, name = test.split(".")
                self.assertTrue(any(ROOT.glob(f"tests/*/{test}")) or name in names_in(module), test)

    def test_new_advice_is_noticed(self):
        for source, expected in (('fail("it is broken", "stop it, and mo"\n "ve the directory away");', 1),
                                 ('log("Put the old files back, or pass --force");', 2),
                                 ("throw Failure(cause, replace_member_advice());", 1),
                                 ('log("it is broken; " + options_.repair_advice);', 1),
                                 ('// "delete it"\nfail("cannot remove the file", "remove the flag");', 0)):
            self.assertEqual(sum(map(count_advice, messages_in(source))), expected, source)
