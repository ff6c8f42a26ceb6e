// SPDX-License-Identifier: MPL-2.0
// frozen_view: the keys of a prefix in a checkpoint, in the order of keys or of revisions.
//
// Owns: the checkpoint, the pins of its large values, and the sort. Must not know: who reads it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/fields.hpp"
#include "messages/local/views.hpp"

namespace raftbus {

struct ViewPart {
    std::string records = {};  // See view_records.hpp.
    std::uint64_t count = 0;   // The number of those records.
    bool more = false;
    bool sorting = false;            // The call has only advanced the sort, so it has no records.
    std::uint64_t memory_bytes = 0;  // The sort takes at most this much memory from now on.
    RAFTBUS_STATE(records, count, more, sorting, memory_bytes);
};

// Later flushes and installations do not change a view. One thread at a time may use it.
class FrozenView {
public:
    virtual ~FrozenView() = default;
    // Makes the next read() begin with the first record.
    virtual void rewind() = 0;
    // Does a bounded step of work. The record that reaches `bytes_max` is the last one. Throws
    // StateDamaged, or DiskFailed if the sort's file fails; the view is unusable afterwards.
    virtual ViewPart read(std::uint64_t bytes_max, bool keys_only) = 0;
};

struct ViewOptions {
    ViewSelection selection;
    std::uint64_t sort_bytes = 0;  // A larger sort needs a temporary file.
};

}  // namespace raftbus
