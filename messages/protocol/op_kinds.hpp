// SPDX-License-Identifier: MPL-2.0
// op_kinds: predicates on operations, derived from their table and their structs.
#pragma once

#include "messages/protocol/protocol.hpp"

namespace raftbus::client {

inline bool takes_session(Op op) {
    return info_of(op).kind == OpKind::write;
}
inline bool is_write(Op op) {
    return takes_session(op) || info_of(op).kind == OpKind::sessionless;
}
inline bool is_query(Op op) {
    return info_of(op).kind == OpKind::query;
}
inline bool is_read(Op op) {
    return is_query(op) || info_of(op).kind == OpKind::heartbeat;
}
inline bool needs_state(Op op) {
    return is_write(op) || is_query(op) || info_of(op).has(kState);
}

// How a read wants to see the state.
struct View {
    Consistency consistency = Consistency::linearizable;
    LogIndex as_of;  // 0: the newest revision
};
inline View view_of(const Operation& operation) {
    const auto view = [](const auto& read) { return View{read.consistency, read.as_of}; };
    if (const auto* get = std::get_if<Get>(&operation)) return view(*get);
    if (const auto* scan = std::get_if<Scan>(&operation)) return view(*scan);
    if (const auto* count = std::get_if<Count>(&operation)) return view(count->scan);
    if (const auto* history = std::get_if<History>(&operation)) return view(history->get);
    if (const auto* list = std::get_if<ListLeases>(&operation)) return {list->consistency, {}};
    if (const auto* query = std::get_if<QueryMachine>(&operation)) return {query->consistency, {}};
    return {};
}

}  // namespace raftbus::client
