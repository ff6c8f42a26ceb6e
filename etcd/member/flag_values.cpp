// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/flag_values.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/suggest.hpp"
#include "etcd/member/yaml_file.hpp"

namespace raftbus::etcd::member {
namespace {

std::vector<std::string> flag_names() {
    std::vector<std::string> names;
    for (const Flag& flag : kFlags) names.emplace_back(flag.name);
    return names;
}

std::string advice_on_flag(std::string_view unknown) {
    return did_you_mean(unknown, flag_names(), "raftbus etcd --help lists the flags");
}

// Refuses an unknown key if it seems to mean a setting of the directory, the identity or TLS.
// Without that setting, the member could serve an empty store, or serve it to anybody.
void refuse_harmful_misspelling(const YamlEntry& entry, const std::string& where) {
    constexpr std::string_view kHarmfulParts[] = {
        "-dir",  "name", "initial-cluster", "peer-urls", "listen-client-urls", "cert",
        "-file", "tls",  "cipher",          "security"};
    std::vector<std::string> names = flag_names();
    names.insert(names.end(), {"client-transport-security", "peer-transport-security"});
    std::string written = entry.section.empty() ? entry.key : entry.section;
    std::ranges::replace(written, '_', '-');
    const std::string meant = nearest(written, names);
    const Flag* const flag = find_flag(meant);
    if (flag != nullptr && flag->use != Use::honoured) return;
    if (std::ranges::any_of(kHarmfulParts, [&](auto part) { return meant.contains(part); }))
        throw Failure(Exit::refused,
                      where + " is unknown, and ignoring it could lose or expose data",
                      "did you mean " + meant + "? Correct or remove the line");
}

std::string upper_snake_case(std::string name) {
    for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
    return name;
}

std::string variable_of(std::string name) {
    return "ETCD_" + upper_snake_case(std::move(name));
}

// Returns a warning for each variable with the prefix whose rest is near one of the `known` names.
// Kubernetes and container images add other variables with such prefixes, like ETCD_VERSION.
std::vector<std::string> warnings_of_misspelt(std::string_view prefix,
                                              const std::vector<std::string>& known) {
    constexpr std::size_t kBytesPerMistake = 8;
    std::vector<std::string> warnings;
    for (char** entry = ::environ; *entry != nullptr; ++entry) {
        const std::string_view assignment = *entry;
        const std::string_view name = assignment.substr(0, assignment.find('='));
        if (!name.starts_with(prefix)) continue;
        const std::string_view rest = name.substr(prefix.size());
        if (std::ranges::contains(known, rest)) continue;
        const std::string meant = nearest(rest, known);
        if (!meant.empty() && edit_distance(rest, meant) <= name.size() / kBytesPerMistake)
            warnings.push_back(
                fmt::format("the variable {} is unknown and has no effect; did you mean {}{}?",
                            in_quotes(name), prefix, meant));
    }
    return warnings;
}

// An empty value usually comes from a variable that a script has not set.
[[noreturn]] void refuse_empty(const std::string& where) {
    throw Failure(Exit::refused, where + " has an empty value", "give it a value, or remove it");
}

// The keys of the two sections on TLS have shorter names than their flags.
std::string flag_name_of(const YamlEntry& entry) {
    const std::string& key = entry.key;
    const bool restricts = key.starts_with("allowed-");
    if (entry.section == "peer-transport-security")
        return (restricts ? "peer-cert-" : "peer-") + key;
    if (entry.section == "client-transport-security" && !key.starts_with("peer-"))
        return restricts ? "client-cert-" + key : key;
    if (entry.section == "socket-options") return "socket-" + key;
    return entry.section.empty() ? key : entry.section + "." + key;
}

// Converts the spellings that only YAML has. Helm writes a large integer as 8.589934592e+09.
std::string flag_value_of(const Flag& flag, const YamlEntry& entry) {
    const std::string word = absl::AsciiStrToLower(entry.value);
    if (flag.is_switch() && (word == "y" || word == "n")) return word == "y" ? "true" : "false";
    if (!flag.is_typed() || word.find_first_of(".ex") == std::string::npos) return entry.value;
    char* end = nullptr;
    const double number = std::strtod(word.c_str(), &end);
    return *end == '\0' && number == std::floor(number) ? fmt::format("{:.0f}", number)
                                                        : entry.value;
}

// etcd ignores the case of a key, whereas earlier releases have ignored a key with capitals. Either
// reading of a key that selects the data directory could therefore start a member without its data.
void lower_case_of_key(YamlEntry& entry, const std::string& where) {
    const std::string key = absl::AsciiStrToLower(entry.key);
    if (key != entry.key && entry.section.empty() && (key == "data-dir" || key == "name"))
        throw Failure(Exit::refused, where + " has capital letters",
                      "write " + key +
                          " as etcd reads it; if an earlier release of raftbus has run with this "
                          "file, remove the line instead");
    entry.key = key;
    entry.section = absl::AsciiStrToLower(entry.section);
}

}  // namespace

FlagValues::FlagValues(const std::vector<std::string>& arguments, const Environment& environment) {
    read_arguments(arguments);
    if (on("help") || on("version")) return;
    const std::string file = given("config-file") ? (*this)["config-file"].value
                                                  : environment("ETCD_CONFIG_FILE").value_or("");
    if (file.empty()) {
        read_variables(environment);
        return;
    }
    for (const Flag& flag : kFlags) {
        if (flag.name == "config-file" ||
            (!given(flag) && !environment(variable_of(std::string(flag.name)))))
            continue;
        warnings_.push_back(
            fmt::format("--{} and its variable have no effect, because {} replaces all flags",
                        flag.name, file));
    }
    values_ = {};
    read_yaml(file);
}

Setting FlagValues::setting_of(const Flag& flag) const {
    if (const Setting* setting = values_.find(flag.name)) return *setting;
    return {std::string(flag.fallback), fmt::format("--{}", flag.name)};
}

void FlagValues::set(const Flag& flag, std::string value, std::string where) {
    if (value.empty()) return;
    if (flag.is_switch()) {
        const std::string word = absl::AsciiStrToLower(value);
        const std::optional<bool> on =
            word == "t" || word == "f" ? std::optional(word == "t") : switch_from(word);
        if (!on) refuse(where, value, "is neither true nor false");
        value = *on ? "true" : "false";
    }
    if (std::uint64_t number = 0;
        flag.is_typed() && value.starts_with("0x") && absl::SimpleHexAtoi(value, &number))
        value = std::to_string(number);
    values_.replace(flag.name, {value, std::move(where), value});
}

// As in Go, one dash is as good as two, and a switch takes a value only after an equals sign.
void FlagValues::read_arguments(const std::vector<std::string>& arguments) {
    for (auto next = arguments.begin(); next != arguments.end();) {
        const std::string& argument = *next++;
        if (argument == "--" && next == arguments.end()) return;
        const std::size_t dashes = argument.find_first_not_of('-');
        if (dashes != 1 && dashes != 2)
            throw Failure(Exit::refused, in_quotes(argument) + " is not a flag",
                          "write a switch as --NAME or --NAME=false; etcd's subcommands, such as "
                          "grpc-proxy, are not available");
        const std::size_t equals = argument.find('=');
        const std::string name = argument.substr(0, equals).substr(dashes);
        const Flag* const flag = find_flag(name == "h" ? "help" : name);
        if (flag == nullptr)
            throw Failure(Exit::refused, "unknown flag " + in_quotes("--" + name),
                          advice_on_flag(name));
        std::string value;
        if (equals != std::string::npos)
            value = argument.substr(equals + 1);
        else if (flag->is_switch())
            value = "true";
        else if (next != arguments.end())
            value = *next++;
        else
            throw Failure(Exit::refused, "--" + name + " needs a value");
        if (value.empty() &&
            (flag->is_typed() || std::ranges::contains(kFlagsThatNeedText, flag->name)))
            refuse_empty("--" + name);
        set(*flag, std::move(value), "--" + name);
    }
}

void FlagValues::read_variables(const Environment& environment) {
    std::vector<std::string> known = flag_names();
    std::ranges::transform(known, known.begin(), upper_snake_case);
    warnings_ = warnings_of_misspelt("ETCD_", known);
    for (const Flag& flag : kFlags) {
        if (flag.name == "help" || flag.name == "version") continue;
        for (const char* prefix : {"", "experimental-"}) {
            const std::string variable = variable_of(prefix + std::string(flag.name));
            const std::optional<std::string> value = environment(variable);
            if (!value) continue;
            if (given(flag) && setting_of(flag).where.starts_with("--"))
                throw Failure(
                    Exit::refused,
                    fmt::format("{} and {} are both set", variable, setting_of(flag).where),
                    "remove one of them");
            set(flag, *value, variable);
        }
    }
}

// etcd ignores unknown keys. A misspelt key in a section on TLS could leave a port open.
void FlagValues::read_yaml(const std::string& path) {
    std::vector<YamlEntry> entries = read_yaml_file(path);
    // etcd reads the settings of TLS only in their sections, so the sections take precedence.
    std::stable_partition(entries.begin(), entries.end(),
                          [](const YamlEntry& one) { return one.section.empty(); });
    for (YamlEntry& entry : entries) {
        const std::string where = fmt::format("{} ({}, line {})", entry.key, path, entry.line);
        lower_case_of_key(entry, where);
        if (entry.key == "ca-file" && entry.section.ends_with("-transport-security")) {
            if (!entry.value.empty())
                warnings_.push_back(
                    where +
                    " has no effect, as in etcd 3.5; to verify certificates, use trusted-ca-file");
            continue;
        }
        // etcd 3.3's sample has this key, which etcd ignores. It must not turn a check off.
        if (entry.key == "peer-client-cert-auth" && entry.section == "peer-transport-security") {
            if (on("peer-client-cert-auth")) continue;
            entry.key = "client-cert-auth";
        }
        const std::string name = flag_name_of(entry);
        const Flag* const flag = find_flag(name);
        if (flag != nullptr && flag->is_typed() && entry.is_quoted && entry.value.empty())
            refuse_empty(where);
        if (flag != nullptr && name != "help" && name != "version") {
            set(*flag, flag_value_of(*flag, entry), where);
            continue;
        }
        if (entry.value.empty()) continue;
        if (name.ends_with("-transport-security") || entry.section.ends_with("-security"))
            throw Failure(Exit::refused, where + " is not a supported setting of TLS",
                          "correct or remove the line");
        refuse_harmful_misspelling(entry, where);
        warnings_.push_back(where + " is unknown and has no effect; " + advice_on_flag(name));
    }
}

std::vector<std::string> warnings_of_misspelt_options(const std::vector<OptionSpec>& options) {
    // The other commands and the launcher read these variables.
    std::vector<std::string> known{"BIN", "ENDPOINTS", "HOME", "KEY", "PORT", "TIMEOUT"};
    for (const OptionSpec& option : options)
        if (option.from_surroundings) known.push_back(upper_snake_case(std::string(option.name)));
    return warnings_of_misspelt("RAFTBUS_", known);
}

std::string flags_help() {
    std::string honoured, refused, ignored;
    for (const Flag& flag : kFlags) {
        const std::string usage =
            fmt::format("  --{}{}{}\n", flag.name, flag.is_switch() ? "" : " ", flag.placeholder);
        const bool shows_default = !flag.fallback.empty() && flag.fallback != "false";
        const std::string fallback =
            shows_default ? fmt::format(" (default {})", flag.fallback) : "";
        switch (flag.use) {
            case Use::honoured:
                honoured += fmt::format("{}      {}{}\n", usage, flag.text, fallback);
                break;
            case Use::refused:
                refused += usage;
                break;
            case Use::ignored:
                ignored += usage;
                break;
        }
    }
    return fmt::format(
        "Usage: raftbus etcd [--check] [FLAGS]\n\n"
        "Runs one node in the place of etcd (docs/etcd/operate.md). Each flag also has a\n"
        "variable, such as ETCD_DATA_DIR. With --check, the command only rehearses the switch\n"
        "from etcd, which may keep running (docs/etcd/switch.md).\n\n"
        "Flags:\n{}\nThese flags must keep their defaults:\n{}\n"
        "These flags are accepted and ignored:\n{}",
        honoured, refused, ignored);
}

}  // namespace raftbus::etcd::member
