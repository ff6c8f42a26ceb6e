# SPDX-License-Identifier: MPL-2.0
"""docs/ as mkdocs builds it: each page is in the menu, and each link leads somewhere.

Links to other hosts are not followed.
"""

import html.parser
import pathlib
import re
import subprocess
import tempfile
import unittest
import urllib.parse

from harness.cluster import ROOT
from manual.pages import BLOCK, blocks_of, pages


class Html(html.parser.HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.links, self.anchors, self.loaded, self.tags = [], set(), [], []
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        given = dict(attrs)
        self.tags.append(tag)
        self.anchors.add(given.get("id"))
        if address := given.get("href") or given.get("src"):
            (self.links if tag == "a" else self.loaded).append(address)


def broken_links(site):
    parsed = {path: Html(path) for path in site.rglob("*.html") if path.name != "404.html"}
    for path, page in parsed.items():
        for link in page.links + page.loaded:
            address = urllib.parse.urlsplit(link)
            target = (path.parent / address.path).resolve() if address.path else path
            if address.netloc:
                good = link not in page.loaded  # a browser needs no other host to show the site
            elif address.fragment and target in parsed:
                good = address.fragment in parsed[target].anchors
            else:
                good = target.exists() and target.is_relative_to(site)
            if not good:
                yield f"{path.relative_to(site)}: {link}"


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        done = subprocess.run(["/usr/bin/mkdocs", "build", "--site-dir", cls.site], cwd=ROOT,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    def built(self):
        """(a page of docs/, the name of its file in the site)"""
        return [(page, page.removeprefix("docs/").replace(".md", ".html")) for page in pages()[1:]]

    def test_each_link_leads_to_a_file_and_to_a_heading_in_it(self):
        self.assertEqual(list(broken_links(self.site)), [])

    def test_next_leads_through_all_pages(self):
        path, seen = self.site / "index.html", ["index.html"]
        while link := re.search(r'<a href="([^"]*)" class="[^"]*float-right"', path.read_text()):
            path = (path.parent / link[1]).resolve()
            seen.append(str(path.relative_to(self.site)))
        self.assertCountEqual(seen, [file for _, file in self.built()], "see docs/index.md")

    def test_tables_and_blocks_survive(self):
        """mkdocs wants more blank lines and deeper indentation than other readers of Markdown."""
        for page, file in self.built():
            tags, prose = Html(self.site / file).tags, BLOCK.sub("", (ROOT / page).read_text())
            self.assertEqual(tags.count("table"), len(re.findall(r"^ *\| *:?--", prose, re.M)), page)
            self.assertEqual(tags.count("pre"), sum(1 + bool(one.output) for one in blocks_of(page)), page)

    def test_the_pages_at_the_top_link_to_files_that_exist(self):
        for page in ROOT.glob("*.md"):
            for link in re.findall(r"\]\((?!https?:)([^)#]+)", page.read_text()):
                self.assertTrue((ROOT / link).exists(), f"{page.name}: {link}")

    def test_a_broken_link_is_found(self):
        site = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (site / "a.html").write_text('<h1 id="a"><a href="#a"><a href="a.html#b"><a href="b.html">')
        self.assertEqual(list(broken_links(site)), ["a.html: a.html#b", "a.html: b.html"])


if __name__ == "__main__":
    unittest.main()
