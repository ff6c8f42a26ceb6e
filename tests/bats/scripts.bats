#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# The scripts themselves.

load helpers

@test "shellcheck finds nothing" {
    cd "$top"
    shellcheck -x launch/*.sh tests/run.sh tests/{packages,system/dumps}/*.sh .ci/run tests/bats/helpers.bash
}

@test "tests/run.sh refuses an unknown suite, and explains itself" {
    run -2 "$top/tests/run.sh" nonsense
    says "no suite" "usage"
    run -0 "$top/tests/run.sh" --help
    says unit bats system
}
