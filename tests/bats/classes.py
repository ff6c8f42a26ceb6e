# SPDX-License-Identifier: MPL-2.0
"""classes.py FILE...: prints each class that is spread over several .cpp files or has too many data members.

The files must be formatted by clang-format, because this script reads their indentation.
"""

import collections
import pathlib
import re
import sys

MEMBERS_MAX = 30
DEFINITION = re.compile(r"^(?:[^\s/#}].*?[\s&*])?((?:[A-Z]\w+::)+)(?:~?\w+|operator\W+)\(", re.MULTILINE)
NAMESPACE = re.compile(r"^namespace (raftbus.*) \{", re.MULTILINE)
CLASS = re.compile(r"^( *)(?:class|struct) ([\w:]+)[^;{(]*\{\n(.*?)^\1\};", re.MULTILINE | re.DOTALL)


def data_members(body):
    """Returns the private data members that a class body declares. Their names end with an underscore."""
    body = re.sub(r'"(?:\\.|[^"\\\n])*"|//.*', "", body)
    for innermost in r"\{[^{}]*\}", r"\([^()]*\)":
        while re.search(innermost, body):
            body = re.sub(innermost, ";" if "{" in innermost else "@", body)
    return {name for statement in body.split(";")
            for name in re.findall(r"(\w+_)\s*(?=[,=]|$)", statement)}


homes = collections.defaultdict(set)
for name in sys.argv[1:]:
    text = pathlib.Path(name).read_text(encoding="utf-8")
    if name.endswith(".cpp"):
        for owner in DEFINITION.findall(text):
            homes["".join(NAMESPACE.findall(text)[:1]), name.split("/")[0], owner.removesuffix("::")].add(name)
    for _, owner, body in CLASS.findall(text):
        if (count := len(data_members(body))) > MEMBERS_MAX:
            print(f"{name}: {owner} has {count} data members, and the limit is {MEMBERS_MAX}")
for (*_, owner), files in sorted(homes.items()):
    if len(files) > 1:
        print(f"{owner} is defined in several files: {', '.join(sorted(files))}")
