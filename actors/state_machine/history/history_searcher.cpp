// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/history/history_searcher.hpp"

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

bool HistorySearcher::done(const std::vector<SharedSearch>& searches) const {
    std::size_t index = 0;
    std::uint64_t bytes = 0;
    return reader_.idle() && !next_search(searches, index, bytes);
}

void HistorySearcher::advance(const std::vector<SharedSearch>& searches) {
    if (!reader_.ready() || done(searches)) return;
    auto read = [searches,
                 view = state_.history().view({}, state_.applied().index)](SegmentSource& source) {
        std::size_t index = 0;
        std::uint64_t bytes = 0, segments_left = kSegmentsPerJob;
        while (HistorySearch* search = next_search(searches, index, bytes)) {
            search->advance(view, source, segments_left);
            if (search->pending) return;
        }
    };
    reader_.start(std::move(read),
                  [] { return JobOutcome{.unblocks = Unblocks::reads_and_applying}; });
}

}  // namespace raftbus
