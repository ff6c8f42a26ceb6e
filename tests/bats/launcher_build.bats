#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# shellcheck disable=SC2154 # helpers.bash sets `top`.
# launch/build.sh, on a small project that has a cheap and an expensive unit.

load helpers

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    mkdir launch
    cp "$top"/launch/{build,jobs}.sh launch/
    printf '%s\t%s\n' sample_ms 1 large.cpp.o 750 small.cpp.o 250 >launch/unit_costs.tsv
    cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 3.24)
project(small CXX)
add_library(large OBJECT large.cpp)
add_custom_target(first DEPENDS $<TARGET_OBJECTS:large>)
add_executable(raftbus small.cpp $<TARGET_OBJECTS:large>)
add_dependencies(raftbus first)
END
    echo 'int large() { return 0; }' >large.cpp
    echo 'int main() {}' >small.cpp
    echo 'set -euo pipefail; source launch/build.sh; build_program log' >build.bash
}

need_terminal() {
    script -qec true /dev/null </dev/null >/dev/null 2>&1 || skip "this machine has no pseudo-terminals"
}

on_terminal() { TERM=xterm script --quiet --return --command 'bash build.bash' /dev/null; }

@test "a terminal gets an estimate, and one bar that follows the cost of the units" {
    need_terminal
    run -0 on_terminal
    [[ ${lines[0]} == "building build/raftbus; on this machine that takes about "*" minutes"* ]]
    [ "${#lines[@]}" = 2 ]
    says "[....................]  0%" "[###############.....] 75%" "99%"
    [[ $output != *Building* ]]
    grep -qx CMAKE_BUILD_TYPE:STRING=Quick build/CMakeCache.txt
}

@test "a pipe gets the lines of the build, and the estimate counts only what must be compiled" {
    run -0 bash build.bash
    says "on this machine" "Building CXX object"
    [[ $output != *$'\e'* ]]
    run -0 bash build.bash
    [[ $output != *"on this machine"* ]]
    printf '%s\t%s\n' sample_ms 1000000 large.cpp.o 100000000 small.cpp.o 1 >launch/unit_costs.tsv
    touch small.cpp
    run -0 bash build.bash
    says "a minute or less"
}

@test "the compiler's errors stay visible beside the bar, and the build fails" {
    need_terminal
    echo 'int main() { return misspelt; }' >small.cpp
    run -1 on_terminal
    says "small.cpp:1" "misspelt"
}

@test "an existing build directory keeps its build type" {
    cmake -S . -B build -G Ninja -DCMAKE_BUILD_TYPE=Release
    run -0 bash build.bash
    grep -qx CMAKE_BUILD_TYPE:STRING=Release build/CMakeCache.txt
}

@test "the table has the cost of each unit of the real program, and of no other" {
    local build=$top/build
    [[ ${RAFTBUS_BIN:-$build/raftbus} -ef $build/raftbus && -f $build/build.ninja ]] || skip "the program is not in build/"
    diff <(ninja -C "$build" -t commands raftbus | grep -oP '[^/ ]+_unit\w*\.cpp\.o(?= -c)' | sort -u) \
        <(grep -oP '^\w+_unit\w*\.cpp\.o' "$top/launch/unit_costs.tsv" | sort)
}

@test "the build holds the lock on its directory that the simulator's build takes" {
    cat >>CMakeLists.txt <<'END'
add_custom_command(TARGET raftbus POST_BUILD COMMAND flock --nonblock . true || touch ../was_locked)
END
    run -0 bash build.bash
    [ -e was_locked ]
}
