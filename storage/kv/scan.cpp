// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/scan.hpp"

#include "storage/values/index.hpp"

namespace raftbus {
namespace {
// What is appended to others' memory may have to move with it as that grows.
constexpr std::size_t kLarge = 16 << 10;
}  // namespace

bool ScanCollector::add(std::string_view key, std::string_view value, std::uint64_t revision,
                        std::uint64_t unread, KeyOrigin origin) {
    const bool counts = !query_.keys_only || query_.count_values;
    const std::uint64_t bytes = key.size() + (counts ? value.size() + unread : 0);
    if (query_.keys_only) value = {};
    const bool fits = counted_ + bytes <= query_.bytes_max;
    if (places_.size() >= query_.limit || (!fits && !places_.empty())) {
        more_ = true;
        return false;
    }
    counted_ += bytes;
    if (query_.with_version) origins_.push_back(origin);
    Place& place = places_.emplace_back(Place{bytes_.size(), key.size(), 0, revision, {}});
    bytes_.append(key);
    if (value.size() >= kLarge) {
        place.large = SharedBytes::copy(value);
    } else {
        place.value_bytes = value.size();
        bytes_.append(value);
    }
    return true;
}

ScanAnswer ScanCollector::finish() {
    ScanAnswer answer;
    answer.more = more_;
    answer.bytes_read = counted_;
    const SharedBytes memory = SharedBytes::own(std::move(bytes_));
    answer.items.reserve(places_.size());
    for (Place& place : places_) {
        const std::string_view both =
            memory.view().substr(place.offset, place.key_bytes + place.value_bytes);
        answer.items.push_back({memory.part(both.substr(0, place.key_bytes)),
                                place.large.empty() ? memory.part(both.substr(place.key_bytes))
                                                    : std::move(place.large),
                                place.revision});
    }
    answer.with_version = query_.with_version;
    for (std::size_t i = 0; i < origins_.size(); ++i) answer.items[i].origin = origins_[i];
    return answer;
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
        for (;;) {
            for (const auto& layer : layers_)
                if (layer->lost()) return lost();
            const KvCursor* newest = find_newest();
            if (!newest) break;
            // Only a step that has learned something may end: the next one would do the same again.
            if (learned_ >= bounds_.passed_max ||
                (learned_ + run_ >= bounds_.passed_max && is_news(edge_at(newest->key())))) {
                end_run(edge_at(newest->key()));
                return {};
            }
            if (newest->erased()) {
                key_ = newest->key();
                pass(1);
                advance();
            } else if (out_of_work(*newest)) {
                if (!began_fresh_ && !bounds_.in_parts) return {};
                collector_.end_early();
                break;
            } else if (!take(*newest)) {
                break;
            }
        }
        if (!full_) end_run(end());
        return {collector_.finish(), {}};
    }

private:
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

    // A key is there, and this step is to end before it.
    bool out_of_work(const KvCursor& newest) {
        if (work_.left() || collector_.empty()) return false;
        end_run_at(newest.key());
        full_ = true;
        return true;
    }

    // False: the answer is full.
    bool take(const KvCursor& newest) {
        key_ = newest.key();
        end_run_at(key_);
        const ValueRef* large =
            bounds_.large && newest.value().empty() ? bounds_.large->find(key_) : nullptr;
        full_ = large ? !collector_.add(key_, {}, large->revision, large->size, large->origin)
                      : !collector_.add(key_, newest.value(), newest.revision(), 0,
                                        query_.with_version ? newest.origin() : KeyOrigin());
        if (full_) return false;
        work_.spend(Work::kItem + (key_.size() + newest.value().size()) / Work::kBytes);
        if (large && !query_.keys_only) work_.spend(large->size / Work::kBytes);
        run_from_.assign(key_);
        if (!query_.reverse) run_from_.push_back('\0');
        run_ = 0;
        if (!hop()) advance();
        return true;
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
    ScanStep lost() {
        std::string from = end_of_gap().value_or(run_from_);
        if (!key_.empty() && !precedes(key_, from)) from = query_.reverse ? key_ : successor(key_);
        end_run(from);
        return {std::nullopt, from};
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
    bool full_ = false;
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
