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

@test "a POSIX shell runs the check, which accepts this system and refuses an old bash" {
    sh -euc ". '$top/launch/platform.sh'; require_build_platform"
    run -1 sh -c ". '$top/launch/platform.sh'; BASH_VERSION='4.2.46(2)-release'; require_linux"
    says "bash 4.4"
}
