// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/lookups/key_lookups.hpp"

#include <utility>

#include "base/check.hpp"
#include "storage/kv/layers.hpp"

namespace raftbus {
namespace {

// A miss in the base's cache costs half as much as a whole look-up. A pass therefore stops trying
// the cache when it has had fewer than two hits per miss, or has used up its budget.
constexpr std::int64_t kFirstCredit = 4, kMissCredit = 2;
constexpr std::uint64_t kProbingWork = 2'048 * Work::kFind;
// A pass leaves the remaining keys to jobs once it has collected this many bytes of values.
constexpr std::uint64_t kCopiedBytesMax = 1 << 20;

}  // namespace

LookupJob::LookupJob(std::shared_ptr<KvBase> base, std::shared_ptr<KeySet> set,
                     std::size_t keys_max)
    : base_(std::move(base)), set_(std::move(set)), slots_(set_->begin_load(keys_max)) {}

void LookupJob::run() {
    std::uint64_t bytes = 0;
    records_.reserve(slots_.size());
    while (records_.size() < slots_.size() && bytes < kBytesMax) {
        const MaybeRecord& record =
            records_.emplace_back(base_->load(slots_[records_.size()]->key));
        if (record) bytes += record->value.size();
    }
}

std::size_t LookupJob::finish() {
    const std::size_t count = records_.size();
    set_->end_load(slots_, std::move(records_));
    return count;
}

KeyLookups::Pass::Pass(KeyLookups& lookups, OnMiss on_miss, const KeySet* loaded, ScanStops* stops)
    : lookups_(lookups) {
    CHECK(!lookups.in_pass_, "passes are not nested");
    lookups.in_pass_ = true;
    lookups.on_miss_ = on_miss;
    lookups.loaded_ = loaded;
    lookups.scan_stops_ = stops;
    lookups.probing_ = Work(kProbingWork);
    lookups.credit_ = kFirstCredit;
}

KeyLookups::Pass::~Pass() {
    lookups_.in_pass_ = false;
    lookups_.missed_ = false;
    lookups_.on_miss_ = OnMiss::block;
    lookups_.loaded_ = nullptr;
    lookups_.scan_stops_ = nullptr;
    lookups_.collected_.reset();
}

std::optional<KvFound> KeyLookups::find(std::string_view key, Work& work) {
    if (const MaybeRecord* record = loaded_ ? loaded_->find(key) : nullptr)
        return *record ? std::optional((*record)->view()) : std::nullopt;
    if (on_miss_ == OnMiss::block) {
        ++blocking_;
        work.spend(base_->find_cost());
        return base_->find(key);
    }
    std::optional<KvFound> found;
    if (!probe(key, found, work)) {
        missed_ = true;
        collected().want(key);
        return std::nullopt;
    }
    if (on_miss_ == OnMiss::prepare) {
        collected().add_known(key, record_of(found));
        if (collected_->value_bytes() >= kCopiedBytesMax) credit_ = 0;
    }
    return found;
}

// Returns true if the base's cache was tried, and had the answer.
bool KeyLookups::probe(std::string_view key, std::optional<KvFound>& found, Work& work) {
    if (credit_ <= 0 || !probing_.left()) return false;
    const std::uint64_t cost = base_->find_cost();
    work.spend(cost);
    probing_.spend(cost);
    const bool hit = base_->find_cached(key, found);
    credit_ += hit ? 1 : -kMissCredit;
    return hit;
}

KeySet& KeyLookups::collected() {
    if (!collected_) {
        std::erase_if(sets_, [](const std::weak_ptr<KeySet>& set) { return set.expired(); });
        collected_ = std::make_shared<KeySet>();
        sets_.push_back(collected_);
    }
    return *collected_;
}

// While the flush was running, a job may have seen the base with or without the table. That did not
// matter, because the table was consulted first.
void KeyLookups::base_written(const KvTable& flushed) {
    for (const std::weak_ptr<KeySet>& weak : sets_)
        if (const auto set = weak.lock()) set->supersede(flushed);
}

void KeyLookups::base_replaced() {
    for (const std::weak_ptr<KeySet>& weak : sets_)
        if (const auto set = weak.lock()) set->forget();
}

}  // namespace raftbus
