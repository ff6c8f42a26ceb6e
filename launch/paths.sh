# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# paths: gives each node its own path for the options that name a directory, file or socket which
# only one node can use. Sourced by cluster.sh, whose variables and functions it uses.
#
# Owns: the names of those paths, and $home/nI.paths, which lists the paths of node I's latest start
# as OPTION=PATH entries, each ended by a NUL byte. Must not know: the files in the directories,
# except for the file `owner`.
#
# Nodes and clusters may share backup-dir, so that directory concerns only the rollback.

readonly directory_options=(audit archive)
readonly path_options=("${directory_options[@]}" log-file plain-client)

declare -gA node_paths=() # by "I OPTION": the absolute path that node I uses
declare -gA path_flags=() # by "I OPTION": the value that replaces the user's value for node I

# absolute_path PATH: resolves a path of the options as a node does.
absolute_path() {
    local path=$1
    [[ $path == /* ]] || path=$(working_directory)/${path#./}
    # The rollback must not take new/../old for a new directory.
    if [[ $path/ == */../* ]]; then realpath -m -- "$path"; else echo "$path"; fi
}

# numbered_file I PATH: prints logs/server.n2.log for logs/server.log.
numbered_file() {
    if [[ ${2##*/} == ?*.* ]]; then echo "${2%.*}.n$1.${2##*.}"; else echo "$2.n$1"; fi
}

# owns_directory I DIRECTORY: true if node I of this cluster has claimed the directory. A node
# that has no data yet belongs to the cluster of the other nodes.
owns_directory() {
    local cluster
    cluster=$(sed -n '/^cluster=/{s///p;q}' "$home/n$1/identity" "$home"/n[1-9]/identity 2>/dev/null) || true
    [[ -n $cluster ]] && grep -qsxF "node $1 of cluster $cluster" "$2/owner"
}

# choose_directory I OPTION: a node stays in the named directory if its files are already there.
choose_directory() {
    local named
    named=$(configured "$2")
    [[ -n $named ]] || return 0
    named=$(absolute_path "$named")
    if [[ ! -e $named/n$1 ]] && owns_directory "$1" "$named"; then
        node_paths[$1 $2]=$named
    else
        node_paths[$1 $2]=${named%/}/n$1 path_flags[$1 $2]=${named%/}/n$1
    fi
}

# The nodes can share a device or a pipe, such as /dev/stderr.
choose_log_file() {
    local file
    file=$(configured log-file)
    [[ -n $file ]] || return 0
    file=$(absolute_path "$file")
    [[ ! $file =~ ^/(dev/(std|fd/)|proc/) && (-f $file || ! -e $file) ]] || return 0
    if ((size > 1 || $1 > 1)); then
        file=$(numbered_file "$1" "$file")
        path_flags[$1 log-file]=$file
    fi
    node_paths[$1 log-file]=$file
}

# The flag keeps a relative path, because the length of a socket's path is limited. A name that
# begins with @ is an abstract socket, which has no file.
choose_socket() {
    local socket
    socket=$(configured plain-client)
    [[ $socket == ipc://* ]] || return 0
    socket=${socket#ipc://}
    if ((size > 1 || $1 > 1)); then
        socket=$(numbered_file "$1" "$socket")
        path_flags[$1 plain-client]=ipc://$socket
    fi
    [[ $socket == @* ]] || socket=$(absolute_path "$socket")
    node_paths[$1 plain-client]=$socket
}

# choose_paths RETRY I...: chooses the paths of these nodes, which are down, and fails if a node
# could not use its directories. RETRY is the command line for the advice. Needs check_options.
choose_paths() {
    local retry=$1 i option
    shift
    for i; do
        for option in "${directory_options[@]}"; do
            choose_directory "$i" "$option"
        done
        choose_log_file "$i"
        choose_socket "$i"
        refuse_equal_directories "$i"
    done
    refuse_foreign_directories "$retry" "$@"
}

refuse_equal_directories() {
    local option directory
    local -A users=(["$(realpath -m -- "$home/n$1")"]=data)
    for option in "${directory_options[@]}"; do
        [[ -n ${node_paths[$1 $option]:-} ]] || continue
        directory=$(realpath -m -- "${node_paths[$1 $option]}")
        if [[ -n ${users[$directory]:-} ]]; then
            refuse_options "node $1 cannot use $directory for both ${users[$directory]} and $option" \
                "give them different directories"
        fi
        users[$directory]=$option
    done
}

# refuse_foreign_directories RETRY I...: the owner may be a stopped cluster that still needs its
# directories, so only the user may move them.
refuse_foreign_directories() {
    local retry=$1 i option directory first='' moves=''
    shift
    for i; do
        for option in "${directory_options[@]}"; do
            directory=${node_paths[$i $option]:-}
            [[ -n $directory && -s $directory/owner ]] || continue
            flock -n "$directory" true ||
                refuse_options "$directory is in use by a running node" "set $option to another directory"
            ! owns_directory "$i" "$directory" || continue
            first=${first:-"$directory contains the $option files of another cluster"}
            moves+="mv $(quoted "$directory" "$(unused_name "$directory")") && "
        done
    done
    [[ -z $first ]] || fail "$first" \
        "if that cluster still exists, choose another directory in the options; otherwise:" "$moves$retry"
}

# unused_name DIRECTORY: prints the first free name of the form DIRECTORY.old-1.
unused_name() {
    local number=1
    while [[ -e $1.old-$number || -L $1.old-$number ]]; do number=$((number + 1)); done
    echo "$1.old-$number"
}

# prepare_paths I...: must run before the first of these nodes starts, so that the rollback knows
# which paths are new.
prepare_paths() {
    local i option path backups
    backups=$(configured backup-dir)
    if [[ -n $backups ]] && ! any_runs; then
        will_create_tree "$(realpath -m -- "$(absolute_path "$backups")")"
    fi
    for i; do
        will_replace "$home/n$i.paths"
        rm -f "$home/n$i.paths"
        for option in "${path_options[@]}"; do
            path=${node_paths[$i $option]:-}
            [[ -n $path ]] || continue
            printf '%s=%s\0' "$option" "$path" >>"$home/n$i.paths"
            if [[ " ${directory_options[*]} " == *" $option "* ]]; then
                prepare_directory "$option" "$path"
            elif [[ $path == /* ]]; then
                will_create "$path"
            fi
        done
    done
}

# prepare_directory OPTION DIRECTORY: the node creates the last component, with its own permissions.
prepare_directory() {
    local parent
    parent=$(dirname -- "$2")
    make_directory "$parent" || refuse_options "cannot create $parent for the option $1" "set $1 to another directory"
    will_create "$2"
    ! is_empty "$2" || will_fill "$2"
}

# add_path_options I: appends to the caller's array `paths`, and removes the same options from the
# caller's array `options`, because a node refuses a repeated flag.
add_path_options() {
    local option at kept
    for option in "${path_options[@]}"; do
        [[ -n ${path_flags[$1 $option]:-} ]] || continue
        paths+=("--$option" "${path_flags[$1 $option]}")
        kept=()
        for ((at = 0; at < ${#options[@]}; at++)); do
            case ${options[at]} in
            "--$option") at=$((at + 1)) ;;
            "--$option="*) ;;
            *) kept+=("${options[at]}") ;;
            esac
        done
        options=("${kept[@]}")
    done
}

# used_path I OPTION: prints the path of node I's latest start, or nothing.
used_path() {
    [[ ! -f $home/n$1.paths ]] || LC_ALL=C sed -nz "s/^$2=//p" "$home/n$1.paths" | tr -d '\0'
}

# describe_paths [I]: prints the paths of this node, or of all nodes.
describe_paths() {
    local option i path list
    for option in "${path_options[@]}"; do
        list=''
        for i in ${1:-${members[*]}}; do
            path=$(used_path "$i" "$option")
            [[ -z $path ]] || list+="${list:+, }$path"
        done
        [[ -n $list ]] || continue
        if (($# || ${#members[@]} == 1)); then
            echo "Node ${1:-${members[0]}} uses this path for $option: $list"
        else
            optional 5 "Each node uses a path of its own for $option: $list"
        fi
    done
}

# wipe_paths I: keeps the node's archive and audit files, which may be needed for a restore, but
# frees the names of their directories for a new cluster. Needs the node's data.
wipe_paths() {
    local option directory kept
    for option in "${directory_options[@]}"; do
        directory=$(used_path "$1" "$option")
        [[ -n $directory && $directory != "$home"/n[1-9]/* ]] || continue
        owns_directory "$1" "$directory" || continue
        kept=$(unused_name "$directory")
        [[ $directory == */n$1 ]] && mv -T -- "$directory" "$kept" || kept=$directory
        say "the $option files of node $1 are kept in $kept"
    done
    rm -f "$home/n$1".paths{,.old}
}
