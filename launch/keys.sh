# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# keys.sh: the keys of the cluster that cluster.sh runs, whose variables and functions it uses.
#
# The command line looks for a key under the address that it is to ask. So the admin's key is
# linked there while the cluster is up, and no other cluster's key is touched.

is_secure() { [[ -f $home/keys/admin.key ]]; }

make_keys() {
    local said
    will_create "$home/keys" "$home"/keys/{admin,n{1..9}}.key
    is_secure || said=$("$bin" keys init "$home/keys" --nodes "$size" 2>&1) ||
        fail "could not create the key files" "$said"
}

# make_node_key I: registers a key for a node that joins a secure cluster. Needs `leader`.
make_node_key() {
    local said
    is_secure && [[ ! -e $home/keys/n$1.key ]] || return 0
    said=$(ask keys add "n$1" --node-file "$home/keys/n$leader.key" --out "$home/keys/n$1.key" \
        -e "$(endpoints)" 2>&1) || fail "could not create the key file of node $1" "$said"
}

# For the commands that cluster.sh runs itself.
use_keys() {
    export RAFTBUS_KEY=none
    if is_secure; then RAFTBUS_KEY=$home/keys/admin.key; fi
}

key_directory() { echo "${XDG_CONFIG_HOME:-${HOME:-$home}/.config}/raftbus/keys"; }

key_link() { echo "$(key_directory)/127.0.0.1:$(client_port "$1")"; }

# is_own_link LINK: an earlier release may have spelled the link's target differently.
is_own_link() { [[ -L $1 && $(realpath -m -- "$1") == "$(realpath -m "$home/keys/admin.key")" ]]; }

# link_key I
link_key() {
    local link
    link=$(key_link "$1")
    [[ -L $link && ! -e $link ]] && rm -f "$link"
    is_own_link "$link" ||
        { make_directory "${link%/*}" && will_create "$link" && ln -s "$home/keys/admin.key" "$link"; } 2>/dev/null ||
        say "cannot create $link; instead: export RAFTBUS_KEY=$(quoted "$home/keys/admin.key")" >&2
}

# The ports are unknown if the home was deleted, so this function examines every link.
unlink_keys() {
    local link
    for link in "$(key_directory)"/127.0.0.1:*; do
        ! is_own_link "$link" || rm -- "$link"
    done
}

wipe_keys() {
    unlink_keys
    rm -f "$home"/keys/{admin,n[1-9]}.key
    rmdir "$home/keys" 2>/dev/null || true
}
