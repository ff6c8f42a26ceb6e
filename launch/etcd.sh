# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# etcd.sh: the etcd port of the cluster that cluster.sh runs, whose variables and functions it uses.
#
# The file $home/etcd exists if the cluster serves etcd's API. It is empty until the cluster has the
# settings that the port needs.

serves_etcd() { [[ -f $home/etcd ]]; }

etcd_port() { echo $((port + 10 * ($1 - 1) + 4)); }

enable_etcd() {
    local said
    serves_etcd && return 0
    any_runs && fail "the nodes are running without the etcd port" \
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

# The settings are made once, so that later changes by the user stay in force.
configure_for_etcd() {
    local setting said
    serves_etcd && [[ ! -s $home/etcd ]] || return 0
    for setting in history=4GiB value-bytes-max=1536KiB key-versions=on; do
        said=$(ask config set "${setting%=*}" "${setting#*=}" -e "$(endpoints)" -t "${leader_seconds}s" 2>&1) ||
            fail "could not set $setting for the etcd port" "$said" \
                "$(up_advice "${up_arguments[@]}")   # tries again"
    done
    echo configured >"$home/etcd"
}

greet_etcd() {
    local i etcdctl=(etcdctl) scheme=http urls=()
    serves_etcd || return 0
    if is_secure; then
        scheme=https
        etcdctl+=(--cacert "$home/tls/ca.pem" --cert "$home/tls/admin.pem" --key "$home/tls/admin-key.pem")
    fi
    for ((i = 1; i <= size; i++)); do
        urls+=("$scheme://127.0.0.1:$(etcd_port "$i")")
    done
    printf "\nThe cluster also serves etcd's API. With etcdctl (Debian: etcd-client), try:\n  "
    printf '%q ' "${etcdctl[@]}"
    (IFS=, && echo "--endpoints ${urls[*]} put greeting hello")
}

wipe_etcd() {
    rm -f "$home/etcd" "$home"/tls/{ca,node,admin}{,-key}.pem
    rmdir "$home/tls" 2>/dev/null || true
}
