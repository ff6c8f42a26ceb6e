// SPDX-License-Identifier: MPL-2.0
#include "storage/log/batch_index.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {

void BatchIndex::add(const BatchLocation& batch) {
    CHECK(batch.count > 0);
    CHECK(batch.first == last().index.next(), "a batch must follow the log's end");
    CHECK(batch.term >= last().term, "terms never fall along the log");
    if (!batches_.empty()) {
        const BatchLocation& before = batches_.back();
        CHECK(batch.segment >= before.segment, "segments are filled in order");
        if (batch.segment == before.segment)
            CHECK(batch.offset >= std::uint64_t{before.offset} + before.bytes,
                  "records do not overlap");
    }
    batches_.push_back(batch);
    if (batch.tick && batch.count > 1) skips_.push_back(batch);
}

bool BatchIndex::is_edge(LogIndex from) const {
    if (from == last().index.next()) return true;
    const Iterator found = find(from);
    return found != end() && found->first == from;
}

void BatchIndex::truncate_from(LogIndex from) {
    CHECK(is_edge(from), "a log is truncated between two batches");
    batches_.erase(find(from), batches_.cend());
    std::erase_if(skips_, [&](const BatchLocation& skip) { return skip.first >= from; });
    CHECK(last().index.next() == from, "the next batch takes the place of the first that went");
}

void BatchIndex::drop_to(EntryId entry) {
    CHECK(entry.index >= before_first_.index, "what was dropped does not come back");
    CHECK(is_edge(entry.index.next()), "only whole batches are dropped");
    const Iterator kept = entry.index < last().index ? find(entry.index.next()) : batches_.cend();
    if (kept != batches_.cbegin())
        CHECK(std::prev(kept)->last() == entry, "the log holds another entry there");
    batches_.erase(batches_.cbegin(), kept);
    std::erase_if(skips_, [&](const BatchLocation& skip) { return skip.first <= entry.index; });
    before_first_ = entry;
}

void BatchIndex::restart_after(EntryId entry) {
    batches_.clear();
    skips_.clear();
    before_first_ = entry;
}

BatchIndex::Iterator BatchIndex::find(LogIndex from) const {
    if (from < first()) return batches_.end();
    const Iterator found =
        std::upper_bound(batches_.begin(), batches_.end(), from,
                         [](LogIndex index, const BatchLocation& b) { return index < b.end(); });
    if (found != end()) CHECK(found->first <= from, "the index has no gaps");
    return found;
}

std::uint64_t BatchIndex::entries_between(LogIndex after, LogIndex last) const {
    std::uint64_t entries = last.distance_from(after);
    for (const BatchLocation& skip : skips_)
        if (after < skip.first && skip.last().index <= last) entries -= skip.count - 1;
    return entries;
}

std::vector<EntryId> BatchIndex::term_starts() const {
    std::vector<EntryId> starts;
    for (const BatchLocation& b : batches_)
        if (starts.empty() || starts.back().term != b.term) starts.push_back({b.first, b.term});
    return starts;
}

}  // namespace raftbus
