// SPDX-License-Identifier: MPL-2.0
// collection: one round of garbage collection: copies live values out of the files with the most
// garbage into a new file.
//
// The copy is durable before a reference names it, and an old file is removed only after a flush
// that no longer names it. So a crash at any point leaves at most a file that nobody refers to.
//
// Owns: which files are worth it, and the list of what is moved. Must not know: when it runs.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "storage/values/index.hpp"

namespace raftbus {

class Collection {
public:
    struct Terms {
        std::uint64_t bytes_max;  // to copy, roughly
        std::uint64_t price_max;  // bytes that may be copied for one that is freed
        std::uint64_t
            flush_bytes;  // of room that the next flush needs, without which nothing is freed
    };
    // Chooses the values, or none. Leaves the files in `spared` alone.
    Collection(const ValueIndex& index, std::shared_ptr<ValueFiles> files, const Terms& terms,
               const std::set<FileNumber>& spared);

    // To be copied; 0: no file is worth it.
    std::uint64_t bytes() const { return bytes_; }

    // For any thread. Throws StateDamaged, or DiskFailed.
    void copy();
    // The file in which copy() has found damage.
    std::optional<FileNumber> damaged() const { return damaged_; }
    // Makes those keys refer to the copy that were not changed meanwhile, and gives up its own
    // pins. Calls `on_moved` for each of their values. False: there is no copy.
    using OnMoved = std::function<void(ValuePlace from, ValuePlace to)>;
    bool finish(ValueIndex& index, const OnMoved& on_moved);

private:
    struct Move {
        std::string key;
        ValueRef from;
    };

    bool full() const;
    void take(const ValueIndex::File& file);

    const std::shared_ptr<ValueFiles> files_;
    const Terms terms_;
    std::vector<Move> moves_;  // in the order of the copy
    std::uint64_t bytes_ = 0;
    std::uint64_t key_bytes_ = 0;
    std::vector<FilePin> sources_;
    FilePin copy_;
    std::optional<FileNumber> damaged_;
};

}  // namespace raftbus
