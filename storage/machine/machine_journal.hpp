// SPDX-License-Identifier: MPL-2.0
// machine_journal: the stored form of the commands that a user's machine has executed since a save.
//
// A record consists of varints, and may continue in the next chunk:
//   [0, flags, wall time]  Only from cluster version 13 on. No entry has the index 0.
//   index, time
//   version                The upper 32 bits are the reply's checksum, which older releases ignore.
//   size, and the bytes of the command
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/types.hpp"

namespace raftbus {

// One call of apply() or wake().
struct MachineCommand {
    std::uint64_t index = 0;
    WallTime time;
    std::uint32_t version = 1;
    std::string_view bytes;
    WallTime wall_time = {};  // 0: the same as `time`.
    bool wakes = false;       // The call is wake(), and `bytes` is empty.
};

struct JournalRecord {
    MachineCommand command;
    std::uint32_t checksum = 0;  // Of the first reply; 0 if the record does not have it.
    bool initial = false;        // The command met a new instance, so the journal needs no image.

    // Returns true if the record needs the prefix with the flags.
    bool extended() const { return initial || command.wakes || bool(command.wall_time); }
    void append_to(std::string& journal) const;
};

// Splits the chunks of a journal into records.
class JournalReader {
public:
    // Calls `use` for each record that this chunk completes. The record is valid during that call.
    void read(std::string_view chunk, const std::function<void(const JournalRecord&)>& use);
    // Returns false if the last chunk has ended inside a record.
    bool complete() const { return rest_.empty(); }

private:
    std::string rest_;  // The beginning of the next record.
};

}  // namespace raftbus
