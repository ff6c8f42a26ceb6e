// SPDX-License-Identifier: MPL-2.0
// flushed_tables: the tables of the latest flushes, kept as a cache of the base.
//
// A table already has an index by hash, so keeping it costs no work, whereas the first look-up of
// its keys in the base would cost ten times as much, and often a reader thread.
//
// Invariant: the tables are those of consecutive flushes, up to the latest one. The newest table
// that mentions a key therefore agrees with the base. Must not know: the base.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/kv/table.hpp"

namespace raftbus {

class FlushedTables {
public:
    // A key that no table has costs one look-up in each of them.
    static constexpr std::size_t kTablesMax = 8;

    // A dropped table is moved to `retired`, which must outlive this object, because freeing it
    // takes too long for a turn.
    using Retired = std::vector<std::shared_ptr<const void>>;
    explicit FlushedTables(Retired& retired) : retired_(retired) {}

    // Call it for every flush. Older tables stay only while the newer ones have fewer than
    // `keys` entries, because they would otherwise hold mostly replaced values.
    void add(std::shared_ptr<const KvTable> table, std::uint64_t keys);
    // Drops the oldest tables until the others fit.
    void shrink_to(std::uint64_t bytes);
    void clear();

    // Returns nullopt if no table mentions the key, and null if the key was deleted.
    std::optional<const KvTable::Record*> find(std::string_view key) const;
    void expect(ExpectedKeys& group) const {
        for (const std::shared_ptr<const KvTable>& table : tables_) table->expect(group);
    }
    std::uint64_t bytes() const { return bytes_; }

private:
    void drop_oldest();

    Retired& retired_;
    std::deque<std::shared_ptr<const KvTable>> tables_;  // The newest table is first.
    std::uint64_t bytes_ = 0, entries_ = 0;              // These sums cover all tables.
};

}  // namespace raftbus
