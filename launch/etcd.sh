# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# etcd.sh: the etcd port of the cluster that cluster.sh runs, whose variables and functions it uses.
#
# The file $home/etcd exists if the cluster serves etcd's API. Each of its lines is NAME SOURCE, and
# the last line for a setting applies. SOURCE is "option" if the user's options contain the setting,
# and otherwise "launcher". A setting has no line until `up` has dealt with it.

# Each entry: a setting, the launcher's value, and that value as cluster_settings prints it.
readonly etcd_defaults=(
    "history 4GiB history-bytes=$((4 << 30)) history-revisions=0 history-time=0"
    "value-bytes-max 1536KiB value-bytes-max=$((1536 << 10))"
    "key-versions on key-versions=1"
)

serves_etcd() { [[ -f $home/etcd ]]; }

etcd_port() { echo $((port + 10 * ($1 - 1) + 4)); }

enable_etcd() {
    local said
    serves_etcd && return 0
    any_keeps_running && fail "the nodes are running without the etcd port" \
        "$(advice down) && $(up_advice "${up_arguments[@]}")"
    will_create "$home/etcd"
    if is_secure; then
        will_create "$home/tls" "$home"/tls/{ca,node,admin}{,-key}.pem
        said=$("$bin" keys certificate node --host 127.0.0.1 localhost --out "$home/tls" 2>&1 &&
            "$bin" keys certificate admin --out "$home/tls" 2>&1) ||
            fail "could not create the certificates" "$said"
    fi
    : >"$home/etcd"
}

# add_etcd_options I: appends to the caller's array `options`.
add_etcd_options() {
    serves_etcd || return 0
    options+=(--etcd "127.0.0.1:$(etcd_port "$1")")
    is_secure || return 0
    options+=(--etcd-cert "$home/tls/node.pem" --etcd-key "$home/tls/node-key.pem"
        --etcd-ca "$home/tls/ca.pem")
}

# etcd_source NAME: prints the setting's SOURCE in $home/etcd, or nothing. Earlier launchers made all
# settings, and wrote only the word "configured".
etcd_source() { sed -n "s/^configured\$/launcher/p; s/^$1 //p" "$home/etcd" | tail -n 1; }

# ask_for_etcd ARGUMENT...: as ask, but ends the script if the command fails.
ask_for_etcd() {
    local said
    said=$(ask "$@" -e "$(endpoints)" -t "${leader_seconds}s" 2>&1) ||
        fail "\"raftbus $*\" failed while preparing the etcd port" "$said" \
            "$(up_advice "${up_arguments[@]}")   # tries again"
}

# cluster_settings LEADER: prints NAME=NUMBER for each value that `raftbus config set` has stored.
# The source of such a value contains a revision. The no-op makes the leader apply its whole log.
cluster_settings() {
    local rows
    ask_for_etcd no-op
    rows=$(ask_format=json ask config -e "$(endpoints)" 2>/dev/null | tr '{' '\n' |
        grep -E "\"nodes\":\"[^\"]*\\bn$1\\b") ||
        fail "node $1 did not report the cluster's settings" "$(up_advice "${up_arguments[@]}")   # tries again"
    sed -nE 's/^"option":"([a-z-]+)","value":([0-9]+),"source":"[^"]*[0-9].*/\1=\2/p' <<<"$rows"
}

# configure_for_etcd LEADER: a cluster setting overrides the nodes' option, so the launcher sets only
# what the user has not set. It acts only when an option appears or disappears, so that later changes
# by `raftbus config` stay in force.
configure_for_etcd() {
    local name value source stored current made='' entry default numbers
    serves_etcd || return 0
    for entry in "${etcd_defaults[@]}"; do
        read -r name default numbers <<<"$entry"
        value=$(configured "$name") source=launcher
        [[ -z $value ]] || source=option
        [[ $(etcd_source "$name") != "$source" ]] || continue
        [[ -v stored ]] || stored=$(cluster_settings "$1") || exit 1
        current=$(sed -n "/^${name}[-=]/p" <<<"$stored" | paste -sd ' ')
        if [[ $source == option ]]; then
            if [[ $current == "$numbers" && $(etcd_source "$name") == launcher ]]; then
                ask_for_etcd config unset "$name"
                current=''
            fi
            if [[ -z $current ]]; then note_etcd_option "$name" "$value"; else note_overridden "$name"; fi
        # The port requires key-versions. In a new cluster, the nodes make the same settings.
        elif [[ $numbers == "$current"* || $name == key-versions ]]; then
            ask_for_etcd config set "$name" "$default"
            made+="${made:+, }$name = $default"
        fi
        echo "$name $source" >>"$home/etcd"
    done
    [[ -z $made ]] || note "for the etcd port, up has set $made (see raftbus config)"
}

# note_etcd_option NAME VALUE
note_etcd_option() {
    local effect=''
    if [[ $1 == history && ${2,,} =~ ^(off|false|no|0)$ ]]; then
        effect=", so its clients cannot read or watch earlier revisions"
    fi
    note "the etcd port uses your option $1 = $2$effect"
}

note_overridden() {
    note "your option $1 has no effect while the cluster has a setting $1. To remove the setting:"
    say "  $(quoted "$bin" config unset "$1" -e "$(endpoints)")" >&2
}

# For `start`, which changes no cluster setting.
note_options_overridden_for_etcd() {
    local name
    serves_etcd || return 0
    for name in "${etcd_defaults[@]%% *}"; do
        [[ -z $(configured "$name") || $(etcd_source "$name") != launcher ]] || note_overridden "$name"
    done
}

greet_etcd() {
    local i etcdctl=(etcdctl) scheme=http urls=()
    serves_etcd || return 0
    if is_secure; then
        scheme=https
        etcdctl+=(--cacert "$home/tls/ca.pem" --cert "$home/tls/admin.pem" --key "$home/tls/admin-key.pem")
    fi
    for i in "${members[@]}"; do
        urls+=("$scheme://127.0.0.1:$(etcd_port "$i")")
    done
    optional 9 ''
    optional 2 "The cluster also serves etcd's API. With etcdctl (Debian: etcd-client), try:"
    ! $on_terminal || urls=("${urls[0]}")
    optional 1 "  $(quoted "${etcdctl[@]}" --endpoints "$(IFS=, && echo "${urls[*]}")" put greeting hello)"
}

wipe_etcd() {
    rm -f "$home/etcd" "$home"/tls/{ca,node,admin}{,-key}.pem
    rmdir "$home/tls" 2>/dev/null || true
}
