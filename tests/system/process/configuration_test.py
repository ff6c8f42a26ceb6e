# SPDX-License-Identifier: MPL-2.0
"""Configuration files, key files and simulator scripts, as people write and save them."""

import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

from harness.cluster import PATIENCE, PROGRAM, Cluster, eventually

CLEAN = "id = 1\nlease-duration = 250ms\ninsecure-bind = false\ndata = /srv/my data\n"
ENCODINGS = {
    "UTF-8 with a byte order mark": lambda text: text.encode("utf-8-sig"),
    "UTF-16": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "big-endian UTF-16": lambda text: ("\ufeff" + text).encode("utf-16-be"),
    "UTF-32": lambda text: text.encode("utf-32"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "no final line end": lambda text: text.rstrip().encode(),
}
# The lines, and the problem that a node reports.
AMBIGUOUS = [
    ("heartbeat = 40ms\nheartbeat = 45ms", "set twice"),
    ("insecure-bind =", "has no value"),
    ("audit-keep = 90", "has no unit"),
    ("history = 24", "24h for hours, or 24revisions"),
    ("history = 1,5h", "without a unit"),
    ("audit = disk#1", "may not begin a comment"),
    ("archive = off", "not a switch"),
    ("config = other.conf", "cannot include"),
    ("#" * (1 << 20), "limit of 1 MiB"),
]


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {**os.environ, "HOME": str(self.directory / "home"),
                            "XDG_CONFIG_HOME": str(self.directory)}

    def raftbus(self, *words, exits=0, stdin=b""):
        """Returns stdout followed by stderr."""
        done = subprocess.run([PROGRAM, *words], cwd=self.directory, env=self.environment, input=stdin,
                              capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, exits, done.stderr[:1000])
        return (done.stdout + done.stderr).decode()

    def write(self, name, content):
        (self.directory / name).write_bytes(content if isinstance(content, bytes) else content.encode())

    def printed(self, content, exits=0):
        self.write("node.conf", content)
        return self.raftbus("node", "--config", "node.conf", "--print-config", exits=exits)


class Syntax(InDirectory):
    def test_every_encoding_gives_the_same_settings(self):
        expected = self.printed(CLEAN)
        self.assertIn("\ndata = /srv/my data  #", expected)
        for name, encode in ENCODINGS.items():
            with self.subTest(name):
                self.assertEqual(self.printed(encode("# café\n" + CLEAN)), expected)

    def test_other_spellings_give_the_same_settings(self):
        self.assertEqual(self.printed("; a node\n[raftbus]\n\nexport RAFTBUS_ID='1'\nid\u00a0= 1 ; again\n"
                                      "LEASE_DURATION=250ms#short\n\tInsecure-Bind = False\n"
                                      'data = "/srv/my data" # SSD\n'), self.printed(CLEAN))

    def test_errors_give_the_line_and_the_cause(self):
        for content, message in [
                ("id = 1\ndata: /srv", "line 2 of node.conf.*\n.*YAML"),
                ("peers = 1=tcp://a:1,\n  2=tcp://b:1", "line 2 .*\n.*next line"),
                ("peers = 1=tcp://a:1 ; 2=tcp://b:1", "commas"),
                ("[one]\nid = 1\n[two]\nid = 2", "lines 2 and 4\n.*section"),
                ("trace =", "trace in node.conf has no value"),
                ("x" * 1_000_000 + " = 1", "unknown option x+… in node.conf, line 1"),
                (CLEAN.encode("utf-16-le"), "NUL bytes.*without a byte order mark"),
                (CLEAN.encode("utf-16-be"), "NUL bytes.*without a byte order mark"),
                (CLEAN.encode("utf-16")[:-1], "UTF-16LE, but has an invalid or incomplete character")]:
            with self.subTest(message):
                self.assertRegex(self.printed(content, exits=2), message)

    def test_print_config_refuses_what_a_node_would_refuse(self):
        for content, message in [("heartbeat = soon", "not a duration"),
                                 ("heartbeat = 1m30s\nelection-timeout = 1s-2s", "less than half"),
                                 ("id = 2\npeers = 1=tcp://a:1", "not in the list"),
                                 ("keys = missing.key", "No such file"),
                                 ("data = node.conf", "not a directory"),
                                 ("client = tcp://0.0.0.0:7238", "--insecure-bind")]:
            with self.subTest(content):
                self.assertIn(message, self.printed(content, exits=2))

    def test_the_example_is_a_valid_configuration(self):
        self.assertIn("id = 1  #", self.printed(self.raftbus("node", "--print-example")))

    def test_none_remains_a_valid_key_file_for_a_join(self):
        self.assertIn("key-file = none  #", self.printed("join = tcp://127.0.0.1:1\nkey-file = none"))

    def test_a_key_file_may_have_any_encoding_but_not_any_size(self):
        self.raftbus("keys", "init", "keys")
        name = next(f"keys/{path.name}" for path in (self.directory / "keys").iterdir()
                    if "\nnode 1\n" in path.read_text())
        text = (self.directory / name).read_text()
        for encoding, encode in ENCODINGS.items():
            with self.subTest(encoding):
                self.write(name, encode(text))
                self.printed(f"id = 1\nkeys = {name}")
        self.assertIn("key file of node 1", self.printed(f"id = 2\nkeys = {name}", exits=2))
        self.write(name, text.encode("utf-16-le"))
        self.assertIn("without a byte order mark", self.printed(f"id = 1\nkeys = {name}", exits=2))
        self.write(name, text + "\n" * (1 << 20))
        self.assertIn("limit of 1 MiB", self.printed(f"keys = {name}", exits=2))


class WithNode(InDirectory):
    def setUp(self):
        super().setUp()
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.node(1)
        self.command = ["node", "--id", "1", "--peers", self.cluster.peers, "--client", self.node.client,
                        "--disk-reserve", "0", "--segment-bytes", "1MiB", "--config", "node.conf"]

    def start(self, content, *flags):
        self.node.kill()
        self.write("node.conf", content)
        with open(self.node.log, "wb") as log:
            self.node.process = subprocess.Popen([PROGRAM, *self.command, *flags], cwd=self.directory,
                                                 env=self.environment, stderr=log)
        self.cluster.wait_until_ready()

    def client(self, *words, exits=0):
        return self.raftbus("-e", self.node.client, *words, exits=exits)

    def test_quotes_comments_and_the_home_directory_are_not_part_of_a_path(self):
        (self.directory / "home").mkdir()
        self.start('data = "disk#1/a b"\naudit = ~/audit\narchive = changes ; on the SSD\n')
        for path in "disk#1/a b/identity", "home/audit", "changes":
            self.assertTrue((self.directory / path).exists(), path)

    def assert_ambiguous_settings_are_refused(self):
        for lines, problem in AMBIGUOUS:
            with self.subTest(problem):
                self.write("node.conf", f"data = data\n{lines}\n")
                self.assertIn(problem, self.raftbus(*self.command, exits=2))

    def test_an_ambiguous_setting_stops_a_node_with_or_without_data(self):
        self.assert_ambiguous_settings_are_refused()
        self.assertEqual([path.name for path in self.directory.iterdir()], ["node.conf"])
        self.start("data = data\n")
        self.node.kill()
        self.assert_ambiguous_settings_are_refused()

    def test_a_directory_and_a_cluster_name_that_contain_their_quotes_are_not_lost(self):
        self.start("data = data", "--cluster", '"main"')
        self.client("set", "colour", "red")
        self.node.kill()
        (self.directory / "data").rename(self.directory / '"data"')
        self.write("node.conf", 'data = "data"\n')
        self.assertIn("rename that path", self.raftbus(*self.command, exits=2))
        (self.directory / '"data"').rename(self.directory / "data")
        self.start('data = "data"\ncluster = "main"\n')
        self.assertEqual(self.client("get", "colour").strip(), "red")

    def test_config_set_reads_the_same_values(self):
        self.start("data = data\nhistory = 100,000 revisions\n")
        self.cluster.wait_for_version()
        self.assertIn("two limits", self.client("config", "set", "history", "1h,2h", exits=2))
        self.assertIn("24revisions", self.client("config", "set", "history", "24", exits=2))
        self.assertIn("24h", self.client("config", "set", "history-time", "24", exits=2))
        self.client("config", "set", "value-bytes-max", "1.5 MiB")
        self.client("config", "set", "history-time", "1m30s")
        expected = {"history-revisions": 100_000, "value-bytes-max": 3 << 19, "history-time": 90_000}
        eventually(lambda: expected.items() <= {
            setting["name"]: setting["value"] for setting in self.cluster.ask(1, "STATUS")["settings"]}.items(),
            "the settings are in force")

    def test_the_file_of_the_user_has_the_same_format(self):
        self.start("data = data\n")
        (self.directory / "raftbus").mkdir()
        self.environment.pop("RAFTBUS_ENDPOINTS", None)
        settings = f'ENDPOINTS = "{self.node.client}"\ntimeout = 20 s\n'
        self.write("raftbus/config", settings.encode("utf-16"))
        self.assertIn("OK revision", self.raftbus("set", "colour", "red"))
        self.write("raftbus/config", settings + "timeout = 30s\n")
        self.assertIn("timeout is set twice", self.raftbus("set", "colour", "red", exits=2))
        self.write("raftbus/config", "\n" * ((1 << 20) + 1))
        self.assertIn("limit of 1 MiB", self.client("get", "colour", exits=2))


class SimulatorScripts(InDirectory):
    COMMAND = ["sim", "--interactive", "--seed", "1", "--nodes", "3"]

    def test_ordinary_forms_are_read(self):
        script = "\ufeff# the 'first\r\nRUN 1 s # elect\r\ncut 1, 2 | 3\rheal\n\n; write\nset k #1\nget k"
        self.assertIn("get k\n#1\n", self.raftbus(*self.COMMAND, stdin=script.encode()))

    def test_input_beyond_a_limit_is_refused(self):
        for script, message in [(b"x" * (9 << 20), "line 1 of the script is longer than the limit of 8 MiB"),
                                (b"x" * (1 << 20), "unknown command"),
                                (b"get " + b"k" * 4097, "the limit is 4096 bytes"),
                                (b"set k " + b"v" * ((1 << 20) + 1), "the limit is 1048576 bytes"),
                                ("show\n".encode("utf-16"), "UTF-16")]:
            with self.subTest(message):
                self.assertTrue(message in self.raftbus(*self.COMMAND, stdin=script, exits=2))

    def test_sigterm_ends_an_endless_step(self):
        with subprocess.Popen([PROGRAM, *self.COMMAND], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL) as simulator:
            try:
                simulator.stdin.write(b"step 999999999999\n")
                simulator.stdin.flush()
                simulator.stdout.read(1000)
                simulator.send_signal(signal.SIGTERM)
                simulator.communicate(timeout=PATIENCE)
            finally:
                simulator.kill()
        self.assertEqual(simulator.returncode, 143)


if __name__ == "__main__":
    unittest.main()
