#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# shellcheck disable=SC2154 # helpers.bash sets `top`.
# launch/build.sh, on a small project.

load helpers

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    mkdir launch
    cp "$top"/launch/{build,jobs}.sh launch/
    cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(small CXX)
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_executable(raftbus ${sources})
END
    echo 'int main() {}' >small.cpp
    echo 'set -euo pipefail; source launch/build.sh; build_program log' >build.bash
}

need_terminal() {
    script -qec true /dev/null </dev/null >/dev/null 2>&1 || skip "this machine has no pseudo-terminals"
}

on_terminal() { TERM=xterm script --quiet --return --command 'bash build.bash' /dev/null; }

@test "a terminal learns that the first build is long, and gets one line of progress" {
    need_terminal
    run -0 on_terminal
    [[ ${lines[0]} == "building build/raftbus; the first build takes several minutes"* ]]
    [[ ${lines[-1]} == *Building*Linking* ]]
    grep -qx CMAKE_BUILD_TYPE:STRING=Quick build/CMakeCache.txt
}

@test "a pipe gets the lines of the build, and a build that has nothing to do prints nothing" {
    run -0 bash build.bash
    says "the first build" "Building CXX object"
    [[ $output != *$'\e'* ]]
    run -0 bash build.bash
    [ -z "$output" ]
    touch added.cpp
    run -0 bash build.bash
    says "updating build/raftbus" added.cpp
}

@test "the compiler's errors stay visible on a terminal, and the build fails" {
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

@test "the build holds the lock on its directory that the simulator's build takes" {
    cat >>CMakeLists.txt <<'END'
add_custom_command(TARGET raftbus POST_BUILD COMMAND flock --nonblock . true || touch ../was_locked)
END
    run -0 bash build.bash
    [ -e was_locked ]
}
