// SPDX-License-Identifier: MPL-2.0
// memory_rule: the memory of a state is proportional to the log that made it. No request may cause
// many times its own size and that of the data that it touches.
//
// The history is left out, because it keeps whole values within a limit of its own.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "messages/text.hpp"
#include "sim/checkers/cluster_rules.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/state.hpp"

namespace raftbus::sim {

class MemoryRule {
public:
    Broken check(NodeId node, const KvState& state, const std::vector<Committed>& log) {
        constexpr std::uint64_t kBytesPerLogByte = 8, kFixedBytes = 16 << 10;
        for (; counted_ < log.size(); ++counted_) log_bytes_ += log[counted_].batch.bytes();
        const std::uint64_t bytes = state.unflushed_bytes() - state.parts().past.unflushed_bytes() +
                                    state.outcome_notes().bytes();
        if (bytes <= kFixedBytes + kBytesPerLogByte * log_bytes_) return std::nullopt;
        return to_text(node) + ": its state takes " + std::to_string(bytes) +
               " bytes of memory for a log of " + std::to_string(log_bytes_) + " bytes";
    }

private:
    std::size_t counted_ = 0;      // committed batches
    std::uint64_t log_bytes_ = 0;  // of those batches
};

}  // namespace raftbus::sim
