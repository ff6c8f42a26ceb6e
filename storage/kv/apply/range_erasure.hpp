// SPDX-License-Identifier: MPL-2.0
// range_erasure: deletes the keys of a range, over as many turns as that takes.
//
// Invariant: the deletions are recorded and reported in the order of their keys, even though take()
// removes single keys from the state earlier. A key that is written after it was taken survives.
//
// Owns: how far the deletion has come, and its outcome notes. Must not know: replies.
#pragma once

#include <absl/container/btree_map.h>

#include "storage/kv/apply/key_writer.hpp"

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
    // Removes one key from the state now. Returns false if the deletion does not concern the key,
    // or has dealt with it already. Call it only after announce().
    bool take(std::string_view key, KeyWriter& keys);

    const KeyInterval& range() const { return range_; }
    std::uint64_t erased() const { return erased_; }
    // Returns true if the limit has left keys in the range.
    bool more() const { return !walk_.done(); }
    // Returns the memory of the keys that were taken and are not reported yet.
    std::uint64_t taken_bytes() const { return taken_bytes_; }

private:
    bool erase_doomed(KeyWriter& keys, Work& work);
    bool report_taken(std::optional<std::string_view> last, KeyWriter& keys, Work& work);
    void expect_doomed(CommandTarget& target) const;

    const KeyInterval range_;
    const std::uint64_t limit_;
    RangeWalk walk_;
    std::vector<Item> doomed_;  // The keys that were read and not deleted yet, the next one last.
    std::optional<std::string> passed_;  // The deletion has dealt with all keys up to this one.
    // The taken keys after `passed_`. Null means that the key was absent.
    absl::btree_map<std::string, std::unique_ptr<TakenKey>, std::less<>> taken_;
    std::uint64_t taken_bytes_ = 0;
    ErasedKeys notes_;
    std::uint64_t erased_ = 0;
    bool announced_ = false;
};

}  // namespace raftbus
