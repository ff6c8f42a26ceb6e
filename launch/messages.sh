# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# messages: the errors of cluster.sh, and the command lines that it suggests.
#
# Owns: their form. Must not know: the state of the nodes.

fail() {
    printf 'cluster.sh: %s\n' "$1" >&2
    shift
    (($#)) && printf '  %s\n' "$@" >&2
    exit 1
}

fail_usage() {
    printf 'cluster.sh: %s\n  %s\n' "$1" "$(RAFTBUS_HOME='' advice help)" >&2
    exit 2
}

note() { printf 'cluster.sh: %s\n' "$1" >&2; }

# quoted WORD...: prints the words as a shell must read them.
quoted() {
    local word words=() LC_ALL=C
    for word; do
        if [[ $word =~ ^[[:alnum:]_./:,=+@%-]+$ ]]; then
            words+=("$word")
        else
            words+=("'${word//\'/\'\\\'\'}'")
        fi
    done
    echo "${words[*]}"
}

# advice COMMAND [ARGUMENT...]: prints the command line that runs a command of the launcher on this
# cluster. The line repeats the variables, because the user may have set them for one command only:
# without RAFTBUS_HOME, a suggested wipe would delete another cluster.
advice() {
    local variables='' script=$self
    [[ -z ${RAFTBUS_HOME:-} ]] || variables+="RAFTBUS_HOME=$(quoted "$home") "
    if [[ -n ${RAFTBUS_BIN:-} && $1 =~ ^(up|start|status|page)$ ]]; then
        variables+="RAFTBUS_BIN=$(quoted "$bin") "
    fi
    [[ $script == */* && $script != *=* ]] || script=$top/launch/cluster.sh
    echo "$variables$(quoted "$script" "$@")"
}

# up_advice [ARGUMENT...]: as advice, for an `up` with the present port and the caller's options.
up_advice() {
    ((port == default_port)) && [[ -z ${RAFTBUS_PORT:-} ]] || printf 'RAFTBUS_PORT=%d ' "$port"
    assignments "${given_variables[@]}"
    advice up "$@"
}
