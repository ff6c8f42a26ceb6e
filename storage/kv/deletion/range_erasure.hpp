// SPDX-License-Identifier: MPL-2.0
// range_erasure: deletes the keys of a range in their order, over as many turns as that takes.
//
// Owns: how far the deletion has come, and its outcome notes. Must not know: replies.
#pragma once

#include "storage/kv/commands/key_writer.hpp"

namespace raftbus {

class RangeErasure {
public:
    // Deletes at most `limit` keys; 0 means all. `step` is its place in the transaction that `keys`
    // is executing.
    RangeErasure(const KeyInterval& range, std::uint64_t limit, KeyWriter& keys,
                 std::uint32_t step);

    // Returns true when it is done.
    bool go_on(KeyWriter& keys, Work& work);
    // Records now what later commands must see of the whole deletion. Returns nullopt if that needs
    // another turn, and false if no key is left. There must be no limit, and one key must be gone.
    std::optional<bool> announce(KeyWriter& keys, Work& work);

    const KeyInterval& range() const { return range_; }
    std::uint64_t erased() const { return erased_; }
    // Returns true if the limit has left keys in the range.
    bool more() const { return !walk_.done(); }

private:
    bool erase_doomed(KeyWriter& keys, Work& work);
    void expect_doomed(CommandTarget& target) const;

    const KeyInterval range_;
    const std::uint64_t limit_;
    RangeWalk walk_;
    std::vector<Item> doomed_;  // read and not deleted yet, the next one last
    ErasedKeys notes_;
    std::uint64_t erased_ = 0;
    bool announced_ = false;
};

}  // namespace raftbus
