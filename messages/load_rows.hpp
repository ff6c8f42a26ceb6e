// SPDX-License-Identifier: MPL-2.0
// load_rows: the name of a client in the answer to the question `vitals` (observe/trace/format.md).
#pragma once

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>

#include "messages/mark_facts.hpp"

namespace raftbus {

// Joins the sender's fields with tabs. A client without a name has only the first three.
inline std::string row_name_of(const RequestSender& sender) {
    std::string name = sender.protocol;
    (name += '\t') += sender.user;
    (name += '\t') += sender.address;
    if (sender.program.empty()) return name;
    (name += '\t') += sender.program;
    (name += '\t') += std::to_string(sender.pid);
    return name;
}

// Accepts any text.
inline RequestSender sender_in_row(std::string_view name) {
    RequestSender sender;
    for (std::string* field : {&sender.protocol, &sender.user, &sender.address, &sender.program}) {
        *field = name.substr(0, name.find('\t'));
        name.remove_prefix(std::min(field->size() + 1, name.size()));
    }
    std::from_chars(name.data(), name.data() + name.size(), sender.pid);
    return sender;
}

}  // namespace raftbus
