# SPDX-License-Identifier: MPL-2.0
"""What mkdocs needs to know of docs/ (mkdocs.yml).

Owns: the menu, which is the lists of docs/index.md; code blocks in numbered steps; and links to files
outside of docs/, which are copied into the site as text. Must not know: any other page.
"""

import pathlib
import re
import shutil
import textwrap

TOP = pathlib.Path(__file__).resolve().parents[1]
DOCS = TOP / "docs"
UPWARD_LINK = re.compile(r"\]\((\.\./[^)#]+)(?:#[^)]*)?\)")
FENCED = re.compile(r"(^ *```\w*\n.*?^ *```\n)", re.M | re.S)


def on_config(config):
    sections = re.split(r"^## (.*)", (DOCS / "index.md").read_text(), flags=re.M)[1:]
    config["nav"] = [{"Contents": "index.md"}] + [
        {heading: [{title: page} for title, page in re.findall(r"^- \[(.*?)\]\((.*?)\)", text, re.M)]}
        for heading, text in zip(sections[::2], sections[1::2]) if "\n- [" in text]
    return config


def outside(folder, link):
    """The file that the link of a page in `folder` names, from the top; None if it is in docs/."""
    target = (folder / link).resolve()
    return None if target.is_relative_to(DOCS) else target.relative_to(TOP)


def nest_in_steps(markdown: str) -> str:
    """Rewrites the contents of list items for mkdocs, which needs an indentation of four spaces
    there and accepts no fences."""
    parts = FENCED.split(markdown)
    for i, part in enumerate(parts):
        if i % 2 == 0:
            part = re.sub(r"^ +<!--.*-->\n", "", part, flags=re.M)
            parts[i] = re.sub(r"(?<=\n\n) {2,3}(?=\S)|(?<=\A\n) {2,3}(?=\S)", " " * 4, part)
        elif part.startswith(" "):
            code = textwrap.dedent("".join(part.splitlines(keepends=True)[1:-1]))
            # Without text between them, a command and its output would become one block.
            label = "" if parts[i - 1] else "    Output:\n"
            parts[i] = label + "\n" + textwrap.indent(code, " " * 8) + "\n"
    return "".join(parts)


def on_page_markdown(markdown, page, **_):
    """A link to a source becomes one to its copy. mkdocs leaves HTML as it is."""
    folder = (DOCS / page.file.src_path).parent
    up = "../" * len(folder.relative_to(DOCS).parts)

    def to_copy(link):
        source = outside(folder, link[2])
        return f'<a href="{up}tree/{source}.txt">{link[1]}</a>' if source else link[0]
    return re.sub(r"\[([^][]*)" + UPWARD_LINK.pattern, to_copy, nest_in_steps(markdown))


def complete_theme(scripts):
    """The theme of Debian 12 names two scripts that it does not bring: menu, search and tables
    need them."""
    if (scripts / "jquery-2.1.1.min.js").exists():
        shutil.copyfile(scripts / "jquery-2.1.1.min.js", scripts / "jquery-3.6.0.min.js")
    if not (extra := scripts / "theme_extra.js").exists():
        extra.write_text('$("div.rst-content table").addClass("docutils");\n')


def on_post_build(config):
    complete_theme(pathlib.Path(config["site_dir"], "js"))
    for page in DOCS.rglob("*.md"):
        for link in UPWARD_LINK.findall(page.read_text()):
            if source := outside(page.parent, link):
                copy = pathlib.Path(config["site_dir"], "tree", f"{source}.txt")
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(TOP / source, copy)
