// SPDX-License-Identifier: MPL-2.0
// row: the declaration of one option of `raftbus node`. The rows are in table.hpp.
//
// Owns: the kinds of value, and how each kind is parsed, checked and shown. Must not know: which
// options exist.
#pragma once

#include <variant>

#include "node/config/options.hpp"

// The accessor for a member of NodeSettings. The member's initial value is the option's default.
// NOLINTBEGIN(bugprone-macro-parentheses): the macro is a lambda, which needs no parentheses.
#define RAFTBUS_AT(member) [](NodeSettings& node) -> auto& { return node.member; }
// NOLINTEND(bugprone-macro-parentheses)

namespace raftbus::node::node_config {

template <class T>
using Accessor = T& (*)(NodeSettings&);

// A flag without a value. A file or a variable sets it to true or false.
struct Switch {
    Accessor<bool> at;
};

struct OnOff {
    Accessor<bool> at;
};

struct Count {
    Accessor<std::uint64_t> at;
    std::uint64_t least = 0, most = UINT64_MAX;
};

// A number of bytes.
struct Size {
    Accessor<std::uint64_t> at;
    std::uint64_t least = 0, most = UINT64_MAX;
};

struct Time {
    Accessor<Duration> at;
    Duration unit = 1ms;  // of a number without a unit
    Duration most = Duration::max();
};

// The age at which files are deleted. A wrong guess of its unit would destroy data.
struct Retention {
    Accessor<Duration> at;
};

// sources.hpp resolves quotes and `~` in options of this kind.
struct Path {
    Accessor<std::string> at;
    std::string_view placeholder;  // "DIR" or "FILE"
};

// tcp://HOST:PORT
struct Address {
    Accessor<std::string> at;
};

// One word of a fixed list.
struct Choice {
    Accessor<std::string> at;
    std::string_view placeholder;  // for the help: "LEVEL"
    std::string_view choices;      // "debug|info"
};

// A value with a parser of its own.
struct Custom {
    std::string_view placeholder;                  // for the help: "MIN-MAX"
    void (*read)(const Setting&, NodeSettings&);   // throws Failure{refused}
    std::string_view choices{};                    // "auto|batch"; empty: any text reaches `read`
    std::string (*show)(NodeSettings&) = nullptr;  // formats the default; null: the help gives it
    bool free_text = false;                        // as in OptionSpec
};

using Kind =
    std::variant<Switch, OnOff, Count, Size, Time, Retention, Path, Address, Choice, Custom>;

struct Row {
    std::string_view name;
    Kind kind;
    // "{}" stands for the default. Without "(default", the default is appended if there is one.
    std::string_view help;
    bool reloads = false;  // SIGHUP applies a new value, in Inspector::reload().

    // The remaining fields are for the example file.
    std::string_view example{};  // the value to show; empty: the default
    bool enabled = false;        // The line is not commented out.
    std::string_view note{};     // sentences that follow the help
    std::string_view section{};  // the heading of the group that this row begins
};

// Parses the setting, checks its range, and stores it. Throws Failure{refused}.
void read_row(const Row& row, const Setting& setting, NodeSettings& settings);

// Returns the default as a user would write it; empty if the option has no fixed default.
std::string default_text(const Row& row);

// Returns the help with its default.
std::string help_text(const Row& row);

// Returns the option's declaration for the parser. `help` must outlive the result.
OptionSpec spec_for(const Row& row, std::string_view help);

// "50ms"
std::string time_text(Duration time);

// Returns the normalized address. Throws Failure{refused}.
std::string address_of(const Setting& setting);

}  // namespace raftbus::node::node_config
