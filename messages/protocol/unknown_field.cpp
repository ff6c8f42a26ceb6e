// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/unknown_field.hpp"

#include <vector>

#include "base/suggest.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::client {
namespace {

// A name from the command line, the libraries or etcd that does not resemble the protocol's name.
struct ForeignField {
    std::string_view name;
    Field meant;
    std::string_view detail = {};
};

constexpr ForeignField kForeignFields[] = {
    {"if_absent", Field::if_revision, " The value 0 requires an absent key."},
    {"nx", Field::if_revision, " The value 0 requires an absent key."},
    {"revision", Field::at},
    {"revision", Field::if_revision},
    {"value", Field::if_value},
    {"compare", Field::if_},
    {"success", Field::then},
    {"failure", Field::else_},
    {"prev_kv", Field::prev},
    {"range_end", Field::end},
    {"ignore_lease", Field::keep_ttl},
    {"ignore_value", Field::keep_value},
    {"after", Field::from},
    {"start_revision", Field::from},
};

std::string advice_for_unknown_field(std::string_view name, const FieldSet& valid) {
    for (const ForeignField& foreign : kForeignFields)
        if (foreign.name == name && valid.test(static_cast<std::size_t>(foreign.meant)))
            return "did you mean '" + std::string(to_string(foreign.meant)) + "'?" +
                   std::string(foreign.detail);
    std::vector<std::string> names;
    std::string list;
    for (std::size_t place = 0; place < valid.size(); ++place) {
        if (!valid.test(place)) continue;
        names.emplace_back(kProtocolFieldNames.at(place));
        list += (list.empty() ? "" : ", ") + names.back();
    }
    const std::string meant = nearest(name, names);
    return meant.empty() ? "its fields are " + list : "did you mean '" + meant + "'?";
}

}  // namespace

std::string unknown_field_text(std::string_view owner, std::string_view name,
                               const FieldSet& valid) {
    return std::string(owner) + " has no field '" + printable(name) +
           "': " + advice_for_unknown_field(name, valid);
}

}  // namespace raftbus::client
