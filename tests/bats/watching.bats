#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# trace and shell: watching the cluster, and commands line by line.

load helpers

setup_file() {
    new_home
    patient_cluster_up
}
teardown_file() { drop_home; }

# Writes keys while the command runs.
while_writing() {
    (while :; do raftbus set busy yes || true; done) >/dev/null 2>&1 3>&- &
    local writer=$! status=0
    "$@" || status=$?
    kill "$writer"
    wait "$writer" 2>/dev/null || true
    return "$status"
}

@test "trace -n ends after N events, one a line, of several nodes and actors" {
    run -0 --separate-stderr while_writing timeout 60 "$RAFTBUS_BIN" trace -n 60
    [ "${#lines[@]}" = 60 ]
    says n1 n2 n3 replicator storage AppendEntries
    [[ $output != *HeartbeatReply* ]]
}

@test "trace --for ends after that time, even if nothing happens" {
    run -0 timeout 60 "$RAFTBUS_BIN" trace --for 300ms --type DigestVerdict
}

@test "trace filters" {
    run -0 --separate-stderr while_writing timeout 60 "$RAFTBUS_BIN" trace -n 10 --type 'AppendEntries*' --node 2
    [ "$(grep -c AppendEntries <<<"$output")" = 10 ]
    run -0 --separate-stderr while_writing timeout 60 "$RAFTBUS_BIN" trace -n 10 --actor storage
    [ "$(grep -c storage <<<"$output")" = 10 ]
    run -0 --separate-stderr timeout 60 "$RAFTBUS_BIN" trace -n 3 --heartbeats --type 'Heartbeat*'
    [ "$(grep -c Heartbeat <<<"$output")" = 3 ]
}

@test "trace -o json: a document a line" {
    run -0 --separate-stderr while_writing timeout 60 "$RAFTBUS_BIN" trace -n 20 -o json
    [ "$(python3 -c 'import json, sys; print(len([json.loads(l) for l in sys.stdin]))' <<<"$output")" = 20 ]
}

@test "trace ended with Ctrl-C: exit 130" {
    run -130 timeout --preserve-status -s INT 1 "$RAFTBUS_BIN" trace
}

@test "set --trace shows the path of the write through actors and nodes" {
    local victim
    for victim in 1 2 3; do # at the leader and at followers
        run -0 raftbus set colour red --trace -e "127.0.0.1:$((RAFTBUS_PORT + 10 * (victim - 1)))"
        says "OK revision" gateway replicator storage state_machine AppendEntries
        [[ $output =~ n1.*n2|n2.*n1|n1.*n3|n3.*n1|n2.*n3|n3.*n2 ]] || return 1
    done
}

@test "get --trace and no-op --trace" {
    run -0 raftbus get colour --trace
    says gateway
    run -0 raftbus no-op --trace
    says storage
}

@test "shell reads commands from a pipe" {
    run -0 --separate-stderr raftbus shell <<'END'
set greeting "hello there"
get greeting -o text
# a remark

GET greeting -o json
END
    says "OK revision" "hello there" '"found"'
}

@test "shell: the exit code is that of the first line that failed" {
    run -1 raftbus shell <<<$'get no-such-key\nset a 1'
    says "OK revision"
    run -2 raftbus shell <<<$'nonsense\nget no-such-key'
    says "nonsense"
    run -2 raftbus shell <<<'set "open quote'
}

@test "shell: exit leaves" {
    run -0 --separate-stderr raftbus shell <<<$'exit\nnonsense'
    [ -z "$output" ]
}

@test "shell: the menu's five choices" {
    run -0 --separate-stderr raftbus shell <<'END'
menu
1
2
chosen by-menu
3
4
5
get chosen
END
    [[ $output == *by-menu ]] # 5 returns to the prompt
    says "1  start an election" "2  propose a value" "3  heartbeat" "4  print the log" "5  exit" \
        "leader n" "OK revision" "confirmed by a majority" "Machine ID | Index | Term | Value | Leader Id" by-menu
}

@test "menu: SET stores the whole value, and GET and NO-OP work" {
    run -0 --separate-stderr raftbus menu <<'END'
2
city New  York
2 "two words" "quoted value"
6
two words
7
5
END
    says "6  read a value (GET)" "7  commit an empty entry (NO-OP)" "quoted value"
    [ "$(grep -c '^OK revision' <<<"$output")" = 3 ]
    [ "$(raftbus get city)" = "New  York" ]
}

@test "menu: piped lines lose their CR" {
    printf '2\r\ncrlf\r\na value\r\n5\r\n' | raftbus menu
    [ "$(raftbus get crlf)" = "a value" ]
}

@test "menu: a piped line that fails gives an error and an exit code" {
    local input
    for input in '2\nlost "five\n' '2\nlost "a" b\n' '2\nlost\n' '2 lost v\r6 k\r' '2\n' '8\n' '3 more\n' '5 more\n'; do
        run -2 --separate-stderr raftbus menu < <(printf '%b' "$input")
        [[ $stderr == "raftbus: line "[12]:* ]]
    done
    run -1 raftbus get lost
    run -1 raftbus menu <<<'6 lost'
    run -0 --separate-stderr raftbus shell <<<'exit now'
    [[ $stderr == *"exit takes no arguments"* ]]
}

@test "shell: the menu shows the end of a long log" {
    local i
    for i in {1..30}; do echo no-op; done | raftbus shell >/dev/null
    run -0 --separate-stderr raftbus shell <<<$'menu\n4\n5'
    [ "$(grep -c ' | no-op' <<<"$output")" = 20 ]
}

needs_a_terminal() {
    script -qec true /dev/null </dev/null >/dev/null 2>&1 || skip "this machine has no pseudo-terminals"
}

@test "shell on a terminal: Tab after non-ASCII text replaces only the word" {
    needs_a_terminal
    raftbus set schlüssel/grün ja
    run python3 "$BATS_TEST_DIRNAME/terminal.py" "$RAFTBUS_BIN" shell -- $'get schlüssel/gr\t' $'\n' $'exit\n'
    grep -q '^ja' <<<"$output" # the right key was read: the rest of the line is intact
}

@test "tables fit the terminal, and are complete in a pipe" {
    needs_a_terminal
    raftbus set wide/key "$(printf 'x%.0s' {1..200})"
    run env COLUMNS=60 python3 "$BATS_TEST_DIRNAME/terminal.py" "$RAFTBUS_BIN" scan wide/ -o table --
    [[ $output == *xx…* ]]
    COLUMNS=60 run -0 raftbus scan wide/ -o table
    [[ $output == *"$(printf 'x%.0s' {1..200})"* ]]
}

@test "status has one line for each node on a narrow terminal" {
    needs_a_terminal
    local columns
    for columns in 60 70 80; do
        run env COLUMNS=$columns python3 "$BATS_TEST_DIRNAME/terminal.py" "$RAFTBUS_BIN" status --
        output=$(tr -d '\r' <<<"$output")
        [[ $output == "node  role "*applied*digest* && $output != *…* ]]
        [ "$(grep -cE '^[123] +(leader|follower) ' <<<"$output")" = 3 ]
        [ "$(wc -L <<<"$output")" -le "$columns" ]
    done
}

@test "shell on a terminal: the prompt shows node, role and term" {
    needs_a_terminal
    run script -qec "$RAFTBUS_BIN" /dev/null <<<$'get no-such-key\nexit'
    [[ $output =~ n[123]\ (leader|follower)\ t[0-9]+\> ]]
}
