// SPDX-License-Identifier: MPL-2.0
#include "storage/values/large_values.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

// Garbage for 100 live bytes that is left alone under load. If keys are overwritten at random,
// files are then collected when 42 % of them is live, so each byte is written 1 / (1 - 0.42) = 1.7
// times (Rosenblum and Ousterhout 1992, §3.4).
constexpr std::uint64_t kGarbagePercent = 50;
// From this much of that on, in percent, writers should slow down.
constexpr std::uint64_t kOverloadedFrom = 115;
// Emptied files, counted in `file_bytes`, that are worth a flush under load.
constexpr std::uint64_t kEmptiedFilesMax = 5;
// Bytes that may be copied for one that is freed: a third of a file is garbage; on a full disk, 5
// %.
constexpr std::uint64_t kPriceMax = 2, kPriceMaxWithoutRoom = 19;
// Garbage may wait for this many times what was written recently.
constexpr std::uint64_t kSlackForRecent = 4;
constexpr std::uint64_t kFlushOverhead = 5
                                         << 18;  // bytes of room that even an empty flush asks for

}  // namespace

ValueIndex LargeValues::replace(ValueIndex index) {
    applying(nullptr);
    wanted_ = awaited_ = nullptr;
    frozen_.clear();
    spared_.clear();
    live_.resize(0);
    unflushed_ = table_bytes_ = 0;
    wants_flush_ = false;
    return std::exchange(index_, std::move(index));
}

ValueUsage LargeValues::usage() const {
    if (!files_) return {};
    ValueUsage usage{.files = files_->bytes(), .log = files_->log_bytes()};
    FilePins named = index_.changes().emptied;
    named.insert(frozen_.begin(), frozen_.end());
    for (const auto& [number, file] : index_.files()) {
        usage.live += file.live;
        named.emplace(number, file.pin);
    }
    std::uint64_t others = files_->unpinned_bytes();
    for (const auto& [number, file] : named)
        others += files_->in_log(*file) || kept_(number) ? 0 : file->bytes;
    usage.pinned = usage.files - std::min(usage.files, others);
    return usage;
}

// A value that is replaced during its fetch stays in the cache until it is evicted. The bound on
// the capacity keeps such values from filling the memory.
void LargeValues::lend_to_cache(std::uint64_t bytes, bool keeps_writes) {
    if (!options_.cache_grows) return;
    const std::uint64_t all = index_.live_bytes() + index_.size() * LiveValueCache::kOverheadBytes;
    live_.resize(std::min(bytes, options_.cache_bytes + all + all / 2));
    keeps_writes_ = keeps_writes;
}

// ---- writes

void LargeValues::applying(const Batch* batch) {
    segment_.reset();
    batch_.reset();
    if (batch && files_ && options_.threshold > 0 && batch->body.size() >= options_.threshold)
        batch_ = *batch;
}

void LargeValues::locate_batch() {
    const auto body = files_->body_of({batch_->header.first, batch_->header.term});
    CHECK(body, "what is applied is in this node's log");
    body_ = *body;
    segment_ = files_->pin(body_.file);
    CHECK(segment_, "the log keeps what is not flushed");
    cache_.add(body_, batch_->body);
}

ValueRef LargeValues::reference_to(std::string_view value, std::uint32_t crc) const {
    CHECK(segment_, "in_log() comes first");
    const auto within = static_cast<std::uint64_t>(value.data() - batch_->body.data());
    CHECK(within <= batch_->body.size() - value.size(), "the value is a part of the body");
    const ValuePlace place{body_.file, static_cast<std::uint32_t>(body_.offset + within)};
    return {place, static_cast<std::uint32_t>(value.size()), crc, 0, {}};
}

std::optional<ValueRef> LargeValues::set(std::string_view key, std::string_view value,
                                         std::uint32_t crc, std::uint64_t revision,
                                         WallTime expires_at, KeyOrigin origin) {
    ValueRef ref = reference_to(value, crc);
    ref.revision = revision;
    ref.expires_at = expires_at;
    ref.origin = origin;
    unflushed_ += value.size();
    written_[0] += value.size();
    const std::optional<ValueRef> replaced = index_.set(key, ref, segment_);
    const bool was_cached = replaced && live_.take(replaced->place);
    // A bulk load must not evict the values that are in use.
    const bool kept = keeps_writes_ && (replaced || live_.has_room_for(value.size()));
    if ((was_cached || kept) && live_.admits(value.size()))
        live_.add(ref.place, SharedBytes::copy(value));
    return replaced;
}

// ---- reads

std::optional<SharedBytes> LargeValues::cached(const ValueRef& ref) const {
    if (std::optional<SharedBytes> value = live_.find(ref.place)) return value;
    return cache_.find(ref);
}

SharedBytes LargeValues::read(const ValueRef& ref) {
    if (std::optional<SharedBytes> value = cached(ref)) {
        cache_meter_.count_hits(1);
        return std::move(*value);
    }
    cache_meter_.count_misses(1);
    if (!wanted_) wanted_ = std::make_shared<ValueFetch>(files_);
    const auto memory = std::make_shared_for_overwrite<char[]>(ref.size);
    wanted_->reads_.push_back({ref, memory.get()});
    wanted_->in_bulk_.push_back(false);
    wanted_->pins_.try_emplace(ref.place.file, index_.files().at(ref.place.file).pin);
    wanted_->bytes_ += ref.size;
    return wanted_->values_.emplace_back(memory, std::string_view(memory.get(), ref.size));
}

SharedBytes LargeValues::read_in_bulk(const ValueRef& ref) {
    const std::size_t before = wanted();
    SharedBytes value = read(ref);
    if (wanted() > before) wanted_->in_bulk_.back() = true;
    return value;
}

void LargeValues::read_ahead(std::string_view key) {
    const ValueRef* ref = index_.find(key);
    if (ref && wanted_ && wanted_->bytes_ + ref->size <= options_.cache_bytes / 4) read(*ref);
}

// A full cache of live values may drop one of these before the batch that awaits it continues, so
// the other cache keeps them too in that case.
void LargeValues::end_fetch(ValueFetch& fetch) {
    const bool all_fit =
        live_.has_room_for(fetch.bytes_ + fetch.reads_.size() * LiveValueCache::kOverheadBytes);
    for (std::size_t i = 0; i < fetch.reads_.size(); ++i) {
        if (!all_fit && fetch.in_bulk_[i]) continue;
        if (!all_fit) cache_.add(fetch.reads_[i].ref.place, fetch.values_[i]);
        live_.add(fetch.reads_[i].ref.place, fetch.values_[i]);
    }
    fetch.pins_.clear();
    if (awaited_.get() == &fetch) awaited_.reset();
}

void LargeValues::fetch_now() {
    const auto fetch = begin_fetch();
    if (!fetch) return;
    fetch->run();
    end_fetch(*fetch);
}

// ---- flushes

NoteRun LargeValues::freeze() {
    CHECK(frozen_.empty(), "one flush at a time");
    unflushed_ = table_bytes_ = 0;
    wants_flush_ = false;
    ValueIndex::Changes changes = index_.take_changes();
    frozen_ = std::move(changes.emptied);
    return std::move(changes.notes);
}

void LargeValues::flushed() {
    frozen_.clear();
}

// Returns the further bytes of large values that may wait for a flush. A flush of large values is a
// small file, but the base merges every few files into all its keys. With flushes of a fixed size,
// the cost of a write would thus grow with the number of keys. A light load gets little slack, so
// that a restart has little to apply again.
std::uint64_t LargeValues::flush_slack() const {
    constexpr std::uint64_t kCheaplyMergedKeys = 32'768, kBytesPerKey = 512, kTimesRecent = 8;
    const std::uint64_t keys = index_.size() - std::min(index_.size(), kCheaplyMergedKeys);
    return std::min(keys * kBytesPerKey, kTimesRecent * recent());
}

// The segment that is being written stays in any case.
void LargeValues::weigh_flush() {
    const FileNumber newest = files_->newest_segment();
    std::uint64_t freed = 0;
    for (const auto& [number, file] : index_.changes().emptied)
        freed += number == newest ? 0 : file->bytes;
    const std::uint64_t tolerated = std::min(recent(), kEmptiedFilesMax * options_.file_bytes);
    wants_flush_ = wants_flush_ || freed > tolerated + flush_slack();
}

// ---- garbage

bool LargeValues::in_use() const {
    return files_ && (index_.size() > 0 || !index_.changes().emptied.empty() || files_->in_use());
}

void LargeValues::tick() {
    written_ = {0, written_[0], written_[1]};
    if (needy_ticks_ > 0) --needy_ticks_;
    weigh_flush();
}

// In percent of what is left alone under load.
std::uint64_t LargeValues::garbage_level() const {
    std::uint64_t live = 0, garbage = 0;
    for (const auto& [number, file] : index_.files()) {
        live += file.live;
        garbage += files_->in_log(*file.pin) || kept_(number) ? 0 : file.garbage();
    }
    const std::uint64_t slack = std::min(kSlackForRecent * recent(), options_.slack_bytes);
    return 100 * garbage / (1 + std::max(slack, live * kGarbagePercent / 100));
}

std::shared_ptr<Collection> LargeValues::begin_collection() {
    const std::uint64_t level = garbage_level();
    overloaded_ = recent() > 0 && level >= kOverloadedFrom;
    if (wants_flush_ || (recent() > 0 && level < 100)) return nullptr;
    const Collection::Terms terms{
        .bytes_max = 1 + (options_.file_bytes - 1) / round_part_,
        .price_max = needy_ticks_ > 0 ? kPriceMaxWithoutRoom : kPriceMax,
        .flush_bytes = table_bytes_ + index_.changes().notes.bytes() + kFlushOverhead};
    std::set<FileNumber> spared = spared_;
    for (const auto& [number, file] : index_.files())
        if (kept_(number)) spared.insert(number);
    auto collection = std::make_shared<Collection>(index_, files_, terms, spared);
    return collection->bytes() > 0 ? collection : nullptr;
}

bool LargeValues::end_collection(Collection& collection) {
    const bool copied = collection.finish(index_, [this](ValuePlace from, ValuePlace to) {
        if (std::optional<SharedBytes> value = live_.take(from)) live_.add(to, *std::move(value));
    });
    if (const auto file = collection.damaged()) spared_.insert(*file);
    constexpr std::uint64_t kRoundPartMax = 16;
    round_part_ = copied ? (round_part_ + 1) / 2 : kRoundPartMax;
    // A flush frees files, and the room that is kept for it.
    if (!copied && (table_bytes_ > 0 || !index_.changes().notes.empty())) wants_flush_ = true;
    weigh_flush();
    return copied;
}

}  // namespace raftbus
