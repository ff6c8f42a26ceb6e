#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# shellcheck disable=SC2154 # helpers.bash sets `top`.
# tests/run.sh and tests/ctest/, on a small project with a few tests of each kind.

load helpers

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    mkdir -p cmake launch tests/bats tests/system/subject
    touch cmake/packages{,-test,-test-extra}.txt
    cp "$top/CMakePresets.json" .
    cp "$top"/launch/*.sh launch/
    cp -r "$top"/tests/{run.sh,ctest} tests/
    cp -r "$top"/tests/system/{run.py,harness} tests/system/
    cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(small NONE)
set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_SOURCE_DIR}/tests/ctest/resources.json)
enable_testing()
add_custom_target(test_programs)
add_subdirectory(tests)
END
    echo 'include(ctest/tests.cmake)' >tests/CMakeLists.txt
    cat >tests/system/subject/sample_test.py <<'END'
import os, unittest
from harness import timing
from harness.timing import about_timing

class Sample(unittest.TestCase):
    def test_passes(self):
        self.assertEqual(os.environ["RAFTBUS_TEST_PORTS"], "8000-8100")
        self.assertEqual(timing.options_beside([]), ["--election-timeout", "2s-3s"])
    def test_fails(self): self.fail("on purpose")
    def test_skips(self): self.skipTest("a tool is missing")
    @about_timing
    def test_hurries(self): self.assertEqual(timing.options_beside([]), [])
END
    printf '@%s\n' 'test "a title" { skip "no terminal"; }' 'test "another" { false; }' >tests/bats/sample.bats
}

# The inner runners must not inherit the variables of the outer ones.
run_tests() { env -i PATH="${PATH//$BATS_LIBEXEC:/}" CI="${ci:-}" RAFTBUS_BIN=/bin/true RAFTBUS_TEST_PORTS=8000-8800 tests/run.sh "$@"; }

@test "tests/run.sh refuses an unknown name, and explains itself" {
    run -2 run_tests nonsense
    says "no suite or test matches 'nonsense'" "usage"
    run -0 run_tests --help
    says unit bats system
}

@test "a pattern selects one test of a file, which gets its share of the ports" {
    run -0 run_tests sample_test.Sample.test_passes
    grep -q 'test_passes.* ok$' build/Testing/Temporary/LastTest.log
}

@test "a failure prints a command that repeats it" {
    run -1 run_tests system
    says "on purpose" "1 tests failed out of 2" "tests/run.sh 'system/subject/sample_test\$'"
    run -1 run_tests 'system/subject/sample_test$'
    says "on purpose" "1 tests failed out of 1"
}

@test "the last lines have the cause of each failure" {
    run -1 run_tests system bats
    output=$(tail -n 15 <<<"$output")
    says $'sample_test has failed:\n    FAIL: test_fails' "AssertionError: on purpose" $'sample.bats has failed:\n    not ok 2 another'
}

@test "a test about timing runs by itself, with the product's timeouts" {
    run -0 run_tests sample_test.timing
    grep -q 'test_hurries.* ok$' build/Testing/Temporary/LastTest.log
}

@test "skipped tests are listed by reason, and only an unexpected skip fails CI" {
    run -0 run_tests test_skips 'a title'
    says $'because a tool is missing:\n    subject.sample_test.Sample.test_skips' $'because no terminal:\n    a title'
    ci=true run -1 run_tests test_skips
    echo 'a tool is missing' >>tests/ctest/expected_skips.txt
    ci=true run -0 run_tests test_skips
}

@test "a file that cannot be imported fails" {
    echo 'import missing_module' >tests/system/subject/broken_test.py
    run -1 run_tests broken_test
    says missing_module
}

@test "CI runs a new file of tests" {
    cmake --preset quick
    run -0 ctest --test-dir build --show-only -L '^extra$' -LE '^lint$'
    says system/subject/sample_test bats/sample.bats
}
