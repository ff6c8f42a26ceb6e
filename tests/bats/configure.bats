#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# CMake finds the right packages on a machine that has others, too.

setup() {
    project=$BATS_TEST_TMPDIR/project
    c=$BATS_TEST_TMPDIR/c/lib/cmake/msgpack
    mkdir -p "$project" "$c"
    echo 'add_library(msgpackc INTERFACE)' >"$c/msgpack-config.cmake"
    cat >"$project/CMakeLists.txt" <<EOF
cmake_minimum_required(VERSION 3.20)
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
