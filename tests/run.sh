#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# run.sh: installs what is missing, builds, runs the tests, and ends with one line of counts.
#
# Owns: the order of the suites and the sum. Must not know: what a test is about.
#
# Tests of real processes wait most of the time, compilers and simulated runs never. So the suites
# run in lanes at the same time, and the lane that computes has a lower priority. Each lane is a
# process group of its own, and its suites write their counts and times to files.
set -euo pipefail

usage() {
    cat <<'END'
usage: tests/run.sh [SUITE...]

Without arguments, runs these suites on the launcher's build:
  unit        the unit tests
  sim         the tests in virtual time; 20 simulated minutes under all faults
  bats        launch/cluster.sh and the commands, as typed
  system      real clusters: the protocols, failures, random faults, garbage

"extra" runs the other suites, which need more time, more packages and two more builds:
  seeds       180 further simulated minutes, and 50 that are replayed and checked against Raft
  sanitizers  the unit tests and whole nodes under ASan and UBSan, and the bus under TSan
  interop     the clients in other languages, and other programs that read our formats
  lint        the syntax of the benchmarks and planted bugs; clang-tidy on changed C++ sources;
              linters and type checkers on new scripts

"all" runs all eight. "quick" checks a small change: it runs the unit tests, the source rules,
16 seeds and a new user's path.

Ends with the time of each suite and the line "N passed, N failed". The exit code is 1 if anything
failed. Asks no questions, and leaves no node or file behind. tests/soak.sh has the long tests.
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
running=() # the lanes' process groups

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

# note_failures LOG PATTERN: keeps the lines that name failed tests for the report.
note_failures() { grep -E "$2" "$1" >>"$RAFTBUS_TEST_FAILURES" || true; }

# check NAME COMMAND...: counts the command as one test.
check() {
    local name=$1
    shift
    title "$name"
    if "$@" 2>&1 </dev/null; then count "$name" 1 0 0; else broken "$name"; fi
}

# timed NAME COMMAND...: runs the command, and keeps its wall and CPU time for the report.
timed() {
    local TIMEFORMAT="%0R %0U %0S $1"
    shift
    { time "$@" 2>&3 3>&-; } 3>&2 2>>"$scratch/times"
}

# ---- building, and running unit tests

# build PRESET TARGET...
build() {
    local log=$scratch/configure-$1.log
    cmake --preset "$1" >"$log" 2>&1 || {
        tail -n 30 "$log"
        return 1
    }
    cmake --build --preset "$1" -j "$jobs" --target "${@:2}" 2>&1 </dev/null
}

# build_programs SUITE...: builds what the suites' real processes run. RAFTBUS_BIN names another
# optimized build, which must have raftbus-sim and the programs named raftbus-test… beside it.
build_programs() {
    title "building the programs"
    if [[ -z ${RAFTBUS_BIN:-} && $* =~ sim|seeds|bats|system|interop|quick ]]; then
        build quick raftbus raftbus_sim_program raftbus_test_{program,machine,bugs} || return
    fi
    [[ $* != *sanitizers* ]] || build dev raftbus raftbus_sim_program
}

# unit_tests PRESET PROGRAM...: builds and runs these test programs.
unit_tests() {
    local preset=$1 suite="unit tests ($1)" results
    shift
    title "$suite"
    if ! build "$preset" "$@"; then
        broken "$suite"
        return 0
    fi
    results=$(mktemp -d)
    local build=build/$preset
    [[ $preset != quick ]] || build=build
    shards_of "$build" "$results" "$@" >"$results/list"
    xargs -a "$results/list" -P "$jobs" -L 1 tests/shard.sh 2>&1 || true
    count_junit "$suite" "$results"
}

# shards_of BUILD RESULTS PROGRAM...: prints a line for each part of each test program.
shards_of() {
    local build=$1 results=$2 program shard shards=8
    shift 2
    for program in "$build"/tests/*/*_test; do
        [[ -x $program && " $* " == *" $(basename "$program") "* ]] || continue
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

# unit_tests_in_real_time PRESET: runs every test program except those of the sim suite.
unit_tests_in_real_time() {
    local programs
    mapfile -t programs < <(test_programs tests/*/CMakeLists.txt |
        grep -vxFf <(test_programs tests/sim/CMakeLists.txt))
    unit_tests "$1" "${programs[@]}"
}

# ---- the suites

suite_unit() { unit_tests_in_real_time quick; }

# The tests in virtual time are too slow under the sanitizers, so a few seeds run there instead.
suite_sanitizers() {
    unit_tests_in_real_time dev
    check "seeds under ASan" build/dev/raftbus sim --seeds 1..16 --duration 5s -j "$jobs"
    unit_tests tsan bus_test
}

suite_quick() {
    suite_unit
    check "16 seeds" "${RAFTBUS_BIN:-build/raftbus}" sim --seeds 1..16 --duration 10s -j "$jobs"
}

suite_quick_system() {
    run_bats "source rules" --filter-tags '!linters' tests/bats/tidy.bats
    run_system system main_path_test
}

# All seeds together count as one test.
suite_sim() {
    local log=$scratch/sim.log programs
    mapfile -t programs < <(test_programs tests/sim/CMakeLists.txt)
    unit_tests quick "${programs[@]}"
    title "simulator: seeds 1 to 20, 60 virtual seconds each"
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
    run "$log" "$program" sim --seeds 1..20 -j "$jobs" || failed=1
    for seed in 10000023 56000181; do
        run "$log" "$program" sim --seed "$seed" || failed=1
    done
    for seed in "${short_seeds[@]}"; do
        run "$log" "$program" sim --seed "$seed" --duration 10s || failed=1
    done
    count sim $((1 - failed)) "$failed" 0
}

suite_seeds() {
    local program=${RAFTBUS_BIN:-build/raftbus}
    check "simulator: seeds 21 to 200" "$program" sim --seeds 21..200 -j "$jobs"
    check "simulator: seeds 401 to 450, replayed and beside the one-piece node" \
        "$program" sim --seeds 401..450 --refine -j "$jobs"
}

suite_lint() {
    check syntax tests/syntax.py
    check clang-tidy tests/clang_tidy.sh
    title "linters and type checkers"
    run "$scratch/lint.log" tests/lint/run.py || true
    count_closing_line lint "$scratch/lint.log"
    run_bats "bats (linters)" --filter-tags linters tests/bats
}

suite_bats() { run_bats bats --filter-tags '!linters' tests/bats; }

# run_bats SUITE ARGUMENTS...
run_bats() {
    local suite=$1 log=$scratch/$1.log
    shift
    title "$suite"
    run "$log" bats --tap "$@" || true
    note_failures "$log" '^not ok '
    grep -qE '^1\.\.[0-9]+' "$log" || {
        broken "$suite"
        return 0
    }
    local planned all not_ok skips
    planned=$(sed -n 's/^1\.\.\([0-9]*\).*/\1/p' "$log" | head -n 1)
    all=$(grep -cE '^(not )?ok ' "$log" || true)
    not_ok=$(grep -cE '^not ok ' "$log" || true)
    skips=$(grep -cE '^ok .* # skip' "$log" || true)
    not_ok=$((not_ok + planned - all)) # tests that never ran have failed
    count "$suite" $((planned - not_ok - skips)) "$not_ok" "$skips"
}

suite_system() { run_system system -j 2 --group core; }

suite_system_alone() { run_system system --group alone; }

suite_interop() { run_system interop -j 2 --group interop; }

suite_sanitized_nodes() {
    ASAN_OPTIONS=quarantine_size_mb=8 RAFTBUS_BIN=$PWD/build/dev/raftbus \
        run_system "nodes under ASan" --group sanitized
}

# run_system SUITE OPTIONS...: passes the options to tests/system/run.py.
run_system() {
    local suite=$1 log=$scratch/$1.log python
    shift
    title "$suite"
    python=$(python_with_zmq) || {
        echo "no python3 that imports zmq and msgpack: install python3-zmq and python3-msgpack"
        broken "$suite"
        return 0
    }
    run "$log" "$python" -u tests/system/run.py "$@" || true
    note_failures "$log" '^(FAIL|ERROR): '
    count_closing_line "$suite" "$log"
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

# start_lane NICENESS PORTS SUITE...: runs the suites one after the other, in a process group that a
# signal can end.
start_lane() {
    local niceness=$1 ports=$2 suite
    shift 2
    (($#)) || return 0
    set -m
    (
        renice -n "$niceness" "$BASHPID" >/dev/null || true
        for suite in "$@"; do RAFTBUS_TEST_PORTS=$ports timed "$suite" "suite_$suite"; done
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

# run_suites SUITE...: runs the suites in three lanes, of which two start nodes and therefore have
# ports of their own. The output of those two is shown afterwards.
run_suites() {
    local suite computing=() first=() second=()
    for suite in "$@"; do
        case $suite in
        unit | sim | seeds | lint) computing+=("$suite") ;;
        system | interop) first+=("$suite") ;;
        bats) second+=("$suite") ;;
        sanitizers) computing+=("$suite") second+=(sanitized_nodes) ;;
        quick) computing+=("$suite") second+=(quick_system) ;;
        esac
    done
    local ports=${RAFTBUS_TEST_PORTS:-10000-32000}
    local border=$(((2 * ${ports#*-} + ${ports%-*}) / 3))
    start_lane 0 "${ports%-*}-$border" "${first[@]}" >"$scratch/first" 2>&1
    start_lane 0 "$border-${ports#*-}" "${second[@]}" >"$scratch/second" 2>&1
    start_lane 10 "$ports" "${computing[@]}"
    local lane
    for lane in "${running[@]}"; do wait "$lane" || broken "a lane of suites"; done
    running=()
    cat "$scratch/second" "$scratch/first"
    [[ " $* " != *" system "* ]] || timed system_alone suite_system_alone
}

# report: prints the times, the failed tests and their suites, and the sum. False after a failure.
report() {
    awk -v total="$SECONDS" '
        BEGIN { printf "%-16s %8s %8s\n", "suite", "wall (s)", "CPU (s)" }
        { printf "%-16s %8d %8d\n", $4, $1, $2 + $3; cpu += $2 + $3 }
        END { printf "%-16s %8d %8d\n\n", "total", total, cpu }' "$scratch/times"
    head -n 40 "$RAFTBUS_TEST_FAILURES"
    awk '{ passed += $1; failed += $2; skipped += $3 }
         $2 { name = $0; sub(/^[0-9]+ [0-9]+ [0-9]+ /, "", name); print "failed in " name ": " $2 }
         END {
             printf "%d passed, %d failed", passed, failed
             print skipped ? ", " skipped " skipped" : ""
             exit failed > 0
         }' "$scratch/counts"
}

main() {
    local suite suites=() basic=(unit sim bats system) extra=(seeds sanitizers interop lint)
    (($#)) || set -- "${basic[@]}"
    for suite in "$@"; do
        case $suite in
        unit | sim | seeds | bats | system | sanitizers | interop | lint | quick) suites+=("$suite") ;;
        extra) suites+=("${extra[@]}") ;;
        all) suites+=("${basic[@]}" "${extra[@]}") ;;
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
    local lists=(cmake/packages-test.txt)
    [[ ! ${suites[*]} =~ sanitizers|interop|lint ]] || lists+=(cmake/packages-test-extra.txt)
    # What no compiler reads is installed while the program is built.
    install_missing cmake/packages.txt <(grep -h -e -dev$ "${lists[@]}" | grep -v -e rust -e golang)
    install_missing "${lists[@]}" &
    local installing=$!
    scratch=$(mktemp -d)
    export TMPDIR=$scratch RAFTBUS_TEST_CLUSTERS=$scratch/clusters RAFTBUS_TEST_FAILURES=$scratch/failures
    : >"$scratch/counts"
    : >"$RAFTBUS_TEST_FAILURES"
    mkdir "$RAFTBUS_TEST_CLUSTERS"
    if timed build build_programs "${suites[@]}"; then
        wait "$installing"
        run_suites "${suites[@]}"
    else
        wait "$installing"
        broken build
    fi
    echo
    report
}

main "$@"
