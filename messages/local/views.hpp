// SPDX-License-Identifier: MPL-2.0
// views: the messages with which the gateway reads frozen views of its node's state.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "base/bytes.hpp"
#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

// The records of a view, and their order.
struct ViewSelection {
    SharedBytes prefix = {};
    bool by_revision = false;  // Otherwise the keys are in byte order.
    // A key with a lease has that lease's remaining time. Otherwise all leases follow the keys.
    bool with_ttl = false;
    RAFTBUS_FIELDS(ViewSelection, prefix, by_revision, with_ttl);
};

// gateway -> state machine: Reads one piece of a frozen view of this node's state.
struct ReadView {
    std::uint64_t ask = 0;         // A number that the reply repeats.
    std::uint64_t view = 0;        // The ID of the view, or 0 to freeze the current state.
    ViewSelection selection = {};  // The records of a new view.
    std::uint64_t offset = 0;      // The number of records before this piece.
    std::uint64_t bytes_max = 0;   // The record that reaches this size is the last one.
    bool keys_only = false;        // Whether the values are omitted.
    // Whether to skip the wait until a restarted node has applied its log again, which needs a
    // quorum.
    bool local = false;
    RAFTBUS_FIELDS(ReadView, ask, view, selection, offset, bytes_max, keys_only, local);
};
// gateway -> state machine: Discards a frozen view.
struct CloseView {
    std::uint64_t view = 0;  // The ID of the view.
    RAFTBUS_FIELDS(CloseView, view);
};

struct ViewPiece {
    std::uint64_t view = 0;
    LogIndex revision = {};          // The last entry that the view includes.
    StoreRevision last_change = {};  // The last one that changed a key, or 0 if not tracked.
    std::uint64_t next = 0;          // The offset of the next piece.
    bool more = false;
    SharedBytes records = {};  // See storage/kv/view/view_records.hpp.
    RAFTBUS_FIELDS(ViewPiece, view, revision, last_change, next, more, records);
};
enum class ViewFault : std::uint8_t {
    busy,         // Too many views are being read.
    gone,         // This node no longer has the view.
    misplaced,    // The view cannot continue at that offset.
    no_room,      // The disk is too full to freeze the state.
    disk_failed,  // The disk is too full for the sort, or a file cannot be opened.
    damaged,      // The state cannot be read.
};
struct NoView {
    ViewFault why = ViewFault::busy;
    std::string cause = {};  // It is set only for `disk_failed`.
    RAFTBUS_FIELDS(NoView, why, cause);
};
// state machine -> gateway: Returns one piece of a frozen view.
struct ViewRead {
    std::uint64_t ask = 0;  // The number of the request.
    // ViewPiece with the records, or NoView with the reason for a failure.
    std::variant<ViewPiece, NoView> outcome;
    RAFTBUS_FIELDS(ViewRead, ask, outcome);
};

}  // namespace raftbus
