// SPDX-License-Identifier: MPL-2.0
// op_kinds: the kinds of operations that a node treats alike.
#pragma once

#include "messages/protocol/protocol.hpp"

namespace raftbus::client {

// Sent again in a session, it is not executed again.
inline bool takes_session(Op op) {
    return op == Op::set || op == Op::erase || op == Op::no_op || op == Op::txn ||
           op == Op::erase_range || op == Op::increment || op == Op::append || op == Op::lease ||
           op == Op::revoke || op == Op::quota || op == Op::config;
}
// Takes one index of the log.
inline bool is_write(Op op) {
    return takes_session(op) || op == Op::session || op == Op::change_key;
}
// Is answered by the state machine, and changes nothing.
inline bool is_query(Op op) {
    return op == Op::get || op == Op::scan || op == Op::count || op == Op::history ||
           op == Op::leases || op == Op::quotas;
}
inline bool is_read(Op op) {
    return is_query(op) || op == Op::heartbeat;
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
    return {};
}

// Needs this node's state.
inline bool needs_state(Op op) {
    return is_write(op) || is_query(op) || op == Op::renew || op == Op::backup || op == Op::watch ||
           op == Op::audit;
}

// Its reply may be long, and cannot be put off like that of a read.
inline bool may_be_long(Op op) {
    return op == Op::log || op == Op::txn || op == Op::backup || op == Op::audit ||
           op == Op::keys || op == Op::renew;
}

inline bool is_change(Op op) {
    return op == Op::add || op == Op::remove || op == Op::promote || op == Op::demote ||
           op == Op::incarnate || op == Op::update;
}

}  // namespace raftbus::client
