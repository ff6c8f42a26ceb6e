#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/packages.sh chooses among the packages that a system has. All package tools are stubs.

bats_require_minimum_version 1.5.0

setup() {
    bin=$BATS_TEST_TMPDIR/bin
    mkdir "$bin"
    ln -s "$(command -v cat)" "$(command -v env)" "$(command -v grep)" "$(command -v mktemp)" \
        "$(command -v rm)" "$bin"
}

# stub PROGRAM [SCRIPT]
stub() {
    printf '#!/bin/sh\n%s\n' "${2:-}" >"$bin/$1"
    chmod +x "$bin/$1"
}

# A Debian that has installed the package "present", and offers "new" and "extra" after an update.
debian() {
    stub sudo 'exec "$@"'
    stub dpkg-query "case \$4 in present) echo installed ;; esac"
    stub apt-get "echo \"\$*\" >>'$bin/calls'"
    stub apt-cache "[ -f '$bin/calls' ] && case \$2 in new | extra) echo 'Candidate: 1' ;; esac"
}

# install LINE...
install() {
    printf '%s\n' "$@" >"$bin/list"
    PATH=$bin "$BASH" -ec "source '$BATS_TEST_DIRNAME/../../launch/packages.sh'; install_missing '$bin/list'"
}

@test "the first alternative that exists is installed, and an optional package only if it exists" {
    debian
    run -0 install 'old | new' 'old | present' 'gone (optional)' 'extra (optional)' plain
    [[ $(tail -n 1 "$bin/calls") == *"--no-install-recommends new extra plain" ]]
}

@test "an optional package that does not exist causes no call of apt-get" {
    debian
    run -0 install present 'gone (optional)'
    [ ! -e "$bin/calls" ]
}

@test "without apt, only the missing build tools are named" {
    stub pkg-config
    run -1 install pkg-config ninja-build libssl-dev
    [ "${lines[0]}" = "These build tools are missing: ninja" ]
    stub ninja
    run -0 install pkg-config ninja-build libssl-dev
}
