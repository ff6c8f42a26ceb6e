#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run.sh: installs what is missing, builds, runs the tests, and ends with one line of counts.
#
# Owns: the order of the suites and the sum. Must not know: what a test is about.
#
# Tests of real processes wait most of the time, compilers and simulated runs never. So both run at
# the same time, the latter with a lower priority (nice). Each suite runs in a process of its own,
# writes its output to a log and its counts to a file.
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/run.sh [SUITE...]

  unit     the unit tests under ASan and UBSan (build/dev), and those of the bus under TSan (build/tsan)
  sim      the tests in virtual time; 200 simulated minutes under all faults
  bats     launch/cluster.sh and the commands, as typed
  system   real clusters: the protocol, failures, random faults, garbage; with unit, some under ASan too
  lint     clang-tidy on changed C++ sources; linters and type checkers on new scripts
  all      all five (default)

Ends with the line "N passed, N failed", and with exit code 1 if anything failed. Asks no questions,
and leaves no node or file behind. tests/soak.sh runs for hours.
  RAFTBUS_CHAOS_SECONDS, RAFTBUS_CHAOS_SEED   how long random faults last (40), and which ones
END
}

cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=launch/packages.sh
source launch/packages.sh
# shellcheck source=launch/jobs.sh
source launch/jobs.sh

jobs=$(build_jobs)
scratch=
running=() # the suites' process groups

# ---- counting

# count SUITE PASSED FAILED SKIPPED
count() { echo "$2 $3 $4 $1" >>"$scratch/counts"; }

# broken SUITE: it did not finish, so at least one test has failed.
broken() { count "$1" 0 1 0; }

# count_closing_line SUITE LOG: adds the counts of a runner's closing line. Without one, the suite
# has failed.
count_closing_line() {
    local pattern='^([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$'
    if [[ $(grep -E "$pattern" "$2" | tail -n 1) =~ $pattern ]]; then
        count "$1" "${BASH_REMATCH[@]:1:3}"
    else
        broken "$1"
    fi
}

title() { printf '\n==== %s (after %d s)\n' "$1" "$SECONDS"; }

# run LOG COMMAND...: shows its output, and keeps it in LOG.
run() {
    local log=$1
    shift
    "$@" 2>&1 </dev/null | tee "$log"
}

# ---- the suites

# unit_suite PRESET [TARGET...]: builds and runs a preset's unit tests: all, or those of these
# programs.
unit_suite() {
    local preset=$1 suite="unit ($1)" log=$scratch/$1.log results=$scratch/$1
    shift
    title "$suite"
    if ! cmake --preset "$preset" >"$log" 2>&1; then
        tail -n 30 "$log"
        broken "$suite"
        return 0
    fi
    if ! run "$log" cmake --build --preset "$preset" -j "$jobs" ${1:+--target "$@"}; then
        broken "$suite"
        return 0
    fi
    mkdir "$results"
    local build=build/$preset
    [[ $preset != release ]] || build=build
    shards_of "$build" "$results" "$@" >"$results/list"
    run "$log" xargs -a "$results/list" -P "$jobs" -L 1 tests/shard.sh || true
    count_junit "$suite" "$results"
}

# shards_of BUILD RESULTS [TARGET...]: prints a line for each part of each test program.
shards_of() {
    local build=$1 results=$2 program shard shards=8
    shift 2
    for program in "$build"/tests/*/*_test; do
        [[ -x $program && (-z ${1:-} || " $* " == *" $(basename "$program") "*) ]] || continue
        for ((shard = 0; shard < shards; shard++)); do
            echo "$program $shard $shards $results"
        done
    done
}

# count_junit SUITE RESULTS: adds the parts' result files. A part without one has failed.
count_junit() {
    local log file tests=0 failures_=0 skips=0
    for log in "$2"/*.log; do
        file=${log%.log}.xml
        if [[ ! -f $file ]]; then
            tests=$((tests + 1)) failures_=$((failures_ + 1))
            continue
        fi
        tests=$((tests + $(sum tests "$file" '<testsuites ')))
        failures_=$((failures_ + $(sum failures "$file" '<testsuites ') + $(sum errors "$file" '<testsuites ')))
        skips=$((skips + $(sum skipped "$file" '<testsuite ') + $(sum disabled "$file" '<testsuites ')))
    done
    if ((tests == 0)); then
        broken "$1"
    else
        count "$1" $((tests - failures_ - skips)) "$failures_" "$skips"
    fi
}

# sum NAME FILE ELEMENT: adds the numbers in NAME="…" of all such elements.
sum() {
    { grep -F "$3" "$2" | grep -oE "[[:space:]]$1=\"[0-9]+" | grep -oE '[0-9]+$' || true; } |
        awk '{ sum += $1 } END { print sum + 0 }'
}

# test_programs CMAKE_FILE...: prints the names of the test programs that the files define.
test_programs() { sed -n 's/^raftbus_test(\([a-z_]*\).*/\1/p' "$@"; }

# The tests in virtual time are too slow under the sanitizers, so a few seeds run there instead.
suite_unit() {
    local programs
    mapfile -t programs < <(test_programs tests/*/CMakeLists.txt |
        grep -vxFf <(test_programs tests/sim/CMakeLists.txt))
    unit_suite dev raftbus "${programs[@]}"
    if run "$scratch/sanitized.log" build/dev/raftbus sim --seeds 1..16 --duration 5s -j "$jobs"; then
        count "sanitized seeds" 1 0 0
    else
        broken "sanitized seeds"
    fi
    unit_suite tsan bus_test
}

# Built once for all suites, with the one that tests/system injects faults with. RAFTBUS_BIN names
# another program, which has that one beside it.
build_program() {
    [[ -z ${RAFTBUS_BIN:-} ]] || return 0
    title "build/raftbus"
    cmake --preset release >"$scratch/release.log" 2>&1 || {
        tail -n 30 "$scratch/release.log"
        return 1
    }
    run "$scratch/release.log" cmake --build build --target raftbus raftbus_test_program \
        -j "$jobs"
}

# All seeds together count as one test.
suite_sim() {
    local log=$scratch/sim.log programs
    mapfile -t programs < <(test_programs tests/sim/CMakeLists.txt)
    unit_suite release "${programs[@]}"
    title "simulator: seeds 1 to 200, 60 virtual seconds each"
    # In 10000023 snapshots outlast 30 s, in 10018502 a watch at a former member does. In 10016871 a
    # recovered node sends a snapshot right after its start. In 11013365 a second node claims a term.
    # In 11066604 sideloaded bodies leave the log of an idle node. In 13000353, 13000391 and 13004319
    # a disk fills at once, and the writes in flight exceed their share of the reserve. In 13001811 a
    # node finds its state damaged while the disks are full. In 15005977 a member is demoted while an
    # old directory of it exists. In 23005893 the snapshot for a damaged node outlasts 30 s. In
    # 31001939 two snapshots share the lowest rate, and outlast 60 s. In 56000181 a follower
    # that has promised not to vote restarts on an old directory.
    local seed short_seeds=(10016871 10018502 11013365 11066604 13000353 13000391 13001811 13004319
        15005977 23005893 31001939)
    local program=${RAFTBUS_BIN:-build/raftbus} failed=0
    run "$log" "$program" sim --seeds 1..200 -j "$jobs" || failed=1
    for seed in 10000023 56000181; do
        run "$log" "$program" sim --seed "$seed" || failed=1
    done
    for seed in "${short_seeds[@]}"; do
        run "$log" "$program" sim --seed "$seed" --duration 10s || failed=1
    done
    count sim $((1 - failed)) "$failed" 0
    title "simulator: seeds 401 to 450, replayed and beside the one-piece node"
    if run "$log" "$program" sim --seeds 401..450 --refine -j "$jobs"; then
        count refinement 1 0 0
    else
        count refinement 0 1 0
    fi
}

suite_lint() {
    title clang-tidy
    if run "$scratch/lint.log" tests/clang_tidy.sh; then count lint 1 0 0; else broken lint; fi
    title "linters and type checkers"
    run "$scratch/lint.log" tests/lint/run.py || true
    count_closing_line lint "$scratch/lint.log"
}

suite_bats() {
    local log=$scratch/bats.log
    title bats
    run "$log" bats --tap tests/bats || true
    grep -qE '^1\.\.[0-9]+' "$log" || {
        broken bats
        return 0
    }
    local planned all not_ok skips
    planned=$(sed -n 's/^1\.\.\([0-9]*\).*/\1/p' "$log" | head -n 1)
    all=$(grep -cE '^(not )?ok ' "$log" || true)
    not_ok=$(grep -cE '^not ok ' "$log" || true)
    skips=$(grep -cE '^ok .* # skip' "$log" || true)
    not_ok=$((not_ok + planned - all)) # tests that never ran have failed
    count bats $((planned - not_ok - skips)) "$not_ok" "$skips"
}

suite_system() { run_system -j 2 --beside-others; }

# Those that must run alone.
suite_system_alone() { run_system --alone; }

# A few tests on the node that the unit suite has built with ASan and UBSan.
suite_system_sanitized() {
    ASAN_OPTIONS=quarantine_size_mb=8 RAFTBUS_BIN=$PWD/build/dev/raftbus \
        run_system -j 2 malformed_test restart_test
}

# run_system OPTIONS...: passes the options to tests/system/run.py.
run_system() {
    local log=$scratch/system.log python
    title "system"
    python=$(python_with_zmq) || {
        echo "no python3 that imports zmq and msgpack: install python3-zmq and python3-msgpack"
        broken system
        return 0
    }
    run "$log" "$python" -u tests/system/run.py "$@" || true
    count_closing_line system "$log"
}

# The first python3 in PATH may not be Debian's, which has the packages.
python_with_zmq() {
    local candidate
    for candidate in python3 /usr/bin/python3; do
        if "$candidate" -c 'import zmq, msgpack' 2>/dev/null; then
            echo "$candidate"
            return 0
        fi
    done
    return 1
}

# ---- start and end

# start SUITE...: runs them one after the other, in a process group that a signal can end.
start() {
    local suite
    set -m
    (
        renice -n "${nice_to_others:-0}" "$BASHPID" >/dev/null
        for suite in "$@"; do "suite_$suite"; done
    ) </dev/null &
    running+=($!)
    set +m
}

# Nodes of the system tests die with their test; those of cluster.sh are found by their homes.
clean_up() {
    local home group
    for group in "${running[@]}"; do
        kill -- "-$group" 2>/dev/null || true
        wait "$group" 2>/dev/null || true
    done
    running=()
    [[ -n $scratch ]] || return 0
    for home in "$scratch"/clusters/*/cluster; do
        [[ -f $home ]] || continue
        RAFTBUS_HOME=$(dirname "$home") launch/cluster.sh down >/dev/null 2>&1 || true
    done
    rm -rf "$scratch"
    scratch=
}

# run_suites SUITE...: suites that wait for real processes run at the same time as those that
# compute; their output is shown afterwards.
run_suites() {
    local suite computing=() waiting=()
    for suite in "$@"; do
        case $suite in
        unit | sim | lint) computing+=("$suite") ;;
        *) waiting+=("$suite") ;;
        esac
    done
    if ((${#computing[@]} && ${#waiting[@]})); then
        start "${waiting[@]}" >"$scratch/waiting" 2>&1
        nice_to_others=10 start "${computing[@]}"
    else
        start "$@"
    fi
    wait "${running[@]}" || true
    running=()
    [[ ! -f $scratch/waiting ]] || cat "$scratch/waiting"
    [[ " $* " != *" system "* ]] || suite_system_alone
    [[ " $* " != *" system "* || " $* " != *" unit "* ]] || suite_system_sanitized
}

# report: prints the suites with failures, and the sum. False if there were any.
report() {
    awk '{ passed += $1; failed += $2; skipped += $3 }
         $2 { name = $0; sub(/^[0-9]+ [0-9]+ [0-9]+ /, "", name); print "failed in " name ": " $2 }
         END {
             printf "%d passed, %d failed", passed, failed
             print skipped ? ", " skipped " skipped" : ""
             exit failed > 0
         }' "$scratch/counts"
}

main() {
    local suite suites=()
    for suite in "${@:-all}"; do
        case $suite in
        unit | sim | lint | bats | system) suites+=("$suite") ;;
        all) suites+=(unit sim lint bats system) ;;
        -h | --help | help)
            usage
            return 0
            ;;
        *)
            echo "tests/run.sh: there is no suite '$suite'" >&2
            usage >&2
            return 2
            ;;
        esac
    done
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    # What no compiler reads is installed while the program is built.
    install_missing cmake/packages.txt <(grep -e -dev$ cmake/packages-test.txt | grep -v rust)
    install_missing cmake/packages-test.txt &
    local installing=$!
    scratch=$(mktemp -d)
    : >"$scratch/counts"
    export TMPDIR=$scratch RAFTBUS_TEST_CLUSTERS=$scratch/clusters
    mkdir "$RAFTBUS_TEST_CLUSTERS"
    if [[ ! ${suites[*]} =~ sim|bats|system ]] || build_program; then
        wait "$installing"
        run_suites "${suites[@]}"
    else
        wait "$installing"
        broken "build/raftbus"
    fi
    echo
    report
}

main "$@"
