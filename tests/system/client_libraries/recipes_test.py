# SPDX-License-Identifier: MPL-2.0
"""The programs of docs/clients/raw-zeromq.md and clients/examples against a real cluster. Those on
the page get their authentication blocks inserted.

A language that is not installed is skipped, and so is JavaScript where npm's registry cannot be
reached; the reason says what is missing.
"""

import contextlib
import glob
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from harness import nodejs
from harness.cluster import ROOT
from manual.pages import blocks_of
from harness.secure import SecureCluster

PAGE = "docs/clients/raw-zeromq.md"
EXAMPLES = ROOT / "clients/examples"
WITHOUT_KEY = ["env", "-u", "RAFTBUS_KEY"]
WRITTEN = "00ff726564"
LIMIT = 600  # seconds; a compiler or program that takes longer hangs
JARS = [f"/usr/share/java/{name}.jar" for name in ("jzmq", "msgpack-core")]
CRATES = "/usr/share/cargo/registry"
CARGO_TOML = """[package]
name = "recipe"
version = "0.1.0"
edition = "2021"
[dependencies]
zmq = "*"
rmp-serde = "*"
serde_bytes = "*"
serde = { version = "*", features = ["derive"] }
[profile.dev]
debug = false
incremental = false
codegen-units = 1
"""
CARGO_CONFIG = f"""[source.crates-io]
replace-with = "debian"
[source.debian]
directory = "{CRATES}"
"""
GOPATH = os.environ.get("GOPATH", "/usr/share/gocode")


def blocks(language: str) -> list[str]:
    """The language's program and its authentication block."""
    return [one.text for one in blocks_of(PAGE) if one.language == language]


def run(*command, folder=None):
    return subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=LIMIT, check=False)


def works(*command):
    return shutil.which(command[0]) and run(*command).returncode == 0


# Debian's python3, perl or cargo: another one that comes first in PATH lacks the packages.
@mock.patch.dict(os.environ, PATH="/usr/bin:" + os.environ["PATH"])
class Recipes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = SecureCluster()
        cls.plain = {i: f"ipc://{cls.cluster.directory}/{i}.sock" for i in cls.cluster.nodes}
        for i, node in cls.cluster.nodes.items():
            node.options += ["--plain-client", cls.plain[i]]
        cls.cluster.start()
        cls.cluster.wait_until_ready()
        cls.cluster.add("recipes", "--write", "recipe/")
        cls.endpoint = cls.cluster.node(1).client
        cls.temporary = tempfile.TemporaryDirectory()
        cls.folder = pathlib.Path(cls.temporary.name)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()
        cls.temporary.cleanup()

    def needs(self, met, what):
        if not met:
            self.skipTest(f"not installed: {what}")

    def write(self, language, file, with_key=True):
        path = self.folder / file
        program, authentication = blocks(language)
        key = authentication if with_key else ""
        path.write_text(re.sub(r".*connect\(", lambda line: key + line[0], program))
        return str(path)

    def build(self, *command, folder=None):
        done = run(*command, folder=folder)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def check(self, language, *command, at=None):
        done = run("env", f"RAFTBUS_KEY={self.cluster.file('recipes')}", *command, at or self.endpoint)
        self.assertEqual(done.stdout.strip(), WRITTEN, done.stderr)
        self.assertEqual(done.returncode, 0, done.stderr)
        found = self.cluster.ask(1, "GET", key=f"recipe/{language}")
        self.assertEqual(found["value"].hex(), WRITTEN)

    def check_example(self, language, *command):
        """An example file authenticates only if RAFTBUS_KEY is set."""
        self.check(language, *command)
        self.check(language, *WITHOUT_KEY, *command, at=self.plain[1])

    def check_with_all_keys(self, language, make):
        """`make(with_key)` returns the command. Only the right key gets anything done."""
        stranger = self.cluster.unknown_key()
        lost = {**self.cluster.key, "server": stranger["public"]}
        command = make(True)
        tries = [subprocess.Popen([*one, self.endpoint], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                  text=True, env={**os.environ, "RAFTBUS_KEY": self.cluster.save(name, key)})
                 for one, name, key in ((command, "stranger", stranger), (command, "lost", lost),
                                        (make(False), "none", {}))]
        self.addCleanup(lambda: [one.kill() for one in tries])
        self.assertIsNotNone(tries[0].wait(LIMIT))
        for one in tries:
            with contextlib.suppress(subprocess.TimeoutExpired):
                one.wait(0.5)
            one.kill()
            self.assertNotIn(WRITTEN, one.communicate()[0])
        self.assertFalse(self.cluster.ask(1, "GET", key=f"recipe/{language}")["found"])
        self.check(language, *command)

    def test_python(self):
        self.check_with_all_keys(
            "python", lambda key: [sys.executable, self.write("python", f"recipe{key}.py", key)])

    def test_c(self):
        msgpack = "msgpack-c" if works("pkg-config", "msgpack-c") else "msgpack"  # Version 6 renamed it.
        self.needs(works("pkg-config", "libczmq", msgpack), "libczmq-dev, libmsgpack-dev")
        libraries = run("pkg-config", "--libs", "libczmq", msgpack).stdout.split()
        built = str(self.folder / "recipe-c")
        self.build("gcc", EXAMPLES / "client.c", *libraries, "-o", built)
        self.check_with_all_keys("c", lambda key: [built] if key else [*WITHOUT_KEY, built])
        self.check_example("c", built)

    @mock.patch.dict(os.environ, PATH=os.environ["PATH"])  # The user's Node.js, not an older one in /usr/bin.
    def test_javascript(self):
        try:
            nodejs.install(self.folder, "zeromq", "@msgpack/msgpack")
        except nodejs.Unusable as reason:
            self.skipTest(str(reason))
        command = ["node", shutil.copy(EXAMPLES / "client.mjs", self.folder)]
        self.check_with_all_keys("js", lambda key: command if key else [*WITHOUT_KEY, *command])
        self.check_example("js", *command)

    def test_perl(self):
        self.needs(works("perl", "-MZMQ::FFI", "-MData::MessagePack", "-e", "1"),
                   "libzmq-ffi-perl, libdata-messagepack-perl")
        self.check_example("perl", "perl", EXAMPLES / "client.pl")

    def test_php(self):
        loaded = 'exit(extension_loaded("zmq") && extension_loaded("msgpack") ? 0 : 1);'
        self.needs(works("php", "-r", loaded), "php-cli, php-zmq, php-msgpack")
        self.check_example("php", "php", EXAMPLES / "client.php")

    def test_ruby(self):
        self.needs(works("ruby", "-rffi-rzmq", "-rmsgpack", "-e", ""),
                   "ruby-ffi-rzmq, ruby-msgpack")
        self.check_example("ruby", "ruby", EXAMPLES / "client.rb")

    def test_lua(self):
        self.needs(works("luajit", "-l", "MessagePack", "-e", ""), "luajit, lua-messagepack")
        self.check_example("lua", "luajit", EXAMPLES / "client.lua")

    def test_go(self):
        self.needs(shutil.which("go") and glob.glob(f"{GOPATH}/src/github.com/vmihailenco/msgpack/v5"),
                   "golang-go, golang-github-vmihailenco-msgpack.v5-dev")
        built = str(self.folder / "recipe-go")
        self.build("env", "GO111MODULE=off", f"GOPATH={GOPATH}", f"GOCACHE={self.folder / 'go'}",
                   "go", "build", "-o", built, EXAMPLES / "client.go")
        self.check_example("go", built)

    def test_java(self):
        native = glob.glob("/usr/lib/*/jni/libjzmq.so")
        self.needs(shutil.which("javac") and native and all(map(os.path.exists, JARS)),
                   "default-jdk-headless, libzmq-java, libzmq-jni, libmsgpack-java")
        self.check("java", "java", "-XX:TieredStopAtLevel=1", "-cp", ":".join(JARS),
                   "-Djava.library.path=" + os.path.dirname(native[0]),
                   EXAMPLES / "Client.java", at=self.plain[1])  # it has no CURVE

    def test_rust(self):
        crates = ("zmq", "rmp-serde", "serde_bytes", "serde_derive")
        found = [glob.glob(f"{CRATES}/{name}-*") for name in crates]
        self.needs(shutil.which("cargo") and all(found),
                   f"cargo, or in {CRATES} one of " + ", ".join(crates))
        folder = self.folder / "rust"
        for part in ("src", ".cargo"):
            (folder / part).mkdir(parents=True)
        (folder / "Cargo.toml").write_text(CARGO_TOML)
        (folder / ".cargo/config.toml").write_text(CARGO_CONFIG)
        shutil.copyfile(EXAMPLES / "client.rs", folder / "src/main.rs")
        self.build("cargo", "build", "--offline", "--quiet", "--target-dir=target", folder=folder)
        self.check_example("rust", str(folder / "target/debug/recipe"))

    def test_cpp(self):
        built = str(self.folder / "recipe")
        self.build("g++", "-std=c++17", "-DMSGPACK_NO_BOOST", self.write("cpp", "recipe.cpp"),
                   "-lzmq", "-o", built)
        self.check("cpp", built)

    def test_the_failover_example_continues_at_the_second_node_when_the_first_is_dead(self):
        # As good as dead: an endpoint that nobody answers at, without waiting for six seconds.
        code = (EXAMPLES / "failover.py").read_text().replace("6000", "2000")
        done = run(sys.executable, "-c", code, f"ipc://{self.folder}/dead.sock", self.plain[2])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("'value': b'red'", done.stdout)

    def test_the_page_links_to_every_example(self):
        linked = re.findall(r"clients/examples/([\w.]+)", (ROOT / PAGE).read_text())
        self.assertEqual(set(linked), {file.name for file in EXAMPLES.iterdir() if file.is_file()})


if __name__ == "__main__":
    unittest.main()
