// SPDX-License-Identifier: MPL-2.0
#include <fmt/format.h>

#include <algorithm>

#include "base/suggest.hpp"
#include "cli/observe/traced_request.hpp"
#include "cli/shell/aliases.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli {

namespace {

std::vector<Verb> with_trace_option(std::vector<Verb> verbs) {
    for (Verb& verb : verbs)
        if (verb.is_data_command()) verb.options.push_back(kTraceRequests);
    return verbs;
}

}  // namespace

const std::vector<Verb>& all_verbs() {
    static const std::vector<Verb> verbs = with_trace_option(
        {set_verb(),       get_verb(),       delete_verb(),    txn_verb(),     scan_verb(),
         count_verb(),     exists_verb(),    increment_verb(), append_verb(),  ttl_verb(),
         lease_verb(),     history_verb(),   diff_verb(),      undo_verb(),    no_op_verb(),
         apply_verb(),     query_verb(),     status_verb(),    members_verb(), log_verb(),
         heartbeat_verb(), elect_verb(),     snapshot_verb(),  keys_verb(),    audit_verb(),
         lock_verb(),      watch_verb(),     trace_verb(),     replay_verb(),  top_verb(),
         page_verb(),      log_level_verb(), debug_verb(),     shell_verb(),   menu_verb(),
         node_verb(),      etcd_verb(),      demo_verb(),      config_verb(),  quota_verb(),
         check_verb(),     repair_verb(),    recover_verb(),   backup_verb(),  restore_verb(),
         export_verb(),    import_verb(),    mirror_verb(),    bench_verb(),
#ifdef RAFTBUS_SIM
         sim_verb(),
#endif
         help_verb(),      cheat_verb(),     completion_verb()});
    return verbs;
}

const Verb* find_verb(std::string_view name) {
    const std::string lower = command_name(name);
    if (lower == complete_verb().name) return &complete_verb();
    const std::vector<Verb>& verbs = all_verbs();
    const auto found = std::ranges::find(verbs, lower, &Verb::name);
    return found == verbs.end() ? nullptr : &*found;
}

const Subcommand& subcommand_named(const Verb& verb, const std::string& name) {
    std::vector<std::string> names;
    for (const Subcommand& subcommand : verb.subcommands) {
        if (subcommand.name == name) return subcommand;
        names.emplace_back(subcommand.name);
    }
    refuse(verb.name, name, "is not a subcommand",
           did_you_mean(name, names, fmt::format("see raftbus {} --help", verb.name)));
}

std::vector<std::string> verb_names() {
    std::vector<std::string> names;
    for (const Verb& verb : all_verbs()) names.emplace_back(verb.name);
    return names;
}

const std::vector<OptionSpec>& common_options() {
    static const std::vector<OptionSpec> options = {
        {.name = "endpoints",
         .value = "HOST:PORT,…",
         .help = "comma-separated client addresses of one or more nodes (default "
                 "127.0.0.1:7238,7248,7258)",
         .letter = 'e',
         .from_surroundings = true},
        {.name = "key-file",
         .value = "FILE",
         .help = "key file to authenticate with, or none (default RAFTBUS_KEY, or "
                 "~/.config/raftbus/key)"},
        {.name = "timeout",
         .value = "TIME",
         .help = "total time limit including retries, for example 500ms (default 5s, or "
                 "longer if a failover takes longer)",
         .letter = 't',
         .from_surroundings = true},
        {.name = "wait-ready",
         .value = "TIME",
         .help = "first wait up to this long for a starting cluster to elect a leader",
         .from_surroundings = true},
        {.name = "output",
         .value = "FORMAT",
         .help = "output format: text, json or table; get, apply and query also support raw",
         .letter = 'o',
         .choices = "text|json|table|raw",
         .from_surroundings = true},
        kColor,
    };
    return options;
}

const std::vector<OptionSpec>& universal_options() {
    static const std::vector<OptionSpec> options = {
        {.name = "help", .help = "show this help", .letter = 'h'},
        {.name = "version", .help = "show the version"},
    };
    return options;
}

std::vector<OptionSpec> options_of(const Verb& verb) {
    std::vector<OptionSpec> options = verb.options;
    if (verb.speaks_to_cluster) {
        options.append_range(common_options());
    }
    options.append_range(universal_options());
    return options;
}

std::optional<std::uint64_t> number_within(const Options& options, std::string_view name,
                                           std::uint64_t least, std::uint64_t most) {
    const auto number = options.number(name);
    if (number && (*number < least || *number > most))
        refuse(*options.find(name), fmt::format("must be from {} to {}", least, most));
    return number;
}

}  // namespace raftbus::cli
