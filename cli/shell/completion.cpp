// SPDX-License-Identifier: MPL-2.0
#include "cli/shell/completion.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "cli/shell/aliases.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kKeysShown = 50;
constexpr auto kCompletionPatience = 300ms;

std::vector<std::string> keys_with(blocking::Client* client, const std::string& prefix) {
    if (client == nullptr) return {};
    std::vector<std::string> keys;
    const Value reply = client->ask_any(client::Scan{.keys = client::Prefix{prefix},
                                                     .limit = kKeysShown,
                                                     .keys_only = true,
                                                     .consistency = client::Consistency::local},
                                        kCompletionPatience);
    for (const Value& item : reply[Field::items].list()) keys.emplace_back(item[0].text());
    return keys;
}

std::vector<std::string> nodes_of(blocking::Client* client) {
    if (client == nullptr) return {};
    std::vector<std::string> nodes;
    const Value reply = client->ask_any(client::Status{}, kCompletionPatience);
    for (const Value& member : reply[Field::members].list()) {
        nodes.push_back(fmt::format("{}", member[Field::node].number()));
    }
    return nodes;
}

std::vector<std::string> words_for(const Verb& verb, std::size_t place, const std::string& word,
                                   blocking::Client* client) {
    if (verb.words == Words::changes && place == 1) return nodes_of(client);
    if (place > 0) return {};
    switch (verb.words) {
        case Words::keys:
            return keys_with(client, word);
        case Words::nodes:
            return nodes_of(client);
        case Words::verbs:
            return verb_names();
        case Words::shells:
            return {"bash", "zsh", "fish"};
        case Words::changes:
        case Words::none:
            break;
    }
    std::vector<std::string> names;
    for (const Subcommand& subcommand : verb.subcommands) names.emplace_back(subcommand.name);
    return names;
}

std::vector<std::string> candidates(const std::vector<std::string>& before, const std::string& word,
                                    blocking::Client* client) {
    const auto is_verb = [](const std::string& w) { return find_verb(w) != nullptr; };
    const auto at = std::find_if(before.begin(), before.end(), is_verb);
    if (at == before.end()) return verb_names();
    const Verb& verb = *find_verb(*at);
    const std::vector<OptionSpec> specs = options_of(verb);
    if (const OptionSpec* option = awaiting_value(specs, before.back()))
        return split(option->choices, '|');
    if (word.starts_with('-')) {
        std::vector<std::string> names;
        for (const OptionSpec& spec : specs) names.push_back(fmt::format("--{}", spec.name));
        return names;
    }
    std::size_t place = 0;
    for (auto i = at + 1; i != before.end(); ++i) {
        const bool option = i->starts_with('-') && i->size() > 1;
        const bool value = awaiting_value(specs, *(i - 1)) != nullptr;
        place += option || value ? 0 : 1;
    }
    return words_for(verb, place, word, client);
}

}  // namespace

std::vector<std::string> completions(const std::vector<std::string>& before,
                                     const std::string& word, blocking::Client* client) {
    std::vector<std::string> fitting = candidates(before, word, client);
    std::erase_if(fitting,
                  [&](const std::string& candidate) { return !candidate.starts_with(word); });
    std::sort(fitting.begin(), fitting.end());
    return fitting;
}

}  // namespace raftbus::cli
