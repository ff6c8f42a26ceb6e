# SPDX-License-Identifier: MPL-2.0
"""The library of clients/cpp, built and installed in an empty folder as a stranger would. C++ and C
get the tests of the other packages (clients_test.py), and those of a library.

Owns: the build, which stays in build/library. RAFTBUS_SANITIZE: sanitizers for the library and its
tests, such as "thread". RAFTBUS_REWRITE=1 writes clients/cpp/symbols.txt anew.
"""

import functools
import json
import os
import platform
import re
import shutil
import subprocess
import unittest

import msgpack

from client_libraries.clients_test import Package
from client_libraries.scenarios import Contender, QueueScenarios
from harness.cluster import ROOT, Cluster, eventually
from observability.diagnosis_test import ask_node
from observability.metrics_test import figure, with_http

SANITIZE = os.environ.get("RAFTBUS_SANITIZE")
FLAGS = [f"-fsanitize={SANITIZE}", "-fno-sanitize-recover=all", "-g1"] if SANITIZE else []
BUILD = ROOT / "build" / (f"library-{SANITIZE.replace(',', '-')}" if SANITIZE else "library")
STRICT = ["-Wall", "-Wextra", "-Wpedantic", "-Werror"]


@functools.cache
def built():
    launcher = ["-DCMAKE_CXX_COMPILER_LAUNCHER=ccache"] if shutil.which("ccache") else []
    for command in (["-S", ROOT / "clients/cpp", "-B", BUILD, "-G", "Ninja", *launcher,
                     f"-DCMAKE_CXX_FLAGS={' '.join(FLAGS)}"], ["--build", BUILD, "-j", "1"]):
        done = subprocess.run(["cmake", *command], capture_output=True, text=True, check=False,
                              env={**os.environ, "CCACHE_BASEDIR": str(ROOT), "CCACHE_NOHASHDIR": "1"})
        assert done.returncode == 0, done.stdout + done.stderr
    return BUILD


class Library(Package):
    """Its programs are compiled against the installed files, with what pkg-config says."""

    FOLDER = "cpp"

    @classmethod
    def install(cls):
        cls.prefix = cls.app.parent / "prefix"
        cls.call("cmake", "--install", built(), "--prefix", cls.prefix)
        cls.libraries = next(cls.prefix.glob("**/libraftbus.a")).parent
        cls.environment["PKG_CONFIG_PATH"] = str(cls.libraries / "pkgconfig")
        # libzmq is not built with TSan, which therefore misses the order that its queues make.
        # libsodium decrypts replies on libzmq's thread, and a string stream prints the address there.
        # libstdc++ is not built with TSan either, and its atomic count decides which thread frees an exception.
        (cls.app / "tsan.txt").write_text("called_from_lib:libzmq.so\n"
                                          "called_from_lib:libsodium.so\n"
                                          "race:basic_streambuf*xsputn\n"
                                          "race:exception_ptr::_M_release\n")
        cls.environment["TSAN_OPTIONS"] = f"suppressions={cls.app / 'tsan.txt'}"
        cls.environment["ASAN_OPTIONS"] = "quarantine_size_mb=16"  # the torture watches memory
        cls.environment["LD_LIBRARY_PATH"] = str(cls.libraries)

    @classmethod
    def command(cls, file):
        program = cls.app / f"{file}.bin"
        if not program.exists():
            cls.call(*cls.COMPILER, *STRICT, *FLAGS, file, "-o", program, *cls.linked_by(file))
        return [program]

    def test_the_calls_of_cluster_versions_9_to_11(self):
        self.call(*self.command(f"versions_test.{self.SUFFIX}"),
                  RAFTBUS_ENDPOINTS=",".join(self.start_cluster()))

    @classmethod
    def linked_by(cls, _file, *options):
        return cls.pkg_config(*options)

    @classmethod
    def pkg_config(cls, *options):
        return cls.call("pkg-config", "--cflags", "--libs", *options, "raftbus").stdout.split()

    @classmethod
    def statically(cls):
        return [word.replace("-lraftbus", "-l:libraftbus.a") for word in cls.pkg_config("--static")]


class Cpp(Library, QueueScenarios, unittest.TestCase):
    NAME, PAGE, SUFFIX, COMPILER = "cpp", "cpp.md", "cpp", ["g++", "-std=c++20"]

    @classmethod
    def linked_by(cls, file, *options):
        gtest = ["-lgtest_main", "-lgtest"] if file.endswith("_test.cpp") else []
        if file == "vectors_test.cpp":  # it looks inside, as those of the other packages do
            return ["-std=c++23", f"-I{ROOT}", "-Wno-missing-field-initializers",
                    f"-I{ROOT / 'clients/cpp/include'}", *cls.statically(), *gtest]
        return [*super().linked_by(file, *options), *gtest]

    def test_vectors(self):
        """Those of C, too."""
        vectors = json.loads((self.app / "protocol-vectors.json").read_text())
        (self.app / "protocol-vectors.msgpack").write_bytes(msgpack.packb(vectors))
        super().test_vectors()

    def test_a_waiter_leaves_a_node_that_is_cut_off(self):
        """The node itself would end the waiter's watch only after 20 seconds."""
        cluster = self.enterContext(with_http(Cluster(options=["--allow-faults", "--election-timeout", "1s-2s"])))
        cluster.wait_until_ready()
        with cluster.client(1) as client:
            client.done("SET", key="lock/job", value="host=elsewhere")
        endpoints = ",".join(node.client for node in cluster.nodes.values())
        waiter = Contender(self.enterContext(subprocess.Popen(
            self.scenario_command("contender", ()), env={**self.environment, "RAFTBUS_ENDPOINTS": endpoints},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)))
        self.addCleanup(waiter.kill)
        waiter.resume("exclusive 600000 19000")
        [alone] = eventually(lambda: [n for n, node in cluster.nodes.items() if figure(node, "watches")], "it waits")
        for number, node in cluster.nodes.items():
            strangers = cluster.others(alone) if number == alone else [alone]
            ask_node(node, ask="faults", deaf_to=sum(1 << stranger for stranger in strangers))
        other = cluster.others(alone)[0]
        eventually(lambda: cluster.ask(other, "DELETE", key="lock/job", timeout_ms=1_000)["ok"], "the lock is released")
        self.assertGreater(waiter.token(), 0)

    def test_the_shared_library_outranks_the_file_of_release_0_1(self):
        name = next(self.prefix.rglob("libraftbus.so.1")).resolve().name
        self.assertGreater([int(part) for part in name.split(".")[2:]], [1, 1, 0])

    def test_a_strangers_cmake_project(self):
        project = self.app / "stranger/CMakeLists.txt"
        endpoints = ",".join(self.start_cluster())
        # A project that asks for an earlier release must find this one.
        project.write_text(project.read_text().replace("raftbus CONFIG", "raftbus 0.1 CONFIG"))
        for target, shared in ("raftbus::client)", True), ("raftbus::client_static)", False):
            project.write_text(project.read_text().replace("raftbus::client)", target))
            self.call("cmake", "-S", "stranger", "-B", "made", f"-DCMAKE_PREFIX_PATH={self.prefix}",
                      "-G", "Ninja", CXXFLAGS=" ".join(FLAGS))
            self.call("cmake", "--build", "made")
            done = self.call("made/stranger", RAFTBUS_ENDPOINTS=endpoints)
            self.assertEqual(done.stdout, "hello\n")
            needed = self.call("objdump", "-p", "made/stranger").stdout
            self.assertEqual(bool(re.search(r"NEEDED +libraftbus\.so\.1\n", needed)), shared)

    def test_headers_include_only_each_other_and_the_standard_library(self):
        headers = [path for path in (self.prefix / "include").rglob("*") if not path.is_dir()]
        self.assertIn(self.prefix / "include/raftbus/value.hpp", headers)
        for header in headers:
            self.assertFalse(header.is_symlink())
            for included in re.findall(r"#include (.*)", header.read_text()):
                self.assertRegex(included, r'^("raftbus/\w+\.hpp"|<\w+>|<std\w+\.h>)$')

    @unittest.skipUnless(platform.machine() in ("x86_64", "aarch64"), "the list is for 64 bits")
    def test_the_abi_is_the_one_in_symbols_txt(self):
        symbols = self.call("nm", "--dynamic", "--demangle", "--defined-only",
                            "--format=just-symbols", self.libraries / "libraftbus.so.1").stdout
        names = sorted({shorter(line) for line in symbols.splitlines()})
        sizes = self.call(*self.command("sizes.cpp")).stdout.splitlines()
        listed = ROOT / "clients/cpp/symbols.txt"
        if os.environ.get("RAFTBUS_REWRITE"):
            listed.write_text("".join(f"{line}\n" for line in names + sizes))
        self.maxDiff = None
        self.assertEqual(listed.read_text().splitlines(), names + sizes,
                         "a line that leaves or changes needs a new SOVERSION; see docs/internals/development.md")
        declared = re.findall(r"(raftbus_\w+)\(", (self.prefix / "include/raftbus.h").read_text())
        self.assertEqual(sorted(declared), [name for name in names if name.startswith("raftbus_")])


class C(Library, unittest.TestCase):
    NAME, PAGE, SUFFIX, COMPILER = "c", "c.md", "c", ["gcc", "-std=c99"]
    test_vectors = test_lowered_limits = None  # the tests of Cpp cover both interfaces

    @classmethod
    def linked_by(cls, file, *options):
        return cls.statically() if file == "event_loop.c" else super().linked_by(file, *options)

    def test_the_example_files_print_their_results(self):
        outputs = {"event_loop.c": "taken: 1\n", "versions.c": "version 2\nall done: 1\n"}
        folder, endpoints = ROOT / "clients/examples/c", ",".join(self.start_cluster())
        self.assertCountEqual(os.listdir(folder), outputs)
        for file, output in outputs.items():
            shutil.copy(folder / file, self.app)
            done = self.call(*self.command(file), RAFTBUS_ENDPOINTS=endpoints, RAFTBUS_KEY="none")
            self.assertEqual((done.stdout, done.stderr), (output, ""))


def shorter(symbol):
    """Without the library's version, and with the usual names of strings."""
    text = (r"std::(__cxx11::)?basic_(string\w*)"
            r"<char, std::char_traits<char>(, std::allocator<char>)? >")
    return re.sub(text, r"std::\2", symbol.removesuffix("@@RAFTBUS_1"))


if __name__ == "__main__":
    unittest.main()
