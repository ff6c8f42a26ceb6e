# SPDX-License-Identifier: MPL-2.0
# shellcheck shell=bash disable=SC2154
# preflight: checks the node options before cluster.sh starts or saves anything.
#
# Owns: the options that the launcher cannot serve. Must not know: the node's rules; the node
# applies them itself in `raftbus node --print-config`.

effective_config= # the output of --print-config

# configured NAME: prints the value that the option was given, if any, without quotes.
configured() {
    LC_ALL=C sed -nE "/^$1 = (.*)  # .*/{s//\1/; s/^([\"'])(.*)\1\$/\2/; p}" <<<"$effective_config"
}

# source_of NAME: prints where the option was given: a flag, a variable, or "NAME in FILE".
source_of() { LC_ALL=C sed -nE "s/^$1 = .*  # //p" <<<"$effective_config"; }

# in_effect NAME: prints the resulting value of election-timeout, lease-duration, fast-failover or
# memory, without its unit. Times are in milliseconds, and the memory budget is in MiB.
in_effect() { sed -nE "/^# in effect: $1 = /{s///; s/ms|MiB//g; p}" <<<"$effective_config"; }

# Prints the options of the configuration file that a flag or a variable overrides, one per line.
overridden_in_file() { sed -n 's/^# overridden in the file: //p' <<<"$effective_config"; }

# check_options I: fails unless node I accepts its options. Messages refer to the user's file.
check_options() {
    local output range place='that setting' code=0 copy=${config_copy:-/no/file} original=${config_source:-$config_copy}
    refuse_options_as_etcd
    output=$(exec_node "$1" --print-config 2>&1 </dev/null) || code=$?
    if ((code)) && [[ $output != "$(output_without_flags "$1")" ]]; then place=RAFTBUS_NODE_OPTIONS; fi
    output=${output//"$copy"/"$original"}
    if ((code)); then
        say "$output" >&2
        refuse_options "node $1 refuses its options (above)" "correct $place"
    fi
    effective_config=$output
    range=$(in_effect election-timeout)
    [[ -n $range ]] || fail "$bin is older than this launcher" "build it again, and repeat this command"
    allow_for_election "${range#*-}"
    grep '^raftbus: warning: ' <<<"$output" | show_screen >&2 || true
}

# output_without_flags I: prints node I's verdict on its options without RAFTBUS_NODE_OPTIONS. A
# refusal names the file or variable of a setting, but the node does not know where its flags come from.
output_without_flags() (
    unset 'node_variables[RAFTBUS_NODE_OPTIONS]'
    exec_node "$1" --print-config 2>&1 </dev/null
)

# Refuses options that are valid for one node, but not for the launcher's cluster.
check_cluster_options() {
    local name
    if ! is_secure && [[ -n $(configured keys) ]]; then
        refuse_option keys "the launcher cannot use the option keys; up --secure creates key files"
    fi
    ((${#members[@]} > 1)) || return 0
    for name in peer peer-bind client-bind trace-bind plain-client metrics etcd; do
        [[ $name != peer || -z $(configured join) ]] || continue # The launcher sets both for an added node.
        if [[ $(configured "$name") == *:[1-9]* ]] && ! { [[ $name == etcd ]] && serves_etcd; }; then
            refuse_option "$name" "all ${#members[@]} nodes would listen on the address of the option $name"
        fi
    done
}

# refuse_option NAME WHY
refuse_option() {
    local source
    source=$(source_of "$1")
    [[ $source != --* ]] || source+=' from RAFTBUS_NODE_OPTIONS'
    refuse_options "$2" "remove $source"
}

# refuse_options WHY STEP
refuse_options() {
    local next=("$2, and repeat this command")
    if [[ -f $home/saved-options ]] && ((${#given_variables[@]} == 0)) && ! any_runs; then
        next+=("$(advice up --defaults)   # or forget the remembered options")
    fi
    fail "$1" "${next[@]}"
}
