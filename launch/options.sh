# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# options: the node options that a cluster remembers. Sourced by cluster.sh, whose variables and
# functions it uses.
#
# Owns: $home/saved-options and $home/saved-config. Must not know: what an option means.
#
# The remembered options change only while no node is running. The nodes read a copy of the
# configuration file, so a restarted node matches the others whatever happens to the original.

config_copy=                  # the file that the nodes read; empty if the cluster has no file
config_source=                # absolute path of the original; empty if the original was a pipe
options_directory=            # where relative paths in the options start
declare -gA node_variables=() # RAFTBUS_NODE_OPTIONS, and variables such as RAFTBUS_LOG_LEVEL
given_variables=()            # the names of those that the caller has set
options_adopted=false         # the options were read from a process, and are not saved yet

# The launcher passes these options as flags, which override the environment and the file.
readonly launcher_options='id|data|peers|client|http|trace|allow-faults'

# saved-options holds NAME=VALUE entries, each ended by a NUL byte.
load_options() {
    local entry
    ((size)) || return 0
    if [[ ! -f $home/saved-options ]]; then
        adopt_options
        return
    fi
    while IFS= read -r -d '' entry; do
        case $entry in
        config=*) config_copy=$home/saved-config config_source=${entry#*=} ;;
        directory=*) options_directory=${entry#*=} ;;
        election_ms=*) allow_for_election "${entry#*=}" ;;
        RAFTBUS_*=*) node_variables[${entry%%=*}]=${entry#*=} ;;
        esac
    done <"$home/saved-options"
}

saved_election_ms() { sed -nz 's/^election_ms=//p' "$home/saved-options" 2>/dev/null | tr -d '\0'; }

save_options() {
    local name
    will_create "$home/saved-options.new"
    {
        [[ -z $config_copy ]] || printf 'config=%s\0' "$config_source"
        printf 'directory=%s\0election_ms=%d\0' "$options_directory" "$election_ms"
        for name in "${!node_variables[@]}"; do
            printf '%s=%s\0' "$name" "${node_variables[$name]}"
        done
    } >"$home/saved-options.new"
    will_replace "$home/saved-config"
    will_replace "$home/saved-options"
    if [[ -z $config_copy ]]; then
        rm -f "$home/saved-config"
    elif [[ $config_copy != "$home/saved-config" ]]; then
        mv -f "$config_copy" "$home/saved-config"
        config_copy=$home/saved-config
    fi
    mv -f "$home/saved-options.new" "$home/saved-options"
}

wipe_options() { rm -f "$home"/saved-{options,config}{,.new,.old}; }

# Earlier launchers saved no options. They put RAFTBUS_NODE_OPTIONS on a node's command line between
# --allow-faults and their own last flags.
adopt_options() {
    local i pid words
    for i in "${!node_pids[@]}"; do
        pid=$(running_pid "$i") || continue
        words=$(tr '\0' ' ' 2>/dev/null <"/proc/$pid/cmdline") || continue
        [[ $words == *' --allow-faults '* ]] || continue
        words=" ${words#* --allow-faults }"
        ! serves_etcd || words="${words% --etcd *} "
        ! is_secure || words="${words% --keys *} "
        words=$(single_spaced "${words// --expect-existing / }")
        [[ -z $words ]] || node_variables[RAFTBUS_NODE_OPTIONS]=$words
        options_directory=$(readlink "/proc/$pid/cwd") || true
        options_adopted=true
        return 0
    done
}

# Must run before a node is stopped, because the last node takes its options with it.
save_adopted_options() {
    $options_adopted || return 0
    save_options
    keep_changes
}

single_spaced() {
    local words
    read -r -d '' -a words <<<"$1" || true
    printf '%s\n' "${words[*]}"
}

# Lets each variable that the caller has set replace its remembered value.
take_given_variables() {
    local name value
    for name in RAFTBUS_NODE_OPTIONS RAFTBUS_CONFIG $("$bin" node --print-example 2>/dev/null |
        sed -nE 's/^(# )?([a-z-]+) =.*/\2/p' | grep -vxE "$launcher_options" |
        sed 's/^/RAFTBUS_/' | tr 'a-z-' 'A-Z_'); do
        value=${!name:-}
        [[ $name != RAFTBUS_NODE_OPTIONS ]] || value=$(single_spaced "$value")
        [[ -n $value ]] || continue
        given_variables+=("$name")
        node_variables[$name]=$value
    done
    # A node accepts only one configuration file.
    [[ " ${RAFTBUS_NODE_OPTIONS:-}" != *[[:space:]]--config[[:space:]=]* ]] || config_copy=''
}

# assignments NAME...: prints these variables as a shell must read them.
assignments() {
    local name
    for name in $(printf '%s\n' "$@" | LC_ALL=C sort); do
        printf '%s=%s ' "$name" "$(quoted "${node_variables[$name]}")"
    done
}

# Prints text that is equal for two sets of options only if the options are equal.
options_fingerprint() {
    assignments "${!node_variables[@]}"
    [[ -z $config_copy ]] || cksum 2>/dev/null <"$config_copy" || echo missing
}

# copy_config FILE: reads the file once, since it may be a pipe, into the copy for the nodes.
copy_config() {
    local file=$1 bytes_max=$((1024 * 1024))
    [[ -e $file || $file != \~/* ]] || file=${HOME:-}/${file#\~/}
    [[ $file == /* ]] || file=$PWD/${file#./}
    if [[ ! -r $file || -d $file ]]; then
        fail "cannot read the configuration file $file" \
            "give --config the path of a readable file with lines such as: lease-duration = 250ms" \
            "for an example, see $top/launch/config.ini"
    fi
    config_copy=$home/saved-config.new config_source=''
    [[ ! -f $file || $file =~ ^/(dev/(fd/|stdin)|proc/) ]] || config_source=$file
    will_create "$config_copy"
    head -c $((bytes_max + 1)) -- "$file" >"$config_copy" # The node refuses a larger file.
}

# choose_options FILE DEFAULTS: combines the remembered options with those of `up`. FILE may be
# empty. DEFAULTS is true to forget the remembered options.
choose_options() {
    local file=$1 defaults=$2 before source_before=$config_source
    before=$(options_fingerprint)
    if $defaults; then
        node_variables=() config_copy='' config_source='' options_directory=''
    fi
    take_given_variables
    if [[ -n $file ]]; then
        copy_config "$file"
    elif [[ -n $config_copy && -f $config_source ]] && ! any_keeps_running; then
        copy_config "$config_source"
    fi
    local changed=false
    [[ $(options_fingerprint) == "$before" ]] || changed=true
    if $changed && any_keeps_running; then
        fail "the running nodes have other options, and take new ones only in a restart" \
            "$(advice down) && $(up_advice "${up_arguments[@]}")   # keeps the data"
    fi
    if $changed && [[ -z $config_copy || ! $config_source -ef $source_before ]]; then
        options_directory=$PWD
    fi
    options_directory=${options_directory:-$PWD}
}

# Applies the caller's variables to one `start`. Fails if they equal the remembered ones.
override_options() {
    local before
    before=$(options_fingerprint)
    take_given_variables
    [[ $(options_fingerprint) != "$before" ]] || return 1
    [[ -n $config_copy ]] || options_directory=$PWD
}

# Prints the nodes' working directory. A node without options keeps no directory of the caller in
# use.
working_directory() {
    if [[ -n $(options_fingerprint) && -d $options_directory && -x $options_directory ]]; then
        echo "$options_directory"
    else
        echo "$home"
    fi
}

# Prepares a subshell for running a node, and appends to the caller's array `options`.
apply_options() {
    local name words
    for name in "${!node_variables[@]}"; do
        export "$name=${node_variables[$name]}"
    done
    read -r -a words <<<"${node_variables[RAFTBUS_NODE_OPTIONS]:-}"
    options+=("${words[@]}")
    [[ -z $config_copy ]] || options+=(--config "$config_copy")
    cd -- "$(working_directory)" || return
}

# Needs check_options.
note_ignored_settings() {
    local name names overridden=$launcher_options
    ! is_secure || overridden+='|keys'
    ! serves_etcd || overridden+='|etcd'
    if is_secure && serves_etcd; then overridden+='|etcd-cert|etcd-key|etcd-ca'; fi
    for name in $(tr 'a-z|-' 'A-Z _' <<<"$overridden"); do
        [[ -z ${node_variables[RAFTBUS_$name]:-} ]] || note "the launcher overrides RAFTBUS_$name"
    done
    [[ -n $config_copy ]] || return 0
    names=$(overridden_in_file | sed -nE "/^($overridden)\$/p" | paste -sd ' ')
    [[ -z $names ]] || note "the launcher overrides these settings of the file: ${names// /, }"
}

# Prints how the original of the configuration file differs from the copy, if it does.
describe_config_change() {
    [[ -n $config_copy && -n $config_source ]] || return 0
    if [[ ! -f $config_source ]]; then
        echo "$config_source no longer exists; the nodes use the launcher's copy."
    elif ! cmp -s -- "$config_source" "$config_copy"; then
        echo "$config_source has changed; the nodes use its earlier content. To apply the change:"
        echo "  $(advice down) && $(advice up)"
    fi
}

describe_options() {
    [[ -z $config_copy ]] || optional 3 "Configuration file: ${config_source:-$config_copy}"
    ((${#node_variables[@]} == 0)) ||
        optional 3 "Node options: $(assignments "${!node_variables[@]}" | sed 's/ $//')"
    describe_config_change
}
