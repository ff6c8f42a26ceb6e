// SPDX-License-Identifier: MPL-2.0
// op_kinds: the kinds of operations that a node treats alike.
#pragma once

#include "messages/client/protocol.hpp"

namespace raftbus::client {

inline bool is_write(Op op) {
    return op == Op::set || op == Op::erase || op == Op::no_op || op == Op::session ||
           op == Op::txn || op == Op::change_key;
}
inline bool is_read(Op op) {
    return op == Op::get || op == Op::scan || op == Op::heartbeat;
}

inline bool is_local(const Operation& operation) {
    const auto* get = std::get_if<Get>(&operation);
    const auto* scan = std::get_if<Scan>(&operation);
    return (get && get->consistency == Consistency::local) ||
           (scan && scan->consistency == Consistency::local);
}

// Needs this node's state.
inline bool needs_state(Op op) {
    return is_write(op) || op == Op::get || op == Op::scan || op == Op::backup || op == Op::watch ||
           op == Op::audit;
}

// Its reply may be long, and cannot be put off like that of a read.
inline bool may_be_long(Op op) {
    return op == Op::log || op == Op::txn || op == Op::backup || op == Op::audit || op == Op::keys;
}

inline bool is_change(Op op) {
    return op == Op::add || op == Op::remove || op == Op::promote || op == Op::demote ||
           op == Op::incarnate || op == Op::update;
}

}  // namespace raftbus::client
