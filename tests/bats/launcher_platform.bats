#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh refuses an unsuitable system before it installs or creates anything.
# shellcheck disable=SC2154 # helpers.bash sets `top`.

load helpers

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    mkdir bin
    export PATH=$PWD/bin:$PATH RAFTBUS_HOME=$PWD/home RAFTBUS_BIN=
    imitate dpkg-query 'exit 1'
    imitate sudo 'exec "$@"'
    imitate apt-get "touch '$PWD/installed'; exit 1"
}

# imitate PROGRAM SCRIPT
imitate() {
    printf '#!/bin/sh\n%s\n' "$2" >"bin/$1"
    chmod +x "bin/$1"
}

expect_refusal() {
    run -1 cluster up
    says "$@" launch/compose.yaml
    [[ ! -e installed && ! -e home ]]
}

@test "another operating system is told that raftbus needs Linux" {
    imitate uname 'echo Darwin'
    imitate realpath 'exit 1'
    imitate readlink 'exit 1'
    expect_refusal "needs Linux" Darwin
}

@test "a system without GNU's realpath is told so" {
    imitate realpath 'exit 1'
    expect_refusal coreutils
}

@test "a distribution that is too old is told what the build needs" {
    imitate getconf 'echo glibc 2.31'
    expect_refusal "too old" "Debian 12"
}

@test "an older compiler is refused with both versions" {
    imitate c++ 'echo 12.2.0'
    expect_refusal "needs GCC 16 or later, but c++ is version 12.2.0"
    imitate clang++ "case \$1 in --version) echo Debian clang version ;; *) echo 19.1.7 ;; esac"
    CXX=clang++ expect_refusal "needs clang 22 or later, but clang++ is version 19.1.7"
}

@test "a missing compiler is named" {
    CXX=no-such-compiler expect_refusal "needs GCC 16 or later, but no-such-compiler was not found"
}

@test "a missing tool is refused with the commands of the installation page" {
    local commands
    imitate uname "case \$1 in -m) echo x86_64 ;; *) echo Linux ;; esac"
    mapfile -t commands < <(sed -n '/^apt-get update/,/^launch.toolchain.sh/p' "$top/docs/start/install.md")
    ((${#commands[@]} == 3))
    CXX=no-such-compiler expect_refusal "${commands[@]}"
}

@test "toolchain.sh installs only the tools that are missing, and refuses an unknown option" {
    imitate micromamba "touch '$PWD/installed'; exit 1"
    run -0 "$top/launch/toolchain.sh"
    run -2 "$top/launch/toolchain.sh" --nodejs
    says "usage:" "--node"
    [[ ! -e installed ]]
}

@test "an older CMake is refused with both versions, and a later one is accepted" {
    imitate cmake 'echo cmake version 4.3.2'
    expect_refusal "needs CMake 4.4 or later, but cmake is version 4.3.2"
    imitate cmake 'echo cmake version 4.10.0'
    sh -euc ". '$top/launch/platform.sh'; require_build_platform"
}

@test "the tests that use Node.js refuse an older one before they install anything" {
    imitate node 'echo v18.19.0'
    run -1 "$top/tests/run.sh" extra
    says "needs Node.js 26 or later, but node is version 18.19.0" "launch/toolchain.sh --node"
    [[ ! -e installed ]]
}

@test "a POSIX shell runs the check, which accepts this system and refuses an old bash" {
    sh -euc ". '$top/launch/platform.sh'; require_build_platform"
    run -1 sh -c ". '$top/launch/platform.sh'; BASH_VERSION='4.2.46(2)-release'; require_linux"
    says "bash 4.4"
}
