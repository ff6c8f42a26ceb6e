# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# help: the commands of cluster.sh and their help. Each text fits 80 columns and 23 rows.
#
# Owns: the list of commands. Must not know: the state of a cluster.

need_command() {
    declare -F "help_$1" >/dev/null || fail_usage "'$1' is not a command"
}

asks_for_help() {
    local word
    for word; do
        [[ $word != -h && $word != --help ]] || return 0
    done
    return 1
}

show_help() {
    if asks_for_help "$1"; then set -- help; fi
    need_command "$1"
    "help_$1"
}

help_help() {
    cat <<'END'
usage: launch/cluster.sh COMMAND      (COMMAND --help explains a command)

  up [N]          build raftbus, start N nodes (default 3), wait for a leader
  down            stop all nodes; their data is kept
  status          show the leader, the nodes and their options
  kill NODE       kill -9 a node, as in a crash
  stop NODE       shut a node down; a leader transfers leadership first
  start NODE      start a node that is down
  restart [NODE]  stop and start a node, or the whole cluster
  pause NODE      freeze a node, as if it hung; resume NODE continues it
  cut NODE...     cut nodes off from the others; heal undoes all faults
  slow-disk NODE  delay each disk sync of a node
  add [NODE]      add a member; remove NODE removes one
  logs NODE [-f]  show the end of a node's log, or follow it
  page [PORT]     serve the web UI, with controls for writes and faults
  wipe            delete the data and logs of a stopped cluster

NODE is an ID such as 2 or n2, or the word leader.
  RAFTBUS_HOME          directory for data and logs (default: .cluster)
  RAFTBUS_PORT          the first port; each node takes ten (default: 7238)
  RAFTBUS_BIN           program to run, instead of building build/raftbus
  RAFTBUS_NODE_OPTIONS  options for the nodes, such as '--log-level debug'
Exit codes: 0 success, 1 failure, 2 usage error. Manual: docs/start/launcher.md
END
}

help_up() {
    cat <<'END'
usage: launch/cluster.sh up [N] [OPTION...]

Installs and builds what is missing, starts the members that are down, and waits
for a leader. A new cluster has N nodes, from 1 to 9 (default 3).

  --config FILE      read node options from FILE, such as LEASE_DURATION = 5
  --defaults         forget the options of an earlier up
  --secure           enable encryption and authentication in a new cluster
  --etcd             also serve etcd's v3 API, for etcdctl and other programs
  --as-etcd          run `raftbus etcd`, which serves only that API
  --machine PROGRAM  run your own program, which has a state machine

The cluster remembers the file, RAFTBUS_NODE_OPTIONS, and variables such as
RAFTBUS_LOG_LEVEL. To change them, or to apply an edit of the file, use restart.
RAFTBUS_HOME and RAFTBUS_PORT select another directory and other ports.

If up finds no leader, it stops the nodes that it has started, and removes a
cluster that it has created.
END
}

help_down() {
    cat <<'END'
usage: launch/cluster.sh down

Stops all nodes, including paused ones. Their data and options are kept for the
next up; wipe deletes them.
END
}

help_status() {
    cat <<'END'
usage: launch/cluster.sh status

Shows the leader, whether each node is running, paused or down, and the
remembered options. Exits with 0 if there is a leader, and otherwise with 1.
END
}

help_kill() {
    cat <<'END'
usage: launch/cluster.sh kill NODE

Ends a node with SIGKILL, as in a crash. start or up starts it again.
NODE is an ID such as 2 or n2, or the word leader.
END
}

help_stop() {
    cat <<'END'
usage: launch/cluster.sh stop NODE

Shuts a node down; a leader transfers leadership first. start or up starts it
again. NODE is an ID such as 2 or n2, or the word leader.
END
}

help_start() {
    cat <<'END'
usage: launch/cluster.sh start NODE

Starts a node that is down, with the cluster's remembered options. Variables
such as RAFTBUS_LOG_LEVEL apply to this start only. NODE is an ID such as 2 or
n2.
END
}

help_restart() {
    cat <<'END'
usage: launch/cluster.sh restart NODE
       launch/cluster.sh restart [OPTION...]

With a node, runs stop and start. NODE is an ID such as 2 or n2, or the word
leader. Without a node, runs down and up, and takes the options of up. That form
also applies an edit of the configuration file.
END
}

help_pause() {
    cat <<'END'
usage: launch/cluster.sh pause NODE

Freezes a node with SIGSTOP, as if it hung, until resume. Its connections stay
open. NODE is an ID such as 2 or n2, or the word leader.
END
}

help_resume() {
    cat <<'END'
usage: launch/cluster.sh resume NODE

Continues a paused node. NODE is an ID such as 2 or n2.
END
}

help_cut() {
    cat <<'END'
usage: launch/cluster.sh cut NODE...
       launch/cluster.sh cut 'NODE,...|NODE,...'

Cuts these nodes off from the other nodes, until heal. The second form divides
the cluster into groups, as in '1|2|3' or '1,2|3,4'; all unnamed nodes form one
more group. Cuts add up, and clients still reach every node. NODE is an ID such
as 2 or n2, or the word leader.

Each node drops the messages from the other side. A restarted node no longer
drops any, but the other side still drops that node's messages.
END
}

help_slow-disk() {
    cat <<'END'
usage: launch/cluster.sh slow-disk NODE [DELAY]

Delays each sync of a node's log by DELAY, at most 10s (default 300ms), until
heal or the node's restart. NODE is an ID such as 2 or n2, or the word leader.
END
}

help_heal() {
    cat <<'END'
usage: launch/cluster.sh heal

Undoes all faults: resumes paused nodes, restores cut links and slow disks, and
starts the members that are down.
END
}

help_add() {
    cat <<'END'
usage: launch/cluster.sh add [NODE]

Starts a new node with the cluster's remembered options, and waits until the
node is a voter. NODE is an ID up to 9, such as 4 or n4 (default: the next ID).
A cluster never reuses an ID.
END
}

help_remove() {
    cat <<'END'
usage: launch/cluster.sh remove NODE

Removes a member from the cluster, and stops it. Its data and log are kept until
wipe. NODE is an ID such as 2 or n2, or the word leader.
END
}

help_logs() {
    cat <<'END'
usage: launch/cluster.sh logs NODE [-f]

Shows the last 100 lines of a node's server log; -f follows the log until
Ctrl-C. NODE is an ID such as 2 or n2, or the word leader.
END
}

help_page() {
    cat <<'END'
usage: launch/cluster.sh page [PORT]

Serves the web UI until Ctrl-C, with controls for writes and fault injection.
It listens on PORT of 127.0.0.1, or on a free port.
END
}

help_wipe() {
    cat <<'END'
usage: launch/cluster.sh wipe

Deletes the data, logs, keys and remembered options of a stopped cluster. Other
files in RAFTBUS_HOME are kept, and so are backups, archives and audit files.
END
}
