# SPDX-License-Identifier: MPL-2.0
"""The README has the figures of performance.md, and that page hides no row in which raftbus is clearly behind."""

import re
import sys
import unittest

from harness.cluster import ROOT

sys.path.append(str(ROOT / "bench"))
import manual_tables as tables  # noqa: E402

PAGE = (ROOT / "docs/reference/performance.md").read_text()
WORKLOADS = """\
| Scenario | Work | Unit | raftbus | etcd | Ratio | Median latency, ms |
| --- | --- | --- | ---: | ---: | ---: | ---: |
| lists 5 | more CPU | µs CPU | 1,300 | 900 | 1.44 | 1 / 2 |
| lists 5 | within the noise | µs CPU | 1,100 | 900 | 1.22 | 10.5 / 9 |
| lists 5 | ahead when small | µs CPU | 900 | 1,100 | 0.82 | 1 / 2 |
| lists 50 | slower | µs CPU | 1 | 2 | 0.50 | 12.5 / 9 |
| lists 50 | writes | B | 7 | 0 | - |  |
| lists 50 | ahead when large | µs CPU | 1 | 2 | 0.50 |  |

The geometric mean of the 5 ratios of CPU time is 0.82. raftbus needs more CPU time in 2 of them.
"""


class Figures(unittest.TestCase):
    maxDiff = None

    def test_the_readme_repeats_the_figures_of_the_page(self):
        readme = (ROOT / "README.md").read_text()
        self.assertEqual(readme, tables.with_regions(readme, tables.readme_regions(PAGE)))

    def test_the_page_has_the_current_command_of_each_benchmark(self):
        commands = re.findall(r'"(bench/\S+ --[^"]+)"', (ROOT / "bench/publish.py").read_text())
        self.assertTrue(commands)
        self.assertCountEqual("`, `".join(re.findall(r"(?m)^Commands?: `(.*)`$", PAGE)).split("`, `"), commands)

    def test_every_row_in_which_raftbus_is_clearly_behind_is_shown(self):
        [behind] = (part for part in tables.workloads(WORKLOADS).split("\n\n") if part.startswith("|"))
        self.assertEqual([row[1] for row in tables.rows_of(behind)[2:]], ["more CPU", "slower", "writes"])

    def test_a_missing_region_is_an_error(self):
        with self.assertRaisesRegex(ValueError, "begin absent"):
            tables.with_regions(PAGE, {"absent": "text"})
