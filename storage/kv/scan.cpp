// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/scan.hpp"

#include <algorithm>
#include <array>

#include "storage/kv/value_checksum.hpp"
#include "storage/values/index.hpp"

namespace raftbus {
namespace {
// The blocks of an answer double in size between these bounds. A long value has its own memory.
constexpr std::size_t kScanBlockBytesMin = 256, kScanBlockBytesMax = 64 << 10;
constexpr std::size_t kOwnMemoryFromBytes = 8 << 10;
}  // namespace

bool ScanCollector::add(std::string_view key, std::string_view value, std::uint64_t revision,
                        const ValueRef* large, KeyOrigin origin) {
    const bool counts = !query_.keys_only || query_.count_values;
    const std::uint64_t value_bytes = large ? large->size : value.size();
    const std::uint64_t bytes = key.size() + (counts ? value_bytes : 0);
    const bool fits = answer_.bytes_read + bytes <= query_.bytes_max;
    if (size() >= query_.limit || (!fits && !empty())) {
        answer_.more = true;
        return false;
    }
    answer_.bytes_read += bytes;
    std::string checksum;
    if (query_.with_crc)
        checksum =
            (large ? ValueChecksum{large->size, large->crc} : ValueChecksum::of(value)).encode();
    if (query_.keys_only) value = checksum;
    answer_.items.push_back({.key = keep(key),
                             .value = keep(value),
                             .revision = revision,
                             .origin = query_.with_version ? origin : KeyOrigin(),
                             .value_bytes = query_.with_size ? value_bytes : 0});
    return true;
}

SharedBytes ScanCollector::keep(std::string_view bytes) {
    if (bytes.empty()) return {{}, ""};
    if (bytes.size() >= kOwnMemoryFromBytes) return SharedBytes::copy(bytes);
    if (bytes.size() > block_bytes_ - block_used_) {
        block_bytes_ = std::clamp(2 * std::max(block_bytes_, bytes.size()), kScanBlockBytesMin,
                                  kScanBlockBytesMax);
        block_ = std::make_shared_for_overwrite<char[]>(block_bytes_);
        block_used_ = 0;
    }
    char* const copy = block_.get() + block_used_;
    block_used_ += bytes.copy(copy, bytes.size());
    return {block_, {copy, bytes.size()}};
}

namespace {

// This many deleted keys in a row are worth remembering.
constexpr std::uint64_t kWorthAGap = 8;

// A run is the keys between the last item and the place that the scan has come to.
class LayeredScan {
public:
    LayeredScan(const ScanQuery& query, const std::vector<std::unique_ptr<KvCursor>>& layers,
                KvGaps& gaps, const ScanBounds& bounds, Work& work)
        : query_(query),
          layers_(layers),
          gaps_(gaps),
          bounds_(bounds),
          work_(work),
          began_fresh_(work.fresh()),
          collector_(query),
          run_from_(query.reverse ? query.end.value().view() : query.start.view()) {
        work_.spend(layers.size() * Work::kFind);
        for (const auto& layer : layers_) pass(layer->hidden());
    }

    ScanStep run() {
        while (stop_ == Stop::none) {
            // A layer may get lost on a hop that leaves the range. The answer needs nothing there.
            if (std::ranges::any_of(layers_, &KvCursor::lost) && !range_is_known()) {
                if (take_deferred()) return lost();
                break;
            }
            const KvCursor* newest = find_newest();
            if (!newest) {
                end_run(end());
                take_deferred();
                break;
            }
            // Only a step that has learned something may end: the next one would do the same again.
            if (learned_ >= bounds_.passed_max ||
                (learned_ + run_ >= bounds_.passed_max && is_news(edge_at(newest->key())))) {
                const std::string edge = edge_at(newest->key());
                end_run(edge);
                if (take_deferred()) return {.reached = edge};
            } else if (newest->erased()) {
                key_ = newest->key();
                pass(1);
                advance();
            } else {
                visit(*newest);
            }
        }
        if (stop_ == Stop::out_of_work) {
            if (!began_fresh_ && !bounds_.in_parts) return {};
            collector_.end_early();
        }
        return {.answer = collector_.finish()};
    }

private:
    // Why the answer ends before a key that exists.
    enum class Stop : std::uint8_t { none, full, out_of_work };
    // A key with an empty value, which may stand for a large one. The index of large values is
    // asked for several keys together, because each look-up would otherwise wait for memory.
    struct Deferred {
        std::string key;
        std::uint64_t revision = 0;
        KeyOrigin origin;
    };

    KvCursor* find_newest() const {
        KvCursor* newest = nullptr;  // of those that are at the next key
        for (const auto& layer : layers_)
            if (layer->valid() && (!newest || precedes(layer->key(), newest->key())))
                newest = layer.get();
        return newest;
    }
    bool precedes(std::string_view one, std::string_view other) const {
        return query_.reverse ? one > other : one < other;
    }
    // Where a run ends that has come to this key, and does not include it.
    std::string edge_at(std::string_view key) const {
        return query_.reverse ? successor(key) : std::string(key);
    }

    // Takes or defers a key that exists, and moves past it unless the answer ends.
    void visit(const KvCursor& newest) {
        key_ = newest.key();
        end_run_at(key_);
        const std::string_view value = newest.value();
        const KeyOrigin origin = query_.with_version ? newest.origin() : KeyOrigin();
        if (value.empty() && bounds_.large && bounds_.large->size() > 0) {
            Deferred& deferred = deferred_[deferred_count_++];
            deferred.key = key_;
            deferred.revision = newest.revision();
            deferred.origin = origin;
            const bool due = deferred_count_ == deferred_.size() || !work_.left() ||
                             collector_.size() + deferred_count_ > query_.limit;
            if (due && !take_deferred()) return;
        } else if (!take_deferred() || !take(key_, value, newest.revision(), nullptr, origin)) {
            return;
        }
        run_from_.assign(key_);
        if (!query_.reverse) run_from_.push_back('\0');
        run_ = 0;
        if (!hop()) advance();
    }

    // These two methods return false if the answer has ended.
    bool take_deferred() {
        if (deferred_count_ == 0) return true;
        const std::span deferred(deferred_.data(), std::exchange(deferred_count_, 0));
        std::array<std::string_view, ExpectedKeys::kKeysMax> keys;
        std::ranges::transform(deferred, keys.begin(), &Deferred::key);
        bounds_.large->expect({keys.data(), deferred.size()});
        std::array<const ValueRef*, ExpectedKeys::kKeysMax> refs{};
        for (std::size_t i = 0; i < deferred.size(); ++i) refs[i] = bounds_.large->find(keys[i]);
        for (std::size_t i = 0; i < deferred.size(); ++i) {
            const ValueRef* const large = refs[i];
            if (large ? !take(keys[i], {}, large->revision, large, large->origin)
                      : !take(keys[i], {}, deferred[i].revision, nullptr, deferred[i].origin))
                return false;
        }
        return true;
    }

    bool take(std::string_view key, std::string_view value, std::uint64_t revision,
              const ValueRef* large, KeyOrigin origin) {
        if (!work_.left() && !collector_.empty())
            stop_ = Stop::out_of_work;
        else if (!collector_.add(key, value, revision, large, origin))
            stop_ = Stop::full;
        else
            work_.spend(Work::kItem + (key.size() + value.size()) / Work::kBytes +
                        (query_.keys_only || !large ? 0 : large->size / Work::kBytes));
        return stop_ == Stop::none;
    }

    // Past key_ in all layers.
    void advance() {
        for (const auto& layer : layers_) {
            if (!layer->valid() || layer->key() != key_) continue;
            layer->next();
            pass(layer->hidden());
        }
    }

    // Over the gap that the run begins in. False: it begins in none.
    bool hop() {
        const std::optional<std::string> to = end_of_gap();
        if (!to) return false;
        work_.spend(Work::kFind);
        for (const auto& layer : layers_) {
            layer->seek(*to);
            pass(layer->hidden());
        }
        return true;
    }

    std::optional<std::string> end_of_gap() const {
        if (query_.reverse) {
            const std::string* begin = gaps_.before(run_from_);
            return begin ? std::optional(*begin) : std::nullopt;
        }
        const KvGaps::End* gap = gaps_.find(run_from_);
        if (!gap) return std::nullopt;
        // There is no place after the last key to seek: no key begins with more than these.
        return gap->value_or(std::string(kBehindAllKeys, '\xff'));
    }

    // Whether a run that ends there is longer than the gaps know. Its count does not tell: a layer
    // may have passed over entries far ahead, beyond the next keys of other layers.
    bool is_news(std::string_view edge) const {
        return precedes(end_of_gap().value_or(run_from_), edge);
    }

    void pass(std::uint64_t entries) {
        run_ += entries;
        work_.spend(entries * Work::kPassed);
    }

    void end_run_at(std::string_view key) {
        if (run_ >= kWorthAGap) end_run(edge_at(key));
    }
    // There is no key between the beginning of the run and `to`.
    void end_run(const KvGaps::End& to) {
        if (run_ < kWorthAGap || (to && !is_news(*to))) return;
        if (query_.reverse)
            gaps_.add(*to, run_from_);
        else
            gaps_.add(run_from_, to);
        learned_ += run_;
    }
    KvGaps::End end() const {
        if (query_.reverse) return std::string(query_.start.view());
        if (!query_.end) return std::nullopt;
        return std::string(query_.end->view());
    }

    // The range before the key that was stepped from, or sought, is known.
    std::string end_of_known() const {
        std::string to = end_of_gap().value_or(run_from_);
        if (!key_.empty() && !precedes(key_, to)) to = query_.reverse ? key_ : successor(key_);
        return to;
    }
    bool range_is_known() const {
        return !precedes(end_of_known(), end().value_or(std::string(kBehindAllKeys, '\xff')));
    }

    ScanStep lost() {
        const std::string from = end_of_known();
        end_run(from);
        return {.lost_at = from, .reached = from};
    }

    const ScanQuery& query_;
    const std::vector<std::unique_ptr<KvCursor>>& layers_;
    KvGaps& gaps_;
    const ScanBounds& bounds_;
    Work& work_;
    const bool began_fresh_;
    ScanCollector collector_;
    std::string run_from_;       // no key has been found from here on
    std::string key_;            // that was looked at last
    std::uint64_t run_ = 0;      // entries passed over in this run
    std::uint64_t learned_ = 0;  // of those in runs that made a gap, or a longer one
    std::array<Deferred, ExpectedKeys::kKeysMax> deferred_;
    std::size_t deferred_count_ = 0;
    Stop stop_ = Stop::none;
};

}  // namespace

ScanStep scan_layers(const ScanQuery& query, const std::vector<std::unique_ptr<KvCursor>>& layers,
                     KvGaps& gaps, const ScanBounds& bounds, Work& work) {
    return LayeredScan(query, layers, gaps, bounds, work).run();
}

bool empty_range(const ScanQuery& query) {
    return query.end && query.end->view() <= query.start.view();
}

}  // namespace raftbus
