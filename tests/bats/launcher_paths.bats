#!/usr/bin/env bats
# SPDX-License-Identifier: MPL-2.0
# launch/cluster.sh with options that name a file or directory which only one node can use.
# shellcheck disable=SC2154,SC2016 # the helpers set `scratch`; other shells expand the quoted text

load helpers
load launcher

setup() { new_scratch; }
teardown() { drop_scratch; }

# archived DIRECTORY KEY: true if an archive file in the directory contains the key.
archived() { grep -q "$2" "$1"/archive-*.tsv; }

@test "each node has an archive and an audit directory of its own, in up and in start" {
    printf 'archive = "my #1/arch/"\naudit = audit\n' >c.ini
    run -0 cluster up --config c.ini
    says "$scratch/my #1/arch/n1, " "$scratch/audit/n3"
    mkdir elsewhere
    cd elsewhere
    cluster kill 2
    run -0 cluster start 2
    says "$scratch/audit/n2"
    raftbus set later 1 -t 30s
    eventually archived "../my #1/arch/n2" later
    [ "$(ls ../audit)" = $'n1\nn2\nn3' ]
    [ -z "$(ls)" ]
    run -0 cluster status
    says "$scratch/audit/n3"
}

@test "the directories may also come from RAFTBUS_NODE_OPTIONS and from variables" {
    RAFTBUS_NODE_OPTIONS='--archive one --priority 7 --audit=two' cluster up 2
    has_argument 2 --priority
    cluster down
    RAFTBUS_ARCHIVE=three RAFTBUS_AUDIT=$scratch/four cluster up --defaults
    ls {one,two,three,four}/n{1,2}/owner
}

@test "a node keeps using the named directory if its files are already there" {
    echo 'archive = arch' >c.ini
    cluster up 1 --config c.ini
    raftbus set earlier 1
    cluster down
    if [[ -d arch/n1 ]]; then mv arch/n1/* arch/ && rmdir arch/n1; fi # as earlier launchers left it
    cluster up
    raftbus set later 1
    eventually archived arch later
    archived arch earlier
    [ ! -e arch/n1 ]
    cluster down
    cluster wipe
    cluster up 1 --config c.ini
    cluster kill 1
    cluster start 1
    raftbus set newest 1 -t 30s
    eventually archived arch/n1 newest
    archived arch earlier
}

@test "each node has a log file and a socket of its own, and logs shows that file" {
    printf 'log-file = server.log\nplain-client = ipc://plain.sock\n' >c.ini
    run -0 cluster up 2 --config c.ini
    says "$scratch/server.n2.log" "$scratch/plain.n2.sock"
    [ -S plain.n1.sock ]
    [ -S plain.n2.sock ]
    run ! grep node=2 server.n1.log
    run -0 cluster logs 2
    says node=2
}

@test "a failed up removes the directories and files that it has created, and no others" {
    mkdir audit
    echo mine >audit/notes
    printf '%s\n' 'archive = new/arch' 'audit = audit' 'backup-dir = deep/backups' 'log-file = log' \
        'plain-client = ipc://socket' 'found-with-quorum = true' >c.ini
    # Node 3 fails once the others have written a backup.
    before_node_starts '[ "$id" != 3 ] || {
        for _ in $(seq 200); do ls deep/backups/*.rbb && touch backed-up && break; sleep 0.1; done
        exit 70; }'
    run -1 cluster up --config c.ini
    [ "$(find . -mindepth 1 | LC_ALL=C sort | xargs)" = "./audit ./audit/notes ./backed-up ./c.ini ./wrapper" ]
}

@test "a failed up keeps the archive and the backups of an existing cluster" {
    printf 'archive = arch\nbackup-dir = backups\n' >c.ini
    cluster up 1 --config c.ini
    raftbus set kept 1
    eventually compgen -G 'backups/*.rbb'
    cluster down
    before_node_starts 'exit 70'
    run -1 cluster up
    archived arch/n1 kept
    compgen -G 'backups/*.rbb'
}

@test "wipe keeps the archive, and a cluster of another size starts with the same file" {
    printf 'archive = arch\naudit = audit\n' >c.ini
    cluster up 1 --config c.ini
    raftbus set earlier 1
    run -1 cluster up 2 --config c.ini
    follow wipe
    says "$scratch/arch/n1.old-" "The cluster is ready"
    archived arch/n1.old-* earlier
}

@test "another cluster's directories are refused, and the advice works once that cluster is down" {
    printf 'archive = arch\naudit = audit\n' >c.ini
    RAFTBUS_HOME=other RAFTBUS_PORT=$((RAFTBUS_PORT + 30)) cluster up 2 --config c.ini
    run -1 cluster up 2 --config c.ini
    says "$scratch/audit/n1 is in use by a running node"
    [[ $output != *"mv "* ]]
    RAFTBUS_HOME=other RAFTBUS_PORT='' cluster down
    run -1 cluster up 2 --config c.ini
    [ ! -e "$RAFTBUS_HOME" ]
    follow "mv "
    says "The cluster is ready"
    ls {arch,audit}/n{1,2}.old-*/owner
}

@test "directories that cannot work are refused before a node starts" {
    before_node_starts "touch '$scratch/started'"
    RAFTBUS_ARCHIVE=same RAFTBUS_AUDIT=./same/ run -1 cluster up
    says "audit and archive"
    RAFTBUS_ARCHIVE=$RAFTBUS_HOME run -1 cluster up
    says "data and archive"
    RAFTBUS_ARCHIVE=wrapper/arch run -1 cluster up
    says "cannot create $scratch/wrapper/arch"
    [ "$(ls -A)" = wrapper ]
}

@test "the cause of a node's exit is shown even if the node writes to a log file" {
    before_node_starts 'echo last words >>server.log; exit 70'
    RAFTBUS_LOG_FILE=server.log run -1 cluster up 1
    says "last words"
}

@test "the rollback recognizes an existing directory behind a missing one" {
    mkdir -p old/n1
    echo mine | tee old/notes >old/n1/notes
    before_node_starts 'mkdir -p new; exit 70'
    RAFTBUS_ARCHIVE=new/../old RAFTBUS_BACKUP_DIR=new/../old run -1 cluster up 1
    ls old/notes old/n1/notes
}
