# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# messages: the errors of cluster.sh, and the command lines that it suggests.
#
# Owns: their form. Must not know: the state of the nodes.

# fail WHY [NEXT...]: each NEXT is a sentence or a command line.
fail() {
    note "$1"
    shift
    (($# == 0)) || say "${@/#/  }" >&2
    exit 1
}

fail_usage() {
    say "cluster.sh: $1" "  $(RAFTBUS_HOME='' advice help)" >&2
    exit 2
}

note() { say "cluster.sh: $1" >&2; }

# node_names I...: prints "n1, n3".
node_names() {
    local names="${*/#/n}"
    echo "${names// /, }"
}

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
    if [[ -n ${RAFTBUS_BIN:-} && ($1 =~ ^(up|start|restart|status|page|add|remove|heal)$ || ${2:-} == leader) ]]; then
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
