// SPDX-License-Identifier: MPL-2.0
// verb: what a command of raftbus is. One table of them (verbs.cpp) drives dispatch, help,
// completion and the cheat sheets; each verb is described next to its code.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"
#include "base/program/output.hpp"
#include "clients/cpp/blocking/client.hpp"

namespace raftbus::cli {

using blocking::ErrorCode;

class Runner;

// What a verb works with.
struct Session {
    const Options& options;  // its own and the common ones
    Output& output;
    blocking::Client* client;  // null for verbs that talk to no cluster
    Runner& runner;            // runs other verbs
};

// What the arguments of a verb are, for completion. `changes`: a subcommand of `members`, then a
// node.
enum class Words { none, keys, nodes, verbs, shells, changes };

struct Example {
    std::string_view command;
    std::string_view says;
};

// A subcommand that has a help page of its own.
struct Subcommand {
    std::string_view name;
    std::string_view synopsis = {};  // Its arguments, which are either all optional or all needed.
    std::string_view summary;
    std::string_view details = {};
    std::string_view without = {};  // The verb's options that it refuses, separated by blanks.
    std::optional<std::string_view> only = {};  // If set, it takes no other options of the verb.
    std::array<Example, 3> examples;
    void (*run)(Session&) = nullptr;  // Null if the verb selects the work itself.
};

struct Verb {
    std::string_view name;
    std::string_view group;     // the heading in the overview
    std::string_view synopsis;  // "KEY VALUE"
    std::string_view summary;   // one line
    std::string_view details;   // paragraphs; may be empty
    std::span<const Subcommand> subcommands = {};
    std::vector<OptionSpec> options;
    std::array<Example, 3> examples;
    std::size_t words_min = 0;
    std::size_t words_max = 0;
    Words words = Words::none;
    bool speaks_to_cluster = true;  // takes --endpoints and the other common options
    bool in_shell = true;
    bool has_raw_output = false;
    bool has_own_syntax = false;  // It gets all its arguments unparsed, as Options::words.
    // The second word begins a command that the verb runs. That command gets all further
    // arguments, and the signals.
    bool wraps_command = false;
    bool runs_long = false;                     // See blocking::Client::follow_cluster().
    bool (*offline)(const Options&) = nullptr;  // true: this time it needs no client
    Exit (*run)(Session&) = nullptr;

    // Every data command takes --trace.
    bool is_data_command() const { return group == "Data"; }
};

const std::vector<Verb>& all_verbs();
// Null if there is no such verb. Ignores case, and also accepts aliases (shell/aliases.hpp).
const Verb* find_verb(std::string_view name);
// Throws Failure{refused} if the verb has no such subcommand.
const Subcommand& subcommand_named(const Verb& verb, const std::string& name);
// All names, for suggestions.
std::vector<std::string> verb_names();

// --endpoints, --timeout and the other options of every verb that talks to a cluster.
const std::vector<OptionSpec>& common_options();
// --output for verbs that talk to no cluster, and --color.
inline constexpr OptionSpec kTextOrJson{.name = "output",
                                        .value = "FORMAT",
                                        .help = "output format: text or json",
                                        .letter = 'o',
                                        .choices = "text|json"};
inline constexpr OptionSpec kColor{
    .name = "color",
    .value = "WHEN",
    .help = "when to use colour: auto (on a terminal, unless NO_COLOR is set), always or never",
    .choices = "auto|always|never",
    .from_surroundings = true};
// --help and --version, for every verb.
const std::vector<OptionSpec>& universal_options();
// All options that the verb takes.
std::vector<OptionSpec> options_of(const Verb& verb);
// Returns the value of an option if it is set, and refuses a value outside the range.
std::optional<std::uint64_t> number_within(const Options& options, std::string_view name,
                                           std::uint64_t least, std::uint64_t most);

// Each verb is defined next to its code.
Verb check_verb();
Verb repair_verb();
Verb recover_verb();
Verb backup_verb();
Verb restore_verb();
Verb export_verb();
Verb import_verb();
Verb mirror_verb();
Verb node_verb();
Verb etcd_verb();
Verb set_verb();
Verb get_verb();
Verb ttl_verb();
Verb delete_verb();
Verb no_op_verb();
Verb apply_verb();
Verb query_verb();
Verb txn_verb();
Verb scan_verb();
Verb count_verb();
Verb exists_verb();
Verb increment_verb();
Verb append_verb();
Verb lease_verb();
Verb history_verb();
Verb diff_verb();
Verb undo_verb();
Verb quota_verb();
Verb config_verb();
Verb status_verb();
Verb members_verb();
Verb heartbeat_verb();
Verb elect_verb();
Verb snapshot_verb();
Verb keys_verb();
Verb audit_verb();
Verb log_verb();
Verb trace_verb();
Verb replay_verb();
Verb top_verb();
Verb page_verb();
Verb log_level_verb();
Verb debug_verb();
Verb demo_verb();
Verb watch_verb();
Verb lock_verb();
Verb shell_verb();
Verb menu_verb();
Verb sim_verb();
Verb bench_verb();
Verb help_verb();
Verb cheat_verb();
Verb completion_verb();
// Called by the scripts of `completion`; not listed in the help.
const Verb& complete_verb();

}  // namespace raftbus::cli
