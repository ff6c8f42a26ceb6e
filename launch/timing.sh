# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# timing: the failover time and the launcher's waits, which follow from the election timeout and
# from the nodes' stored promises not to vote. Sourced by cluster.sh.
#
# Owns: the length of the waits. Must not know: the defaults, and the notation of times.

election_ms=0     # the longest election timeout that a node may use
promise_ms=0      # the longest time for which a node does not vote after its start
leader_seconds=30 # to wait for a leader, and for a node to answer
stop_seconds=15   # to wait for an orderly stop

# allow_for_election MILLISECONDS: lengthens the waits. An election can take several rounds, and a
# stopping leader first transfers leadership. The waits never shrink within one command, because a
# running node may still have its previous options.
allow_for_election() {
    [[ $1 =~ ^[1-9][0-9]*$ ]] || return 0
    leader_seconds=$((leader_seconds > 30 + 4 * $1 / 1000 ? leader_seconds : 30 + 4 * $1 / 1000))
    stop_seconds=$((stop_seconds > 15 + 2 * $1 / 1000 ? stop_seconds : 15 + 2 * $1 / 1000))
    election_ms=$1
}

# Lengthens the wait for a leader by the longest stored promise. A node that has run with a leader
# lease keeps that promise after a restart, whatever its new options are. Must follow
# allow_for_election.
allow_for_promises() {
    local file ms
    for file in "$home"/n[1-9]/promise-*us; do
        [[ $file =~ /promise-([1-9][0-9]{0,15})us$ ]] || continue
        ms=$(((BASH_REMATCH[1] + 999) / 1000))
        promise_ms=$((ms > promise_ms ? ms : promise_ms))
    done
    leader_seconds=$((leader_seconds + (promise_ms + 999) / 1000))
}

# explain_wait ALL_STARTED: explains a noticeable wait for a leader. ALL_STARTED is 1 if this command
# has started every node, and otherwise 0.
explain_wait() {
    local why="the nodes ran with a leader lease"
    if ((promise_ms >= 1000)) && ! node_table 2>/dev/null | leader_in_table >/dev/null; then
        note "waiting for a leader: $why, so they do not vote for $(with_unit "$promise_ms") after a restart"
    fi
    if (($1 && election_ms > 3000)); then
        note "waiting for the first election, which can take $(with_unit "$election_ms")"
    fi
}

# with_unit MILLISECONDS: prints "300 ms" or "5.25 s".
with_unit() {
    if (($1 < 1000)); then
        echo "$1 ms"
    else
        printf '%d.%03d s\n' $(($1 / 1000)) $(($1 % 1000)) | sed -E 's/\.?0* s$/ s/'
    fi
}

describe_failover() {
    local range lease
    range=$(in_effect election-timeout) lease=$(in_effect lease-duration)
    printf 'Failover time: %s to %s (the election timeout)' "$(with_unit "${range%-*}")" "$(with_unit "${range#*-}")"
    if [[ -n $lease ]]; then
        if $on_terminal; then echo ,; else printf ', '; fi
        echo "because a leader's lease lasts $(with_unit "$lease")."
        ! grep -q '^lease-duration = .* (read as seconds)$' <<<"$effective_config" ||
            optional 2 "The file's LEASE_DURATION has no unit, so it counts seconds."
    elif [[ $(in_effect fast-failover) == off ]]; then
        echo ", because fast-failover is off."
    else
        echo " if the leader hangs; a crashed leader is replaced at once."
    fi
    ((${#members[@]} >= 3)) || echo "A failover needs at least 3 nodes, and this cluster has ${#members[@]}."
}
