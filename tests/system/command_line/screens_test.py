# SPDX-License-Identifier: MPL-2.0
"""What a user sees on a terminal of 80x24: `top`, the log table, the reports and the help."""

import json
import re
import shlex
import signal
import subprocess
import unittest
import urllib.request

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually, free_ports
from harness.commands import HOUR_MS, WithClusters
from harness.screen import Screen

LOCALES = ("C", "C.UTF-8")
CTRL_C, CTRL_Z = "\x03", "\x1a"
FOOTER = "Press q to quit"


class OnScreen(WithClusters):
    def start(self, command: list[str], locale: str = "C.UTF-8", columns: int = 80, rows: int = 24) -> Screen:
        screen = Screen(command, columns, rows, locale)
        self.enterContext(screen)
        return screen

    def fitting(self, command: list[str], locale: str = "C.UTF-8", columns: int = 80, rows: int = 24) -> str:
        """Runs a command whose output must neither wrap nor scroll, and returns the screen."""
        screen = self.start(command, locale, columns, rows)
        code, text = screen.at_exit()
        self.assertEqual((code, screen.wrapped, screen.scrolled), (0, 0, 0), text)
        return text


class Top(OnScreen):
    def test_frames_fit_and_begin_with_the_diagnosis_and_the_nodes(self) -> None:
        cluster = self.cluster(size=5)
        for dead in cluster.others(cluster.wait_until_ready())[-2:]:
            cluster.node(dead).kill()
        for locale in LOCALES:
            top = self.start(self.command(cluster, "top", "--every", "200ms"), locale)
            eventually(lambda: self.done(cluster, "SET", key="漢字" * 60, value="v") and "漢字" in top.text(),
                       top.text)
            top.wait_for(r"^The cluster is available, but n\d does not respond.*\nnode +role(\n|[^\n]*\n)"
                         r"1 .*\n5 .*" + FOOTER)
            self.assertEqual((top.wrapped, top.scrolled), (0, 0), top.text())
            top.type("q")
            self.assertEqual(top.at_exit()[0], 0)
        for columns, rows in (40, 12), (20, 9), (80, 5), (200, 60):
            text = self.fitting(self.command(cluster, "top", "-n", 1, "--every", "100ms"), "C", columns, rows)
            self.assertRegex(text, r"(?s)^The cluster.*\n\d +down.*\n\d +down")
        piped = self.cli(cluster, "top", "--every", "100ms").stdout
        self.assertEqual(len(re.findall(r"(?m)^\d +state_machine ", piped)), 3, piped)
        self.cli(cluster, "debug", "bundle", self.file)
        self.assertRegex(self.fitting([PROGRAM, "debug", "read", str(self.file)]),
                         r"(?s)^As of .*does not respond.*\nnode +role")

    def test_a_resize_redraws_without_waiting_for_the_next_report(self) -> None:
        top = self.start(self.command(self.cluster(), "top", "--every", "1h"))
        top.wait_for("disk_ms.*" + FOOTER)
        top.resize(30, 8)
        top.wait_for(r"^The cluster is healthy: n1 is\n.*\n1 +leader.*" + FOOTER)
        self.assertEqual((top.wrapped, top.scrolled), (0, 0), top.text())

    def test_every_way_out_restores_the_terminal(self) -> None:
        command = self.command(self.cluster(), "top")
        for way, code in ("q", 0), (CTRL_C, 130), (signal.SIGTERM, 143), (signal.SIGHUP, -signal.SIGHUP):
            with self.subTest(way):
                top = self.start(command, "C")
                top.wait_for(FOOTER)
                self.assertFalse(top.is_restored())
                if isinstance(way, str):
                    top.type(way)
                else:
                    top.process.send_signal(way)
                self.assertEqual(top.at_exit()[0], code)
                self.assertTrue(top.is_restored())

    def test_ctrl_z_restores_the_terminal_and_fg_redraws(self) -> None:
        # This shell has job control, but leaves the terminal's modes to its commands.
        script = shlex.join(self.command(self.cluster(), "top", "--every", "1h")) + "; echo stopped; read x; fg"
        top = self.start(["sh", "-mc", script])
        top.wait_for(FOOTER)
        top.type(CTRL_Z)
        top.wait_for("stopped")
        self.assertTrue(top.is_restored())
        top.type("\n")
        top.wait_for("^The cluster is healthy.*" + FOOTER)
        top.type("q")
        self.assertEqual(top.at_exit()[0], 0)
        self.assertTrue(top.is_restored())

    def test_keys_do_not_reach_the_shell(self) -> None:
        cluster = self.cluster()
        for locale, way_out in zip(LOCALES, ("q", CTRL_C)):
            shell = self.start(self.command(cluster, "shell"), locale)
            shell.wait_for(r"t\d+>$")
            shell.type("top\n")
            shell.wait_for(FOOTER)
            shell.type("set leaked 1\nxyz" + way_out)
            shell.wait_for(r"> top\n.*t\d+>$")
            self.assertFalse(shell.is_full_screen())
            shell.type("set typed 1\n")
            self.assertNotIn("xyz", shell.wait_for("OK revision"))
        self.assertEqual(self.contents(cluster), {b"typed": b"1"})


class Polling(OnScreen):
    def test_top_shows_an_idle_cluster_as_idle(self) -> None:
        cluster = self.cluster()

        def is_idle() -> bool:  # The requests of the setup count for up to 10 seconds.
            report = json.loads(self.cli(cluster, "top", "--every", "500ms", "-o", "json").stdout)
            gateway = [row["messages"] for row in report["actors"] if row["actor"] == "gateway"]
            return (report["nodes"][0]["requests"], gateway, report["busiest_clients"]) == (0, [0], [])
        eventually(is_idle, "top shows no load")

    def test_the_web_ui_shows_the_messages_of_a_write_but_not_of_its_polls(self) -> None:
        cluster = self.cluster()
        server = self.enterContext(subprocess.Popen(
            self.command(cluster, "page", "--http", f"127.0.0.1:{free_ports(1)}"), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.terminate)
        assert server.stdout
        site, _, ticket = server.stdout.readline().strip().partition("#")
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"{site}enter?{ticket}", b"{}", PATIENCE) as response:
            token = json.load(response)

        def frames() -> list[list[str]]:
            """Returns the types of the messages in each frame."""
            with direct.open(f"{site}events?{token}", timeout=PATIENCE) as response:
                data = re.findall(r"(?m)^id: \d+\ndata: (.*)", response.read().decode())
            return [[event[6].split()[0] for event in json.loads(frame)["events"]] for frame in data]
        idle = eventually(lambda: len(seen := frames()) >= 4 and seen, "the UI has polled several times")
        self.assertNotRegex(str(idle), "Client|Replies|Report")
        eventually(lambda: self.done(cluster, "SET", key="k", value="v") and
                   {"ClientRequests", "Propose", "ClientReplies"} <= set(sum(frames(), [])), "the write is shown")


class Log(OnScreen):
    def test_ticks_and_renewals_take_one_row(self) -> None:
        cluster = self.cluster()
        for number in range(25):
            self.done(cluster, "SET", key=f"key{number}", value="v")
        lease = self.done(cluster, "LEASE", ttl_ms=HOUR_MS)["lease"]
        written = self.done(cluster, "SET", key="city", value="Paris")["revision"]

        def kinds() -> list[str]:
            listed = json.loads(self.cli(cluster, "log", "--from", written, "-o", "json").stdout)
            return [entry["kind"] for entry in listed]
        eventually(lambda: kinds().count("tick") >= 2, "the leader has appended ticks")
        eventually(lambda: self.done(cluster, "RENEW", lease=lease) and kinds().count("renew") >= 2,
                   "the log has renewals")
        run = r"\d+ ticks, \d+ renewals"
        for locale in LOCALES:
            self.assertRegex(self.fitting(self.command(cluster, "log"), locale),
                             rf"(?s)^Machine ID.*set city = Paris[^\n]*\n[^\n]*{run} from index {written + 1} ")
            self.assertRegex(self.fitting(self.command(cluster, "log", "--all"), locale),
                             f"(?s)set city = Paris.*{run}")
            menu = self.start(self.command(cluster, "menu"), locale)
            menu.wait_for("choice>$")
            menu.type("4\n")
            menu.wait_for(f"Machine ID.*set city = Paris.*{run}.*choice>$")
        for words in ["--limit", 2], ["--limit", 2, "--from", written]:
            rows = re.findall(r"(?m)^1 .*", self.fitting(self.command(cluster, "log", *words)))
            self.assertRegex("\n".join(rows), f"^.*set city = Paris.*\n.*{run}.*$")
        piped = self.cli(cluster, "log", "--limit", 4).stdout.splitlines()[1:]
        self.assertEqual([line.split(" | ")[3].strip() in ("tick", "renew") for line in piped], [True] * 4)

    def test_refused_writes_are_marked_on_a_terminal(self) -> None:
        cluster = self.cluster(size=3)
        self.done(cluster, "SET", key="k", value="1")
        holds, fails = ([{"key": "k", "present": present}] for present in (True, False))
        write = [{"op": "SET", "key": "t", "value": "1"}]
        cases = [("SET", {"key": "k", "value": "2", "if_value": "1"}, "set k = 2"),
                 ("SET", {"key": "k", "value": "3", "if_value": "1"}, "(refused) set k = 3"),
                 ("SET", {"key": "k", "value": "x" * 99, "if_revision": 0}, "(refused) set k = xxx"),
                 ("DELETE", {"key": "k", "if_value": "1"}, "(refused) delete k"),
                 ("DELETE", {"key": "absent"}, "delete absent"),
                 ("INCREMENT", {"key": "k", "if_value": "1"}, "(refused) increment k"),
                 ("APPEND", {"key": "k", "value": "0", "if_value": "1"}, "(refused) append k"),
                 ("TXN", {"if": fails, "then": write}, "(refused) txn"),
                 ("TXN", {"if": fails, "then": write, "else": write}, "(refused; else ran) txn"),
                 ("TXN", {"if": holds, "then": write, "else": write}, "txn"),
                 ("TXN", {"if": holds, "then": [{"op": "GET", "key": "k"}]}, "txn")]
        for op, fields, _ in cases:
            cluster.ask(1, op, timeout_ms=19_000, **fields)
        cluster.wait_until_equal()
        for locale in LOCALES:
            text = self.fitting(self.command(cluster, "log", "--limit", len(cases)), locale)
            values = [line.split(" | ")[3] for line in text.splitlines() if " | " in line][1:]
            self.assertEqual([value[:len(shown)] for value, (*_, shown) in zip(values, cases)],
                             [shown for *_, shown in cases])
        self.assertIn("(refused) delete k", self.fitting(self.command(cluster, "log", "--all")))
        for words in [], ["-o", "json"], ["--all"]:
            self.assertNotIn("refused", self.cli(cluster, "log", *words).stdout)
        self.assertNotIn("refused", self.cli(cluster, "audit").stdout)
        self.assertEqual(cluster.ask(1, "AUDIT", only="set")["error"], "BAD_REQUEST")

    def test_a_retry_is_told_from_the_refused_write_of_a_rival(self) -> None:
        cluster = self.cluster()
        own, rival = (self.done(cluster, "SESSION")["session"] for _ in range(2))
        first, *_ = [cluster.ask(1, "SET", key="k", value="v", if_revision=0, session=session, seq=1, timeout_ms=19_000)
                     for session in (own, rival, own)]
        text = self.fitting(self.command(cluster, "log", "--limit", 2))
        self.assertEqual([line.split(" | ")[3].strip() for line in text.splitlines() if " | " in line][1:],
                         ["(refused) set k = v", f"(retry of {first['revision']}) set k = v"])


class Reports(OnScreen):
    def add_learners(self, cluster: Cluster) -> None:
        for number in range(2, 10):
            port = free_ports(2)
            self.done(cluster, "ADD", node=number, peer=f"tcp://127.0.0.1:{port}", learner=True,
                      client=f"tcp://127.0.0.1:{port + 1}")

    def test_status_and_members_fit_with_nine_nodes(self) -> None:
        cluster = self.cluster()
        self.add_learners(cluster)
        for name in "history-bytes", "collect-rate", "value-bytes-max":
            self.cli(cluster, "config", "set", name, "8MiB")
        for locale in LOCALES:
            self.assertRegex(self.fitting(self.command(cluster, "status"), locale), r"(?s)^node.*\n9 +unreachable")
        text = self.fitting(self.command(cluster, "members"), columns=50)
        for member in self.done(cluster, "MEMBERS")["members"]:
            self.assertIn(member["client"], text)

    def test_the_overview_fits_and_names_every_command(self) -> None:
        piped = subprocess.check_output([PROGRAM, "help"], text=True)
        commands = re.findall(r"(?m)^  ([a-z][a-z-]*) ", piped)
        self.assertGreater(len(commands), 40)
        for locale, word in zip(LOCALES, ("help", "--help")):
            self.assertLessEqual(set(commands), set(self.fitting([PROGRAM, word], locale).split()))

    def test_a_help_page_is_wrapped_and_its_usage_stays_visible(self) -> None:
        for command in "set", "top", "status":
            screen = self.start([PROGRAM, command, "--help"])
            self.assertIn(f"Usage: raftbus {command}", screen.at_exit()[1])
            self.assertEqual(screen.wrapped, 0, command)

    def test_the_help_leads_to_trace_why(self) -> None:
        self.assertRegex(self.fitting([PROGRAM, "help"]), r"\n  trace why +list what is wrong")
        subcommands = re.findall(r"(?m)^  ([a-z]+) ", self.fitting([PROGRAM, "help", "trace"]))
        self.assertEqual(subcommands, ["why", "live", "last", "around", "record", "read", "diff", "check"])
        for name in subcommands:
            page = subprocess.check_output([PROGRAM, "help", "trace", name], text=True)
            self.assertRegex(page, f"^Usage: raftbus trace {name} ")
            self.assertEqual(page, subprocess.check_output([PROGRAM, "trace", name, "--help"], text=True))
            self.assertEqual("--rate" in page, name in ("live", "record"))
        for words in ["help", "trace", "why"], ["help", "why"], ["why", "--help"]:
            self.assertRegex(self.fitting([PROGRAM, *words]), "^Usage: raftbus trace why ")
        for words, hint in (["ui"], "raftbus page"), (["help", "trace", "wyh"], "did you mean why"):
            done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 2)
            self.assertIn(hint, done.stderr)

    def test_the_simulator_fits(self) -> None:
        console = self.start([PROGRAM, "sim", "--interactive", "--seed", "1"])
        console.wait_for("s>$")
        console.type("help\n")
        self.assertIn("run TIME", console.wait_for("quit\n.*s>$"))
        self.assertEqual(console.wrapped, 0)
        live = self.start([PROGRAM, "sim", "--seed", "1", "--nodes", "5", "--speed", "1"], rows=6)
        live.wait_for(r"^seed 1 +0\.[3-9]|^seed 1 +[1-9]")
        self.assertEqual(live.scrolled, 0)

    def test_the_simulator_cuts_no_digit_off_a_long_line(self) -> None:
        seed = str(2**63 + 1)
        live = self.start([PROGRAM, "sim", "--seed", seed, "--speed", "1", "--duration", "1h"], columns=40, rows=50)
        live.wait_for(rf"^seed {seed}\s.*\d\s+messages\n.*leader")
        self.assertEqual(live.wrapped, 0, live.text())


if __name__ == "__main__":
    unittest.main()
