// SPDX-License-Identifier: MPL-2.0
// fields: how a struct tells the codec and the text renderer what it is made of.
//
// RAFTBUS_FIELDS(Name, a, b, c) is written once in each struct that travels. From it come equality
// and a table (type_table.hpp), which gives the msgpack form (an array in the order written), the
// one-line text, and the recorded form. Missing trailing fields keep their defaults when decoded;
// surplus ones are ignored. A frequent struct can therefore omit trailing fields that have their
// defaults, by returning the number of the other fields from fields_in_use().
//
// with_fields(use) calls use(a, b, c). It is a template, so that a file that does not look at the
// fields does not pay for them when it is compiled: there are a hundred such structs.
#pragma once

#include <string_view>

#define RAFTBUS_FIELDS(Name, ...)                                 \
    static constexpr std::string_view kName = #Name;              \
    static constexpr std::string_view kFieldNames = #__VA_ARGS__; \
    template <class Use>                                          \
    decltype(auto) with_fields(Use use) {                         \
        return use(__VA_ARGS__);                                  \
    }                                                             \
    template <class Use>                                          \
    decltype(auto) with_fields(Use use) const {                   \
        return use(__VA_ARGS__);                                  \
    }                                                             \
    bool operator==(const Name&) const = default

// RAFTBUS_STATE(a_, b_) is the last line of each class that election, replicator, storage or
// gateway are made of. It names the members that a picture keeps (node/recording/): all but
// references and what a constructor derives from the options. `raftbus sim --refine` finds one that
// was left out.
#define RAFTBUS_STATE(...)              \
    template <class Use>                \
    void with_state(Use use) {          \
        use(#__VA_ARGS__, __VA_ARGS__); \
    }                                   \
    friend struct ::raftbus::StateOf

namespace raftbus {
struct StateOf;
}
