// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/lookups/prefetcher.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "storage/kv/apply/execute.hpp"
#include "storage/kv/lookups/batch_keys.hpp"

namespace raftbus {
namespace {

// Batches are prepared together until one of these limits is reached, so that small batches share
// one wait for the disk.
constexpr std::uint64_t kPreparedBytesMax = 1 << 20;
constexpr std::size_t kPreparedKeysMax = 4'096;
// A preparation ends inside a batch at this many look-ups, or when it has filled the reader.
constexpr std::size_t kLookupsMax = 32'768;

std::uint64_t bytes_in(const KeyLookups::Pass& pass) {
    return pass.collected() ? pass.collected()->bytes() : 0;
}

}  // namespace

void Prefetcher::prepare(const std::deque<Batch>& queue) {
    // A flush removes keys from memory that the preparation had found there.
    const bool outdated = flushed_ != state_.flushed() && !loading();
    if (queue.front().header.last() <= prepared_ && !outdated) return;
    abandon();
    flushed_ = state_.flushed();
    needed_at_ = queue.back().header.end();
    const KeyLookups::Pass pass(state_.lookups(), KeyLookups::OnMiss::prepare);
    looked_up_ = 0;
    std::size_t count = 0;
    std::uint64_t bytes = 0;
    while (count < queue.size() && bytes + bytes_in(pass) < kPreparedBytesMax &&
           looked_up_ < kPreparedKeysMax) {
        const Batch& batch = queue[count++];
        look_up_keys_of(batch, pass);
        bytes += batch.bytes();
        prepared_ = batch.header.last();
    }
    look_up_expiring(queue, count, pass);
    keys_ = pass.collected();
    if (loading()) reader_.load(keys_);
}

// The keys are looked up in groups, so that their cache misses overlap.
void Prefetcher::look_up_keys_of(const Batch& batch, const KeyLookups::Pass& pass) {
    std::array<std::string_view, ExpectedKeys::kKeysMax> keys;
    std::size_t count = 0;
    const auto look_up_group = [&] {
        const std::span group(keys.data(), std::exchange(count, 0));
        state_.expect_reads(group);
        for (const std::string_view key : group) look_up(key, batch, pass);
    };
    each_key_looked_up(batch, state_.parts(), [&](std::string_view key) {
        keys[count] = group_[count].assign(key);
        if (++count == keys.size()) look_up_group();
    });
    look_up_group();
}

// Asking for the expiry time is a look-up that copies no value.
void Prefetcher::look_up(std::string_view key, const Batch& batch, const KeyLookups::Pass& pass) {
    if (++looked_up_ > kLookupsMax || bytes_in(pass) >= KeyReader::kBytesMax) return;
    Work unlimited;
    state_.expiry_of(key, unlimited);
    if (state_.lookups().take_miss()) needed_at_ = std::min(needed_at_, batch.header.first);
}

// Looks up the keys that expire with the first `count` batches.
void Prefetcher::look_up_expiring(const std::deque<Batch>& queue, std::size_t count,
                                  const KeyLookups::Pass& pass) {
    const Expiries& expiries = state_.parts().expiries;
    const std::optional<WallTime> next = expiries.next();
    if (!next) return;
    const Batch* first = nullptr;
    WallTime clock = state_.clock();
    for (std::size_t i = 0; i < count; ++i) {
        clock = std::max(clock, queue[i].header.time);
        if (!first && *next <= clock) first = &queue[i];
    }
    if (!first) return;
    const std::vector<std::string_view> due = expiries.due_keys(clock, kKeysGoneAtOnce);
    for (const std::string_view key : due) look_up(key, *first, pass);
    // The next batch may expire as many keys again, so it needs a preparation of its own.
    if (due.size() == kKeysGoneAtOnce) prepared_ = first->header.last();
}

void Prefetcher::abandon() {
    if (keys_) reader_.release(keys_);
    keys_.reset();
    prepared_ = {};
}

}  // namespace raftbus
