#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# CMake finds the right packages on a machine that has others, too.

setup() {
    project=$BATS_TEST_TMPDIR/project
    c=$BATS_TEST_TMPDIR/c/lib/cmake/msgpack
    mkdir -p "$project" "$c"
    echo 'add_library(msgpackc INTERFACE)' >"$c/msgpack-config.cmake"
    cat >"$project/CMakeLists.txt" <<EOF
cmake_minimum_required(VERSION 4.4)
project(Uses LANGUAGES CXX)
if(ALONE)  # hides the system's packages
    set(CMAKE_FIND_USE_CMAKE_SYSTEM_PATH OFF)
    set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
endif()
include("$BATS_TEST_DIRNAME/../../cmake/msgpack.cmake")
report_missing()
message(STATUS "took \${MSGPACK_TARGET} from \${msgpack_DIR}")
EOF
}

@test "msgpack for C, installed before the one for C++, is skipped" {
    run cmake -G Ninja -S "$project" -B "$project/build" -DCMAKE_PREFIX_PATH="$BATS_TEST_TMPDIR/c"
    [ "$status" -eq 0 ]
    [[ $output == *"took msgpack"*"-cxx from "* ]]
    [[ $output != *"$BATS_TEST_TMPDIR/c"* ]]
}

@test "msgpack for C alone is an error that names the missing package" {
    run cmake -G Ninja -S "$project" -B "$project/build" -DCMAKE_PREFIX_PATH="$BATS_TEST_TMPDIR/c" -DALONE=ON
    [ "$status" -ne 0 ]
    [[ $output == *"install libmsgpack-cxx-dev"* ]]
}

@test "one error names all missing libraries, and no others" {
    run cmake -G Ninja -S "$BATS_TEST_DIRNAME/../.." -B "$BATS_TEST_TMPDIR/build" \
        -DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON -DCMAKE_DISABLE_FIND_PACKAGE_spdlog=ON
    [ "$status" -ne 0 ]
    [ "$(grep -o 'install [a-z0-9-]*-dev' <<<"$output" | xargs)" = "install libspdlog-dev install librocksdb-dev" ]
}

@test "without the simulator the project can be configured, and has no tests" {
    run cmake -G Ninja -S "$BATS_TEST_DIRNAME/../.." -B "$BATS_TEST_TMPDIR/build" -DRAFTBUS_SIM=OFF
    [ "$status" -eq 0 ]
    [[ $output == *"RAFTBUS_SIM is off: the tests"* ]]
}

@test "CMake refuses an older compiler with both versions, also for the client library alone" {
    local folder
    # CMake reads the version from these macros.
    printf '#!/bin/sh\nexec c++ -U__GNUC__ -D__GNUC__=12 -U__GNUC_MINOR__ -D__GNUC_MINOR__=2 "$@"\n' >"$project/old"
    chmod +x "$project/old"
    for folder in . clients/cpp; do
        CXX=$project/old run cmake -G Ninja -S "$BATS_TEST_DIRNAME/../../$folder" -B "$BATS_TEST_TMPDIR/build/$folder"
        [ "$status" -ne 0 ]
        [[ $(xargs <<<"$output") == *"needs GCC 16 or later, but $project/old is version 12.2"* ]]
    done
}

@test "the installed headers compile under the standards that users' commands name" {
    cd "$BATS_TEST_DIRNAME/../.."
    local options=(-fsyntax-only -pedantic-errors -Wall -Wextra -Werror -Iclients/cpp/include -Ilibrary/include)
    cc -std=c99 "${options[@]}" -x c - <<<'#include <raftbus.h>'
    printf '#include <raftbus/%s.hpp>\n' machine node | c++ -std=c++17 "${options[@]}" -x c++ -
    printf '#include "%s"\n' clients/cpp/include/raftbus/*.hpp | c++ -std=c++20 "${options[@]}" -x c++ -
}
