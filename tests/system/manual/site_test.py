# SPDX-License-Identifier: MPL-2.0
"""docs/ as mkdocs builds it: each user's page is in the menu, and each link leads somewhere. So do the links of the
design notes, and the names of pages in the sources.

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

    def test_next_leads_through_all_pages_but_the_internals(self):
        path, seen = self.site / "index.html", ["index.html"]
        while link := re.search(r'<a href="([^"]*)" class="[^"]*float-right"', path.read_text()):
            path = (path.parent / link[1]).resolve()
            seen.append(str(path.relative_to(self.site)))
        for_users = [file for _, file in self.built() if not file.startswith("internals/")]
        self.assertCountEqual(seen, for_users, "see docs/index.md")

    def test_tables_and_blocks_survive(self):
        """mkdocs wants more blank lines and deeper indentation than other readers of Markdown."""
        for page, file in self.built():
            tags, prose = Html(self.site / file).tags, BLOCK.sub("", (ROOT / page).read_text())
            self.assertEqual(tags.count("table"), len(re.findall(r"^ *\| *:?--", prose, re.M)), page)
            self.assertEqual(tags.count("pre"), sum(1 + bool(one.output) for one in blocks_of(page)), page)

    def test_a_broken_link_is_found(self):
        site = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (site / "a.html").write_text('<h1 id="a"><a href="#a"><a href="a.html#b"><a href="b.html">')
        self.assertEqual(list(broken_links(site)), ["a.html: a.html#b", "a.html: b.html"])


def headings_of(path):
    """Returns the anchors that GitHub gives the headings of a Markdown file."""
    headings = re.findall(r"(?m)^#+ (.*)", BLOCK.sub("", path.read_text()))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


class Tree(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        listed = subprocess.run(["git", "-c", "safe.directory=*", "ls-files", "--cached", "--others",
                                 "--exclude-standard"], cwd=ROOT, capture_output=True, text=True, check=True)
        self.files = [ROOT / name for name in listed.stdout.splitlines() if (ROOT / name).is_file()]

    def test_each_link_in_markdown_leads_to_a_file_and_to_a_heading_in_it(self):
        broken = []
        for page in (path for path in self.files if path.suffix == ".md"):
            for name, anchor in re.findall(r"\]\(([\w./-]*)(?:#([\w-]+))?\)", BLOCK.sub("", page.read_text())):
                target = page.parent / name if name else page
                if not target.exists() or (anchor and anchor not in headings_of(target)):
                    broken.append(f"{page.relative_to(ROOT)}: {name}#{anchor}")
        self.assertEqual(broken, [])

    def test_each_page_that_a_file_names_exists(self):
        named = {(str(path.relative_to(ROOT)), page.decode()) for path in self.files
                 for page in re.findall(rb"\bdocs/\w+/[\w/-]+\.md", path.read_bytes())}
        self.assertTrue(named)
        self.assertEqual(sorted(pair for pair in named if not (ROOT / pair[1]).exists()), [])


if __name__ == "__main__":
    unittest.main()
