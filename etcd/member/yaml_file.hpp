// SPDX-License-Identifier: MPL-2.0
// yaml_file: reads etcd's configuration file with libyaml: a mapping of values, lists of values,
// and sections that contain those two.
#pragma once

#include <string>
#include <vector>

namespace raftbus::etcd::member {

struct YamlEntry {
    std::string section;  // It is empty at the top level.
    std::string key;
    std::string value;  // Commas join the items of a list. A null value is empty.
    std::size_t line = 0;
    bool is_quoted = false;  // The value is text, and is not null even if it is empty.
};

// Returns the entries in their order. Throws Failure{refused}.
std::vector<YamlEntry> read_yaml_file(const std::string& path);

}  // namespace raftbus::etcd::member
