# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash
# processes: starts, queries and ends the processes of compare.sh. Sourced by it.
#
# Owns: the pids of servers and of the running client, the ports, the environment.
# Must not know: what the servers are.

declare -A pids=() # of servers, by name
client=            # the pid of the running client, if any
measured=()        # figures of the last load: operations a second, then p50 p90 p99 max in us
errors=            # its errors, in a word

# isolate: removes the user's own settings from the environment.
isolate() {
    local name
    for name in "${!RAFTBUS_@}" "${!ETCD_@}"; do
        unset "$name"
    done
    export HOME=$work TMPDIR=$work LC_ALL=C PYTHONDONTWRITEBYTECODE=1
    unset XDG_CONFIG_HOME XDG_STATE_HOME
    ulimit -n "$(ulimit -Hn)" # a thousand connections and more
    choose_port
}

# choose_port: the first of fifty free ports, far from the defaults of all contestants.
choose_port() {
    local i
    while :; do
        port=$((12000 + RANDOM % 1900 * 10))
        for ((i = 0; i < 50; i++)); do
            (: <"/dev/tcp/127.0.0.1/$((port + i))") 2>/dev/null && continue 2
        done
        return 0
    done
}

# launch NAME COMMAND...: starts a server in the background; its output goes to $work/NAME.log.
launch() {
    local name=$1
    shift
    (cd "$work" && exec "$@") </dev/null >>"$work/$name.log" 2>&1 9>&- &
    pids[$name]=$!
    disown "$!"
}

alive() { kill -0 "$1" 2>/dev/null; }

# gone PID SECONDS: waits for its end; false if it still runs after that time.
gone() {
    local tries=$(($2 * 50))
    while alive "$1"; do
        ((tries-- > 0)) || return 1
        sleep 0.02
    done
}

# halt NAME...: stops servers in an orderly way if possible.
halt() {
    local name
    for name in "$@"; do
        [[ -z ${pids[$name]:-} ]] || kill "${pids[$name]}" 2>/dev/null || true
    done
    for name in "$@"; do
        [[ -n ${pids[$name]:-} ]] || continue
        gone "${pids[$name]}" 10 || kill -9 "${pids[$name]}" 2>/dev/null || true
        gone "${pids[$name]}" 5 || true
        unset "pids[$name]"
    done
}

# crash NAME: kill -9, and waits until it is gone.
crash() {
    kill -9 "${pids[$1]}"
    gone "${pids[$1]}" 10 || fail "$1 cannot be killed: its disk or kernel hangs"
    unset "pids[$1]"
}

# await COMMAND...: runs a client and keeps its output. A signal ends both at once.
await() {
    local status=0
    (cd "$work" && exec "$@") </dev/null >"$work/answer" 2>"$work/answer.err" 9>&- &
    client=$!
    wait "$client" || status=$?
    client=
    return "$status"
}

answered() { tail -n 5 "$work/answer" "$work/answer.err" 2>/dev/null; }

# await_load COMMAND...: like await, with the scheduling of `raftbus bench`: it does not interrupt
# the servers that it measures.
await_load() { await chrt --batch 0 "$@"; }

# need COMMAND...: like await, and ends the script if it fails.
need() {
    await "$@" || fail "this did not work: $*" "$(answered)"
}

# At the script's end: kills everything that runs. The data is not needed, so no server gets time to
# stop.
end_all() {
    local pid
    [[ -z $client$probe ]] || kill ${client:+"$client"} ${probe:+"$probe"} 2>/dev/null
    ((${#pids[@]} == 0)) || kill -9 "${pids[@]}" 2>/dev/null
    for pid in "${pids[@]}"; do
        gone "$pid" 5
    done
    [[ ! -d $work/raftbus ]] || raftbus_cluster down
}

# await_port PORT NAME: waits until server NAME listens. Ends the script if it dies instead.
await_port() {
    local tries=1500
    until (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null; do
        if ! alive "${pids[$2]}" || ((tries-- == 0)); then
            fail "$2 does not listen on port $1" "$(tail -n 5 "$work/$2.log")"
        fi
        sleep 0.02
    done
}

# spread CONCURRENCY [MOST]: sets `clients`, the number of connections, at most MOST, and `each`,
# the requests in flight on each of them.
spread() {
    local most=${2:-$connections}
    clients=$(($1 < most ? $1 : most))
    each=$(($1 / clients))
}

# spread_as HOW CONCURRENCY: the same for a load whose name ends with HOW.
spread_as() {
    if [[ $1 == spread ]]; then spread "$2" "$many_spread"; else spread "$2"; fi
}

# read_json: reads the figures that `raftbus bench -o json` prints; the loads here print the same
# form.
read_json() {
    local json name
    json=$(<"$work/answer")
    measured=()
    for name in per_second p50 p90 p99 max; do
        [[ $json =~ \"$name\":([0-9.e+-]+) ]] || return 1
        measured+=("${BASH_REMATCH[1]}")
    done
    [[ $json =~ \"errors\":\{([^}]*)\} ]] && errors=${BASH_REMATCH[1]}
}

# now_us: microseconds since 1970, without starting a process.
now_us() { echo "${EPOCHREALTIME/./}"; }
