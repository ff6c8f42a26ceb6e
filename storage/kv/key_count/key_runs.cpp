// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/key_count/key_runs.hpp"

#include <algorithm>
#include <utility>

#include "storage/commands/numbers.hpp"
#include "storage/kv/scan.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kRunBytes = 80;  // The memory of a run, without its key.
constexpr std::uint64_t kRunsPerWorkUnit = 8;
constexpr std::uint64_t kCountedAtOnce = 1'024;  // The keys in one scan of a short count.
// Blind writes stop looking for their runs once that has cost a fraction of a new scan.
constexpr std::uint64_t kBlindWritesMin = 1'024, kBlindWritesPerRun = 16;

}  // namespace

// ---- changes

KeyRuns::Runs::iterator KeyRuns::known_run_of(std::string_view key) {
    auto run = runs_.upper_bound(key);
    if (run == runs_.begin()) return runs_.end();
    --run;
    return run->second == kUnknown ? runs_.end() : run;
}

// A division fails if its keys are not in memory, so only a few of the writes ask for one.
void KeyRuns::increment(std::string_view key) {
    const auto run = known_run_of(key);
    if (run == runs_.end()) return;
    ++run->second;
    if (run->second > run_keys_max() && run->second % (4 * run_keys_) == 0) overgrown_ = run->first;
}

void KeyRuns::decrement(std::string_view key) {
    const auto run = known_run_of(key);
    if (run == runs_.end()) return;
    CHECK(run->second > 0, "the run has counted the key");
    --run->second;
    join_with_previous(join_with_previous(run));
}

void KeyRuns::forget(std::string_view key) {
    if (blind_writes_left_ == 0) return clear();
    --blind_writes_left_;
    const auto run = known_run_of(key);
    if (run == runs_.end()) return;
    run->second = kUnknown;
    join_with_previous(join_with_previous(run));
}

void KeyRuns::allow_blind_writes() {
    blind_writes_left_ = kBlindWritesMin + runs_.size() * kBlindWritesPerRun;
}

// ---- counting

bool KeyRuns::count(KeyInterval& rest, std::uint64_t& counted, const Scan& scan, Work& work) {
    if (!rest.contains(rest.start)) return true;
    allow_blind_writes();
    std::uint64_t passed = counted;  // The keys of earlier turns, and those that this one scans.
    for (bool first = true; !add_known_runs(rest, counted, work); first = false) {
        if (!first && !work.left()) return false;
        // Once a count has proved long, one part takes the whole turn. That saves seeks, and the
        // part is not discarded when the work runs out in it, as a part that began late would be.
        const bool bulk = passed >= kCountedAtOnce && work.fresh();
        KeyInterval scanned = rest;
        const auto keys = scan_part(scanned, bulk ? kBulkScanKeys : kCountedAtOnce, scan);
        if (!keys) return false;
        allow_blind_writes();
        counted += *keys;
        passed += *keys;
        if (scanned.end == rest.end) return true;
        rest.start = scanned.end.value();
    }
    return true;
}

void KeyRuns::divide(const Scan& scan) {
    KeyInterval part{std::exchange(overgrown_, std::nullopt).value(), {}};
    scan_part(part, 16 * run_keys_, scan);
}

// Scans up to `limit` keys of the part's first run, narrows the part to them, and returns their
// number. Returns nullopt if the scan has no answer yet.
std::optional<std::uint64_t> KeyRuns::scan_part(KeyInterval& part, std::uint64_t limit,
                                                const Scan& scan) {
    const auto next = runs_.upper_bound(part.start);
    if (next != runs_.end() && part.contains(next->first)) part.end = next->first;
    ScanQuery query = part.query();
    query.keys_only = true;
    query.limit = limit;
    const std::optional<ScanAnswer> found = scan(query);
    if (!found) return std::nullopt;
    if (found->more) part.end = successor(found->items.back().key.view());
    learn_from(part, found->items);
    return found->items.size();
}

// Moves `rest` past the whole known runs at its start. Returns true if nothing is left of it.
bool KeyRuns::add_known_runs(KeyInterval& rest, std::uint64_t& counted, Work& work) const {
    auto run = runs_.find(rest.start);
    if (run == runs_.end()) return false;
    const auto beyond = rest.end ? std::prev(runs_.upper_bound(*rest.end)) : runs_.end();
    std::uint64_t added = 0;
    for (; run != beyond && run->second != kUnknown; ++run, ++added) counted += run->second;
    work.spend(added / kRunsPerWorkUnit);
    if (run == runs_.end() || run->first == rest.end) return true;
    rest.start = run->first;
    return false;
}

// `keys` are all keys of the interval, which is inside one run.
void KeyRuns::learn_from(const KeyInterval& scanned, const std::vector<Item>& keys) {
    KeyInterval piece{scanned.start, {}};
    std::size_t learned = 0;
    for (const std::size_t size = run_keys_; keys.size() - learned > size; learned += size) {
        piece.end = keys[learned + size].key.view();
        learn(piece, size);
        piece.start = *piece.end;
    }
    piece.end = scanned.end;
    learn(piece, keys.size() - learned);
    if (bytes_ > limits_.bytes_max) coarsen();
}

// A few keys never begin a run of their own, so small counts leave nothing for writes to maintain.
// A known run is divided only if it has grown large.
void KeyRuns::learn(const KeyInterval& piece, std::uint64_t keys) {
    const auto next = runs_.upper_bound(piece.start);
    const auto run = next == runs_.begin() ? runs_.end() : std::prev(next);
    const std::uint64_t whole = run == runs_.end() ? kUnknown : run->second;
    const bool at_start = run != runs_.end() && run->first == piece.start;
    const bool before_next = next != runs_.end() && piece.end == next->first;
    const bool at_end = before_next || !piece.end;
    const bool few = keys < limits_.run_keys;
    if (whole == kUnknown ? few && !at_start && !before_next : few || whole <= 2 * run_keys_)
        return;
    CHECK(keys <= whole, "the run has counted these keys");

    // The scan does not reveal how the other keys are divided between two sides.
    const std::uint64_t others =
        whole != kUnknown && (at_start || at_end) ? whole - keys : kUnknown;
    if (run != runs_.end()) run->second = others;
    put(piece.start, keys);
    if (!at_end) put(*piece.end, others);

    // The piece, both sides and the following run may each have a new predecessor.
    constexpr int kChangedRuns = 4;
    auto changed = runs_.find(piece.start);
    if (changed != runs_.begin()) --changed;
    for (int i = 0; i < kChangedRuns; ++i) changed = join_with_previous(changed);
}

// ---- the stored form

std::string KeyRuns::encode(LogIndex applied, std::uint64_t digest) const {
    const std::uint64_t joined_max = run_keys_max() / 4;
    std::string content;
    append_varint(content, applied.value);
    append_varint(content, digest);
    for (auto run = runs_.begin(); run != runs_.end();) {
        append_sized(content, run->first);
        std::uint64_t keys = run->second;
        for (++run; run != runs_.end() && keys < joined_max && run->second < joined_max; ++run)
            keys += run->second;
        append_varint(content, keys == kUnknown ? 0 : keys + 1);
    }
    return content;
}

bool KeyRuns::load(std::string_view content, LogIndex applied, std::uint64_t digest) {
    VarintReader in(content);
    if (in.number() != applied.value || in.number() != digest) return in.ok();
    while (!in.done()) {
        const std::string start(in.sized());
        const std::uint64_t stored = in.number();
        put(start, stored == 0 ? kUnknown : stored - 1);
    }
    return in.ok();
}

// ---- the map

void KeyRuns::put(const std::string& start, std::uint64_t keys) {
    if (runs_.insert_or_assign(start, keys).second) bytes_ += kRunBytes + start.size();
}

// Joins two unknown runs, or two small ones. Returns the following run. `run` may be the end.
KeyRuns::Runs::iterator KeyRuns::join_with_previous(Runs::iterator run) {
    if (run == runs_.end()) return run;
    const std::uint64_t before = run == runs_.begin() ? kUnknown : std::prev(run)->second;
    if (before != kUnknown && run->second != kUnknown && before + run->second <= run_keys_)
        std::prev(run)->second += run->second;
    else if (before != kUnknown || run->second != kUnknown)
        return std::next(run);
    bytes_ -= kRunBytes + run->first.size();
    return runs_.erase(run);
}

// Runs without known neighbours cannot be joined, so too many of those are dropped.
void KeyRuns::coarsen() {
    constexpr int kDoublingsMax = 3;
    const std::uint64_t target = limits_.bytes_max / 4 * 3;
    for (int i = 0; i < kDoublingsMax && bytes_ > target; ++i) {
        run_keys_ *= 2;
        for (auto run = runs_.begin(); run != runs_.end();) run = join_with_previous(run);
    }
    if (bytes_ > target) clear();
}

void KeyRuns::clear() {
    runs_.clear();
    overgrown_.reset();
    bytes_ = 0;
    run_keys_ = limits_.run_keys;
}

}  // namespace raftbus
