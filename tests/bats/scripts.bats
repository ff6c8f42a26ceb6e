#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# The scripts themselves.

load helpers

# bats test_tags=linters
@test "shellcheck finds nothing" {
    cd "$top"
    shellcheck -x launch/*.sh tests/run.sh tests/{packages,system/dumps}/*.sh .ci/run tests/bats/helpers.bash
}

# Each script stops at a program that is replaced by a stub, which prints the working directory.
@test "the scripts find the checkout through a link, and ignore CDPATH" {
    local scratch checkout line script
    scratch=$(realpath "$BATS_TEST_TMPDIR")
    checkout=$scratch/checkout
    mkdir -p "$checkout"/{.ci,tests} "$scratch"/{bin,decoy/.ci,decoy/tests}
    cp "$top/.ci/run" "$checkout/.ci/"
    cp "$top/tests/soak.sh" "$checkout/tests/"
    printf '#!/bin/sh\npwd -P\n' | tee "$checkout"/tests/{run,planted}.sh >"$scratch/bin/stub"
    chmod +x "$checkout"/tests/*.sh "$scratch/bin/stub"
    export CDPATH=$scratch/decoy RAFTBUS_BIN=$scratch/bin/stub
    cd "$checkout"
    for line in ".ci/run" "tests/soak.sh refine" "tests/soak.sh planted"; do
        read -r script line <<<"$line"
        ln -sf "$checkout/$script" "$scratch/bin/link"
        run -0 "$script" "$line"
        [ "$(sort -u <<<"$output")" = "$checkout" ]
        run -0 "$scratch/bin/link" "$line"
        [ "$(sort -u <<<"$output")" = "$checkout" ]
    done
    cd "$top"
    ln -sf "$top/tests/run.sh" "$scratch/bin/link"
    run -0 tests/run.sh --help
    run -0 "$scratch/bin/link" --help
}

@test "no script derives a directory from its own path without resolving the path" {
    cd "$top"
    run -1 git -c safe.directory='*' grep -nE 'dirname "\$(\{BASH_SOURCE|0|self)' -- \
        '*.sh' '*.bash' .ci ':!launch/cluster.sh'
}
