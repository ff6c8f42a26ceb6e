# SPDX-License-Identifier: MPL-2.0
"""Finds the messages and the steps of the manual that tell an operator to move, delete, restore or force something."""

import re

from harness.cluster import ROOT

VERBS = (r"(?:move|delete|remove|restore|replace|erase|wipe|discard|recover|repair|rebuild|undo|force|rename|"
         r"overwrite|truncate|purge|reset|empty(?! (?:cluster|or)\b)|put (?:\S+ ){1,3}back)")
# An imperative begins a clause. The commands and options count wherever they appear.
ADVICE = re.compile(rf"(?:^|[.:;,|] |\b(?:and|or|then|otherwise|first|also|must|can|may|should) )[\[*]*{VERBS}"
                    r"(?:[ \]]|(?<=back))"
                    r"|--force|--replace|raftbus (?:repair|recover|restore)|snapshot restore|members? remove"
                    r"|kubectl delete|(?<![\w-])(?:rm|mv) |with an empty (?:data |--data-)?dir|an empty data dir"
                    r"|advice wipe|\w_member_advice\(|repair_advice$", re.IGNORECASE | re.MULTILINE)
# Such steps change only a command line or a configuration file.
ABOUT_SETTINGS = re.compile(r"remove (?:`?--|(?:the|that|these|one of the) (?:flag|option|setting|line|two))", re.I)
LITERAL = r'"(?:\\.|[^"\\\n])*"'
CPP_TOKEN = re.compile(r"//[^\n]*|'(?:\\.|[^'\\])'|\.examples =.*?\}\s*\}\s*\}|\bCHECK\(.*?\);"
                       rf"|\.(?:help|summary|synopsis) =(?:\s*{LITERAL})+"
                       rf"|((?:(?:{LITERAL}|(?<!string )\b\w+_member_advice\(\))[\s+]*)+"
                       r"(?:[\w.]*repair_advice)?)", re.DOTALL)
SOURCE_FOLDERS = [path.parent for path in ROOT.glob("*/CMakeLists.txt")
                  if path.parent.name not in ("bench", "sim", "tests")]


def count_advice(text):
    return len(ADVICE.findall(ABOUT_SETTINGS.sub("", text)))


def messages_in(source):
    """Joins adjacent strings. It leaves out assertions, and the summaries and examples of the help."""
    return [re.sub(r'(?<!\\)"(?:[\s+]*")?', "", found).strip(" \n+") for found in CPP_TOKEN.findall(source)]


def texts_in(path):
    text = path.read_text()
    if path.suffix in (".cpp", ".hpp"):
        return [" ".join(message.split()) for message in messages_in(text)]
    return [quoted[1:-1] for line in text.replace("\\\n", "").splitlines()
            if path.suffix != ".sh" or re.search(r"\b(fail|say|echo|printf|advice) ", line)
            for quoted in re.findall(LITERAL, line)]


def advising_messages():
    """Returns the pairs of a file and a message."""
    paths = [path for folder in (*SOURCE_FOLDERS, ROOT / "clients/cpp") for path in folder.rglob("*.[ch]pp")]
    paths += [path for pattern in ("*.sh", "*.y*ml") for path in (ROOT / "launch").rglob(pattern)]
    return sorted({(str(path.relative_to(ROOT)), text) for path in paths for text in texts_in(path)
                   if count_advice(text)})


def advising_sections():
    """Returns the number of such steps by page and heading."""
    counts = {}
    for path in sorted(path for part in ("etcd", "operations", "start") for path in ROOT.glob(f"docs/{part}/**/*.md")):
        for section in re.split(r"(?m)^## ", path.read_text().removeprefix("# ")):
            heading, _, body = section.partition("\n")
            if count := count_advice(" ".join(body.split())):
                counts[str(path.relative_to(ROOT)), heading] = count
    return counts
