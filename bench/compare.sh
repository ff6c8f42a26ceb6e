#!/usr/bin/env bash
# SPDX-License-Identifier: MPL-2.0
# compare.sh: runs the same loads against raftbus, other stores and lower bounds, in turns.
#
# Owns: the order of the loads, the raw results, the directory with all contestants' data.
# Must not know: how a contestant is started or loaded: bench/contestants/ has a file for each.
set -euo pipefail

usage() {
    cat <<'END'
usage: bench/compare.sh [OPTION...]

Installs and builds what is missing, then measures in rounds. In each round every contestant is
started, warmed up, measured and stopped, one after the other; the median of the rounds counts.
Everything runs on loopback. Data is stored next to the sources and removed at the end. Keep the
machine idle otherwise.

  --only LIST       only these contestants, separated by commas
                    (raftbus,floor,three-logs,etcd,redis,redis-replicated)
  --secure          raftbus with keys beside raftbus without, instead of those
  --large SIZES     data sets of these numbers of keys instead, for example 100000,1000000,10000000:
                    warm and cold, uniform and Zipfian, scans, counts, transactions, watches and
                    a range delete (raftbus,rocksdb,etcd)
  --etcd-api        etcd's Go client on raftbus' etcd port beside etcd, instead of those
  --control-plane   the encrypted traffic of Kubernetes on `raftbus etcd` beside the etcd in PATH,
                    instead of those; each load lasts at least 5 seconds. If RAFTBUS_KUBE_BIN is
                    the folder of kube-apiserver, also the time until that server is ready
  --workloads       lists, counts, calls, watches, leases, locks, logins and restarts on `raftbus etcd`
                    beside the etcd in PATH, instead of those; a round has about 130 loads
  --scenarios REGEX with --workloads, only the matching scenarios, for example 'lists 50000'
  --rounds N        default 3
  --seconds N       how long each load is measured, after a second of warm-up (default 3)
  --connections N   connections over which requests in flight are spread, at most (default 4)
  --trials N        kills of a leader, and restarts of a node; the median counts (default 5)
  --overwrites N    how often each of 16,384 values of 64 KiB is overwritten (default 20)
  --no-figures      only loads: no failover, memory, disk, restart, idle cluster, connections,
                    overwriting (which sends 110 GB to the disk, and needs 7 GB of it)
  --no-loads        only those figures
  --quick           one round and trial, a second a load, a tenth of the keys: only a smoke test
  --out DIR         where the results go (default compare-results)
  help              this

Prints a line for each load on stderr, and a table on stdout at the end. DIR gets table.md,
results.tsv (every figure of every round), settings.txt (versions, settings, machine),
throughput.svg and latency.svg. Exit code 0: done; 1: it failed, the last lines say why; 2: wrong
usage.

  RAFTBUS_BIN           measures this program instead of building build/bench/raftbus
  RAFTBUS_NODE_OPTIONS  options of the raftbus nodes (with --large: --memory 512MiB)
END
}

self=${BASH_SOURCE[0]}
top=$(cd "$(dirname "$(realpath "$self")")/.." && pwd)
here=$top/bench
build=$top/build/bench
all_contestants=(raftbus floor three-logs etcd redis redis-replicated)
readonly concurrencies=(1 16 64 256 1024)
contestants=("${all_contestants[@]}")
rounds=3
seconds=3
warm_up=1
connections=4
many_spread=16      # connections of '-spread' loads
trials=5
keys=100000          # of the loads
many_keys=1000000    # of the figures about memory, disk and restart
large_keys=16384     # of 64 KiB each, which are overwritten
overwrites=20        # times, on average
value_bytes=64       # The size of the values that fill a store.
with_loads=true
secure=false
etcd_api=false
control_plane=false
workloads=false
scenarios=           # With --workloads, this regular expression selects the scenarios.
object_divisor=1     # With --control-plane, it divides the number of objects.
kube_bin=${RAFTBUS_KUBE_BIN:-} # isolate() removes the variable from the environment.
sizes=()             # With --large, the number of keys in each data set.
node_options=${RAFTBUS_NODE_OPTIONS:-} # isolate() removes the variable from the environment.
export RAFTBUS_KEY=none
with_figures=true
idle_seconds=20
out=compare-results
work=                # the directory of this run
locked=false         # true: no other run is active
begun=false          # true: there are results
port=0               # the first of fifty that are free
round=1

fail() {
    printf 'compare.sh: %s\n' "$1" >&2
    shift
    (($#)) && printf '  %s\n' "$@" >&2
    exit 1
}

fail_usage() {
    printf 'compare.sh: %s\n  %s help\n' "$1" "$self" >&2
    exit 2
}

say() { printf '%s\n' "$*" >&2; }

# shellcheck source=bench/compare/processes.sh
source "$here/compare/processes.sh"
# shellcheck source=bench/compare/install.sh
source "$here/compare/install.sh"
# shellcheck source=bench/compare/figures.sh
source "$here/compare/figures.sh"
# shellcheck source=bench/compare/large.sh
source "$here/compare/large.sh"
# shellcheck source=bench/compare/etcd_api.sh
source "$here/compare/etcd_api.sh"
# shellcheck source=bench/contestants/rocksdb.sh
source "$here/contestants/rocksdb.sh"
# shellcheck source=bench/contestants/raftbus.sh
source "$here/contestants/raftbus.sh"
# shellcheck source=bench/contestants/raftbus-keys.sh
source "$here/contestants/raftbus-keys.sh"
# shellcheck source=bench/contestants/raftbus-etcd.sh
source "$here/contestants/raftbus-etcd.sh"
# shellcheck source=bench/contestants/floor.sh
source "$here/contestants/floor.sh"
# shellcheck source=bench/contestants/three-logs.sh
source "$here/contestants/three-logs.sh"
# shellcheck source=bench/contestants/etcd.sh
source "$here/contestants/etcd.sh"
# shellcheck source=bench/contestants/redis.sh
source "$here/contestants/redis.sh"
# shellcheck source=bench/contestants/redis-replicated.sh
source "$here/contestants/redis-replicated.sh"

# ---- the command line

need_number() {
    [[ $2 =~ ^[1-9][0-9]{0,4}$ ]] || fail_usage "$1 takes a number from 1 to 99999, not '$2'"
}

choose() {
    local name known
    contestants=()
    while read -r name; do
        for known in "${all_contestants[@]}"; do
            [[ $known == "$name" ]] && contestants+=("$name") && continue 2
        done
        fail_usage "there is no contestant '$name'; these exist: ${all_contestants[*]}"
    done < <(tr ',' '\n' <<<"$1")
}

quick() {
    rounds=1 seconds=1 trials=1 many_keys=100000 idle_seconds=3 large_keys=1600 overwrites=4
    object_divisor=10
}

read_options() {
    local option only=
    while (($#)); do
        option=$1
        shift
        case $option in
        help | -h | --help)
            usage
            exit 0
            ;;
        --quick) quick ;;
        --secure) secure=true contestants=(raftbus raftbus-keys) ;;
        --etcd-api) etcd_api=true contestants=(raftbus-etcd etcd) ;;
        --control-plane) control_plane=true contestants=(etcd) ;;
        --workloads) workloads=true contestants=(etcd) ;;
        --no-figures) with_figures=false ;;
        --no-loads) with_loads=false ;;
        --only | --large | --scenarios | --rounds | --seconds | --connections | --trials | --overwrites | --out)
            [[ -n ${1:-} ]] || fail_usage "$option takes a value"
            case $option in
            --only) only=$1 ;;
            --large) choose_sizes "$1" ;;
            --scenarios) scenarios=$1 ;;
            --out) out=$1 ;;
            *)
                need_number "$option" "$1"
                printf -v "${option#--}" %d "$1"
                ;;
            esac
            shift
            ;;
        *) fail_usage "unknown option '$option'" ;;
        esac
    done
    [[ -z $only ]] || choose "$only"
    $with_loads || $with_figures || fail_usage "--no-loads and --no-figures leave nothing"
    [[ $out == /* ]] || out=$PWD/$out
}

# ---- results

# call CONTESTANT FUNCTION ARGUMENTS...
call() {
    local contestant=${1//-/_} function=$2
    shift 2
    "${contestant}_$function" "$@"
}

knows() { declare -F "${1//-/_}_$2" >/dev/null; }

# record CONTESTANT WORK CONCURRENCY VALUE_BYTES METRIC VALUE
record() {
    begun=true
    (IFS=$'\t' && printf '%s\n' "$round"$'\t'"$*" >>"$out/results.tsv")
}

begin_results() {
    mkdir -p "$out" || fail "cannot make $out" "--out DIR puts the results elsewhere"
    printf 'round\tcontestant\twork\tconcurrency\tvalue_bytes\tmetric\tvalue\n' >"$out/results.tsv"
}

# The file system under the data, and the size and model of its device where the kernel knows them.
describe_disk() {
    local device
    device=$(findmnt -nv -o SOURCE -T "$work" | tail -n 1)
    {
        echo "$(findmnt -n -o FSTYPE -T "$work" | tail -n 1) on $device,"
        lsblk -nrs -o SIZE,MODEL "$device" 2>/dev/null | tail -n 1 | sed 's/\\x20/ /g' | grep . ||
            echo "unknown device"
    } | xargs
}

write_settings() {
    local contestant
    {
        echo "date      $(date -u '+%Y-%m-%d %H:%M UTC')"
        echo "kernel    $(uname -sr), $(sed -n 's/^PRETTY_NAME="\(.*\)"/\1/p' /etc/os-release)"
        echo "cpus      $(nproc), $(lscpu | sed -n 's/^Model name: *//p' | head -n 1)$(
            lscpu | sed -n 's/^Hypervisor vendor: */, virtualized by /p')"
        echo "memory    $(awk '/^MemTotal/ {printf "%.0f GiB", $2 / 1048576}' /proc/meminfo)"
        echo "disk      $(describe_disk)"
        echo "load      at the start $(cut -d ' ' -f 1-3 /proc/loadavg)"
        echo "loads     $rounds rounds, $seconds s after $warm_up s, up to $connections connections"
        if ((${#sizes[@]})); then
            echo "keys      ${sizes[*]} keys of 16 bytes, with random values of $value_bytes bytes"
        else
            echo "keys      $keys keys of 16 bytes, with values of 64 bytes unless a row says otherwise"
        fi
        for contestant in "${contestants[@]}"; do
            printf '\n%s\n' "$contestant"
            call "$contestant" version | sed 's/^/  version   /'
            call "$contestant" settings | sed 's/^/  /'
        done
    } >"$out/settings.txt"
}

# ---- loads

declare -A best=() # of this round and contestant: the highest throughput of each work

half_of_best() { echo $((${best[$1]:-2} / 2)); }

# measure CONTESTANT WORK CONCURRENCY VALUE_BYTES: one load, into the results and on stderr.
measure() {
    local value metrics=(ops p50 p90 p99 max) i
    measured=()
    call "$1" load "$2" "$3" "$4" || fail "$1: the load '$2' at $3 failed" "$(answered)"
    ((${#measured[@]} == ${#metrics[@]})) ||
        fail "$1: the load '$2' at $3 printed no figures" "$(answered)"
    for i in "${!metrics[@]}"; do
        value=${measured[i]}
        [[ $value == - ]] || record "$1" "$2" "$3" "$4" "${metrics[i]}" "$value"
    done
    printf '%s  %-16s %-13s %4d in flight %6d B  %9.0f/s  p50 %7.0f us  p99 %8.0f us%s\n' \
        "round $round" "$1" "$2" "$3" "$4" "${measured[0]}" "${measured[1]}" "${measured[3]}" \
        "${errors:+  with errors: $errors}" >&2
    [[ -z $errors ]] || record "$1" "$2" "$3" "$4" errors 1
    value=${measured[0]%.*}
    ((value <= ${best[$2]:-0})) || best[$2]=$value
}

measure_all() {
    local contestant works load
    for ((round = 1; round <= rounds; round++)); do
        for contestant in "${contestants[@]}"; do
            best=()
            call "$contestant" start
            ! knows "$contestant" fill || call "$contestant" fill "$keys"
            mapfile -t works < <(call "$contestant" works)
            for load in "${works[@]}"; do
                # shellcheck disable=SC2086 # three words
                measure "$contestant" $load
            done
            call "$contestant" stop
        done
    done
}

measure_control_plane() {
    install_for etcdctl etcd-client openssl
    build_go_program etcd/control_plane_load.go
    isolate
    env RAFTBUS_BIN="$bin" ${kube_bin:+RAFTBUS_KUBE_BIN="$kube_bin"} "$python" "$here/etcd/control_plane.py" \
        "$build/bench/control_plane_load" --rounds "$rounds" --seconds $((seconds < 5 ? 5 : seconds)) \
        --divisor "$object_divisor" 9>&- | tee "$out/table.md"
}

measure_workloads() {
    build_go_program etcd/workloads
    isolate
    "$python" "$here/etcd/workloads.py" "$build/bench/workloads" "$bin" --rounds "$rounds" --seconds "$seconds" \
        --scenarios "$scenarios" --port "$port" --directory "$work" 9>&- | tee "$out/table.md"
}

# usual_works WORK...: each of them with one value size at all concurrencies.
usual_works() {
    local work_ concurrency
    for work_ in "$@"; do
        for concurrency in "${concurrencies[@]}"; do
            echo "$work_ $concurrency 64"
        done
    done
}

# ---- start and end

clean_up() {
    local status=$?
    trap - EXIT
    set +e
    end_all
    forbid_no_more
    [[ -z $work ]] || rm -rf "$work"
    ! $locked || rmdir "$top/.compare" 2>/dev/null
    ((status == 0)) || ! $begun ||
        say "for the results so far: python3 $here/compare/compare_table.py $out"
    exit "$status"
}

# One run at a time: two would measure each other. The lock ends with this script.
lock() {
    local left
    mkdir -p "$top/.compare"
    exec 9<"$top/.compare"
    flock -n 9 || fail "another compare.sh is running in $top" "wait for it, or stop it"
    locked=true
    left=$(find "$top/.compare" -mindepth 1 -maxdepth 1)
    [[ -z $left ]] || fail "a killed run has left $left" \
        "pgrep -af '$left'   # shows what still runs there: stop that" "rm -rf '$left'"
    work=$(mktemp -d "$top/.compare/XXXXXX")
}

main() {
    read_options "$@"
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    lock
    begin_results
    install_and_build
    if $control_plane; then
        measure_control_plane
        return
    elif $workloads; then
        measure_workloads
        return
    fi
    isolate
    write_settings
    if ((${#sizes[@]})); then
        measure_large
        "$python" "$here/compare/large_table.py" "$out"
    elif $etcd_api; then
        measure_etcd_api
        "$python" "$here/compare/etcd_api_table.py" "$out"
    else
        $with_loads && measure_all
        $with_figures && figures_all
        "$python" "$here/compare/compare_table.py" "$out" --gnuplot "$work/plot.gp"
        gnuplot "$work/plot.gp" || fail "gnuplot failed (see above)"
    fi
    say "the results are in $out"
}

main "$@"
