// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/history/search_queue.hpp"

#include <algorithm>

namespace raftbus {
namespace {

// A job ends after this many segments, so that a read for which nobody waits can be dropped.
constexpr std::uint64_t kSegmentsPerJob = 256;
// The remaining searches of a read wait for a later round once the results have this size.
constexpr std::uint64_t kSearchedBytesMax = 4 << 20;

// Returns the search to advance next, or null if the read should be evaluated now.
HistorySearch* next_search(const std::vector<SharedSearch>& searches, std::size_t& index,
                           std::uint64_t& bytes) {
    for (; index < searches.size() && bytes < kSearchedBytesMax; ++index) {
        if (searches[index]->pending) return searches[index].get();
        bytes += searches[index]->bytes();
    }
    return nullptr;
}

}  // namespace

bool SearchQueue::due() const {
    std::size_t index = 0;
    std::uint64_t bytes = 0;
    return !reads_.empty() && reader_.idle() && !next_search(reads_.front().searches, index, bytes);
}

HeldRead SearchQueue::take() {
    CHECK(due());
    HeldRead read = std::move(reads_.front());
    reads_.pop_front();
    return read;
}

void SearchQueue::start_job() {
    if (reads_.empty() || !reader_.ready() || due()) return;
    reader_.start(
        [searches = reads_.front().searches,
         view = state_.history().view({}, state_.applied().index)](SegmentSource& source) {
            std::size_t index = 0;
            std::uint64_t bytes = 0, segments_left = kSegmentsPerJob;
            while (HistorySearch* search = next_search(searches, index, bytes)) {
                search->advance(view, source, segments_left);
                if (search->pending) return;
            }
        });
}

std::optional<HeldRead> SearchQueue::remove(ReadNumber number) {
    const auto found = std::ranges::find(reads_, number,
                                         [](const HeldRead& waiting) { return waiting.read.read; });
    if (found == reads_.end()) return std::nullopt;
    HeldRead read = std::move(*found);
    reads_.erase(found);
    return read;
}

}  // namespace raftbus
