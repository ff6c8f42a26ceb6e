// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/past_reads.hpp"

#include <algorithm>

#include "storage/kv/past.hpp"
#include "storage/kv/scan.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kReadAtOnce = 1'024;  // keys of the present, if not all are returned
// Keys of the past that one part passes whatever work is left: the present's were read already.
constexpr std::uint64_t kPastKeysAtOnce = 4'096;

// A page of HISTORY grows to this size rather than end inside its only revision.
constexpr std::uint64_t kRevisionBytesMax = 16 << 20;

std::optional<OutOfReach> out_of_reach(KvReading& state, const KeyInterval& keys, LogIndex as_of) {
    const LogIndex applied = state.applied().index;
    const LogIndex first = state.past().first(keys, applied);
    if (first <= as_of && as_of <= applied) return std::nullopt;
    return OutOfReach{as_of, first, applied, state.past().keeps_history()};
}

std::optional<Item> item_of(const std::optional<KvFound>& found) {
    if (!found) return std::nullopt;
    return Item{{}, SharedBytes::copy(found->value), found->revision};
}

void add_lifetime(KeyVersion& version, const Past::Undo& undo) {
    if (undo.event == KeyEvent::expire || !undo.before || !undo.before->expires_at) return;
    version.prev_ttl_ms = std::max<std::uint64_t>(1, ms_until(undo.before->expires_at, undo.clock));
    version.prev_lease = undo.leased.id;
}

// Walks over the keys of the past that are in a query's range, in its direction.
class PastKeys {
public:
    PastKeys(const Past& past, const ScanQuery& query) : reverse_(query.reverse) {
        const auto& keys = past.keys();
        low_ = keys.lower_bound(query.start.view());
        high_ = query.end ? keys.lower_bound(std::max(query.end->view(), query.start.view()))
                          : keys.end();
    }
    bool valid() const { return low_ != high_; }
    std::string_view key() const { return reverse_ ? *std::prev(high_) : *low_; }
    void next() { reverse_ ? --high_ : ++low_; }
    bool before(std::string_view other) const {
        return valid() && (reverse_ ? key() > other : key() < other);
    }

private:
    const bool reverse_;
    absl::btree_set<std::string_view>::const_iterator low_, high_;
};

// Reads the present part by part, and undoes in each what has happened since.
class RangeRead {
public:
    RangeRead(KvReading& state, RangeQuery& query, Work& work)
        : state_(state), past_(state.past()), query_(query), work_(work) {}

    std::optional<Answer> run() {
        do {
            const std::optional<ScanAnswer> part = state_.scan_some(next_part(), work_);
            if (!part) break;
            if (merge(*part) && !part->more) return finish();
        } while (!answer_.more && work_.left());
        if (answer_.items.empty()) return std::nullopt;
        answer_.more = true;
        return finish();
    }

private:
    ScanQuery next_part() const {
        ScanQuery part = query_.scan;
        const bool filters = query_.min_revision > 0 || query_.max_revision < UINT64_MAX;
        part.limit =
            query_.counted || filters ? kReadAtOnce : part.limit - answer_.items.size() + 1;
        // Once a COUNT has proved long, one part takes the whole turn. That saves seeks, and the
        // part is not discarded when the work runs out in it, as a part that began late would be.
        if (query_.counted.value_or(0) >= kReadAtOnce && work_.fresh()) part.limit = kBulkScanKeys;
        return part;
    }

    // True: all of the part was taken. Moves the query past what was.
    bool merge(const ScanAnswer& part) {
        last_.reset();
        const bool whole = take_all(part);
        if (last_) move_past(query_.scan, *last_);
        return whole;
    }

    bool take_all(const ScanAnswer& part) {
        PastKeys changed(past_, query_.scan);
        std::uint64_t passed = 0;
        const auto take_changed = [&] {
            work_.spend(Work::kItem);
            if (++passed > kPastKeysAtOnce && !work_.left()) return false;
            return take(changed.key(), nullptr, true);
        };
        for (const Item& item : part.items) {
            for (; changed.before(item.key.view()); changed.next())
                if (!take_changed()) return false;
            const bool has_past = changed.valid() && changed.key() == item.key.view();
            if (!take(item.key.view(), &item, has_past)) return false;
            if (has_past) changed.next();
        }
        for (; !part.more && changed.valid(); changed.next())
            if (!take_changed()) return false;
        return true;
    }

    // `now`: null if the key is absent at present. False: the answer is full.
    bool take(std::string_view key, const Item* now, bool has_past) {
        const auto undo = has_past ? past_.after(key, query_.as_of) : std::nullopt;
        const std::uint64_t revision = undo  ? undo->before.value_or(KvFound()).revision
                                       : now ? now->revision
                                             : 0;
        if (revision > 0 && query_.min_revision <= revision && revision <= query_.max_revision) {
            if (query_.counted)
                ++*query_.counted;
            else if (!add(undo ? item_before(*undo) : *now))
                return false;
        }
        last_ = key;
        return true;
    }

    Item item_before(const Past::Undo& undo) {
        const std::string_view value = query_.scan.keys_only ? "" : undo.before->value;
        work_.spend(Work::kItem + value.size() / Work::kBytes);
        return {SharedBytes::copy(undo.key), SharedBytes::copy(value), undo.before->revision};
    }

    bool add(Item item) {
        const std::uint64_t bytes = answer_.bytes_read + item.key.size() + item.value.size();
        answer_.more = answer_.items.size() >= query_.scan.limit ||
                       (bytes > query_.scan.bytes_max && !answer_.items.empty());
        if (answer_.more) return false;
        answer_.bytes_read = bytes;
        answer_.items.push_back(std::move(item));
        return true;
    }

    Answer finish() {
        if (query_.counted) return CountAnswer{*query_.counted, query_.as_of};
        answer_.as_of = query_.as_of;
        return std::move(answer_);
    }

    KvReading& state_;
    const Past& past_;
    RangeQuery& query_;
    Work& work_;
    ScanAnswer answer_;
    std::optional<std::string_view> last_;  // that was looked at, in this part
};

}  // namespace

Answer get_as_of(KvReading& state, const GetQuery& query, Work& work) {
    const std::string_view key = query.key.view();
    if (auto beyond = out_of_reach(state, KeyInterval::of_key(key), query.as_of)) return *beyond;
    const auto undo = state.past().after(key, query.as_of);
    GetAnswer answer{undo ? item_of(undo->before) : state.get_some(key, work), query.as_of};
    work.spend_find(answer.item ? answer.item->value.size() : 0);
    return answer;
}

Answer history_of(KvReading& state, const HistoryQuery& query, Work& work) {
    const std::string_view key = query.key.view();
    const LogIndex applied = state.applied().index, as_of = query.as_of ? query.as_of : applied;
    const KeyInterval keys = KeyInterval::of_key(key);
    if (auto beyond = out_of_reach(state, keys, as_of)) return *beyond;
    const Past& past = state.past();
    const LogIndex first = past.first(keys, applied);
    // The key's versions are numbered from 0, which is what the key held at `first`. The value that
    // a change wrote is the before-image of the next change.
    const std::size_t changes = past.changes_after(key, first);
    const auto version = [&](std::size_t n) -> std::optional<KeyVersion> {
        const std::optional<Item> held =
            n < changes ? item_of(past.after(key, first, n)->before) : state.get_some(key, work);
        const SharedBytes value = held ? held->value : SharedBytes();
        work.spend(Work::kFind + value.size() / Work::kBytes);
        if (n > 0) {
            const Past::Undo undo = past.after(key, first, n - 1).value();
            KeyVersion changed{undo.event, value, undo.revision};
            add_lifetime(changed, undo);
            return changed;
        }
        if (!held) return std::nullopt;
        return KeyVersion{KeyEvent::set, value, held->revision};
    };
    HistoryAnswer answer{query.key, {}, std::max(first, LogIndex(1))};
    std::vector<KeyVersion>& page = answer.versions;
    std::size_t left = changes - past.changes_after(key, as_of) + 1;
    left -= std::min<std::uint64_t>(left, query.offset.value_or(0));
    for (std::uint64_t bytes = 0; left > 0 && !answer.more; --left) {
        std::optional<KeyVersion> next = version(left - 1);
        if (!next) break;
        bytes += key.size() + next->value.size();
        const bool full = page.size() >= query.limit || (bytes > query.bytes_max && !page.empty());
        // Without an offset the next page begins at a revision, so this page holds whole ones.
        const bool inside = full && !query.offset && page.back().revision == next->revision;
        if (inside && page.front().revision == next->revision) {
            if (bytes > kRevisionBytesMax)
                return RevisionTooLarge{next->revision, kRevisionBytesMax};
        } else if (full) {
            while (inside && page.back().revision == next->revision) page.pop_back();
            answer.more = true;
        }
        if (!answer.more) page.push_back(*std::move(next));
    }
    return answer;
}

std::optional<Answer> read_range(KvReading& state, RangeQuery& query, Work& work) {
    if (!query.as_of) query.as_of = state.applied().index;
    if (auto beyond = out_of_reach(state, KeyInterval::of(query.scan), query.as_of)) return *beyond;
    return RangeRead(state, query, work).run();
}

}  // namespace raftbus
