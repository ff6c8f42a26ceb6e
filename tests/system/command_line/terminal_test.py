# SPDX-License-Identifier: MPL-2.0
"""The commands on a real terminal: prompts, signals, tables and escapes."""

import json
import os
import re
import signal
import subprocess
import unicodedata
import unittest

from harness.cluster import PATIENCE, Cluster, eventually
from harness.commands import WithClusters
from harness.terminal import Terminal

CTRL_C, CTRL_D, PROMPT = "\x03", "\x04", "Ctrl-C to cancel"
READERS = (["import"], ["txn"], ["txn", "-"], ["set", "k", "--file", "-"], ["append", "k", "--file", "-"],
           ["delete", "k", "--if-value-file", "-"])


def widest(text: str) -> int:
    return max(sum(2 if unicodedata.east_asian_width(c) == "W" else 1 for c in line) for line in text.splitlines())


class OnTerminal(WithClusters):
    def terminal(self, cluster: Cluster, *words: object, columns: int = 80, locale: str = "C.UTF-8") -> Terminal:
        return self.enterContext(Terminal(self.command(cluster, *words), columns, locale))

    def screen(self, cluster: Cluster, *words: object, columns: int = 80, locale: str = "C.UTF-8") -> str:
        code, text = self.terminal(cluster, *words, columns=columns, locale=locale).finish()
        self.assertEqual(code, 0, text)
        return text


class Input(OnTerminal):
    def test_each_reader_prompts_and_ends_at_a_signal_without_writing(self) -> None:
        cluster = self.cluster()
        for words in READERS:
            with self.subTest(words):
                typed, terminated = self.terminal(cluster, *words), self.terminal(cluster, *words)
                self.assertIn(f"{words[0]}: reading from the terminal", typed.read_until(PROMPT))
                typed.type(CTRL_C)
                terminated.read_until(PROMPT)
                terminated.process.terminate()
                self.assertEqual((typed.finish()[0], terminated.finish()[0]), (130, 143))
        self.assertEqual(self.contents(cluster), {})

    def test_a_signal_ends_the_wait_for_a_pipe_and_discards_the_partial_value(self) -> None:
        cluster = self.cluster()
        for words in ["set", "k", "--file", "-"], ["set", "k", "--file", "/dev/stdin"], ["shell"]:
            with self.subTest(words), subprocess.Popen(self.command(cluster, *words), stdin=subprocess.PIPE,
                                                       stderr=subprocess.PIPE) as reader:
                self.addCleanup(reader.kill)
                assert reader.stdin and reader.stderr
                os.write(reader.stdin.fileno(), b"x" * 200_000)  # returns only after the command has begun to read
                reader.send_signal(signal.SIGTERM)
                self.assertEqual(reader.wait(PATIENCE), 143)
                self.assertNotIn(b"Ctrl-D", reader.stderr.read())
        self.assertEqual(self.contents(cluster), {})

    def test_the_shell_survives_ctrl_c_and_reads_one_value_after_another(self) -> None:
        cluster = self.cluster()
        shell = self.terminal(cluster, "shell")
        for key, typed in ("a", "one\n" + CTRL_D), ("b", CTRL_C), ("c", "three\n" + CTRL_D):
            shell.read_until("> ")
            shell.type(f"set {key} --file -\n")
            shell.read_until(PROMPT)
            shell.type(typed)
        shell.read_until("OK revision")
        self.assertEqual(self.contents(cluster), {b"a": b"one\n", b"c": b"three\n"})

    def test_lock_names_the_holder_while_it_waits(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="lock/job", value="host=db1 pid=7")
        program, *options = self.command(cluster)
        waiter = self.enterContext(Terminal([program, *options, "lock", "job", "--", "echo", "running"]))
        waiter.read_until('waiting for the lock "job", which is held by host=db1 pid=7')
        piped = subprocess.run([program, *options, "lock", "job", "--wait", "100ms", "true"],
                               capture_output=True, text=True, check=False)
        self.assertEqual((piped.returncode, "waiting" in piped.stderr), (4, False))
        self.done(cluster, "DELETE", key="lock/job")
        self.assertEqual(waiter.finish(), (0, "\nrunning\n"))


class Output(OnTerminal):
    def test_tables_fit_whatever_the_values(self) -> None:
        cluster = self.cluster("--history", "1h")
        before = self.done(cluster, "SET", key="a", value="1")["revision"]
        for key, value in ("long", "x" * 100_000), ("k" * 200, "1"), ("wide", "漢字" * 99), ("bidi", "\u202e\n" * 99):
            self.done(cluster, "SET", key=key, value=value)
        for words in ["scan"], ["history", "long"], ["diff", before], ["log"], ["log", "--all"]:
            for columns, locale in (30, "C.UTF-8"), (60, "C"), (0, "C.UTF-8"):
                with self.subTest(words=words, columns=columns):
                    text = self.screen(cluster, *words, columns=columns, locale=locale)
                    rows = "\n".join(line for line in text.splitlines() if "logs agree" not in line)
                    self.assertLessEqual(widest(rows), columns or 80, text[:2000])
        for words in ["scan", "-o", "table"], ["diff", before], ["log"]:
            lines = self.cli(cluster, *words).stdout.splitlines()
            self.assertEqual(["x" * 100_000 in line for line in lines if len(line) > 2000], [True], words)

    def test_log_fits_and_lines_up_with_long_indexes(self) -> None:
        cluster = self.cluster()
        self.file.write_text(json.dumps({"key": "k", "value": "v", "revision": 10**15}) + "\n")
        self.cli(cluster, "import", self.file)
        self.assertGreater(self.done(cluster, "SET", key="long", value="x" * 200)["revision"], 10**15)
        text = self.screen(cluster, "log")
        lines = [line for line in re.sub("\x1b\\[\\d+m", "", text).splitlines() if " | " in line]
        self.assertLessEqual(widest("\n".join(lines)), 80, text)
        self.assertEqual(len({tuple(bar.start() for bar in re.finditer("[|]", line)) for line in lines}), 1, text)
        self.assertEqual(self.cli(cluster, "log").stdout.splitlines()[0],
                         "Machine ID | Index | Term | Value | Leader Id")

    def test_members_shows_whole_addresses_on_a_narrow_terminal(self) -> None:
        cluster = self.cluster()
        text = self.screen(cluster, "members", columns=50)
        self.assertLessEqual(widest(text), 50)
        self.assertIn(cluster.node(1).peer, text)
        self.assertIn(cluster.node(1).client, text)

    def test_the_shell_follows_the_size_of_its_window(self) -> None:
        cluster = self.cluster()
        self.done(cluster, "SET", key="long", value="x" * 200)
        shell = self.terminal(cluster, "shell", columns=120)
        shell.read_until("> ")
        shell.resize(50)
        shell.type("scan\n")
        shell.read_until("┌")
        self.assertEqual(widest(shell.read_until("┘")), 50)

    def test_controls_are_escaped_on_a_terminal_and_unchanged_in_a_pipe(self) -> None:
        cluster = self.cluster("--history", "1h")
        key, value = "k\u2066", "a\u202eb\u009b2J\x1b[2Jgrün"
        revision = self.done(cluster, "SET", key=key, value=value)["revision"]
        for words in (["get", key], ["get", key, "-o", "text"], ["get", key, "-o", "table"], ["scan"],
                      ["scan", "-o", "json"], ["history", key], ["log"],
                      ["watch", key, "--from", revision, "-n", 1, "-o", "json"]):
            with self.subTest(words):
                text = self.screen(cluster, *words, columns=200)
                self.assertRegex(text, r"a\\u202eb.*grün")
                self.assertNotRegex(text, "[\u202e\u2066\u009b\x1b]")
        self.assertIn(r'"missing\u202e" not found', self.terminal(cluster, "get", "missing\u202e").finish()[1])
        self.assertEqual(json.loads(self.screen(cluster, "get", key, "-o", "json"))["value"], value)
        self.assertEqual(self.screen(cluster, "get", key, "-o", "raw"), value + "\n")
        self.assertEqual(self.cli(cluster, "get", key).stdout, value)


class Inspection(OnTerminal):
    def test_top_and_a_traced_write_fit_and_state_their_units(self) -> None:
        cluster = self.cluster(size=3)
        top = self.screen(cluster, "top", "-n", 1, "--every", "100ms", "--sort", "busy", columns=60)
        top = top.partition("\nNodes ")[2]
        self.assertRegex(top, r"(?s)requests: per second.*\nnode +role.*busy: %.*\nnode +actor")
        self.assertLessEqual(widest(top), 60)
        path = self.screen(cluster, "set", "k", "v", "--trace")
        self.assertRegex(path, r"\ntime\(ms\) +step\(ms\) .* delays\(ms\)\n +0\.00 ")
        self.assertLessEqual(widest(path), 80, path)

    def test_top_shows_how_far_a_dead_leader_is_behind(self) -> None:
        cluster = self.cluster(size=3)
        dead = cluster.wait_until_ready()
        for _ in range(30):
            held = self.done(cluster, "NO-OP", at=dead)["revision"]
        cluster.node(dead).kill()
        leader = cluster.wait_until_ready()
        for _ in range(5):
            self.done(cluster, "NO-OP", at=leader)

        def lags() -> list[int] | None:
            report = json.loads(self.cli(cluster, "top", "--every", "100ms", "-o", "json").stdout)
            found = [row["lag"] for row in report["peers"] if row["peer"] == dead]
            return found + [row["lag"] for row in report["nodes"] if row["node"] == dead] if found else None
        for lag in eventually(lags, "the new leader reports its peers"):
            self.assertIn(lag, range(6, cluster.ask(leader, "STATUS")["last"] - held + 1))

    def test_plain_trace_begins_with_the_first_write(self) -> None:
        cluster = self.cluster(size=3)
        cluster.wait_until_equal()
        everything, plain = self.terminal(cluster, "trace", "--heartbeats"), self.terminal(cluster, "trace")
        plain.read_until("to change this")
        self.cli(cluster, "status")
        everything.read_until("AskReport")

        def shows_a_write() -> bool:
            self.done(cluster, "SET", key="colour", value="red")
            return plain.shows("Set colour")
        eventually(shows_a_write, "the trace has connected")
        self.assertNotRegex(plain.read_until("Set colour"), "Report|Status|Client|Digest|Taken")

    def test_plain_trace_hides_the_replication_of_ticks(self) -> None:
        cluster = self.cluster(size=3)
        self.done(cluster, "SET", key="session", value="1", ttl_ms=3_600_000)
        everything, plain = self.terminal(cluster, "trace", "--heartbeats"), self.terminal(cluster, "trace")
        plain.read_until("to change this")
        everything.read_until(" tick]")
        cluster.wait_until_equal()

        def recorded(*options: str) -> int:
            return len(re.findall("Append|Appl|Outcomes", self.cli(cluster, "trace", "last", "1m", *options).stdout))

        # A remembered message is hidden only if its causes lead to a tick. They do not at a follower
        # that was delayed, and then handled a heartbeat in the same burst.
        def hides_a_tick() -> bool:
            shown, total = recorded(), recorded("--heartbeats")
            self.assertGreater(shown, 0)
            eventually(lambda: recorded("--heartbeats") >= total + 38, "another tick has been replicated")
            return recorded() == shown
        eventually(hides_a_tick, "a tick adds no line to the plain trace")
        self.done(cluster, "SET", key="colour", value="red")
        self.assertNotIn("tick]", plain.read_until("Set colour"))
        plain.read_until("Applied")


class Settings(OnTerminal):
    # The name, the typed value, and the value on a terminal, in `config` in a pipe, and in `status` in a pipe.
    VALUES = (("history-bytes", "256MiB", "256.0 MiB", "256.0 MiB", 268435456),
              ("history-time", "1d1h30m500ms", "1d1h30m500ms", "91800500ms", 91800500),
              ("history-revisions", "5000", "5,000 revisions", "5000", 5000),
              ("watches-per-client-max", "1", "1 watch", "1", 1),
              ("collect-rate", "8MiB", "8.0 MiB/s", "8.0 MiB", 8388608),
              ("key-versions", "on", "on", "on", 1))

    def test_settings_have_units_on_a_terminal_and_are_unchanged_in_a_pipe(self) -> None:
        cluster = self.cluster()
        for name, typed, *_ in self.VALUES:
            self.cli(cluster, "config", "set", name, typed)
        config, status = (self.screen(cluster, verb, columns=120) for verb in ("config", "status"))
        piped_config = self.cli(cluster, "config").stdout
        as_json = {row["option"]: row["value"] for row in json.loads(self.screen(cluster, "config", "-o", "json"))}
        for name, _, shown, piped, number in self.VALUES:
            self.assertRegex(config, f"{name} +│ {re.escape(shown)} +│")
            self.assertNotIn(name, status)
            self.assertRegex(piped_config, f"{name} +{re.escape(piped)}  ")
            self.assertEqual(as_json[name], number)
        self.assertNotRegex(config, r"│ +[\d,]+ +│", "a setting has no unit")

    def test_the_range_of_a_setting_has_its_unit(self) -> None:
        code, text = self.terminal(self.cluster(), "config", "set", "value-bytes-max", "1GiB").finish()
        self.assertEqual(code, 2)
        self.assertIn("value-bytes-max must be at most 15.0 MiB", text)

    def test_quotas_have_units_only_on_a_terminal(self) -> None:
        cluster = self.cluster()
        self.cli(cluster, "quota", "set", "app/", "--bytes", "1GiB")
        self.assertIn("1.0 GiB", self.screen(cluster, "quota"))
        self.assertIn("1073741824", self.cli(cluster, "quota").stdout)


class ClusterName(OnTerminal):
    def test_a_backup_has_the_name_on_a_terminal_and_the_id_in_a_pipe(self) -> None:
        cluster = self.cluster("--cluster", "production")
        identifier = cluster.status(1)["cluster"]
        for words in ["backup", "--force", self.file], ["backup", "--verify", self.file]:
            self.assertIn('cluster "production" up to', self.screen(cluster, *words))
            self.assertIn(f'cluster "{identifier}" up to', self.cli(cluster, *words).stdout)
            record = json.loads(self.cli(cluster, *words, "-o", "json").stdout)
            self.assertEqual(record["cluster"], identifier)
            self.assertNotIn("cluster_name", record)


if __name__ == "__main__":
    unittest.main()
