# SPDX-License-Identifier: MPL-2.0
"""Turns the output of `raftbus help` into the tables of cli.md, configuration.md and messages/reference.md.

Owns: how help is parsed and rendered as Markdown. Must not know: any particular command's options.
"""

import dataclasses
import html
import re
import subprocess
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

from harness.cluster import PROGRAM

HEADING = re.compile(r"^(\S[^\n]*):\n((?: [^\n]*\n)+)", re.MULTILINE)
COMMAND = re.compile(r"^  ([a-z][a-z-]*)", re.MULTILINE)
# An option's description starts after two spaces or on the next line, and may wrap.
OPTION = re.compile(r"^(?:  (-\w, )| {6})(--[\w-]+)( \S+)?((?:  .*)?(?:\n {8}.*)*)$", re.MULTILINE)
MESSAGE = re.compile(r"(\w+): (.*?)\n  (\S.*?)\n((?: {4}.*)?)  Type number on the wire: (\d+)\n?", re.DOTALL)
FIELD = re.compile(r"^ {4}(\w+)(.*(?:\n {5}.*)*)", re.MULTILINE)
FURTHER_OPTIONS = re.compile(r"^## Further options\n(.*?)^## ", re.MULTILINE | re.DOTALL)
REGION = re.compile(r"(<!-- generated: ([a-z ]+) -->\n).*?(<!-- end of generated text -->\n)", re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Option:
    flag: str  # "--timeout"
    usage: str  # "-t, --timeout TIME"
    description: str


@dataclasses.dataclass(frozen=True)
class Message:
    name: str
    route: str  # "gateway -> leader's replicator"
    meaning: str
    fields: dict[str, str]  # The descriptions by name, in their order on the wire.
    number: int


def help_text(*command: str) -> str:
    return subprocess.run([PROGRAM, "help", *command], capture_output=True, encoding="utf-8",
                          check=True).stdout


def unwrapped(text: str) -> str:
    return " ".join(text.split())


def options_in(text: str) -> list[Option]:
    return [Option(flag, letter + flag + value, unwrapped(description))
            for letter, flag, value, description in OPTION.findall(text)]


def command_groups() -> Iterator[tuple[str, list[str]]]:
    """Yields each heading of the overview with the names of its commands."""
    for heading, lines in HEADING.findall(help_text()):
        if not options_in(lines) and (names := COMMAND.findall(lines)):
            yield heading, names


def code(text: str) -> str:
    """GitHub and mkdocs disagree on a bar between backticks in a table, so that case uses HTML."""
    if "|" not in text:
        return f"`{text}`"
    return "<code>" + html.escape(text).replace("|", "&#124;") + "</code>"


def prose(text: str) -> str:
    escaped = re.sub(r"([|*])", r"\\\1", html.escape(text, quote=False))
    return re.sub(r"(?<![\w`-])--\w[\w-]*", r"`\g<0>`", escaped)


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [header, ["---"] * len(header), *rows])


def option_table(*command: str, without: Collection[str] = ()) -> str:
    return table(["Option", "Description"],
                 [(code(option.usage), prose(option.description))
                  for option in options_in(help_text(*command)) if option.flag not in without])


def further_options(page: str) -> list[str]:
    """Returns the flags that the page lists only by name, and that its table therefore omits."""
    return re.findall(r"`(--[\w-]+)`", "".join(FURTHER_OPTIONS.findall(page)))


def command_row(name: str) -> tuple[str, str]:
    usage, summary = map(unwrapped, help_text(name).split("\n\n")[:2])
    return code(usage.removeprefix("Usage: raftbus ").replace(" [options]", "")), prose(summary)


def command_tables() -> str:
    return "\n".join(f"### {heading}\n\n" + table(["Command", "Description"], map(command_row, names))
                     for heading, names in command_groups())


def message_groups() -> list[tuple[str, list[Message]]]:
    """Returns each heading of `raftbus help messages` with its messages."""
    groups: list[tuple[str, list[Message]]] = []
    for block in help_text("messages").split("\n\n"):
        if found := MESSAGE.fullmatch(block):
            fields = {name: unwrapped(text) for name, text in FIELD.findall(found[4])}
            groups[-1][1].append(Message(found[1], unwrapped(found[2]), unwrapped(found[3]), fields, int(found[5])))
        else:
            groups.append((block.removesuffix(":"), []))
    return groups


def message_section(message: Message) -> str:
    fields = table(["Field", "Meaning"], [(code(name), prose(text)) for name, text in message.fields.items()])
    return (f"### {message.name}\n\n*{message.route.replace('->', '→')}* (type {message.number})\n\n"
            f"{prose(message.meaning)}\n" + (f"\n{fields}" if message.fields else ""))


def message_sections() -> str:
    return "\n".join(f"## {heading}\n\n" + "\n".join(map(message_section, messages))
                     for heading, messages in message_groups())


# Each generator receives the whole page.
GENERATORS: dict[str, Callable[[str], str]] = {
    "commands": lambda _: command_tables(),
    "messages": lambda _: message_sections(),
    "common options": lambda _: option_table(),
    "node options": lambda page: option_table("node", without=further_options(page)),
}


def regenerated(page: str) -> str:
    """Returns the page with each marked region replaced by the current help."""
    return REGION.sub(lambda found: f"{found[1]}\n{GENERATORS[found[2]](page)}\n{found[3]}", page)
