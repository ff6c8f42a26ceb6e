# SPDX-License-Identifier: MPL-2.0
"""`raftbus help messages` describes every message and field that the code declares."""

import re
import subprocess
import unittest

from harness.cluster import PROGRAM, ROOT
from manual.help_pages import help_text, message_groups
from harness.terminal import Terminal

ACTOR = r"(?:(?:[a-z]+ )?[a-z]+'s )?(?:election|replicator|storage|state machine|gateway|bus)"


def declared_fields() -> dict[str, list[str]]:
    """Returns the fields of each message in the catalog, read from the sources."""
    catalog = re.findall(r"Messages =\s+Messages<([^>]+)>", (ROOT / "messages/catalog.hpp").read_text())
    headers = "".join(path.read_text() for path in (ROOT / "messages").rglob("*.hpp"))
    structs = [re.findall(r"\w+", names) for names in re.findall(r"RAFTBUS_FIELDS\(([^)]+)\)", headers)]
    return {name: fields for name, *fields in structs if name in re.findall(r"\w+", ",".join(catalog))}


class HelpMessages(unittest.TestCase):
    def screen(self, *words: str, locale: str = "C") -> str:
        with Terminal([PROGRAM, "help", "messages", *words], locale=locale) as terminal:
            code, text = terminal.finish()
        self.assertEqual(code, 0, text)
        self.assertLessEqual(max(map(len, text.splitlines())), 80, text)
        self.assertTrue(text.isascii(), text)
        return text

    def test_every_message_and_field_has_a_sentence(self) -> None:
        messages = [message for _, group in message_groups() for message in group]
        self.assertEqual({message.name: list(message.fields) for message in messages}, declared_fields())
        self.assertEqual(messages[0].name, "RequestVote")
        for message in messages:
            self.assertRegex(message.route, f"^{ACTOR}(, {ACTOR})* -> {ACTOR}(, {ACTOR})*$", message.name)
            for sentence in message.meaning, *message.fields.values():
                self.assertRegex(sentence, r"^[A-Z].* .*\.$", message.name)

    def test_the_list_fits_one_screen_and_leads_to_the_rest(self) -> None:
        for locale in "C", "C.UTF-8":
            text = self.screen(locale=locale)
            self.assertLess(text.count("\n"), 24)
            self.assertRegex(text, r"^Raft's messages.*\n +RequestVote +Asks for a vote")
            self.assertIn("help messages --all", text)
        self.assertEqual(self.screen("--all"), help_text("messages"))

    def test_one_name_is_explained_in_any_case(self) -> None:
        text = self.screen("appendentries")
        self.assertRegex(text, r"^AppendEntries: leader's replicator -> follower's replicator\n")
        self.assertRegex(text, r"previous .*prevLogIndex")
        self.assertNotIn("RequestVote", text)
        self.assertIn("NoOp: client -> gateway", self.screen("NO-OP"))
        self.assertIn("Reply: gateway -> client", self.screen("Reply"))
        self.assertRegex(self.screen("Append"), r"(?s)Append: replicator -> storage.*Append: client -> gateway")

    def test_each_subcommand_has_help(self) -> None:
        def page(*words: str) -> str:
            return subprocess.check_output([PROGRAM, *words], text=True)

        for verb in "keys", "members", "lease", "quota", "config":
            listed = page("help", verb).partition("Subcommands:\n")[2].partition("\n\n")[0]
            names = re.findall(r"(?m)^  ([a-z-]+)", listed)
            self.assertIn("list", names, verb)
            for name in names:
                self.assertRegex(page("help", verb, name),
                                 f"(?s)^Usage: raftbus {verb} {name} .*Examples:\n  raftbus {verb} {name}")
        self.assertEqual(page("keys", "rotate", "--help"), page("help", "keys", "rotate"))
        self.assertEqual(["--grace" in page("help", "keys", name) for name in ("rotate", "grant")], [True, False])
        for verb, word in ("debug", "bundle"), ("check", "ready"), ("completion", "zsh"):
            self.assertEqual(page("help", verb, word), page("help", verb))

    def test_a_mistake_gets_advice(self) -> None:
        for words, advice in ((["messages", "apendentries"], "did you mean AppendEntries?"),
                              (["messages", "xyzzy"], "run raftbus help messages"),
                              (["set", "get"], "help expects one command"), (["--all"], "help messages --all")):
            done = subprocess.run([PROGRAM, "help", *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(advice, done.stderr)


if __name__ == "__main__":
    unittest.main()
