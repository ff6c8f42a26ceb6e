#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh does not depend on how it is called, or on the caller's shell.
# shellcheck disable=SC2154 # the helpers set `top`, `scratch` and `launcher`

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

@test "the launcher works through links, with CDPATH, and as an argument of sh" {
    mkdir -p bin decoy/launch
    ln -s "$launcher" bin/first
    ln -s first bin/second
    run -0 bin/second down
    run -0 sh bin/second down
    cd "$top"
    CDPATH=$scratch/decoy run -0 launch/cluster.sh down
}

@test "exported shell options, functions and client settings have no effect" {
    echo 'set -o noglob; IFS=:' >startup
    local hostile=(env SHELLOPTS=noclobber:noglob:monitor:keyword:posix BASHOPTS=failglob:nocasematch
        POSIXLY_CORRECT=1 "BASH_ENV=$scratch/startup" 'BASH_FUNC_kill%%=() { :; }' FUNCNEST=1
        RAFTBUS_OUTPUT=json RAFTBUS_COLOR=always RAFTBUS_WAIT_READY=nonsense "$launcher")
    run -0 "${hostile[@]}" up 1
    run -0 "${hostile[@]}" kill 1
    run -0 "${hostile[@]}" up
    run -0 "${hostile[@]}" status
    says "node 1 leads"
    run -0 "${hostile[@]}" down
    no_process_runs
}

@test "up works with closed standard streams and ignored signals" {
    (trap '' HUP INT TERM && cluster up 1 <&- >&- 2>&-)
    run -0 cluster stop 1
    no_process_runs
}

@test "a node keeps none of the caller's open files, nor its working directory" {
    mkdir caller
    cd caller
    cluster up 1 >output 2>errors 7>seven 42>forty-two
    run -0 find "/proc/$(pid_of 1)"/{fd,cwd} -lname "$scratch/caller*"
    [ -z "$output" ]
}
