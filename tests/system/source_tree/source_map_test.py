# SPDX-License-Identifier: MPL-2.0
"""The READMEs of the source folders name only files, functions and tests that exist."""

import re
import unittest

from harness.cluster import ROOT

FOLDERS = sorted(path.parent for path in ROOT.glob("*/CMakeLists.txt")
                 if path.parent.name not in ("bench", "tests")) + [ROOT / "clients"]


def text_of(*patterns):
    return "".join(path.read_text() for pattern in patterns for path in ROOT.glob(pattern))


def rules():
    """Returns the columns with the functions and the test, for each rule of Figure 2."""
    table = (ROOT / "actors/README.md").read_text().partition("## Figure 2")[2]
    return [line.strip("| ").split(" | ")[2:] for line in table.splitlines() if line.startswith("|")][2:]


class SourceMap(unittest.TestCase):
    def test_the_guide_for_contributors_links_to_the_readme_of_each_source_folder(self):
        self.assertIn(ROOT / "actors", FOLDERS)
        for folder in FOLDERS:
            self.assertIn(f"({folder.name}/README.md)", (ROOT / "CONTRIBUTING.md").read_text())

    def test_each_readme_links_to_files_that_exist_and_to_all_of_its_design_notes(self):
        for folder in FOLDERS:
            links = re.findall(r"\]\((?!https?:)([^)#]+)", (folder / "README.md").read_text())
            self.assertEqual([link for link in links if not (folder / link).exists()], [], folder.name)
            notes = {str(path.relative_to(folder)) for name in ("design.md", "format.md")
                     for path in folder.rglob(name)}
            self.assertLessEqual(notes, set(links), folder.name)

    def test_the_readme_of_the_system_tests_lists_their_folders(self):
        system = ROOT / "tests/system"
        self.assertEqual(set(re.findall(r"\]\((\w+)\)", (system / "README.md").read_text())),
                         {path.name for path in system.glob("[a-z]*") if path.is_dir()})
        self.assertEqual([path.name for path in system.glob("*.py")], ["run.py"])

    def test_each_rule_of_raft_names_functions_and_a_test_that_exist(self):
        sources, tests = text_of("actors/**/*.cpp"), text_of("tests/actors/*.cpp")
        definitions = set(re.findall(r"(?m)^\S.* (\w+::\w+)\(", sources))
        cases = {".".join(found) for found in re.findall(r"(?m)^TEST(?:_F)?\((\w+), (\w+)\)", tests)}
        self.assertTrue(rules())
        for functions, test in rules():
            self.assertLessEqual({name.strip("`") for name in functions.split(", ")}, definitions)
            if not re.fullmatch(r"\[(\w+)\]\(\.\./tests/scenarios/\1\.txt\)", test):
                self.assertIn(test.strip("`"), cases)


if __name__ == "__main__":
    unittest.main()
