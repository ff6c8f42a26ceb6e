// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/layer_scanner.hpp"

#include <utility>

#include "storage/kv/layers.hpp"

namespace raftbus {
namespace {

// Deleted keys that one step of a scan may pass over: a few milliseconds of work.
constexpr std::uint64_t kPassedAtOnce = 10'000;

// A job reads ahead for a small scan by what that returns, and otherwise by several turns of work.
constexpr std::uint64_t kKeysAheadMax = 64 << 10, kBytesAheadMax = 4 << 20;

// The table must outlive the cursor.
class TableCursor final : public KvCursor {
public:
    TableCursor(const KvTable& table, const ScanQuery& query)
        : entries_(table.entries()),
          reverse_(query.reverse),
          low_(entries_.lower_bound(TableKey(query.start.view()))),
          high_(query.end ? entries_.lower_bound(TableKey(query.end->view())) : entries_.end()) {
        CHECK(!empty_range(query), "a cursor that starts past its end never gets there");
    }
    bool valid() const override { return low_ != high_; }
    void next() override {
        CHECK(valid(), "a step past the end leaves the range");
        reverse_ ? --high_ : ++low_;
        if (!reverse_) prefetch_next();
    }
    void seek(std::string_view key) override {
        if (!valid() || (this->key() >= key) != reverse_) return;
        if (reverse_ ? key <= low_->first.view() : key > std::prev(high_)->first.view())
            low_ = high_;
        else
            (reverse_ ? high_ : low_) = entries_.lower_bound(TableKey(key));
    }
    std::string_view key() const override { return at()->first.view(); }
    bool erased() const override { return !at()->second->record; }
    std::string_view value() const override { return record().value(); }
    std::uint64_t revision() const override { return record().revision; }
    KeyOrigin origin() const override { return record().origin(); }
    WallTime expires_at() const override { return record().expires_at(); }

private:
    // The entries lie in the order of their writes, so a scan would miss the CPU's cache at each.
    void prefetch_next() const {
        auto ahead = low_;
        if (ahead == high_ || ++ahead == high_) return;
        __builtin_prefetch(ahead->second->record);
        if (++ahead == high_) return;
        __builtin_prefetch(ahead->second);
        __builtin_prefetch(ahead->first.view().data());
    }
    KvTable::Map::const_iterator at() const { return reverse_ ? std::prev(high_) : low_; }
    const KvTable::Record& record() const {
        CHECK(!erased(), "a deleted key has no value and no revision");
        return *at()->second->record;
    }

    const KvTable::Map& entries_;
    const bool reverse_;
    KvTable::Map::const_iterator low_, high_;  // what is left
};

// Passes every call to another cursor.
class ForwardingCursor : public KvCursor {
public:
    explicit ForwardingCursor(std::unique_ptr<KvCursor> inner) : inner_(std::move(inner)) {}

    bool valid() const override { return inner_->valid(); }
    void next() override { inner_->next(); }
    void seek(std::string_view key) override { inner_->seek(key); }
    bool lost() const override { return inner_->lost(); }
    bool cold() const override { return inner_->cold(); }
    std::uint64_t hidden() const override { return inner_->hidden(); }
    std::string_view key() const override { return inner_->key(); }
    bool erased() const override { return inner_->erased(); }
    std::string_view value() const override { return inner_->value(); }
    std::uint64_t revision() const override { return inner_->revision(); }
    KeyOrigin origin() const override { return inner_->origin(); }
    WallTime expires_at() const override { return inner_->expires_at(); }

private:
    const std::unique_ptr<KvCursor> inner_;
};

// The base's cursor, which hops over ranges that are known to be empty there.
class HoppingCursor final : public ForwardingCursor {
public:
    HoppingCursor(std::unique_ptr<KvCursor> base, const KvGaps& gaps, bool reverse)
        : ForwardingCursor(std::move(base)), gaps_(gaps), reverse_(reverse) {}

    void next() override {
        const std::string behind = reverse_ ? std::string(key()) : successor(key());
        if (reverse_ ? bool(gaps_.before(behind)) : bool(gaps_.find(behind)))
            seek(behind);
        else
            ForwardingCursor::next();
    }
    void seek(std::string_view key) override {
        if (reverse_) return ForwardingCursor::seek(gaps_.before(key) ? *gaps_.before(key) : key);
        const KvGaps::End* gap = gaps_.find(key);
        if (!gap) return ForwardingCursor::seek(key);
        ForwardingCursor::seek(gap->value_or(std::string(kBehindAllKeys, '\xff')));
    }

private:
    const KvGaps& gaps_;
    const bool reverse_;
};

// A layer's cursor, which never stops in a range that a newer table has erased.
class HidingCursor final : public ForwardingCursor {
public:
    HidingCursor(std::unique_ptr<KvCursor> layer, const KvGaps& erased, bool reverse)
        : ForwardingCursor(std::move(layer)), erased_(erased), reverse_(reverse) {
        leave_erased_ranges();
    }

    void next() override {
        ForwardingCursor::next();
        leave_erased_ranges();
    }
    void seek(std::string_view key) override {
        ForwardingCursor::seek(key);
        leave_erased_ranges();
    }

private:
    void leave_erased_ranges() {
        while (valid()) {
            const KvGaps::End* end = erased_.find(key());
            if (!end) return;
            ForwardingCursor::seek(reverse_ ? *erased_.before(successor(key())) : end->value());
        }
    }

    const KvGaps& erased_;
    const bool reverse_;
};

std::unique_ptr<KvCursor> without(const KvGaps& erased, std::unique_ptr<KvCursor> layer,
                                  bool reverse) {
    if (erased.empty()) return layer;
    return std::make_unique<HidingCursor>(std::move(layer), erased, reverse);
}

// Returns a cursor that may wait for the disk, and passes any number of tombstones.
std::unique_ptr<KvCursor> patient_cursor(KvBase& base, const ScanQuery& query,
                                         const std::vector<KvGaps>& hidden) {
    std::unique_ptr<KvCursor> cursor = base.cursor(query, 0);
    for (const KvGaps& erased : hidden) cursor = without(erased, std::move(cursor), query.reverse);
    return cursor;
}

// The query without the gap that it begins in, if there is one. It may be empty then, but does not
// end before it starts.
ScanQuery behind(const KvGaps& gaps, ScanQuery query) {
    if (query.reverse) {
        if (!query.end) query.end = SharedBytes::own(std::string(kBehindAllKeys, '\xff'));
        if (const std::string* begin = gaps.before(query.end->view()))
            query.end = *begin < query.start.view() ? query.start : SharedBytes::copy(*begin);
    } else if (const KvGaps::End* gap = gaps.find(query.start.view())) {
        query.start = query.end && (!*gap || **gap > query.end->view())
                          ? *query.end
                          : SharedBytes::own(gap->value_or(std::string(kBehindAllKeys, '\xff')));
    }
    return query;
}

// Reads up to `keys` keys of the range.
void read_ahead(KvBase& base, const KeyInterval& range, bool reverse, std::uint64_t keys,
                const std::vector<KvGaps>& hidden) {
    ScanQuery query = range.query();
    query.reverse = reverse;
    query.limit = keys;
    const std::unique_ptr<KvCursor> cursor = patient_cursor(base, query, hidden);
    for (std::uint64_t bytes = 0; cursor->valid() && keys > 0 && bytes < kBytesAheadMax; --keys) {
        bytes += cursor->key().size() + cursor->value().size();
        cursor->next();
    }
}

}  // namespace

std::optional<ScanAnswer> LayerScanner::scan(const KvTable& newest, const KvTable* frozen,
                                             const ScanQuery& query, bool in_parts, Work& work) {
    return scan_within(newest, frozen, query, {kPassedAtOnce, in_parts, &values_.index()}, work);
}

std::optional<ScanAnswer> LayerScanner::scan_records(const KvTable& newest, const KvTable* frozen,
                                                     const ScanQuery& query, Work& work) {
    return scan_within(newest, frozen, query, {.passed_max = kPassedAtOnce, .in_parts = true},
                       work);
}

std::optional<ScanAnswer> LayerScanner::scan_within(const KvTable& newest, const KvTable* frozen,
                                                    const ScanQuery& asked,
                                                    const ScanBounds& bounds, Work& work) {
    const ScanQuery query = behind(gaps_, asked);
    ScanStops* const stops = lookups_.scan_stops();
    if (empty_range(query)) {
        if (stops != nullptr) stops->answered();
        return ScanAnswer{.with_version = query.with_version};
    }
    const Work before = work;
    Step last = step(newest, frozen, query, bounds, /*waits=*/stops == nullptr, work);
    if (stops != nullptr) {
        // The job has read the keys in vain, so another job would do no better.
        if (last.cold && stops->was_read_ahead())
            last = step(newest, frozen, query, bounds, /*waits=*/true, work = before);
        if (!last.step.answer) stops->stopped(last.step.reached, query.reverse);
        if (stops->exhausted()) {
            const ScanBounds none{.in_parts = true, .large = bounds.large};
            last = step(newest, frozen, query, none, /*waits=*/true, work = before);
            CHECK(last.step.answer, "a step without bounds cannot stop");
        }
        if (last.step.answer) stops->answered();
    }
    std::optional<ScanAnswer>& answer = last.step.answer;
    if (answer && bounds.large && !query.keys_only)
        for (Item& item : answer->items)
            if (const ValueRef* large =
                    item.value.empty() ? values_.index().find(item.key.view()) : nullptr)
                item.value = answer->more ? values_.read_in_bulk(*large) : values_.read(*large);
    if (last.step.lost_at) want_search(newest, frozen, query, bounds, last);
    return std::move(answer);
}

// Replaces the wish of another scan, which asks again when it is repeated.
void LayerScanner::want_search(const KvTable& newest, const KvTable* frozen, const ScanQuery& query,
                               const ScanBounds& bounds, const Step& stop) {
    wanted_ = std::make_shared<Search>(Search{KeyInterval::of(query), query.reverse});
    (query.reverse ? *wanted_->keys.end : wanted_->keys.start) = *stop.step.lost_at;
    CHECK(!empty_range(wanted_->keys.query()), "a job for an empty range would achieve nothing");
    for (const KvTable* table : {frozen, &newest})
        if (table) wanted_->hidden.push_back(table->erased_ranges());
    if (!stop.cold) return;
    // A caller that reads in parts comes back for more.
    const bool small = query.limit < kKeysAheadMax && (!bounds.in_parts || query.limit == 1);
    wanted_->keys_ahead = small ? query.limit + 1 : kKeysAheadMax;
    lookups_.scan_stops()->await_read_ahead({wanted_, &wanted_->ended});
}

LayerScanner::Step LayerScanner::step(const KvTable& newest, const KvTable* frozen,
                                      const ScanQuery& query, const ScanBounds& bounds, bool waits,
                                      Work& work) {
    const ScanQuery beneath = behind(base_gaps_, query);
    CHECK(!beneath.end || beneath.start.view() <= beneath.end->view(),
          "a hop over a gap ends within the range");
    std::vector<std::unique_ptr<KvCursor>> layers;
    layers.push_back(std::make_unique<TableCursor>(newest, query));
    if (frozen)
        layers.push_back(without(newest.erased_ranges(),
                                 std::make_unique<TableCursor>(*frozen, query), query.reverse));
    const std::uint64_t hidden_max = bounds.passed_max == UINT64_MAX ? 0 : bounds.passed_max;
    std::unique_ptr<KvCursor> base =
        waits ? base_->cursor(beneath, hidden_max) : base_->cached_cursor(beneath, hidden_max);
    if (!base_gaps_.empty())
        base = std::make_unique<HoppingCursor>(std::move(base), base_gaps_, query.reverse);
    if (frozen) base = without(frozen->erased_ranges(), std::move(base), query.reverse);
    layers.push_back(without(newest.erased_ranges(), std::move(base), query.reverse));
    ScanStep result = scan_layers(query, layers, gaps_, bounds, work);
    const bool cold = result.lost_at && layers.back()->cold();
    return {std::move(result), cold};
}

// The job asks the base for its next key, however many tombstones precede that key.
std::function<void()> LayerScanner::begin_skip_tombstones() {
    if (!wanted_) return {};
    CHECK(!running_, "one search at a time");
    running_ = std::exchange(wanted_, nullptr);
    return [base = base_, search = running_] {
        KeyInterval& keys = search->keys;
        if (search->keys_ahead > 0)
            return read_ahead(*base, keys, search->reverse, search->keys_ahead, search->hidden);
        ScanQuery query = keys.query();
        query.reverse = search->reverse;
        const auto found = patient_cursor(*base, query, search->hidden);
        if (!found->valid()) return;
        if (search->reverse)
            keys.start = successor(found->key());
        else
            keys.end = found->key();
    };
}

void LayerScanner::end_skip_tombstones() {
    const auto search = std::exchange(running_, nullptr);
    CHECK(search, "a search was begun");
    search->ended = true;
    if (search->keys_ahead > 0) return;
    // The flush may have put newer keys into the ranges that the job has passed over.
    const bool skipped = !std::ranges::all_of(search->hidden, &KvGaps::empty);
    if (!search->outdated || !skipped) base_gaps_.add(search->keys.start, search->keys.end);
}

// A search that has not begun may have copied ranges that the base now has, with newer keys in
// them.
void LayerScanner::base_written() {
    base_gaps_.clear();
    if (wanted_) wanted_->hidden.clear();
    if (running_) running_->outdated = true;
}

void LayerScanner::state_replaced() {
    gaps_.clear();
    base_gaps_.clear();
    wanted_.reset();
}

}  // namespace raftbus
