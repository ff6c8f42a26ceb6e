# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2034
# launcher: helpers for tests of launch/cluster.sh that each need a cluster of their own.

# For setup: changes to an empty directory, $scratch. RAFTBUS_HOME does not exist yet.
new_scratch() {
    new_home
    scratch=$(realpath "$RAFTBUS_HOME")
    RAFTBUS_HOME=$scratch/home
    # shellcheck disable=SC2154 # helpers.bash sets it
    launcher=$top/launch/cluster.sh
    cd "$scratch" || return
}

# For teardown: stops the test's processes without relying on the launcher.
drop_scratch() {
    local pid
    for pid in $(processes); do
        kill -9 "$pid" 2>/dev/null || true
    done
    eventually no_process_runs
    cd / && rm -rf "$scratch"
}

# Prints the processes that have a path below $scratch as an argument.
processes() {
    local -x LC_ALL=C
    # Teardown also runs after a failed setup. The pattern "/" would match nearly every process.
    [[ -n ${scratch:-} ]] || return 0
    grep -lszFf <(echo "$scratch/") /proc/[0-9]*/cmdline | cut -d/ -f3
}

no_process_runs() { [[ -z $(processes) ]]; }

# has_argument I WORD: true if the command line of node I contains the word.
has_argument() { grep -qzxF -e "$2" "/proc/$(pid_of "$1")/cmdline"; }

# occupy PORT: another program listens on the port until the test ends.
occupy() {
    python3 -c 'import signal, socket, sys
server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
open(sys.argv[2], "w").close()
signal.pause()' "$1" "$scratch/occupied-$1" 3>&- &
    disown
    eventually test -e "$scratch/occupied-$1"
}

# follow PATTERN: runs the line of advice that matches, from the output of the last `run`. The new
# shell lacks the launcher's variables, as if the user had set them for one command only.
follow() {
    local advice
    # shellcheck disable=SC2154 # `run` assigns it
    advice=$(grep -m1 -e "^  .*$1" <<<"$output")
    [[ $advice == *RAFTBUS_HOME=* ]] # otherwise the command would use the checkout's cluster
    run -0 env -u RAFTBUS_HOME -u RAFTBUS_PORT -u RAFTBUS_BIN bash -c "$advice"
}

# before_node_starts COMMANDS: makes the launcher run shell commands before each node. They find
# the node's ID in $id.
before_node_starts() {
    cat >"$scratch/wrapper" <<WRAPPER
#!/bin/sh
case "\$*" in
*--print-*) ;;
node*) id=\$3; $1 ;;
esac
exec '$RAFTBUS_BIN' "\$@"
WRAPPER
    chmod +x "$scratch/wrapper"
    RAFTBUS_BIN=$scratch/wrapper
}
