# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# up: the command `up` of cluster.sh, whose variables and functions it uses.
#
# Owns: the order of its steps, and the greeting. Must not know: a node's command line.

up_arguments=() # as typed, for advice that repeats the command

build() {
    [[ -z ${RAFTBUS_BIN:-} ]] || return 0
    # shellcheck source=launch/packages.sh
    source "$top/launch/packages.sh"
    install_missing "$top/cmake/packages.txt" || exit 1
    # shellcheck source=launch/jobs.sh
    source "$top/launch/jobs.sh"
    [[ -x $bin ]] || echo "building build/raftbus; this takes a few minutes the first time" >&2
    will_create "$home/build.log"
    (
        exec 9>&- # A compiler cache's server would keep the lock.
        cd "$top" || exit 1
        cmake -S . -B build -G Ninja >"$home/build.log" 2>&1 || {
            tail -n 30 "$home/build.log" >&2
            exit 1
        }
        cmake --build build --target raftbus -j "$(build_jobs)" >&2
    ) || fail "the build failed (above)" \
        "rm -rf $(quoted "$top/build")   # if the sources are not the cause"
}

# The rollback deletes data only if no node had any before. In an existing cluster, even a node's
# first start may have cast a vote or acknowledged a write.
announce_new_cluster() {
    local i
    for ((i = 1; i <= size; i++)); do
        [[ ! -e $home/n$i || -z $(find "$home/n$i/" -mindepth 1 -print -quit 2>&1) ]] || return 0
    done
    for ((i = 1; i <= size; i++)); do
        will_fill "$home/n$i"
        will_create "$home/n$i".{log,ran}
    done
}

refuse_other_cluster() {
    fail "$1" "$(advice down) && $(advice wipe) && $(up_advice "${up_arguments[@]}")   # deletes the data"
}

cmd_up() {
    local word words=() secure=false etcd=false i lead
    up_arguments=("$@")
    for word; do
        case $word in
        --secure) secure=true ;;
        --etcd) etcd=true ;;
        *) words+=("$word") ;;
        esac
    done
    no_more up 1 "${words[@]}"
    refuse_nodes_without_cluster
    local wanted=${words[0]:-$((size ? size : 3))}
    [[ $wanted =~ ^[1-9]$ ]] ||
        fail_usage "up takes a number of nodes from 1 to $nodes_max, not '$wanted'"
    if ((size)); then
        ((${#words[@]})) || up_arguments=("$size" "$@")
        ! $secure || is_secure || refuse_other_cluster "this cluster was created without --secure"
        ((wanted == size)) || refuse_other_cluster "this cluster was created with $size nodes"
    fi
    build
    need_program
    size=$wanted
    announce_new_cluster
    if $secure; then make_keys && use_keys; fi
    if $etcd; then enable_etcd; fi
    for ((i = 1; i <= size; i++)); do
        runs "$i" || refuse_taken_ports "$i"
    done
    save_cluster
    for ((i = 1; i <= size; i++)); do
        runs "$i" || spawn "$i"
    done
    for ((i = 1; i <= size; i++)); do
        is_paused "$i" || wait_answering "$i"
    done
    if ! lead=$(wait_leader); then
        for ((i = 1; i <= size; i++)); do
            runs "$i" || fail_with_log "$i" "node $i exited immediately after starting"
        done
        is_paused_any && fail_without_leader "no leader within $leader_seconds s"
        fail_with_log 1 "no leader within $leader_seconds s"
    fi
    configure_for_etcd
    keep_changes
    greet "$lead"
}

is_paused_any() {
    local i
    for ((i = 1; i <= size; i++)); do
        is_paused "$i" && return 0
    done
    return 1
}

greet() {
    local i shown=${bin#"$PWD"/}
    [[ $shown == */* ]] || shown=./$shown
    shown=$(quoted "$shown")
    for ((i = 1; i <= size; i++)); do
        printf 'n%d  clients 127.0.0.1:%d  peers 127.0.0.1:%d  trace 127.0.0.1:%d%s\n' "$i" \
            "$(client_port "$i")" "$(peer_port "$i")" "$(trace_port "$i")" \
            "$( ((i == $1)) && echo '  leads')"
    done
    printf '\nWeb UI, /metrics and /readyz: http://127.0.0.1:%d/\n' "$(http_port 1)"
    is_secure && printf '\nAll ports are encrypted. The command line uses %s.\n' "$RAFTBUS_KEY"
    is_secure && printf 'That web UI shows no data. To open one that does:\n  %s\n' "$(advice page)"
    printf '\nThe cluster is ready. Try:\n'
    [[ $(endpoints) == 127.0.0.1:7238,127.0.0.1:7248,127.0.0.1:7258 ]] ||
        printf '  export RAFTBUS_ENDPOINTS=%s\n' "$(endpoints)"
    printf '  %s\n' "$shown set greeting hello" "$shown get greeting" "$shown status" \
        "$shown shell" \
        "$(advice kill "$1")     # the leader; then try set and get again, and $(advice start "$1")" \
        "$(advice down)"
    greet_etcd
}
