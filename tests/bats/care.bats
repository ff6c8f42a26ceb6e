#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# Backups, checks and repairs as typed: their output and exit codes.

load helpers

setup_file() {
    new_home
    patient_cluster_up
    raftbus set colour red
    raftbus set stock 3
}
teardown_file() { drop_home; }

@test "a backup is written, verified, and refused where a file exists" {
    local file=$BATS_TEST_TMPDIR/monday.rbb
    run -0 raftbus backup "$file"
    [[ $output == "$file: cluster "*" up to revision "*", made "* ]]
    run -0 raftbus backup --verify "$file"
    says "sound:" "2 keys"
    run -2 --separate-stderr raftbus backup "$file"
    says "already exists" "--force"
    run -0 raftbus backup --force "$file"
}

@test "a backup through a pipe is a backup" {
    local file=$BATS_TEST_TMPDIR/piped.rbb
    raftbus backup - >"$file" 2>/dev/null
    run -0 raftbus backup --verify "$file"
}

@test "restore needs an empty cluster" {
    local file=$BATS_TEST_TMPDIR/full.rbb
    raftbus backup "$file"
    run -2 --separate-stderr raftbus restore "$file"
    says "the cluster already holds 2 keys" "--force"
    raftbus set colour blue
    run -0 raftbus restore --force "$file"
    says "restored 2 keys"
    run -0 raftbus get colour
    [ "$output" = red ]
}

@test "export and import, in JSON lines" {
    run -0 --separate-stderr raftbus export
    python3 -c 'import json; line = json.loads(input()); assert line.pop("revision") > 0
assert line == {"key": "colour", "value": "red", "first": True}' <<<"${lines[0]}"
    [ "${#lines[@]}" = 2 ]
    says "exported 2 keys as of revision"
    run -0 --separate-stderr raftbus export --prefix st
    [ "${#lines[@]}" = 1 ]
    run -0 raftbus import <<<'{"key": "shape", "value": {"base64": "AP8="}}'
    [ "$output" = "wrote 1 keys" ]
    raftbus get shape | cmp - <(printf '\0\xff')
    run -2 --separate-stderr raftbus import <<<'{"key": "shape"}'
    says "stdin, line 1: the field 'value' is missing" "nothing was written"
    raftbus delete shape
}

@test "a scan continues beyond the limit of one reply" {
    awk 'BEGIN { for (i = 0; i <= 10000; i++) printf "{\"key\": \"many/%05d\", \"value\": \"\"}\n", i }' |
        raftbus import
    [ "$(raftbus scan many/ --keys-only --limit 20000 | wc -l)" = 10001 ]
    [ "$(raftbus scan --keys-only --limit 20000 | wc -l)" = 10003 ]
}

@test "check refuses a running node, and reports what a stopped one has" {
    local data=$RAFTBUS_HOME/n1
    run -2 --separate-stderr raftbus check "$data"
    says "is using the data directory" "stop the node first"
    run -2 --separate-stderr raftbus repair "$data"
    says "stop the node first"
    run -2 --separate-stderr raftbus check "$BATS_TEST_TMPDIR"
    says "is not the data directory of a node"
    run -2 --separate-stderr raftbus check "$BATS_TEST_TMPDIR/none"
    says "there is no directory"
    cluster stop 1
    run -0 raftbus check "$data"
    says "node 1 of cluster" "entries 1 to" "sound"
    run -2 --separate-stderr raftbus repair "$data"
    says "nothing is damaged"
    run -0 raftbus recover "$data"
    says "planned changes" "only voter" "n2, n3" "Nothing was changed"
}
