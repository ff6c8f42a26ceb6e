// SPDX-License-Identifier: MPL-2.0
// conflicts: decides which commands depend on a range deletion that is still running.
//
// A command that names single keys of the range does not have to wait: the deletion removes those
// keys first. A command waits if it reads or deletes an overlapping range, or if it fits into a
// quota only once the deletion has freed space. Must not know: who waits.
#pragma once

#include "storage/commands/actions.hpp"
#include "storage/kv/key_interval.hpp"
#include "storage/kv/metadata/quotas.hpp"

namespace raftbus {

// Collects what one command touches of the range.
class Conflicts {
public:
    // Both arguments must outlive this object.
    Conflicts(const KeyInterval& range, const Quotas& quotas) : range_(range), quotas_(quotas) {}

    // A lease's keys are not considered.
    void add(const Command& command, const commands::Action& action);
    void add(const TransactionStep& step);

    // Returns true if the command needs the whole deletion.
    bool with_range() const { return with_range_; }
    bool with_quota() const;
    // Returns the single keys in the range, as views into the command.
    const std::vector<std::string_view>& keys() const { return keys_; }

private:
    void add(const TransactionCondition& condition);
    void add_key(std::string_view key);
    void add_keys(const KeyInterval& keys) { with_range_ = with_range_ || keys.overlaps(range_); }
    void add_write(std::string_view key, std::uint64_t bytes);

    const KeyInterval& range_;
    const Quotas& quotas_;
    bool with_range_ = false;
    std::vector<std::string_view> keys_;
    // The written keys, each with an upper bound of the bytes by which the store grows.
    std::vector<std::pair<std::string_view, std::uint64_t>> writes_;
};

}  // namespace raftbus
