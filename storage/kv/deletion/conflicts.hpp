// SPDX-License-Identifier: MPL-2.0
// conflicts: decides which commands depend on a range deletion that is still running.
//
// Any other command commutes with the deletion: it has the same outcome, and leads to the same
// state, whether it runs before or after the deletion's remaining keys. Must not know: who waits.
#pragma once

#include "storage/kv/commands/command.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

class Conflicts {
public:
    // `deletion` is the command that deletes `range`. `parts` must outlive this object.
    Conflicts(const KeyInterval& range, const Command& deletion, const KvParts& parts);

    // Returns true if the command repeats the deletion. Its outcome follows with the deletion's.
    bool is_retry(const Command& command) const;
    bool with_key(std::string_view key) const;
    bool with_keys(const KeyInterval& keys) const;
    bool with_command(const Command& command) const;
    // Returns true if one of the leases that are due at the state's clock conflicts.
    bool with_due_leases(Work& work) const;

private:
    bool has_number_of_deletion(const Command& command) const {
        return seq_ && command.seq == seq_ && command.session == session_;
    }
    bool with_lease(std::uint64_t id) const;
    bool with_transaction(std::string_view bytes) const;

    const KvParts& parts_;
    // The range, and the prefix of each quota whose counts the deletion changes.
    std::vector<KeyInterval> affected_;
    const std::uint64_t session_, seq_;  // Those of the deletion.
};

}  // namespace raftbus
