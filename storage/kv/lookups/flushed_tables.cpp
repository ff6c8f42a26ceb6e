// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/lookups/flushed_tables.hpp"

namespace raftbus {

void FlushedTables::add(std::shared_ptr<const KvTable> table, std::uint64_t keys) {
    if (table->entries().empty() && table->erased_ranges().empty()) return;
    bytes_ += table->bytes();
    entries_ += table->entries().size();
    tables_.push_front(std::move(table));
    while (tables_.size() > kTablesMax ||
           (tables_.size() > 1 && entries_ - tables_.back()->entries().size() >= keys))
        drop_oldest();
}

void FlushedTables::shrink_to(std::uint64_t bytes) {
    while (bytes_ > bytes) drop_oldest();
}

void FlushedTables::clear() {
    while (!tables_.empty()) drop_oldest();
}

std::optional<const KvTable::Record*> FlushedTables::find(std::string_view key) const {
    for (const std::shared_ptr<const KvTable>& table : tables_)
        if (const auto record = table->record_of(key)) return record;
    return std::nullopt;
}

void FlushedTables::drop_oldest() {
    bytes_ -= tables_.back()->bytes();
    entries_ -= tables_.back()->entries().size();
    retired_.push_back(std::move(tables_.back()));
    tables_.pop_back();
}

}  // namespace raftbus
