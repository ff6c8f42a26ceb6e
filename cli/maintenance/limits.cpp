// SPDX-License-Identifier: MPL-2.0
// quota, config: the limits that are changed while a cluster runs.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "base/suggest.hpp"
#include "cli/cluster/setting_text.hpp"
#include "cli/data/requests.hpp"
#include "clients/cpp/blocking/survey.hpp"
#include "messages/protocol/field.hpp"
#include "node/config/history.hpp"

namespace raftbus::cli {
namespace {

// ---- quota

Exit list_quotas(Session& session) {
    const Value reply = session.client->ask(client::ListQuotas{});
    const auto limit = [](const Value& most) { return most.number() ? most : Value(); };
    const bool with_units = session.output.out_terminal && session.output.format != Format::json;
    const auto size = [&](const Value& bytes) {
        return with_units && !bytes.empty() ? Value(bytes_text(bytes.number())) : bytes;
    };
    Records records{{"prefix", "keys", "keys_max", "bytes", "bytes_max"}, {}};
    for (const Value& quota : reply[Field::quotas].list())
        records.rows.push_back({quota[Field::prefix], quota[Field::keys],
                                limit(quota[Field::keys_max]), size(quota[Field::bytes]),
                                size(limit(quota[Field::bytes_max]))});
    print_list(session.output, records);
    return Exit::done;
}

// A limit that the options do not name stays as it is.
client::SetQuota changed_quota(Session& session, const std::string& prefix) {
    const Options& options = session.options;
    const std::optional<std::uint64_t> keys = options.number("keys"),
                                       bytes = options.bytes("bytes");
    client::SetQuota changed{
        .prefix = prefix, .keys_max = keys.value_or(0), .bytes_max = bytes.value_or(0)};
    const Value reply = keys && bytes ? Value() : session.client->ask(client::ListQuotas{});
    for (const Value& quota : reply[Field::quotas].list()) {
        if (quota[Field::prefix].text() != prefix || quota[Field::backend].is_true()) continue;
        changed.keys_max = keys.value_or(quota[Field::keys_max].number());
        changed.bytes_max = bytes.value_or(quota[Field::bytes_max].number());
    }
    if (changed.keys_max == 0 && changed.bytes_max == 0)
        refuse(*options.find(keys ? "keys" : "bytes"),
               "means no limit, so the quota would limit nothing",
               "give a limit of at least 1, or use raftbus quota remove PREFIX");
    return changed;
}

Exit run_quota(Session& session) {
    const auto& words = session.options.words;
    const bool limits = session.options.given("keys") || session.options.given("bytes");
    if (!limits && (words.empty() || (words.size() == 1 && words[0] == "list")))
        return list_quotas(session);
    if (words.size() != 2 || words[0] != (limits ? "set" : "remove"))
        throw Failure(
            Exit::refused,
            "quota expects list, set PREFIX with --keys or --bytes, or remove PREFIX",
            "for example: raftbus quota set app/ --bytes 1GiB; the prefix '' means all keys");
    const Value reply = write(
        session, limits ? changed_quota(session, words[1]) : client::SetQuota{.prefix = words[1]});
    std::string line = fmt::format("OK revision {}", reply[Field::revision].number());
    if (limits)
        line += fmt::format(", holds {} keys and {}", reply[Field::keys].number(),
                            bytes_text(reply[Field::bytes].number()));
    print_record(session.output,
                 {{"ok", true},
                  {"revision", reply[Field::revision]},
                  {"keys", reply[Field::keys]},
                  {"bytes", reply[Field::bytes]}},
                 line);
    return Exit::done;
}

// ---- config

Value tuned_value(const Output& output, const Value& setting) {
    const Tunable* tunable = find_tunable(setting[Field::name].text());
    const std::uint64_t value = setting[Field::value].number();
    if (output.format == Format::json || !tunable) return value;
    if (output.out_terminal) return setting_text(tunable->name, value);
    if (value == 0) return "off";
    if (tunable->unit == SettingUnit::on_off) return "on";
    if (tunable->unit == SettingUnit::bytes) return bytes_text(value);
    if (tunable->unit == SettingUnit::count) return value;
    return value % 1000 ? fmt::format("{}ms", value) : fmt::format("{}s", value / 1000);
}

// Nodes that agree on an option share its row.
Exit list_settings(Session& session) {
    Records records{{"option", "value", "source", "nodes"}, {}};
    for (const blocking::NodeView& view :
         blocking::survey(*session.client, session.client->timeout())) {
        if (!view.status) {
            session.output.note(fmt::format("n{} does not respond: {}", view.node, view.reason));
            continue;
        }
        for (const Value& setting : (*view.status)[Field::settings].list()) {
            const std::uint64_t revision = setting[Field::revision].number();
            const std::vector<Value> row{
                setting[Field::name], tuned_value(session.output, setting),
                revision ? fmt::format("set at revision {}", revision) : "node's option",
                fmt::format("n{}", view.node)};
            const auto same = std::ranges::find_if(records.rows, [&](const auto& other) {
                return std::equal(row.begin(), row.end() - 1, other.begin());
            });
            if (same == records.rows.end())
                records.rows.push_back(row);
            else
                same->back() = fmt::format("{} n{}", same->back().text(), view.node);
        }
    }
    std::ranges::stable_sort(records.rows, {}, [](const auto& row) { return row[0].text(); });
    print_list(session.output, records);
    return Exit::done;
}

// The names of the cluster's settings that are not 0.
std::set<std::string> nonzero_settings(Session& session) {
    std::set<std::string> names;
    for (const blocking::NodeView& view :
         blocking::survey(*session.client, session.client->timeout())) {
        if (!view.status) continue;
        for (const Value& setting : (*view.status)[Field::settings].list())
            if (setting[Field::revision].number() > 0 && setting[Field::value].number() > 0)
                names.emplace(setting[Field::name].text());
    }
    return names;
}

// The settings that the words name, each with its value; empty to unset it.
Value::Map settings_from(Session& session, const std::string& name,
                         const std::optional<std::string>& text) {
    if (name == "history") {
        const HistoryLimits limits = node::history_from({text.value_or("off"), name});
        const auto set_to = [&](std::uint64_t value) { return text ? Value(value) : Value(); };
        Value::Map all{{"history-time", set_to(limits.time_ms)},
                       {"history-revisions", set_to(limits.revisions)},
                       {"history-bytes", set_to(limits.bytes)}};
        // The history must not be off in between: a limit is set first, and unset last.
        const std::set<std::string> in_force =
            text ? std::set<std::string>() : nonzero_settings(session);
        std::stable_partition(all.begin(), all.end(), [&](const auto& one) {
            return text ? one.second.number() > 0 : !in_force.contains(one.first);
        });
        return all;
    }
    const Tunable* tunable = find_tunable(name);
    if (!tunable) {
        std::vector<std::string> names{"history"};
        for (const Tunable& one : kTunables) names.emplace_back(one.name);
        const std::string meant = nearest(name, names);
        throw Failure(Exit::refused,
                      in_quotes(name) + " is not a setting that can be changed at run time",
                      meant.empty() ? fmt::format("available settings: {}", fmt::join(names, ", "))
                                    : fmt::format("Did you mean {}?", in_quotes(meant)));
    }
    if (!text) return {{name, Value()}};
    const Setting given{*text, name};
    if (tunable->least == 0 && switch_from(*text) == false) return {{name, std::uint64_t(0)}};
    if (tunable->unit == SettingUnit::on_off) {
        if (!switch_from(*text))
            throw Failure(Exit::refused, in_quotes(*text) + " is not a value of " + name,
                          "use on or off");
        return {{name, std::uint64_t(1)}};
    }
    if (tunable->unit == SettingUnit::count) return {{name, count_of(given)}};
    if (tunable->unit == SettingUnit::bytes) return {{name, bytes_of(given)}};
    const auto time =
        std::chrono::ceil<std::chrono::milliseconds>(duration_of(given, std::chrono::seconds(1)));
    if (number_from(*text))
        refuse(given, "has no unit",
               fmt::format("write {0}s for seconds, or {0}h for hours", *text));
    return {{name, static_cast<std::uint64_t>(time.count())}};
}

// The node refuses such a value too, but states the range in plain numbers.
void expect_within_range(const std::string& name, std::uint64_t value) {
    const Tunable* tunable = find_tunable(name);
    if (!tunable || tunable->admits(value)) return;
    const bool too_low = value < tunable->least;
    throw Failure(Exit::refused,
                  fmt::format("{} must be at {} {}", name, too_low ? "least" : "most",
                              setting_text(name, too_low ? tunable->least : tunable->most)));
}

Exit run_config(Session& session) {
    const auto& words = session.options.words;
    if (words.empty() || (words.size() == 1 && words[0] == "list")) return list_settings(session);
    const bool sets = words.size() == 3 && words[0] == "set";
    if (!sets && (words.size() != 2 || words[0] != "unset"))
        throw Failure(Exit::refused, "config expects list, set OPTION VALUE, or unset OPTION",
                      "for example: raftbus config set history 1h");
    const Value::Map changes =
        settings_from(session, words[1], sets ? std::optional(words[2]) : std::nullopt);
    if (sets && session.output.err_terminal && session.output.format != Format::json)
        for (const auto& [name, value] : changes) expect_within_range(name, value.number());
    Value reply;
    for (const auto& [name, value] : changes)
        reply = write(session,
                      client::Configure{name, sets ? std::optional(value.number()) : std::nullopt});
    print_record(session.output, {{"ok", true}, {"revision", reply[Field::revision]}},
                 fmt::format("OK revision {}", reply[Field::revision].number()));
    return Exit::done;
}

constexpr Subcommand kQuotaActions[] = {
    {.name = "list",
     .summary = "list the quotas and their usage (the default)",
     .only = "",
     .examples = {{{"raftbus quota list", "show how full each quota is"}}}},
    {.name = "set",
     .synopsis = "PREFIX",
     .summary = "create or change a quota",
     .details = "A limit that is not given stays as it is.",
     .only = "keys bytes",
     .examples = {{{"raftbus quota set app/ --bytes 1GiB", "limit the size"},
                   {"raftbus quota set app/ --keys 0", "lift only the limit on keys"}}}},
    {.name = "remove",
     .synopsis = "PREFIX",
     .summary = "remove a quota",
     .only = "",
     .examples = {{{"raftbus quota remove app/", "lift both limits"}}}},
};

constexpr Subcommand kConfigActions[] = {
    {.name = "list",
     .summary = "list the settings (the default)",
     .details = "Shows the options that can be changed, their effective value on each node, and "
                "the source of that value.",
     .examples = {{{"raftbus config list", "show the effective settings"}}}},
    {.name = "set",
     .synopsis = "OPTION VALUE",
     .summary = "override a node option on all nodes",
     .examples = {{{"raftbus config set history 1h", "keep one hour of history"}}}},
    {.name = "unset",
     .synopsis = "OPTION",
     .summary = "revert each node to its local value",
     .examples = {{{"raftbus config unset history", "let the options of the nodes decide again"}}}},
};

}  // namespace

Verb quota_verb() {
    return {
        .name = "quota",
        .group = "Maintenance",
        .synopsis = "[list|set|remove] [PREFIX]",
        .summary = "limit the number and size of keys under a prefix",
        .details =
            "The size counts both keys and values. A write that would exceed a quota fails with "
            "QUOTA_EXCEEDED; a write that reduces usage is always allowed. Setting a new quota "
            "counts the existing keys, which blocks other requests until the count is complete.",
        .subcommands = kQuotaActions,
        .options = {{.name = "keys",
                     .value = "N",
                     .help = "set: maximum number of keys; 0 for no limit"},
                    {.name = "bytes",
                     .value = "SIZE",
                     .help = "set: maximum total size of keys and values; 0 for no limit"}},
        .examples = {{{"raftbus quota set app/ --keys 100000 --bytes 1GiB",
                       "limit one application"},
                      {"raftbus quota set '' --bytes 20GiB", "limit the whole store"},
                      {"raftbus quota", "list quotas and their usage"}}},
        .words_max = 2,
        .run = run_quota};
}

Verb config_verb() {
    return {.name = "config",
            .group = "Maintenance",
            .synopsis = "[list|set|unset] [OPTION [VALUE]]",
            .summary = "show or change cluster-wide settings at run time",
            .details =
                "A setting is replicated, so it survives restarts and applies to nodes that join "
                "later.",
            .subcommands = kConfigActions,
            .examples = {{{"raftbus config", "show the effective settings"},
                          {"raftbus config set history 1h", "keep one hour of history"},
                          {"raftbus config unset value-bytes-max",
                           "revert each node to its local value"}}},
            .words_max = 3,
            .run = run_config};
}

}  // namespace raftbus::cli
