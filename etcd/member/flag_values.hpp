// SPDX-License-Identifier: MPL-2.0
// flag_values: reads etcd's flags from the arguments and the ETCD_* variables, or from a YAML file.
//
// Owns: the syntax of these sources, and etcd's rules between them. Must not know: what a flag
// means. Errors throw Failure{refused}, and name the source.
#pragma once

#include <string>
#include <vector>

#include "base/program/options.hpp"
#include "etcd/member/flags.hpp"

namespace raftbus::etcd::member {

class FlagValues {
public:
    // With --help or --version, only the arguments are read.
    FlagValues(const std::vector<std::string>& arguments, const Environment& environment);

    // Returns the flag's default if no source sets it. An empty value that is not refused counts as
    // not set, and a switch is "true" or "false".
    Setting operator[](FlagName name) const { return setting_of(*find_flag(name.text)); }
    Setting setting_of(const Flag& flag) const;
    bool given(FlagName name) const { return values_.given(name.text); }
    bool given(const Flag& flag) const { return values_.given(flag.name); }
    bool on(FlagName name) const { return (*this)[name].value == "true"; }
    // Returns warnings about input that has no effect.
    const std::vector<std::string>& warnings() const { return warnings_; }

private:
    void read_arguments(const std::vector<std::string>& arguments);
    void read_variables(const Environment& environment);
    void read_yaml(const std::string& path);
    void set(const Flag& flag, std::string value, std::string where);

    Options values_;
    std::vector<std::string> warnings_;
};

// Returns a warning for each RAFTBUS_* variable that looks like a misspelt one of these options.
std::vector<std::string> warnings_of_misspelt_options(const std::vector<OptionSpec>& options);

// Returns the text for --help.
std::string flags_help();

}  // namespace raftbus::etcd::member
