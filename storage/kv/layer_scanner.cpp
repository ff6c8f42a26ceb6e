// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/layer_scanner.hpp"

#include <utility>

#include "storage/kv/layers.hpp"

namespace raftbus {
namespace {

// Deleted keys that one step of a scan may pass over: a few milliseconds of work.
constexpr std::uint64_t kPassedAtOnce = 10'000;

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

private:
    KvTable::Map::const_iterator at() const { return reverse_ ? std::prev(high_) : low_; }
    const KvTable::Record& record() const {
        CHECK(!erased(), "a deleted key has no value and no revision");
        return *at()->second->record;
    }

    const KvTable::Map& entries_;
    const bool reverse_;
    KvTable::Map::const_iterator low_, high_;  // what is left
};

// The base's cursor, which hops over ranges that are known to be empty there.
class HoppingCursor final : public KvCursor {
public:
    HoppingCursor(std::unique_ptr<KvCursor> base, const KvGaps& gaps, bool reverse)
        : base_(std::move(base)), gaps_(gaps), reverse_(reverse) {}
    bool valid() const override { return base_->valid(); }
    void next() override {
        const std::string behind = reverse_ ? std::string(key()) : successor(key());
        if (reverse_ ? bool(gaps_.before(behind)) : bool(gaps_.find(behind)))
            seek(behind);
        else
            base_->next();
    }
    void seek(std::string_view key) override {
        if (reverse_) return base_->seek(gaps_.before(key) ? *gaps_.before(key) : key);
        const KvGaps::End* gap = gaps_.find(key);
        if (!gap) return base_->seek(key);
        base_->seek(gap->value_or(std::string(kBehindAllKeys, '\xff')));
    }
    bool lost() const override { return base_->lost(); }
    std::uint64_t hidden() const override { return base_->hidden(); }
    std::string_view key() const override { return base_->key(); }
    bool erased() const override { return base_->erased(); }
    std::string_view value() const override { return base_->value(); }
    std::uint64_t revision() const override { return base_->revision(); }

private:
    const std::unique_ptr<KvCursor> base_;
    const KvGaps& gaps_;
    const bool reverse_;
};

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

}  // namespace

std::optional<ScanAnswer> LayerScanner::scan(const KvTable& newest, const KvTable* frozen,
                                             const ScanQuery& asked, bool in_parts, Work& work) {
    const ScanQuery query = behind(gaps_, asked);
    if (empty_range(query)) return ScanAnswer();
    const ScanQuery beneath = behind(base_gaps_, query);
    CHECK(!beneath.end || beneath.start.view() <= beneath.end->view(),
          "a hop over a gap ends within the range");
    std::vector<std::unique_ptr<KvCursor>> layers;
    layers.push_back(std::make_unique<TableCursor>(newest, query));
    if (frozen) layers.push_back(std::make_unique<TableCursor>(*frozen, query));
    std::unique_ptr<KvCursor> base = base_->cursor(beneath, kPassedAtOnce);
    if (!base_gaps_.empty())
        base = std::make_unique<HoppingCursor>(std::move(base), base_gaps_, query.reverse);
    layers.push_back(std::move(base));
    ScanStep step =
        scan_layers(query, layers, gaps_, {kPassedAtOnce, in_parts, &values_.index()}, work);
    if (step.answer && !query.keys_only)
        for (Item& item : step.answer->items)
            if (const ValueRef* large =
                    item.value.empty() ? values_.index().find(item.key.view()) : nullptr)
                item.value = values_.read(*large);
    if (step.lost_at) {
        wanted_ = std::make_shared<Search>(Search{KeyInterval::of(query), query.reverse});
        (query.reverse ? *wanted_->keys.end : wanted_->keys.start) = *step.lost_at;
    }
    return std::move(step.answer);
}

// The job asks the base for its next key, however many tombstones precede that key.
std::function<void()> LayerScanner::begin_skip_tombstones() {
    if (!wanted_) return {};
    CHECK(!running_, "one search at a time");
    running_ = std::exchange(wanted_, nullptr);
    return [base = base_, search = running_] {
        KeyInterval& keys = search->keys;
        if (search->reverse) {
            ScanQuery query = keys.query();
            query.reverse = true;
            const auto last = base->cursor(query, 0);
            if (last->valid()) keys.start = successor(last->key());
        } else if (auto found = base->next_key(keys.start, keys.end)) {
            keys.end = std::move(found);
        }
    };
}

void LayerScanner::end_skip_tombstones() {
    const auto search = std::exchange(running_, nullptr);
    CHECK(search, "a search was begun");
    base_gaps_.add(search->keys.start, search->keys.end);
}

void LayerScanner::state_replaced() {
    gaps_.clear();
    base_gaps_.clear();
    wanted_.reset();
}

}  // namespace raftbus
