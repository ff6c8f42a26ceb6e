// SPDX-License-Identifier: MPL-2.0
// execute: what commands do, the same for every implementation of the state.
//
// Owns: the meaning of the commands, their conditions and revisions; the digest; what time does to
// keys, leases and sessions. Must not know: where keys are stored.
#pragma once

#include <memory>
#include <vector>

#include "storage/kv/apply/key_writer.hpp"

namespace raftbus {

// Before one batch at most this many keys and sessions expire, once the cluster speaks version 2.
// The others expire with the next batches.
inline constexpr std::size_t kKeysGoneAtOnce = 10'000;
inline constexpr std::size_t kSessionsGoneAtOnce = 1'000;

// Executes a batch, which must follow what is applied (CHECKed), and moves `parts` on: first the
// clock, then what is due expires, then the commands run. It takes as many turns as the work needs;
// nobody else may change anything in between.
class BatchExecution {
public:
    // Both must outlive it.
    BatchExecution(const Batch& batch, CommandTarget& target, KvParts& parts);
    ~BatchExecution();

    // False: not done yet; call it again with the same batch. Appends one outcome per command to
    // `outcomes` unless it is null; an entry without commands has none. A command that cannot be
    // read does nothing. A set without conditions does not look up its key. Every change is
    // reported to `changes` unless it is null, and what the log does not say about it is noted.
    bool go_on(const Batch& batch, std::vector<CommandOutcome>* outcomes, ChangeSink* changes,
               Work& work);

private:
    class Executor;
    std::unique_ptr<Executor> executor_;
    KvParts& parts_;
};

}  // namespace raftbus
