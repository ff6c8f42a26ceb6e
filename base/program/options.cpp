// SPDX-License-Identifier: MPL-2.0
#include "base/program/options.hpp"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/program_options.hpp>
#include <climits>

#include "base/endpoint.hpp"
#include "base/os/text_file.hpp"
#include "base/program/failure.hpp"
#include "base/program/parsing/config_file.hpp"
#include "base/suggest.hpp"

namespace raftbus::inline program {
namespace {

namespace po = boost::program_options;

po::options_description described(const std::vector<OptionSpec>& specs) {
    po::options_description description;
    for (const OptionSpec& spec : specs) {
        std::string names(spec.name);
        if (spec.letter != 0) names += fmt::format(",{}", spec.letter);
        if (spec.value.empty()) {
            description.add_options()(names.c_str(), po::bool_switch());
        } else if (spec.repeats) {
            description.add_options()(names.c_str(),
                                      po::value<std::vector<std::string>>()->multitoken());
        } else {
            description.add_options()(names.c_str(), po::value<std::string>());
        }
    }
    return description;
}

// Takes "-5" and "-.5" off the front as words, which would otherwise be unknown options.
std::vector<po::option> take_negative_number(std::vector<std::string>& arguments) {
    const std::string& word = arguments.front();
    const bool negative = word.size() > 1 && word[0] == '-' &&
                          word.find_first_not_of("0123456789.", 1) == std::string::npos;
    if (!negative) return {};
    po::option taken;
    taken.value.push_back(word);
    taken.original_tokens.push_back(word);
    taken.position_key = INT_MAX;
    arguments.erase(arguments.begin());
    return {taken};
}

std::vector<std::string> names_of(const std::vector<OptionSpec>& specs, std::string_view prefix) {
    std::vector<std::string> names;
    for (const OptionSpec& spec : specs) names.push_back(fmt::format("{}{}", prefix, spec.name));
    return names;
}

[[noreturn]] void refuse_unknown(const std::string& name, const std::vector<std::string>& known,
                                 const std::string& where, const std::string& advice) {
    throw Failure(Exit::refused, fmt::format("unknown option {}{}", excerpt_of(name), where),
                  did_you_mean(name, known, advice));
}

// Returns the choice that the setting selects, in the spelling of the option's declaration.
std::string choice_of(const OptionSpec& spec, const Setting& setting) {
    const std::vector<std::string> choices = split(spec.choices, '|');
    const std::string word = absl::AsciiStrToLower(setting.value);
    for (const std::string& choice : choices)
        if (absl::AsciiStrToLower(choice) == word) return choice;
    if (const auto on = switch_from(word); on && spec.choices == "on|off")
        return *on ? "on" : "off";
    refuse(setting, fmt::format("is not one of {}", fmt::join(choices, ", ")),
           did_you_mean(word, choices));
}

// Checks the value of a switch or a choice, and converts it to its canonical spelling.
Setting checked(const OptionSpec& spec, Setting setting) {
    if (spec.value.empty()) {
        const auto on = switch_from(setting.value);
        if (!on) refuse(setting, "must be true or false");
        setting.value = *on ? "true" : "false";
    } else if (!spec.choices.empty()) {
        setting.value = choice_of(spec, setting);
    }
    return setting;
}

void add_config_line(Options& options, const OptionSpec& spec, const ConfigLine& line,
                     const std::string& path) {
    Setting setting{line.value, fmt::format("{} in {}", line.name, path), line.verbatim};
    if (spec.value.empty() && line.verbatim.empty())
        throw Failure(Exit::refused, setting.where + " has no value",
                      fmt::format("write {0} = true or {0} = false", line.name));
    if (spec.free_text && line.hash_touches_value)
        throw Failure(Exit::refused,
                      setting.where + " contains a # that may or may not begin a comment",
                      "put quotes around the value, or a space before the comment");
    options.add(line.name, checked(spec, std::move(setting)));
}

// "RAFTBUS_KEY_BYTES_MAX"
std::string variable_name(std::string_view option) {
    std::string name = "RAFTBUS_";
    for (const char c : option) {
        name += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    }
    return name;
}

[[noreturn]] void refuse_repeated_name(const ConfigLine& first, const ConfigLine& again,
                                       const std::string& path) {
    throw Failure(Exit::refused,
                  fmt::format("{} is set twice in {}, on lines {} and {}", first.name, path,
                              first.number, again.number),
                  again.in_section
                      ? "section headers are ignored; use a separate file for each node or cluster"
                      : "remove one of the lines");
}

void add_config_lines(Options& options, const std::vector<OptionSpec>& specs,
                      const std::vector<ConfigLine>& lines, const std::string& path) {
    const Options stronger = options;
    std::map<std::string, const ConfigLine*> first_lines;
    for (const ConfigLine& line : lines) {
        const auto spec = std::ranges::find(specs, line.name, &OptionSpec::name);
        if (spec == specs.end())
            refuse_unknown(line.name, names_of(specs, ""),
                           fmt::format(" in {}, line {}", path, line.number),
                           "use --help to list the options");
        const auto [first, is_first] = first_lines.emplace(line.name, &line);
        if (line.name == "config")
            throw Failure(Exit::refused,
                          fmt::format("config in {} cannot include another file", path),
                          "copy the other file's settings into this file");
        if (stronger.given(line.name)) continue;
        if (is_first)
            add_config_line(options, *spec, line, path);
        else if (line.value != first->second->value)
            refuse_repeated_name(*first->second, line, path);
    }
}

}  // namespace

const Setting* Options::find(std::string_view name) const {
    const auto found = settings_.find(name);
    return found == settings_.end() ? nullptr : &found->second;
}

bool Options::on(std::string_view name) const {
    const Setting* setting = find(name);
    return setting != nullptr && setting->value == "true";
}

std::string Options::text(std::string_view name, std::string_view fallback) const {
    const Setting* setting = find(name);
    return setting != nullptr ? setting->value : std::string(fallback);
}

std::optional<std::uint64_t> Options::number(std::string_view name) const {
    const Setting* setting = find(name);
    if (setting == nullptr) return std::nullopt;
    return count_of(*setting);
}

std::optional<std::chrono::microseconds> Options::duration(std::string_view name,
                                                           std::chrono::microseconds unit) const {
    const Setting* setting = find(name);
    if (setting == nullptr) return std::nullopt;
    return duration_of(*setting, unit);
}

std::optional<std::uint64_t> Options::bytes(std::string_view name) const {
    const Setting* setting = find(name);
    if (setting == nullptr) return std::nullopt;
    return bytes_of(*setting);
}

void Options::add(std::string_view name, Setting setting) {
    settings_.emplace(std::string(name), std::move(setting));
}

void Options::replace(std::string_view name, Setting setting) {
    settings_.insert_or_assign(std::string(name), std::move(setting));
}

Options parse_arguments(const std::vector<OptionSpec>& specs,
                        const std::vector<std::string>& arguments) {
    const po::options_description description = described(specs);
    const int style =
        po::command_line_style::default_style & ~po::command_line_style::allow_guessing;
    Options options;
    try {
        const po::parsed_options parsed = po::command_line_parser(arguments)
                                              .options(description)
                                              .style(style)
                                              .extra_style_parser(take_negative_number)
                                              .run();
        for (const po::option& option : parsed.options) {
            if (option.string_key.empty()) {
                options.words.append_range(option.value);
                continue;
            }
            const std::string where = "--" + option.string_key;
            const OptionSpec& spec =
                *std::ranges::find(specs, option.string_key, &OptionSpec::name);
            if (spec.repeats) {
                std::ranges::copy(option.value,
                                  std::back_inserter(options.lists[option.string_key]));
                continue;
            }
            if (options.given(option.string_key)) {
                throw Failure(Exit::refused, where + " is given twice", "give it only once");
            }

            const std::string value = spec.value.empty() ? "true" : option.value.at(0);
            options.add(spec.name, checked(spec, {value, where, value}));
        }
    } catch (const po::unknown_option& unknown) {
        const std::string name = unknown.get_option_name();
        refuse_unknown(
            name.substr(0, name.find('=')), names_of(specs, "--"), "",
            "use --help to list the options; put -- before an argument that begins with a dash");
    } catch (const po::error& wrong) {
        throw Failure(Exit::refused, wrong.what());
    }
    return options;
}

void add_environment(Options& options, const std::vector<OptionSpec>& specs,
                     const Environment& environment) {
    for (const OptionSpec& spec : specs) {
        if (!spec.from_surroundings || options.given(spec.name)) continue;
        const std::string name = variable_name(spec.name);
        const std::optional<std::string> value = environment(name);
        if (!value) continue;
        // Some readers of environment files, such as Docker's, keep quotes and carriage returns.
        const std::string bare(without_quotes(*value));
        if (!bare.empty()) options.add(spec.name, checked(spec, {bare, name, *value}));
    }
}

void add_file(Options& options, const std::vector<OptionSpec>& specs, const std::string& path,
              const std::string& content) {
    std::vector<OptionSpec> taken;
    std::copy_if(specs.begin(), specs.end(), std::back_inserter(taken),
                 [](const OptionSpec& spec) { return spec.from_surroundings; });
    const Result<std::string> text = decode_text(content);
    if (!text)
        throw Failure(Exit::refused, fmt::format("cannot read {}: {}", path, text.error().message),
                      "save the configuration as UTF-8 text");
    add_config_lines(options, taken, parse_config_lines(*text, path), path);
}

void refuse(std::string_view where, std::string_view value, const std::string& reason,
            std::string next) {
    throw Failure(Exit::refused, fmt::format("{} {}: {}", where, excerpt_of(value), reason),
                  std::move(next));
}

std::uint64_t count_of(const Setting& setting) {
    const auto count = count_from(setting.value);
    if (!count) refuse(setting, "is not a non-negative integer");
    return *count;
}

std::uint64_t bytes_of(const Setting& setting) {
    const auto bytes = bytes_from(setting.value);
    if (!bytes)
        refuse(setting, "is not a size",
               "use a size such as 4096, 64KiB, 500MB or 1.5GiB, below 2^63 bytes");
    return *bytes;
}

std::chrono::microseconds duration_of(const Setting& setting, std::chrono::microseconds unit) {
    const auto duration = duration_from(setting.value, unit);
    if (!duration)
        refuse(
            setting, "is not a duration of at most 31 years",
            "use a duration such as 50ms, 1.5s or 1m30s; the units are us, ms, s, m, h, d and w");
    return *duration;
}

std::string reachable_of(const Setting& setting, std::string next) {
    const auto endpoint = parse_reachable(setting.value);
    if (!endpoint) refuse(setting, endpoint.error().message, std::move(next));
    return endpoint->text();
}

}  // namespace raftbus::inline program
