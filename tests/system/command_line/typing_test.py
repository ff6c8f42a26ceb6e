# SPDX-License-Identifier: MPL-2.0
"""The store holds what was typed: at every prompt, in any locale, and after any control key."""

import os
import pathlib
import random
import re
import shlex
import signal
import subprocess
import unittest

from harness.client import Client
from harness.cluster import PATIENCE, PROGRAM, free_ports
from harness.commands import WithClusters
from harness.terminal import Terminal

CTRL_C, CTRL_D, CTRL_U, CTRL_Z, ENTER = b"\x03", b"\x04", b"\x15", b"\x1a", b"\r"
LOCALES = "C", "C.UTF-8"
MISSING_LOCALE = "xx_XX.UTF-8"
READER_PROMPT = "Ctrl-C to cancel"


class WithOneNode(WithClusters):
    def setUp(self):
        super().setUp()
        self.node = self.cluster()

    def terminal(self, *words, locale):
        return self.enterContext(Terminal(self.command(self.node, *words), locale=locale))

    def store(self, key, value):
        self.done(self.node, "SET", key=key, value=value)

    def stored(self, key):
        return self.done(self.node, "GET", key=key).get("value")

    def script(self, verb, lines, **streams):
        return subprocess.run(self.command(self.node, verb), input=lines, timeout=120, check=False,
                              **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams})


class Backslashes(WithOneNode):
    def test_a_backslash_that_starts_no_escape_is_kept(self):
        kept = rb"C:\Program Files", rb"^\d+ \w+$", rb"\xZ1 \x4", rb"it\'s\ \0", "\\é".encode()
        for verb, command in ("shell", b"set"), ("menu", b"2"):
            for typed, meant in *zip(kept, kept), (rb"\\ \" \t \x41", b'\\ " \t A'):
                self.script(verb, b'%s "%s" "%s"\n' % (command, verb.encode() + typed, typed))
                self.assertEqual(self.stored(verb.encode() + meant), meant)


class Interruption(WithOneNode):
    def test_ctrl_c_and_ctrl_d_cancel_each_prompt_of_the_menu(self):
        self.store("city", "Paris")
        for locale in LOCALES:
            menu = self.terminal("menu", locale=locale)
            for choice, prompt in ("2 city", "value> "), ("2", "key and value> "), ("6", "key> "):
                for keys, message in (CTRL_C, "cancelled"), (CTRL_U + CTRL_D, "the input ended before"):
                    with self.subTest(locale=locale, prompt=prompt, keys=keys):
                        menu.read_until("choice> ")
                        menu.type(choice + "\r")
                        menu.read_until(prompt)
                        menu.type("city Lis")
                        menu.read_until("Lis")
                        menu.type(keys)
                        self.assertRegex(menu.read_until("nothing was stored"), message)
        self.assertEqual(self.contents(self.node), {b"city": b"Paris"})

    def test_an_empty_line_is_a_value(self):
        self.store("city", "Paris")
        menu = self.terminal("menu", locale="C")
        menu.type("2 city\r\r")
        menu.read_until("OK revision")
        self.assertEqual(self.stored("city"), b"")

    def test_a_line_survives_ctrl_z_and_can_then_be_cancelled_or_completed(self):
        for job_shell, locale in (["bash", "--norc", "-i"], "C"), (["sh", "-i"], "C.UTF-8"):
            self.store("city", "Paris")
            terminal = self.enterContext(Terminal(job_shell, locale=locale))
            terminal.type(shlex.join(self.command(self.node, "menu")) + "\r")
            for keys, outcome, value in (CTRL_C, "cancelled", b"Paris"), (b"\x01in \x05bon\r", "OK", b"in Lisbon"):
                terminal.read_until("choice> ")
                terminal.type("2 city\r")
                terminal.read_until("value> ")
                terminal.type(b"Lis" + CTRL_Z)
                terminal.read_until("Stopped")
                if job_shell[0] == "sh":  # Bash would repair the modes itself.
                    self.assertTrue(terminal.echoes())
                terminal.type("fg\r")
                terminal.read_until("value> Lis")
                terminal.type(keys)
                terminal.read_until(outcome)
                self.assertEqual(self.stored("city"), value)

    def test_editing_continues_after_a_stop_from_outside(self):
        terminal = self.enterContext(Terminal(["bash", "--norc", "-i"]))
        terminal.type(shlex.join(self.command(self.node, "shell")) + "\r")
        terminal.read_until("leader t")
        terminal.type("city Bern")
        terminal.read_until("Bern")
        bash = terminal.process.pid
        os.kill(int(pathlib.Path(f"/proc/{bash}/stat").read_text().rpartition(")")[2].split()[5]), signal.SIGSTOP)
        terminal.read_until("Stopped")
        terminal.type("fg\r")
        terminal.read_until("> city Bern")
        terminal.type(b"\x01set \r")
        terminal.read_until("OK revision")
        self.assertEqual(self.stored("city"), b"Bern")

    def test_a_closed_terminal_completes_no_input(self):
        self.store("city", "Paris")
        for words, typed, shown in ((["menu"], "2 city\rLis", "value> Lis"),
                                    (["shell"], "set city Lis", "> set city Lis"),
                                    (["set", "city", "--file", "-"], "Lis\r", READER_PROMPT)):
            command = ["sh", "-c", 'trap "" HUP; exec "$@"', "sh", *self.command(self.node, *words)]
            with self.subTest(words), Terminal(command) as terminal:
                terminal.type(typed)
                terminal.read_until(shown)
                terminal.hang_up()
                terminal.process.wait(PATIENCE)
                self.assertEqual(self.stored("city"), b"Paris")

    def test_prompts_are_visible_and_can_be_cancelled_if_the_output_is_redirected(self):
        self.store("city", "Paris")
        command = ["sh", "-c", 'exec "$@" >/dev/null', "sh", *self.command(self.node, "menu")]
        menu = self.enterContext(Terminal(command))
        menu.type("2 city\r")
        menu.read_until("value> ")
        menu.type(b"Lis" + CTRL_C)
        menu.read_until("cancelled")
        self.assertEqual(self.stored("city"), b"Paris")

    def test_neither_an_empty_input_nor_a_line_that_the_terminal_has_cut_is_stored(self):
        self.store("city", "Paris")
        for keys, message in (CTRL_D, "nothing was typed"), (b"x" * 4_100 + ENTER, "cuts lines"):
            terminal = self.terminal("set", "city", "--file", "-", locale="C")
            terminal.read_until(READER_PROMPT)
            terminal.type(keys)
            terminal.read_until(message)
            self.assertEqual((terminal.finish()[0], self.stored("city")), (2, b"Paris"))
        terminal = self.terminal("set", "city", "--file", "-", locale="C")
        terminal.type(b"x" * 4_094 + ENTER + CTRL_D)
        self.assertEqual((terminal.finish()[0], self.stored("city")), (0, b"x" * 4_094 + b"\n"))

    def test_sigterm_ends_the_shell_during_a_command(self):
        shell = self.terminal("shell", locale="C")
        shell.type("set city --file -\r")
        shell.read_until(READER_PROMPT)
        shell.process.terminate()
        self.assertEqual(shell.finish()[0], 143)


class TypedBytes(WithOneNode):
    def test_the_shell_and_the_menu_store_any_bytes_in_any_locale(self):
        values = ["Zürich".encode(), "東京🙂\u3000".encode(), "Zürich".encode("latin-1"), "a\u0088b".encode(),
                  b"end\xe2\x82"]
        for locale in *LOCALES, MISSING_LOCALE:
            for verb, start in ("shell", b"set %s "), ("menu", b"2 %s "), ("menu", b"2 %s\r"):
                terminal = self.terminal(verb, locale=locale)
                for value in values:
                    with self.subTest(locale=locale, start=start, value=value):
                        key = b"k" + value
                        self.store(key, "old")
                        terminal.type(start % key + value + ENTER)
                        terminal.read_until("OK revision")
                        self.assertEqual(self.stored(key), value)

    def test_editing_completion_and_history_work_on_letters_without_a_locale(self):
        self.store("schlüssel/grün", "old")
        shell = self.terminal("shell", locale="C")
        shell.read_until("> ")
        shell.type("set schlüssel/g\tZüö\x7frich\r")
        self.assertIn("Zü", shell.read_until("OK revision"))
        self.assertEqual(self.stored("schlüssel/grün"), "Zürich".encode())
        shell.read_until("> ")
        shell.type("\x10!\r")
        shell.read_until("OK revision")
        self.assertEqual(self.stored("schlüssel/grün"), "Zürich!".encode())

    def test_a_tab_is_text_in_the_menu_and_inside_quotes(self):
        for verb, typed in ("menu", "2 k\rse\tb\r"), ("menu", "2 k se\tb\r"), ("shell", 'set k "se\tb"\r'):
            with self.subTest(typed):
                self.store("k", "old")
                terminal = self.terminal(verb, locale="C")
                terminal.type(typed)
                terminal.read_until("OK revision")
                self.assertEqual(self.stored("k"), b"se\tb")

    def test_the_menu_stores_at_signs_and_hyphens_as_text(self):
        values = [b"@alice", b"@@alice", b"@", b"-", b"--help", b"@/dev/stdin"]
        lines = b"".join(b"2 a%s %s\n2 b%s\n%s\n" % (4 * (value,)) for value in values)
        self.assertEqual(self.script("menu", lines).returncode, 0)
        self.assertEqual(self.contents(self.node), {start + value: value for value in values for start in (b"a", b"b")})
        for locale in LOCALES:
            menu = self.terminal("menu", locale=locale)
            for value in b"@alice", b"-":
                menu.type(b"2 typed %s\r" % value)
                menu.read_until("OK revision")
                self.assertEqual(self.stored("typed"), value)

    def test_the_menu_repeats_its_choices_on_a_terminal_only_on_request(self):
        for locale in LOCALES:
            menu = self.terminal("menu", locale=locale)
            self.assertIn("print the log", menu.read_until("choice> "))
            menu.type("7\r")
            menu.read_until("OK revision")
            self.assertNotIn("print the log", menu.read_until("choice> "))
            menu.type(ENTER)
            menu.read_until("print the log")


class Scripts(WithOneNode):
    def test_no_command_consumes_the_remaining_lines(self):
        self.store("city", "Paris")
        readers = ["set city --file -", "append city --file -", "set city --file /dev/stdin",
                   "delete city --if-value-file -", "txn -",
                   "txn /dev/stdin", "apply --file -"]
        done = self.script("shell", "".join(f"{reader}\nincrement lines\n" for reader in readers).encode())
        self.assertEqual(done.returncode, 2)
        self.assertEqual(done.stderr.count(b"stdin holds this script"), len(readers), done.stderr)
        self.assertEqual(self.contents(self.node), {b"city": b"Paris", b"lines": b"%d" % len(readers)})

    def test_a_script_can_store_a_hyphen_and_a_file(self):
        self.file.write_text("from a file")
        lines = f"set --literal a -\nappend --literal a @b\nset b --file {self.file}\nmenu -t 30s\n2 c\n-\n5\nset d 1\n"
        self.assertEqual(self.script("shell", lines.encode()).returncode, 0)
        self.assertEqual(self.contents(self.node), {b"a": b"-@b", b"b": b"from a file", b"c": b"-", b"d": b"1"})


class FailedOutput(WithOneNode):
    def broken_outputs(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        return self.enterContext(open("/dev/full", "wb")).fileno(), writer

    def run_into(self, output, *words):
        return subprocess.run(self.command(self.node, *words), stdout=output, stderr=subprocess.PIPE, text=True,
                              timeout=120, check=False)

    def test_a_change_succeeds_with_a_warning(self):
        exported = self.home / "keys.jsonl"
        exported.write_text('{"key": "imported", "value": "1"}\n')
        for output in self.broken_outputs():
            for words in (["set", "k", "v"], ["set", "k", "v", "--trace"], ["append", "k", "w", "-o", "json"],
                          ["delete", "k"], ["increment", "count"], ["no-op"], ["lease", "grant", "1h"], ["snapshot"],
                          ["config", "set", "history-time", "1h"], ["backup", "--force", self.file],
                          ["import", exported], ["log-level", "info"]):
                with self.subTest(output=output, words=words):
                    done = self.run_into(output, *words)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    self.assertIn("warning: cannot write the output", done.stderr)
        self.assertEqual(self.contents(self.node), {b"count": b"2", b"imported": b"1"})

    def test_a_script_of_writes_succeeds(self):
        full, _ = self.broken_outputs()
        for verb, lines in ("shell", b"set a 1\nset b 2\n"), ("menu", b"2 c 3\n2 d 4\n"):
            self.assertEqual(self.script(verb, lines, stdout=full).returncode, 0)
        self.assertEqual(len(self.contents(self.node)), 4)

    def test_a_read_still_fails(self):
        self.store("k", "v")
        full, closed_pipe = self.broken_outputs()
        for words in ["get", "k"], ["backup", "-"], ["export"]:
            self.assertEqual(self.run_into(full, *words).returncode, 2, words)
        self.assertEqual(self.run_into(closed_pipe, "get", "k").returncode, -signal.SIGPIPE)


class Typist:
    """Draws keys, and knows the text that they leave on the line."""

    # Each entry is one character to the editor. Quotes, backslashes and blanks have a meaning in a command.
    CHARACTERS = ([bytes([code]) for code in range(0x21, 0x7f) if code not in b"\"'\\"]
                  + [character.encode() for character in "äßÿ€ж漢🙂\u00a0\u0301\u200b"] * 5
                  + [bytes([code]) for code in (*range(0x80, 0xc2), 0xfe, 0xff)])
    # These keys would complete a line, close the prompt, stop the output, or quit the process.
    NOT_IN_NOISE = b"\r\n\x04\x13\x1c"

    def __init__(self, seed):
        self.random = random.Random(seed)

    def text(self):
        return b"".join(self.random.choices(self.CHARACTERS, k=self.random.randrange(1, 30)))

    def edited_text(self):
        """Returns the keys and the resulting text. The cursor never moves before its starting point."""
        keys, before, after = b"", [], []
        for _ in range(self.random.randrange(40)):
            key = self.random.choice([b"\x7f", b"\x08", b"\x02", b"\x1b[D", b"\x06", b"\x05", b"\x0b", b"\x0c", b"\x07",
                                      b"\0", CTRL_Z, *self.random.choices(self.CHARACTERS, k=20)])
            if key in (b"\x7f", b"\x08", b"\x02", b"\x1b[D"):
                if not before:
                    continue
                moved = before.pop()
                after = after if key in (b"\x7f", b"\x08") else [moved, *after]
            elif key in (b"\x06", b"\x05"):
                count = 1 if key == b"\x06" else len(after)
                before, after = before + after[:count], after[count:]
            elif key == b"\x0b":
                after = []
            elif key in self.CHARACTERS:
                before.append(key)
            keys += key
        return keys, b"".join(before + after)

    def noise(self):
        """Returns any bytes and control keys that complete no line. The last key does not quote the next one."""
        codes = [self.random.choice([self.random.randrange(256), self.random.randrange(32)]) for _ in range(40)]
        return bytes(code for code in codes if code not in self.NOT_IN_NOISE).replace(b"\x16", b"\x16x") + b"xx"


class RandomTyping(WithOneNode):
    """RAFTBUS_TYPING_SEED chooses other keys, and RAFTBUS_TYPING_ROUNDS more of them."""

    SEED = int(os.environ.get("RAFTBUS_TYPING_SEED", "1"))
    ROUNDS = int(os.environ.get("RAFTBUS_TYPING_ROUNDS", "20"))

    def settle(self, terminal, prompt, marker):
        """Waits until the program has handled all earlier keys, and shows a new prompt."""
        # Ctrl-U is there to be lost: the editor discards a key that it reads together with Ctrl-C.
        terminal.type(CTRL_U + marker.encode() + ENTER)
        terminal.read_until(f'"{marker}"')
        terminal.read_until(prompt)

    def type_at(self, terminal, prompt, start, stored, question=None):
        """Types `start` and a value in each round. `question` is a line, and the prompt that follows it."""
        typist, expected = Typist(self.SEED), stored()
        for number in range(self.ROUNDS):
            self.settle(terminal, prompt, f"before-{number}")
            if question:
                terminal.type(question[0])
                terminal.read_until(question[1])
            keys, text = typist.edited_text()
            ending = typist.random.choice([ENTER, ENTER, CTRL_C, typist.noise() + CTRL_C])
            terminal.type(start + b"v" + keys + ending)
            if ending == ENTER:
                expected = b"v" + text
            self.settle(terminal, prompt, f"after-{number}")
            self.assertEqual(stored(), expected, f"seed {self.SEED}, round {number}, keys {keys + ending!r}")

    def test_the_shell_and_the_menu(self):
        for locale in LOCALES:
            for verb, prompt, start, question in (("shell", "> ", b"set k ", None), ("menu", "choice> ", b"2 k ", None),
                                                  ("menu", "choice> ", b"k ", ("2\r", "key and value> ")),
                                                  ("menu", "choice> ", b"", ("2 k\r", "value> "))):
                with self.subTest(locale=locale, verb=verb, question=question):
                    self.store("k", "old")
                    terminal = self.terminal(verb, locale=locale)
                    terminal.read_until(prompt)
                    self.type_at(terminal, prompt, start, lambda: self.stored("k"), question)

    def test_a_value_from_standard_input(self):
        typist, expected = Typist(self.SEED), None
        for locale in LOCALES:
            shell = self.terminal("shell", locale=locale)
            for number in range(self.ROUNDS):
                shell.read_until("> ")
                shell.type("set k --file -\r")
                shell.read_until(READER_PROMPT)
                text = typist.text() + b"\n" + typist.text() + b"\n"
                if typist.random.randrange(2):
                    shell.type(text + CTRL_D)
                    shell.read_until("OK revision")
                    expected = text
                else:
                    shell.type(text + typist.text() + CTRL_C)
                    shell.read_until("interrupted while reading")
                self.assertEqual(self.stored("k"), expected, f"seed {self.SEED}, round {number}")

    def test_the_demo(self):
        for locale in LOCALES:
            port = free_ports(10)
            command = [PROGRAM, "demo", "1", "--idle", "--no-browser", "--port", str(port)]
            with self.subTest(locale), Terminal(command, locale=locale) as demo:
                demo.read_until("demo> ")
                with Client(f"tcp://127.0.0.1:{port}") as client:
                    self.type_at(demo, "demo> ", b"set k ", lambda: client.done("GET", key="k").get("value"))
                demo.type(CTRL_D)
                self.assertEqual(demo.finish()[0], 0)

    def test_the_simulator(self):
        def stored():
            console.type("get k\r")
            console.read_until("get k\r\n")
            shown = re.search("^v.*$", console.read_until(" s> "), re.MULTILINE)[0]
            shown = re.sub(r"\\u(....)", lambda match: chr(int(match[1], 16)), shown).encode()
            return re.sub(rb"\\x(..)", lambda match: bytes.fromhex(match[1].decode()), shown)

        command = [PROGRAM, "sim", "--interactive", "--seed", "1"]
        for locale in LOCALES:
            with self.subTest(locale), Terminal(command, locale=locale) as console:
                console.type("set k vold\r")
                console.read_until("OK revision")
                console.read_until(" s> ")
                self.type_at(console, " s> ", b"set k ", stored)


if __name__ == "__main__":
    unittest.main()
