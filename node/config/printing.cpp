// SPDX-License-Identifier: MPL-2.0
#include "node/config/printing.hpp"

#include <fmt/format.h>

#include <cctype>
#include <chrono>
#include <utility>

#include "base/program/parsing/config_file.hpp"
#include "node/config/table.hpp"

namespace raftbus::node {
namespace {

constexpr std::string_view kExampleIntroduction =
    R"(# Configuration of one raftbus node: raftbus node --config /etc/raftbus/raftbus.conf
# `raftbus node --print-example` generates this file.
#
# Every option of `raftbus node` can be set here as name = value. A flag overrides the environment
# (RAFTBUS_ID, RAFTBUS_KEY_BYTES_MAX, …), which overrides this file. To check the effective settings
# and see their sources, run:
#   raftbus node --config FILE --print-config
# Durations: 50ms, 5s, 1m30s. Sizes: 4096, 64KiB, 1.5GiB.
)";

std::string as_comment_lines(std::string_view text) {
    constexpr std::size_t kColumns = 100;
    std::string lines, line = "#";
    for (const std::string& word : split(text, ' ')) {
        if (line.size() + 1 + word.size() > kColumns) lines += std::exchange(line, "#") + '\n';
        line += ' ' + word;
    }
    return lines + line + '\n';
}

std::string_view how_to_change(const node_config::Row& row) {
    if (row.reloads) return "SIGHUP reloads this option.";
    return is_tunable(row) ? "`raftbus config set` overrides this option on all nodes." : "";
}

}  // namespace

std::string printed_config(const Options& options) {
    const std::vector<DerivedOption> derived = partial_node_settings(options).derived;
    std::string text;
    for (const node_config::Row& row : node_config::kRows) {
        const auto follows = std::ranges::find(derived, row.name, &DerivedOption::name);
        if (const Setting* setting = options.find(row.name))
            text += fmt::format("{} = {}  # {}\n", row.name, as_config_value(setting->value),
                                setting->where);
        else if (follows != derived.end())
            text += fmt::format("{} = {}  # follows from {}\n", row.name, follows->value,
                                follows->cause);
        else
            text += fmt::format("# {} =  # {}\n", row.name, help_text(row));
    }
    return text;
}

std::string printed_summary(const Options& options, const std::vector<std::string>& overridden) {
    const NodeSettings settings = partial_node_settings(options);
    const RaftOptions& raft = settings.raft;
    const auto ms = [](Duration time) {
        return std::chrono::ceil<std::chrono::milliseconds>(time).count();
    };
    std::string text = fmt::format("\n# in effect: election-timeout = {}ms-{}ms\n",
                                   ms(raft.election_timeout_min), ms(raft.election_timeout_max));
    if (raft.lease) text += fmt::format("# in effect: lease-duration = {}ms\n", ms(*raft.lease));
    text += fmt::format("# in effect: fast-failover = {}\n", raft.fast_failover ? "on" : "off");
    text += fmt::format("# in effect: memory = {}MiB\n", settings.memory >> 20);
    for (const std::string& name : overridden)
        text += fmt::format("# overridden in the file: {}\n", name);
    return text;
}

std::string example_config() {
    std::string text(kExampleIntroduction);
    for (const node_config::Row& row : node_config::kRows) {
        if (!row.section.empty()) text += fmt::format("\n# --- {}\n", row.section);
        std::string help = help_text(row);
        help[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(help[0])));
        text +=
            '\n' + as_comment_lines(fmt::format("{}. {} {}", help, row.note, how_to_change(row)));
        text += fmt::format("{}{} = {}\n", row.enabled ? "" : "# ", row.name,
                            row.example.empty() ? default_text(row) : std::string(row.example));
    }
    return text;
}

}  // namespace raftbus::node
