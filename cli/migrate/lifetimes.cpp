// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/lifetimes.hpp"

#include "base/check.hpp"
#include "cli/maintenance/backup_fetch.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr std::chrono::milliseconds kLeaseSlack{20};

// The clock's nanoseconds cannot express the longest TTLs.
std::chrono::milliseconds time_left(const Lifetime& lifetime) {
    constexpr std::uint64_t kYearMs = std::uint64_t{365} * 24 * 3'600'000;
    return std::chrono::milliseconds(std::min(lifetime.ttl_ms, kYearMs));
}

}  // namespace

void LifetimeReader::survey_if_due(std::string_view prefix) try {
    // A view makes the node flush its state, which a small move does not justify.
    constexpr std::uint64_t kGetsMin = 1'000, kViewedKeysPerGet = 32;
    if (survey_.gets < kGetsMin) return;
    if (!survey_.due_at) {
        survey_.due_at = UINT64_MAX;
        // A user who may not inspect the cluster is told of no keys, and gets no view.
        if (const std::uint64_t keys = cluster_.ask(client::Status{})[Field::keys].number())
            survey_.due_at = keys / kViewedKeysPerGet;
    }
    if (survey_.gets < survey_.due_at) return;
    survey_.due_at = UINT64_MAX;
    const auto note = [this](const ViewedKey& key) {
        if (key.left_ms || key.lease != 0)
            survey_.timed.insert(std::hash<std::string_view>()(key.key));
    };
    survey_.revision = fetch_key_names(cluster_, prefix, note).value_or(0);
} catch (const Failure& failure) {
    if (failure.exit == Exit::interrupted) throw;
}

// A key that was written before the survey and still existed after it was part of the view.
bool LifetimeReader::is_known_permanent(std::string_view key, std::uint64_t revision) const {
    return revision != 0 && revision <= survey_.revision &&
           !survey_.timed.contains(std::hash<std::string_view>()(key));
}

void LifetimeReader::read(Lifetimes& keys) {
    constexpr std::uint64_t kReadsInFlight = 256;
    if (keys.empty()) return;
    // After a failure, the reads in flight end with this pointer.
    std::unique_ptr<blocking::BulkWriter> reads = std::move(reads_);
    if (!reads) {
        key_bytes_max_ =
            blocking::ClusterFacts::lowest(cluster_, "key-bytes-max").value_or(UINT64_MAX);
        reads = std::make_unique<blocking::BulkWriter>(cluster_, kReadsInFlight);
    }
    for (auto& [key, lifetime] : keys) {
        if (is_known_permanent(key, lifetime.revision)) continue;
        lifetime = {.revision = 1};
        if (key.size() > key_bytes_max_) continue;
        ++survey_.gets;
        reads->read(client::Get{.key = key, .with_ttl = true}, [&lifetime](const Value& reply) {
            lifetime = {reply[Field::revision].number(), reply[Field::ttl_ms].number(),
                        reply[Field::lease].number() != 0};
            if (lifetime.ttl_ms != 0) lifetime.value = reply[Field::value].text();
        });
    }
    reads->finish();
    reads_ = std::move(reads);
}

void LeasedKeys::note(const std::string& key, const Lifetime& lifetime, bool is_copied) {
    const Clock::time_point now = Clock::now();
    Times times{now + std::max(time_left(lifetime) / 2, kLeaseSlack), now + time_left(lifetime)};
    if (const auto known = keys_.extract(key)) {
        by_time_.erase({known.mapped().due, key});
        if (!is_copied) times.copy_ends = known.mapped().copy_ends;
    }
    if (!lifetime.is_leased) return;
    keys_.emplace(key, times);
    by_time_.emplace(times.due, key);
    CHECK(keys_.size() == by_time_.size());
}

bool LeasedKeys::outlasts_copy(const std::string& key, const Lifetime& lifetime) const {
    const auto known = keys_.find(key);
    return known == keys_.end() ||
           Clock::now() + time_left(lifetime) > known->second.copy_ends + kLeaseSlack;
}

Lifetimes LeasedKeys::due(std::size_t most) const {
    const Clock::time_point now = Clock::now();
    Lifetimes keys;
    for (const auto& [time, key] : by_time_) {
        if (time > now || keys.size() == most) break;
        keys.try_emplace(key);
    }
    return keys;
}

}  // namespace raftbus::cli::moving
