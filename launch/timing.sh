# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# timing: the failover time and the launcher's waits, which follow from the election timeout and
# from the nodes' stored promises not to vote. Sourced by cluster.sh.
#
# Owns: the length of the waits. Must not know: the defaults; they come from --print-config.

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

# milliseconds TIME: converts a time that a node has accepted, such as 250, "1.5 s" or 1m30s.
milliseconds() {
    LC_ALL=C awk '{
        text = tolower($0)
        gsub(/\302\265|\316\274|micro/, "u", text)
        gsub(/milli/, "m", text)
        gsub(/[^0-9.a-z]/, "", text)
        while (match(text, /^[0-9.]+/)) {
            number = substr(text, 1, RLENGTH)
            text = substr(text, RLENGTH + 1)
            total += number * (text ~ /^u/ ? 0.001 : text ~ /^ms/ ? 1 : text ~ /^s/ ? 1e3 : \
                text ~ /^m/ ? 60e3 : text ~ /^h/ ? 3600e3 : text ~ /^d/ ? 86400e3 : \
                text ~ /^w/ ? 604800e3 : 1)
            sub(/^[a-z]+/, "", text)
        }
        printf "%.0f\n", total
    }' <<<"$1"
}

# with_unit MILLISECONDS: prints "300 ms" or "5.25 s".
with_unit() {
    if (($1 < 1000)); then
        echo "$1 ms"
    else
        printf '%d.%03d s\n' $(($1 / 1000)) $(($1 % 1000)) | sed -E 's/\.?0* s$/ s/'
    fi
}

# Prints the effective election timeout as MIN-MAX.
election_timeout() {
    local range
    range=$(configured election-timeout)
    [[ -n $range ]] ||
        range=$(sed -nE 's/^# election-timeout = .*\(default ([^);,]*).*/\1/p' <<<"$effective_config")
    echo "$range"
}

scale_waits() {
    local range
    range=$(election_timeout)
    allow_for_election "$(milliseconds "${range#*-}")"
}

describe_failover() {
    local range timeout lease fast
    range=$(election_timeout) lease=$(configured lease-duration) fast=$(configured fast-failover)
    timeout="$(with_unit "$(milliseconds "${range%-*}")") to $(with_unit "$(milliseconds "${range#*-}")")"
    printf 'Failover time: %s (the election timeout)' "$timeout"
    if [[ -n $lease ]]; then
        lease=$(with_unit "$(milliseconds "$lease")")
        if $on_terminal; then echo ,; else printf ', '; fi
        echo "because a leader's lease lasts $lease."
        ! grep -q '^lease-duration = .* (read as seconds)$' <<<"$effective_config" ||
            optional 2 "The file's LEASE_DURATION has no unit, so it counts seconds."
    elif [[ ${fast,,} =~ ^(off|false|no|0)$ ]]; then
        echo ", because fast-failover is off."
    else
        echo " if the leader hangs; a crashed leader is replaced at once."
    fi
    ((${#members[@]} >= 3)) || echo "A failover needs at least 3 nodes, and this cluster has ${#members[@]}."
}
