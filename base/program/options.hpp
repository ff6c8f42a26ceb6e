// SPDX-License-Identifier: MPL-2.0
// options: settings from the command line, the environment and a file.
//
// Owns: what an option is, how it is parsed (Boost.Program_options), and which source wins: flag >
// RAFTBUS_… > file. Must not know: which options there are.
//
// Errors throw Failure{Exit::refused}, which names the option, its value, where it came from, and
// the reason.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/this_process.hpp"
#include "base/program/parsing/values.hpp"

namespace raftbus::inline program {

struct OptionSpec {
    std::string_view name;   // "endpoints"
    std::string_view value;  // placeholder in the help, "HOST:PORT,…"; empty: a switch
    std::string_view help;
    char letter = 0;                 // 'e'; 0: none
    std::string_view choices{};      // "text|json": the values it takes; empty: any
    bool from_surroundings = false;  // can also be set by RAFTBUS_… and in a file
    bool repeats = false;    // takes several values, and may be repeated: see Options::lists
    bool free_text = false;  // The value is a path or a name, so it may contain any character.
};

// A setting, and where it came from.
struct Setting {
    std::string value;  // "true" or "false" for a switch
    std::string where;  // "--id", "RAFTBUS_ID", "id in /etc/raftbus/raftbus.conf"
    // The value with its quotes, `;` comment and `~`; empty for a default. Older releases used this
    // text as a path or name, so a node may have created a directory under it.
    std::string verbatim{};
};

class Options {
public:
    std::vector<std::string> words;  // the arguments that are not options, in order
    std::map<std::string, std::vector<std::string>> lists;  // of the options that repeat

    // Returns words[index], or `fallback` if there are fewer words.
    std::string word(std::size_t index, const char* fallback = "") const {
        return index < words.size() ? words[index] : fallback;
    }
    const Setting* find(std::string_view name) const;
    bool given(std::string_view name) const { return find(name) != nullptr; }
    bool on(std::string_view name) const;
    std::string text(std::string_view name, std::string_view fallback = {}) const;
    std::optional<std::uint64_t> number(std::string_view name) const;
    // "50ms", "5s", "2m", or a plain number of `unit`.
    std::optional<std::chrono::microseconds> duration(std::string_view name,
                                                      std::chrono::microseconds unit) const;
    // A size: "64M", "32MiB", "4096".
    std::optional<std::uint64_t> bytes(std::string_view name) const;

    // Does not replace an earlier setting: call it for the strongest source first.
    void add(std::string_view name, Setting setting);
    // Adds the setting, whether or not there is an earlier one.
    void replace(std::string_view name, Setting setting);

private:
    std::map<std::string, Setting, std::less<>> settings_;
};

// Parses `arguments`. Words and options may be mixed; after "--" all are words; "-5" is a word.
Options parse_arguments(const std::vector<OptionSpec>& specs,
                        const std::vector<std::string>& arguments);

// Adds settings from RAFTBUS_<NAME>, for options that allow it. An empty variable counts as not
// set.
void add_environment(Options& options, const std::vector<OptionSpec>& specs,
                     const Environment& environment);

// Adds settings from the bytes of a configuration file. `path` is for messages.
void add_file(Options& options, const std::vector<OptionSpec>& specs, const std::string& path,
              const std::string& content);

// The refusal of one setting: "--heartbeat 700ms: <reason>".
[[noreturn]] void refuse(std::string_view where, std::string_view value, const std::string& reason,
                         std::string next = {});
[[noreturn]] inline void refuse(const Setting& setting, const std::string& reason,
                                std::string next = {}) {
    refuse(setting.where, setting.value, reason, std::move(next));
}

// These functions parse a setting's value, or refuse the setting.
std::uint64_t count_of(const Setting& setting);
std::uint64_t bytes_of(const Setting& setting);
std::chrono::microseconds duration_of(const Setting& setting, std::chrono::microseconds unit);
// Accepts an address that other processes can connect to. `next` is the advice in the refusal.
std::string reachable_of(const Setting& setting, std::string next);

}  // namespace raftbus::inline program
