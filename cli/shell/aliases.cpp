// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/aliases.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "base/program/parsing/values.hpp"
#include "cli/verb.hpp"

namespace raftbus::cli {
namespace {

using Arguments = std::vector<std::string>;

struct Alias {
    std::string_view typed;  // a command, or a command and its subcommand
    std::string_view meant;
};

// The first match applies.
constexpr Alias kAliases[] = {
    {"put", "set"},
    {"ls", "scan --keys-only"},
    {"del", "delete"},
    {"rm", "delete"},
    {"incr", "increment"},
    {"incrby", "increment"},
    {"dbsize", "count"},
    {"noop", "no-op"},
    {"ping", "heartbeat"},
    {"version", "--version"},
    {"info", "status"},
    {"endpoint status", "status"},
    {"health", "check ready"},
    {"endpoint health", "check ready"},
    {"members list", "members"},
    {"member list", "members"},
    {"member", "members"},
    {"move-leader", "elect"},
    {"snapshot save", "backup"},
    {"snapshot status", "backup --verify"},
    {"why", "trace why"},
};

struct ForeignCommands {
    std::string_view typed;  // alternatives, separated by |
    std::string_view advice;
};

constexpr ForeignCommands kForeignCommands[] = {
    {"snapshot restore", "use raftbus restore FILE, which writes a backup into a running cluster"},
    {"endpoint|alarm", "use raftbus status, or raftbus check ready"},
    {"lease timetolive", "use raftbus lease list, which shows the remaining time of each lease"},
    {"compact|compaction|defrag",
     "nodes discard old data automatically; see raftbus help config for the history"},
    {"user|role|auth|acl", "use raftbus keys to manage users and permissions"},
    {"make-mirror", "use raftbus mirror SOURCE"},
    {"setnx", "use raftbus set KEY VALUE --if-absent"},
    {"setex|psetex|expire|pexpire", "use raftbus set KEY VALUE --ttl TIME"},
    {"decr|decrby", "use raftbus increment KEY -1"},
    {"mget|mset|multi", "use raftbus txn to read or write several keys atomically"},
    {"flushall|flushdb", "use raftbus delete --all"},
    {"monitor|subscribe|psubscribe", "use raftbus watch KEY, or raftbus watch --prefix PREFIX"},
    {"save|bgsave", "use raftbus backup FILE"},
    {"ui|web|dashboard", "use raftbus page, which serves the web UI"},
};

// Replaces the command at `at` if it is an alias.
void replace_alias(Arguments& arguments, std::size_t at) {
    const std::size_t second = word_position(arguments, at + 1);
    const std::string one = absl::AsciiStrToLower(arguments[at]);
    const std::string two =
        second < arguments.size() ? one + " " + absl::AsciiStrToLower(arguments[second]) : one;
    for (const auto& [typed, meant] : kAliases) {
        if (typed != one && typed != two) continue;
        if (typed != one) arguments.erase(arguments.begin() + std::ptrdiff_t(second));
        Arguments words = split(meant, ' ');
        std::erase_if(words, [&](const std::string& word) {
            return word.starts_with('-') && std::ranges::contains(arguments, word);
        });
        const auto place = arguments.erase(arguments.begin() + std::ptrdiff_t(at));
        arguments.insert(place, words.begin(), words.end());
        return;
    }
    for (const auto& [alternatives, advice] : kForeignCommands)
        for (const std::string& typed : split(alternatives, '|'))
            if (typed == one || typed == two)
                throw Failure(Exit::refused, fmt::format("unknown command \"{}\"", typed),
                              std::string(advice));
}

// In etcdctl, --prefix is a switch that turns the key into a prefix. In raftbus, the prefix is an
// argument of scan and count, and the value of --prefix in delete and watch.
void move_prefix(Arguments& arguments, std::size_t at) {
    constexpr std::string_view kWithValue = "--prefix=";
    const auto verb = arguments.begin() + std::ptrdiff_t(at);
    const auto end = std::find(verb, arguments.end(), "--");
    const auto option = std::find_if(verb, end, [&](const std::string& argument) {
        return argument == "--prefix" || argument.starts_with(kWithValue);
    });
    if (option == end) return;
    const std::string name = absl::AsciiStrToLower(*verb);
    if (name == "get" || name == "scan" || name == "count") {
        if (name == "get") *verb = "scan";
        if (option->starts_with(kWithValue))
            option->erase(0, kWithValue.size());
        else
            arguments.erase(option);
    } else if (name == "delete" || name == "watch") {
        const bool is_switch =
            *option == "--prefix" && (option + 1 == end || option[1].starts_with('-'));
        if (is_switch && !verb[1].starts_with('-')) std::rotate(verb + 1, option, option + 1);
    }
}

}  // namespace

const OptionSpec* awaiting_value(const std::vector<OptionSpec>& specs, std::string_view argument) {
    for (const OptionSpec& spec : specs) {
        const bool by_letter = spec.letter != 0 && argument == fmt::format("-{}", spec.letter);
        if (!spec.value.empty() && (by_letter || argument == fmt::format("--{}", spec.name)))
            return &spec;
    }
    return nullptr;
}

std::size_t word_position(const Arguments& arguments, std::size_t from) {
    std::size_t at = from;
    while (at < arguments.size() && arguments[at].starts_with('-'))
        at += awaiting_value(common_options(), arguments[at]) ? 2 : 1;
    return at;
}

Arguments without_aliases(Arguments arguments) {
    const std::size_t at = word_position(arguments);
    if (at < arguments.size()) replace_alias(arguments, at);
    if (at < arguments.size()) move_prefix(arguments, at);
    return arguments;
}

std::string command_name(std::string_view word) {
    std::string name = absl::AsciiStrToLower(std::string(word));
    for (const auto& [typed, meant] : kAliases)
        if (typed == name) return std::string(meant.substr(0, meant.find(' ')));
    return name;
}

}  // namespace raftbus::cli
