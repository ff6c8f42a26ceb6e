# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# ports: the addresses of the nodes, and who listens on them. Sourced by cluster.sh, which sets
# `port` and `size`.
#
# Owns: the port numbers. Must not know: what a node answers.

# By node ID: the ports of a member that was added with other ports than the launcher's.
client_ports=() peer_ports=()

# client_port I, peer_port I, http_port I, trace_port I
client_port() { echo "${client_ports[$1]:-$((port + 10 * ($1 - 1)))}"; }
peer_port() { echo "${peer_ports[$1]:-$((port + 10 * ($1 - 1) + 1))}"; }
http_port() { echo $((port + 10 * ($1 - 1) + 2)); }
trace_port() { echo $((port + 10 * ($1 - 1) + 3)); }

# Prints the nodes that formed the cluster. The list never changes.
peers() {
    local i list=()
    for ((i = 1; i <= size; i++)); do
        list+=("$i=tcp://127.0.0.1:$(peer_port "$i")")
    done
    (IFS=, && echo "${list[*]}")
}

# endpoints [I...]: the client addresses of these nodes, or of all members.
endpoints() {
    local i ids=("$@") list=()
    (($#)) || ids=("${members[@]}")
    for i in "${ids[@]}"; do
        if ! is_as_etcd; then
            list+=("127.0.0.1:$(client_port "$i")")
        elif [[ -d $home/n$i/sockets ]]; then
            list+=("$home/n$i")
        else
            list+=("ipc://$home/n$i/sockets/client")
        fi
    done
    (IFS=, && echo "${list[*]}")
}

is_taken() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# taken_port I: prints a port of node I on which some program listens, or fails.
taken_port() {
    local number numbers=("$(client_port "$1")" "$(peer_port "$1")" "$(http_port "$1")" "$(trace_port "$1")")
    ! serves_etcd || numbers+=("$(etcd_port "$1")")
    for number in "${numbers[@]}"; do
        if is_taken "$number"; then
            echo "$number"
            return 0
        fi
    done
    return 1
}

# Prints "PORT SOCKET" for each listening socket: the port in four hexadecimal digits, and the
# socket as open_files shows it.
listeners() {
    { cat /proc/net/tcp /proc/net/tcp6 2>/dev/null || true; } |
        awk '$4 == "0A" { sub(/.*:/, "", $2); print $2, "socket:[" $10 "]" }'
}

# holds_port I: true if node I runs, and no other process has its client port instead. Two clusters
# with the same ports have the same name, so a node's answer does not prove whose node it is.
holds_port() {
    local sockets
    runs "$1" || return 1
    sockets=$(listeners | awk -v port="$(printf %04X "$(client_port "$1")")" '$1 "" == port { print $2 }')
    [[ -n $sockets ]] || return 0
    has_socket "$1" "$sockets" && return 0
    find_nodes # A wrapper may have started the node as its child.
    has_socket "$1" "$sockets"
}

# has_socket I SOCKETS: true if node I has one of the sockets, or runs as another user.
has_socket() {
    local pid files
    files=$(for pid in $(running_pids "$1"); do open_files "$pid"; done)
    if [[ -n $files ]]; then grep -qxF -e "$2" <<<"$files"; else runs "$1"; fi
}

# Prints another first port, at which nothing listens on the ports of any node, or fails.
free_first_port() {
    local taken first number digits
    taken=$'\n'$(listeners)
    for ((first = port + 10 * size; first + 10 * nodes_max <= 32768; first += 10)); do
        for ((number = first; number < first + 10 * size; number++)); do
            printf -v digits %04X "$number"
            [[ $taken != *$'\n'"$digits "* ]] || continue 2
        done
        echo "$first"
        return 0
    done
    return 1
}
