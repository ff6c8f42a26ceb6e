// SPDX-License-Identifier: MPL-2.0
// client_cells: the cells that describe a client in a table.
#pragma once

#include "base/program/display.hpp"
#include "base/value.hpp"
#include "messages/mark_facts.hpp"

namespace raftbus::observe {

// A cell is empty if its fact is unknown. No cell contains a control character.
struct ClientCells {
    explicit ClientCells(const RequestSender& sender)
        : address(cell_of(sender.address)),
          program(cell_of(sender.program)),
          pid(sender.pid != 0 ? Value(sender.pid) : Value()),
          protocol(cell_of(sender.protocol)),
          user(cell_of(sender.user)) {}

    Value address, program, pid, protocol, user;

private:
    static Value cell_of(const std::string& text) {
        return text.empty() ? Value() : Value(with_readable_utf8(with_control_escapes(text)));
    }
};

}  // namespace raftbus::observe
