# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# rollback: undoes the changes of a command of cluster.sh that fails or is interrupted.
#
# Owns: the record of those changes. Must not know: what the files mean.
#
# A command announces each change before making it, and calls keep_changes once it has succeeded.
# Only announced changes are undone, so files and nodes that existed before are never affected.

started_nodes=()      # IDs
filled_directories=() # empty or absent before
created_paths=()      # in the order of their creation
replaced_files=()     # each has its earlier content in FILE.old

will_start() { started_nodes+=("$1"); }

# is_empty DIRECTORY: true if the directory is absent, or known to be empty.
is_empty() { [[ ! -e $1 || -z $(find "$1/" -mindepth 1 -print -quit 2>&1) ]]; }

# will_fill DIRECTORY: the rollback deletes the contents. The caller has checked that none exist.
will_fill() { filled_directories+=("$1"); }

# will_create PATH...: the rollback deletes each path that is new; a directory only if it is empty.
will_create() {
    local path
    for path; do
        [[ -e $path || -L $path ]] || created_paths+=("$path")
    done
}

# will_create_tree DIRECTORY: for a directory that another program creates. If the directory is new,
# the rollback deletes it with its contents and its new parent directories.
will_create_tree() {
    local path=$1 missing=()
    until [[ -e $path || -L $path ]]; do
        missing=("$path" "${missing[@]}")
        path=$(dirname -- "$path")
    done
    ((${#missing[@]})) || return 0
    will_create "${missing[@]}"
    will_fill "$1"
}

will_replace() {
    will_create "$1"
    [[ -f $1 ]] || return 0
    cp -pf -- "$1" "$1.old"
    replaced_files+=("$1")
}

# make_directory PATH: as mkdir -p. The rollback also removes the new parent directories.
make_directory() {
    [[ ! -d $1 ]] || return 0
    make_directory "$(dirname -- "$1")" || return 1
    will_create "$1"
    mkdir -p -- "$1"
}

keep_changes() {
    local backups=("${replaced_files[@]/%/.old}")
    started_nodes=() filled_directories=() created_paths=() replaced_files=()
    rm -f -- "${backups[@]}"
}

# The handler for EXIT. Another Ctrl-C or a closed pipe must not interrupt it.
roll_back() {
    local path i
    trap '' HUP INT TERM PIPE
    set +e
    stop_nodes "${started_nodes[@]}"
    for path in "${replaced_files[@]}"; do
        mv -f -- "$path.old" "$path"
    done
    for path in "${filled_directories[@]}"; do
        [[ ! -d $path ]] || find "$path/" -mindepth 1 -delete
    done
    for ((i = ${#created_paths[@]} - 1; i >= 0; i--)); do
        rm -df -- "${created_paths[i]}" 2>/dev/null
    done
}

roll_back_at_exit() {
    trap roll_back EXIT
    trap 'exit 129' HUP
    trap 'exit 130' INT
    trap 'exit 143' TERM
}
