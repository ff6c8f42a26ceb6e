// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/lookups/key_reader.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {
namespace {

// A set is spread over the threads, so that many disk reads are in flight. Waking a thread costs
// as much as a few cached look-ups, which is the reason for the minimum.
constexpr std::size_t kJobKeysMin = 8, kJobKeysMax = 128;

}  // namespace

bool KeyReader::full() const {
    std::uint64_t bytes = 0;
    for (const std::shared_ptr<KeySet>& set : sets_) bytes += set->bytes();
    return bytes >= kBytesMax;
}

void KeyReader::load(std::shared_ptr<KeySet> set) {
    sets_.push_back(std::move(set));
    start_jobs();
}

void KeyReader::release(const std::shared_ptr<KeySet>& set) {
    std::erase(sets_, set);
    start_jobs();
}

void KeyReader::pause(bool paused) {
    paused_ = paused;
    start_jobs();
}

JobOutcome KeyReader::end_job(std::size_t thread) {
    const std::shared_ptr<Job> job = std::exchange(threads_.at(thread), nullptr);
    --running_;
    // After damage the caller gives up all sets, so they need not be completed.
    if (!job->damage.empty()) return {.damage = job->damage};
    loaded_ += job->lookup->finish();
    start_jobs();
    return {.unblocks = Unblocks::reads_and_applying};
}

void KeyReader::start_jobs() {
    for (const std::shared_ptr<KeySet>& set : sets_)
        if (set->value_bytes() >= value_bytes_max_) set->stop_loading();
    if (paused_) return;
    // The oldest set is always loaded, so that the reader makes progress at any size.
    for (const std::shared_ptr<KeySet>& set : std::span(sets_).first(full() ? 1 : sets_.size()))
        while (set->waiting() > 0 && running_ < threads_.size()) start_job(set);
}

void KeyReader::start_job(const std::shared_ptr<KeySet>& set) {
    const std::size_t share = (set->size() + threads_.size() - 1) / threads_.size();
    const auto job = std::make_shared<Job>(
        Job{lookups_.begin_job(set, std::clamp(share, kJobKeysMin, kJobKeysMax))});
    const auto unused = std::ranges::find(threads_, std::shared_ptr<Job>());
    const auto thread = static_cast<JobId>(unused - threads_.begin());
    *unused = job;
    ++running_;
    jobs_.run({
        .id = first_job_ + thread,
        .token = jobs_.token(),
        .work = [job] { job->damage = damage_in([&] { job->lookup->run(); }); },
        .done = [this, thread] { return end_job(thread); },
    });
}

}  // namespace raftbus
