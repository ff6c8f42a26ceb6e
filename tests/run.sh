#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run.sh: installs what is missing, builds, and runs the tests with CTest.
#
# Owns: the builds and labels that a suite stands for. Must not know: which tests exist
# (tests/CMakeLists.txt and tests/ctest/tests.cmake).
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/run.sh [SUITE...] [PATTERN]

Without arguments, runs the unit tests, the scenes, some seeds, and real-process tests of each
main use. "extra" runs all other tests, and "all" runs both sets. These are the single suites:

  unit        the unit tests
  sim         the tests in virtual time, and 16 short seeds
  bats        launch/cluster.sh and the commands, as typed
  system      real clusters: the protocols, failures, random faults, garbage
  seeds       200 simulated minutes, 50 that are replayed and checked against Raft, and the
              tests of sim_test that play many seeds
  sanitizers  the unit tests and whole nodes under ASan and UBSan; the bus and whole nodes under TSan
  interop     the clients in other languages, and other programs that read our formats
  lint        the syntax of the benchmarks and planted bugs, clang-tidy, linters and type checkers
  quick       the unit tests, the source rules, 16 short seeds and a new user's path

PATTERN is a regular expression for the name of a test, a class, a file or a folder:
  tests/run.sh actors_test.Gateway
  tests/run.sh failover_test.AllDie
  tests/run.sh sanitizers restart_test

Ends with the skipped tests, each failure's cause, and a command that repeats it. The exit code is
1 if anything failed. Leaves no node or file behind. tests/soak.sh has the long tests.
  CI=true               also fails for a skip that tests/ctest/expected_skips.txt does not list
  CTEST_PARALLEL_LEVEL  the number of tests that run at a time (two for each CPU, plus one)
  RAFTBUS_CHAOS_SECONDS, RAFTBUS_CHAOS_SEED   how long random faults last (40), and which ones
END
}

# Other systems may lack realpath, so the platform is checked first.
# shellcheck source=launch/platform.sh
source "$(dirname -- "$(readlink -f -- "$0" 2>/dev/null || echo "$0")")/../launch/platform.sh"
require_build_platform || exit 1

cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=launch/packages.sh
source launch/packages.sh
# shellcheck source=launch/jobs.sh
source launch/jobs.sh

suites=() pattern=''
scratch=''
failed=false ran=false

refuse() {
    echo "tests/run.sh: $1" >&2
    usage >&2
    exit 2
}

directory_of() { if [[ $1 == quick ]]; then echo build; else echo "build/$1"; fi; }

# build PRESET [TARGET]: configures the build, and builds the target. A failure ends the script.
build() {
    cmake --preset "$1" >"$scratch/configure.log" 2>&1 || {
        tail -n 30 "$scratch/configure.log"
        exit 1
    }
    (($# == 1)) || cmake --build --preset "$1" -j "$(build_jobs)" --target "$2" </dev/null || exit 1
}

# selects CTEST_OPTION...: succeeds if the options select a test.
selects() { [[ $(ctest --show-only "$@" 2>/dev/null) == *'Test '*'#'* ]]; }

# CTest knows each file of system tests or bats tests as one test. This function prints a regular
# expression for the files that contain a test whose name matches the pattern.
files_with_match() {
    {
        echo '^$'
        RAFTBUS_TEST_FILTER=$pattern tests/ctest/run_one.sh build system --list | cut -d . -f 1,2 | tr . /
        sed -sn 's/^@test "\(.*\)" {.*/\1/; T; F; p' tests/bats/*.bats | paste - - |
            pattern=$pattern awk -F '\t' '$2 ~ ENVIRON["pattern"] { print substr($1, 7); print "lint/bats" }'
    } | sort -u | paste -sd '|'
}

# run_tests PRESET CTEST_OPTION...: runs the selected tests that match the pattern.
run_tests() {
    local preset=$1 directory options filter='' suite=''
    directory=$(directory_of "$preset")
    options=(--test-dir "$directory" "${@:2}")
    if [[ -n $pattern ]]; then
        if selects "${options[@]}" -R "$pattern"; then
            options+=(-R "$pattern")
        else
            options+=(-R "$(files_with_match)") filter=$pattern
            selects "${options[@]}" || return 0
        fi
    fi
    ran=true
    [[ $preset == quick ]] || suite='sanitizers '
    local results=$directory/Testing/Temporary
    rm -f "$results/LastTestsFailed.log"
    if ! RAFTBUS_TEST_FILTER=$filter ctest "${options[@]}" --output-on-failure --no-tests=error --progress; then
        failed=true
        sed -E "s|^[0-9]+:(.*)|    tests/run.sh $suite'\\1\$'|" "$results/LastTestsFailed.log" >>"$scratch/repeat"
    fi
    cat "$results/LastTest.log" >>"$scratch/output"
}

run_suite() {
    case $1 in
    lint)
        build quick
        run_tests quick -L '^lint$'
        return
        ;;
    sanitizers)
        build dev test_programs
        build tsan bus_test
        build tsan raftbus
        RAFTBUS_BIN='' run_tests dev -j "$(($(nproc) + 1))" # Instrumented nodes wait less.
        RAFTBUS_BIN='' run_tests tsan -L '^(unit|system)$' -j 2
        return
        ;;
    esac
    build quick test_programs
    case $1 in
    main) run_tests quick -LE '^(extra|seeds)$' ;;
    rest) run_tests quick -L '^(extra|seeds)$' -LE '^lint$' ;;
    any) run_tests quick ;;
    quick) run_tests quick -L '^(unit|quick)$' ;;
    *) run_tests quick -L "^$1\$" ;;
    esac
}

# Nodes of the system tests die with their test; those of cluster.sh are found by their homes.
clean_up() {
    local home
    for home in "$scratch"/clusters/*/cluster; do
        [[ -f $home ]] || continue
        RAFTBUS_HOME=$(dirname "$home") launch/cluster.sh down >/dev/null 2>&1 || true
    done
    rm -rf "$scratch"
}

report() {
    echo
    if ! awk -f tests/ctest/skips.awk tests/ctest/expected_skips.txt "$scratch/output" && [[ ${CI:-} == true ]]; then
        echo "CI allows only the skips in tests/ctest/expected_skips.txt. Provide what those tests need."
        failed=true
    fi
    if [[ -s $scratch/repeat ]]; then
        awk -f tests/ctest/causes.awk "$scratch/output"
        echo "These commands repeat the failed tests:"
        cat "$scratch/repeat"
    fi
    if $failed; then
        echo "The tests failed after $SECONDS s."
        exit 1
    fi
    echo "The tests passed in $SECONDS s."
}

read_arguments() {
    local word
    for word; do
        case $word in
        unit | sim | seeds | bats | system | sanitizers | interop | lint | quick) suites+=("$word") ;;
        extra) suites+=(lint rest sanitizers) ;;
        all) suites+=(main lint rest sanitizers) ;;
        -h | --help | help)
            usage
            exit 0
            ;;
        -* | '') refuse "there is no suite or option '$word'" ;;
        *) pattern+=${pattern:+|}$word ;;
        esac
    done
    (($#)) || suites=(main)
    ((${#suites[@]})) || suites=(any)
}

main() {
    local suite packages=(cmake/packages.txt cmake/packages-test.txt)
    read_arguments "$@"
    scratch=$(mktemp -d)
    chmod 711 "$scratch" # Some tests run a program as another user.
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    if [[ ${suites[*]} =~ sanitizers|interop|lint ]]; then
        require_nodejs || exit 1
        packages+=(cmake/packages-test-extra.txt)
    fi
    install_missing "${packages[@]}"
    export TMPDIR=$scratch RAFTBUS_TEST_CLUSTERS=$scratch/clusters
    # Tests of real processes wait most of the time.
    export CTEST_PARALLEL_LEVEL=${CTEST_PARALLEL_LEVEL:-$((2 * $(nproc) + 1))}
    mkdir "$RAFTBUS_TEST_CLUSTERS"
    for suite in "${suites[@]}"; do run_suite "$suite"; done
    $ran || refuse "no suite or test matches '$pattern'"
    report
}

main "$@"
