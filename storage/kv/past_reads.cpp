// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/past_reads.hpp"

#include <algorithm>
#include <array>

#include "storage/kv/key_hash.hpp"
#include "storage/kv/lookups/key_lookups.hpp"
#include "storage/kv/metadata/parts.hpp"
#include "storage/kv/scan.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kReadAtOnce = 1'024;  // keys of the present, if not all are returned
// Keys of the past that one part passes whatever work is left: the present's were read already.
constexpr std::uint64_t kPastKeysAtOnce = 4'096;

// The main thread searches the history itself if at most this many changes in memory are concerned.
constexpr std::uint64_t kChangesAtOnce = 4'096;

std::optional<OutOfReach> out_of_reach(KvReading& state, const KeyInterval& keys, LogIndex as_of,
                                       bool pinned) {
    const LogIndex applied = state.applied().index;
    const LogIndex floor = pinned ? LogIndex() : state.parts().floor;
    const LogIndex first = std::max(floor, state.history().first(applied, keys));
    if (first <= as_of && as_of <= applied) return std::nullopt;
    return OutOfReach{as_of, first, applied, state.history().enabled()};
}

// Returns true if the keys are the same now as at that revision.
bool is_present(KvReading& state, LogIndex as_of) {
    const LogIndex applied = state.applied().index;
    return state.history().unchanged_since(applied) <= as_of && as_of <= applied;
}

// Brings the search up to the applied index. Returns false if that needs a job.
bool catch_up(KvReading& state, const KeyInterval& keys, HistorySearch& search, Work& work) {
    const KvHistory& history = state.history();
    const LogIndex applied = state.applied().index;
    const ChangePosition from = search.needs_from(history.first(applied, keys));
    const auto changes = history.log().changes_in_memory(from, kChangesAtOnce);
    search.pending = !changes || *changes > kChangesAtOnce;
    if (search.pending) return false;
    std::uint64_t no_segments = 0;
    const std::uint64_t bytes = search.bytes();
    search.advance(history.view(from.revision, applied), *state.segments(), no_segments);
    work.spend(*changes + (std::max(search.bytes(), bytes) - bytes) / Work::kBytes);
    return !search.pending;
}

// Nullopt means that the key is absent.
using Held = std::optional<Item>;

// Returns nullopt if the search is pending.
std::optional<Held> searched_value(KvReading& state, std::string_view key, HistorySearch& search,
                                   Work& work) {
    if (!search.images) search.images = ImageSearch::of_key(key, search.as_of);
    const bool found = search.images->settled() && !search.images->images().begin()->second.unread;
    if (!found && !catch_up(state, KeyInterval::of_key(key), search, work)) return std::nullopt;
    if (!search.images->settled()) return state.get_some(key, work);
    const ImageSearch::Image& image = search.images->images().begin()->second;
    return image.revision ? Held(Item{{}, image.value, image.revision, image.origin, image.lease})
                          : Held();
}

// Announces the first few of these keys, so that the state can load them together.
void prefetch(KvReading& state, std::span<const SharedBytes> keys) {
    std::array<std::string_view, ExpectedKeys::kKeysMax> views;
    const std::size_t count = std::min(keys.size(), views.size());
    std::ranges::transform(keys.first(count), views.begin(), &SharedBytes::view);
    state.expect_reads({views.data(), count});
}

// Walks over the changed keys of a query's range, in its direction.
class ChangedKeys {
public:
    ChangedKeys(const ImageSearch::Images& images, const ScanQuery& query)
        : reverse_(query.reverse) {
        low_ = images.lower_bound(query.start.view());
        high_ = query.end ? images.lower_bound(std::max(query.end->view(), query.start.view()))
                          : images.end();
    }

    bool valid() const { return low_ != high_; }
    std::string_view key() const { return at()->first; }
    // An image with revision 0 means that the key was absent.
    const ImageSearch::Image& image() const { return at()->second; }
    void next() { reverse_ ? --high_ : ++low_; }
    bool before(std::string_view other) const {
        return valid() && (reverse_ ? key() > other : key() < other);
    }

private:
    ImageSearch::Images::const_iterator at() const { return reverse_ ? std::prev(high_) : low_; }

    const bool reverse_;
    ImageSearch::Images::const_iterator low_, high_;
};

bool filters(const RangeQuery& query) {
    return query.min_revision > 0 || query.max_revision < UINT64_MAX;
}

// Returns what the search must find. A plain count needs only the index of the history.
ScanQuery images_for(const RangeQuery& query) {
    ScanQuery wanted = query.scan;
    if (query.counted || filters(query)) wanted.limit = UINT64_MAX;
    if (query.counted && !query.sorted) {
        wanted.keys_only = true;
        wanted.with_version = false;
    }
    return wanted;
}

// Keys with equal numbers stay in the order in which the scan passes them.
void sort_in(SortedKeys& sorted, std::uint64_t limit, std::string_view key, Item item, Work& work) {
    const auto number = [by = sorted.by](const Item& of) {
        const KeyOrigin origin = of.origin.resolved(of.revision);
        return by == SortBy::revision  ? of.revision
               : by == SortBy::created ? origin.created
                                       : origin.version;
    };
    std::vector<Item>& first = sorted.first;
    const auto place = std::ranges::partition_point(first, [&](const Item& other) {
        return sorted.descending ? number(other) >= number(item) : number(other) <= number(item);
    });
    if (sorted.cut && place == first.end()) return;
    item.key = SharedBytes::copy(key);
    first.insert(place, std::move(item));
    work.spend(Work::kItem + first.size() / 8);
    std::size_t fitting = 0;
    for (std::uint64_t bytes = 0; fitting < first.size() && fitting < limit; ++fitting)
        if ((bytes += first[fitting].key.size()) > SortedKeys::kKeyBytesMax) break;
    if (fitting == first.size()) return;
    sorted.cut = true;
    first.resize(fitting + 1);
}

// Turns the count that ends a sorted scan into the scan's answer.
std::optional<Answer> with_sorted_keys(std::optional<Answer> answer, const RangeQuery& query) {
    if (!query.sorted || !answer || !std::holds_alternative<CountAnswer>(*answer)) return answer;
    ScanAnswer page{query.sorted->first, query.sorted->cut, 0, query.as_of,
                    query.scan.with_version};
    if (page.more) page.items.pop_back();
    return page;
}

// Counts the present by runs, and subtracts what has grown since the query's revision. The log of
// creations must reach that revision.
std::optional<Answer> count_by_runs(KvReading& state, RangeQuery& query, Work& work) {
    KeyInterval rest = KeyInterval::of(query.scan), covered = rest;
    std::uint64_t& counted = query.counted.value();
    const auto scan = [&](const ScanQuery& part) { return state.scan_some(part, work); };
    const bool done = state.key_runs().count(rest, counted, scan, work);
    if (!done) covered.end = rest.start;
    if (!is_present(state, query.as_of) && covered.contains(covered.start))
        counted -= static_cast<std::uint64_t>(
            state.history().creations().growth_since(query.as_of, covered, work));
    if (done) return CountAnswer{counted, query.as_of, query.scan.with_version};
    query.scan.start = SharedBytes::own(std::move(rest.start));
    return std::nullopt;
}

// Reads the present part by part, and undoes in each what has happened since.
class RangeRead {
public:
    RangeRead(KvReading& state, const ImageSearch::Images& images, RangeQuery& query, Work& work)
        : state_(state), images_(images), query_(query), work_(work) {}

    std::optional<Answer> run() {
        do {
            std::optional<ScanAnswer> part = state_.scan_some(next_part(), work_);
            if (!part) break;
            if (merge(*part) && !part->more) return finish();
        } while (!answer_.more && work_.left() && !(query_.on_trial && answer_.items.empty()));
        if (answer_.items.empty()) return std::nullopt;
        answer_.more = true;
        return finish();
    }

private:
    ScanQuery next_part() const {
        ScanQuery part = query_.scan;
        part.limit =
            query_.counted || filters(query_) ? kReadAtOnce : part.limit - answer_.items.size() + 1;
        // Once a COUNT has proved long, one part takes the whole turn, as in KeyRuns::count().
        if (query_.counted.value_or(0) >= kReadAtOnce && work_.fresh()) part.limit = kBulkScanKeys;
        return part;
    }

    // True: all of the part was taken. Moves the query past what was, and the part's items
    // into the answer.
    bool merge(ScanAnswer& part) {
        last_.reset();
        const bool whole = take_all(part);
        if (last_) move_past(query_.scan, *last_);
        return whole;
    }

    bool take_all(ScanAnswer& part) {
        if (!query_.counted && answer_.items.empty()) answer_.items.reserve(part.items.size());
        ChangedKeys changed(images_, query_.scan);
        std::uint64_t passed = 0;
        const auto take_changed = [&] {
            work_.spend(Work::kItem);
            if (++passed > kPastKeysAtOnce && !work_.left()) return false;
            return take(changed.key(), nullptr, &changed.image());
        };
        for (Item& item : part.items) {
            for (; changed.before(item.key.view()); changed.next())
                if (!take_changed()) return false;
            const bool has_past = changed.valid() && changed.key() == item.key.view();
            if (!take(item.key.view(), &item, has_past ? &changed.image() : nullptr)) return false;
            if (has_past) changed.next();
        }
        for (; !part.more && changed.valid(); changed.next())
            if (!take_changed()) return false;
        return true;
    }

    // `now` is null if the key is absent at present, and `image` if it has not changed since the
    // revision. Returns false if the answer is full.
    bool take(std::string_view key, Item* now, const ImageSearch::Image* image) {
        const std::uint64_t revision = image ? image->revision : now ? now->revision : 0;
        if (revision > 0 && query_.min_revision <= revision && revision <= query_.max_revision) {
            if (query_.sorted)
                sort_in(*query_.sorted, query_.scan.limit, key,
                        {{},
                         {},
                         revision,
                         image ? image->origin : now->origin,
                         image ? image->lease : now->lease},
                        work_);
            if (query_.counted)
                ++*query_.counted;
            else if (!add(image ? item_of(key, *image) : std::move(*now)))
                return false;
        }
        last_ = key;
        return true;
    }

    Item item_of(std::string_view key, const ImageSearch::Image& image) {
        work_.spend(Work::kItem + image.value.size() / Work::kBytes);
        return {.key = SharedBytes::copy(key),
                .value = image.value,
                .revision = image.revision,
                .origin = image.origin,
                .lease = image.lease,
                .value_bytes = query_.scan.with_size ? image.value_bytes : 0};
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
        if (query_.counted)
            return CountAnswer{*query_.counted, query_.as_of, query_.scan.with_version};
        answer_.with_version = query_.scan.with_version;
        answer_.as_of = query_.as_of;
        return std::move(answer_);
    }

    KvReading& state_;
    const ImageSearch::Images& images_;
    RangeQuery& query_;
    Work& work_;
    ScanAnswer answer_;
    std::optional<std::string_view> last_;  // that was looked at, in this part
};

// Reads the part of the range for which the images are complete, and moves the query past it.
std::optional<Answer> read_searched(KvReading& state, const ImageSearch& search, RangeQuery& query,
                                    Work& work) {
    const ImageSearch::Images& images = search.images();
    if (!search.shortened()) return RangeRead(state, images, query, work).run();
    ScanQuery& scan = query.scan;
    const ScanQuery whole = scan, covered = search.range().query();
    scan.start = covered.start;
    scan.end = covered.end;
    std::optional<Answer> answer = RangeRead(state, images, query, work).run();
    auto* const page = answer ? std::get_if<ScanAnswer>(&*answer) : nullptr;
    const bool finished = answer && !(page && page->more);
    if (scan.reverse) {
        if (finished) scan.end = covered.start;
        scan.start = whole.start;
    } else {
        if (finished) scan.start = covered.end.value();
        scan.end = whole.end;
    }
    if (!page || page->items.empty()) return std::nullopt;
    page->more = true;
    return answer;
}

}  // namespace

std::optional<Answer> get_as_of(KvReading& state, const GetQuery& query, SharedSearch& search,
                                Work& work) {
    const std::string_view key = query.key.view();
    const KeyInterval keys = KeyInterval::of_key(key);
    if (auto beyond = out_of_reach(state, keys, query.as_of, query.pin)) return *beyond;
    // After a missed look-up the caller discards the answer, so no search begins.
    const auto needs_no_search = [&] {
        const std::uint64_t revision = state.revision_of(key, work);
        return state.lookups().missed() || (revision != 0 && revision <= query.as_of.value);
    };
    std::optional<Held> held;
    if (is_present(state, query.as_of) || (!search && needs_no_search())) {
        held = state.get_some(key, work);
    } else {
        if (!search) search = std::make_shared<HistorySearch>(HistorySearch{query.as_of});
        held = searched_value(state, key, *search, work);
    }
    if (!held) return std::nullopt;
    work.spend_find(*held ? (*held)->value.size() : 0);
    return GetAnswer{*std::move(held), query.as_of, query.with_version};
}

std::optional<Answer> get_many(KvReading& state, const KeysQuery& query, SharedSearch& search,
                               Work& work) {
    const bool present = !query.as_of || is_present(state, query.as_of);
    ScanAnswer page{.as_of = query.as_of, .with_version = query.with_version};
    page.items.reserve(query.keys.size());
    KeyLookups& lookups = state.lookups();
    for (const SharedBytes& key : query.keys) {
        const std::size_t done = page.items.size();
        // The number of keys bounds the work in the present, but not the searches of the past.
        if (done > 0 && (page.bytes_read >= query.bytes_max || (!present && !work.left()))) break;
        if (done % ExpectedKeys::kKeysMax == 0)
            prefetch(state, std::span(query.keys).subspan(done));
        // Another wait would replace the loaded keys, and the query might then wait forever.
        const bool ends_at_miss = done > 0 && lookups.has_loaded_set() && !lookups.missed();
        Held held;
        if (present) {
            held = state.get_some(key.view(), work);
            work.spend_find(held ? held->value.size() : 0);
        } else {
            SharedSearch own;
            std::optional<Answer> past =
                get_as_of(state, {.key = key, .as_of = query.as_of, .pin = query.pin},
                          done == 0 ? search : own, work);
            auto* const found = past ? std::get_if<GetAnswer>(&*past) : nullptr;
            if (found == nullptr && done == 0) return past;
            if (found == nullptr) break;
            held = std::move(found->item);
        }
        if (ends_at_miss && lookups.take_miss()) break;
        Item& item = page.items.emplace_back(std::move(held).value_or(Item()));
        item.key = key;
        page.bytes_read += key.size() + item.value.size();
    }
    page.more = page.items.size() < query.keys.size();
    return page;
}

std::optional<Answer> history_of(KvReading& state, const HistoryQuery& query, SharedSearch& search,
                                 Work& work) {
    const std::string_view key = query.key.view();
    const KeyInterval keys = KeyInterval::of_key(key);
    const LogIndex applied = state.applied().index, as_of = query.as_of ? query.as_of : applied;
    if (auto beyond = out_of_reach(state, keys, as_of, /*pinned=*/false)) return *beyond;
    const LogIndex floor = state.parts().floor;
    const LogIndex first =
        std::max(floor ? floor.previous() : floor, state.history().first(applied, keys));

    // A query without a revision reads the one at which its search began, while that is kept.
    if (!search || search->as_of < first)
        search = std::make_shared<HistorySearch>(
            HistorySearch{as_of, VersionSearch(query, first, as_of)});
    VersionSearch& versions = *search->versions;
    if (!versions.page().complete() && !catch_up(state, keys, *search, work)) return std::nullopt;
    // The caller may discard this evaluation, so the search's own page must not take the value.
    VersionPage page = versions.page();
    if (page.lacks_value()) {
        std::optional<Held> held = searched_value(state, key, *search, work);
        if (!held) return std::nullopt;
        page.set_newest(*held);
    }
    work.spend_find(page.bytes());
    return page.answer(versions.first());
}

bool continues(HistorySearch& search, const RangeQuery& query) {
    return search.images->continue_with(images_for(query), query.as_of);
}

// A search that ends inside a page makes that page short. That is rare if the images that are left
// outnumber those of this page, and does not matter to a reader of long pages.
bool serves_next_page(const HistorySearch& search, const RangeQuery& rest, const ScanAnswer& page) {
    constexpr std::size_t kLongPageItems = 64;
    if (!search.images->shortened()) return true;
    if (page.items.size() < kLongPageItems) return false;
    const ImageSearch::Images& images = search.images->images();
    const ScanQuery& scan = rest.scan;
    const auto passed =
        scan.reverse ? std::distance(images.lower_bound(scan.end.value().view()), images.end())
                     : std::distance(images.begin(), images.lower_bound(scan.start.view()));
    return 2 * passed <= std::ssize(images);
}

std::optional<Answer> read_range(KvReading& state, RangeQuery& query, SharedSearch& search,
                                 Work& work) {
    if (!query.as_of) query.as_of = state.applied().index;
    const KeyInterval keys = KeyInterval::of(query.scan);
    if (auto beyond = out_of_reach(state, keys, query.as_of, query.pin)) return *beyond;
    const bool present = is_present(state, query.as_of);
    if (query.counted && !query.sorted && !filters(query) &&
        (present || state.history().creations().reaches(query.as_of))) {
        search.reset();
        return count_by_runs(state, query, work);
    }
    // The present and a range without keys need no images.
    if (present || !keys.contains(keys.start)) {
        search.reset();
        const ImageSearch::Images none;
        return with_sorted_keys(RangeRead(state, none, query, work).run(), query);
    }
    if (!search || !continues(*search, query))
        search = std::make_shared<HistorySearch>(
            HistorySearch{query.as_of, {}, ImageSearch(images_for(query), query.as_of)});
    if (!catch_up(state, keys, *search, work)) return std::nullopt;
    return with_sorted_keys(read_searched(state, *search->images, query, work), query);
}

}  // namespace raftbus
