// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/past.hpp"

#include <algorithm>

namespace raftbus {
namespace {

constexpr std::uint64_t kPastKeyCost = 128;  // bytes of memory for a key, besides its own
constexpr std::uint64_t kVersionCost = 24;
constexpr std::size_t kDroppedAtOnce = 4'096;
// Every write looks through the pins. With more of them, one pin on all keys is cheaper.
constexpr std::size_t kPinsMax = 32;

}  // namespace

// ---- recording

ChangeRecord Past::add(const ChangeRecord& undo) {
    while (bytes_ > kPinnedBytes) drop_oldest();
    if (pages_.empty() || pages_.back().size() >= kPageBytes) pages_.emplace_back();
    std::string& page = pages_.back();
    const std::size_t offset = page.size();
    append_change(page, undo);
    index(undo, (first_page_ + pages_.size() - 1) * kPageBytes + offset, page.size() - offset);
    ++added_;
    return change_in(std::string_view(page).substr(offset));
}

void Past::index(const ChangeRecord& undo, std::uint64_t place, std::size_t bytes) {
    Entry& entry = entries_.find_or(undo.key, [&] {
        auto made = std::make_unique<Entry>(Entry{{std::string(undo.key)}});
        ordered_.insert(made->key.view());
        bytes_ += kPastKeyCost + undo.key.size();
        return made;
    });
    entry.versions.push_back({undo.revision, place});
    bytes_ += bytes + kVersionCost;
}

void Past::trim(LogIndex applied) {
    begin_at(holds_.oldest_or(applied));
    for (std::size_t left = kDroppedAtOnce + std::exchange(added_, 0); left > 0 && !pages_.empty();
         --left) {
        if (change_in(bytes_at(oldest_place())).revision > first_.value) return;
        drop_oldest();
    }
}

void Past::drop_oldest() {
    const std::string_view bytes = bytes_at(oldest_place());
    VarintReader in(bytes);
    const ChangeRecord oldest = read_change(in);
    begin_at(LogIndex(oldest.revision));
    Entry* entry = entries_.find(oldest.key);
    CHECK(entry && entry->versions[entry->dropped].place == oldest_place(), "records go in order");
    if (++entry->dropped == entry->versions.size()) {
        ordered_.erase(oldest.key);
        entries_.erase(oldest.key);
        bytes_ -= kPastKeyCost + oldest.key.size();
    } else if (2 * entry->dropped >= entry->versions.size()) {
        const auto kept =
            entry->versions.begin() + std::ptrdiff_t(std::exchange(entry->dropped, 0));
        entry->versions = {kept, entry->versions.end()};
    }
    bytes_ -= bytes.size() - in.left() + kVersionCost;
    offset_ += bytes.size() - in.left();
    if (!in.done()) return;
    pages_.pop_front();
    ++first_page_;
    offset_ = 0;
}

// ---- pins

bool Past::pinned(std::string_view key) const {
    return std::ranges::any_of(pins_, [&](const Pin& pin) { return pin.keys.contains(key); });
}

void Past::pin(const KeyInterval& keys, LogIndex as_of, LogIndex applied, Moment until) {
    const LogIndex since = first(keys, applied);
    CHECK(since <= as_of, "what is pinned is known");
    const auto serving = [&](const KeyInterval& these, LogIndex from) {
        return std::ranges::find_if(
            pins_, [&](const Pin& pin) { return pin.since <= from && pin.keys.contains(these); });
    };
    auto pin = serving(keys, as_of);
    if (pin == pins_.end() && pins_.size() < kPinsMax) {
        pin = pins_.insert(pin, {keys, since, until});
    } else if (pin == pins_.end()) {
        pin = serving(KeyInterval(), applied);
        if (pin == pins_.end()) pin = pins_.insert(pin, {{}, first({}, applied), until});
    }
    pin->until = std::max(pin->until, until);
    holds_.hold(as_of, until);
}

void Past::release(Moment now) {
    std::erase_if(pins_, [&](const Pin& pin) { return pin.until <= now; });
    holds_.release(pins_.empty() ? Moment::max() : now);
}

// ---- reading

LogIndex Past::first(const KeyInterval& keys, LogIndex applied) const {
    LogIndex since = applied;
    for (const Pin& pin : pins_)
        if (pin.keys.contains(keys)) since = std::min(since, pin.since);
    return std::max(first_, since);
}

std::span<const Past::Version> Past::versions_after(std::string_view key, LogIndex revision) const {
    const Entry* entry = entries_.find(key);
    if (!entry) return {};
    const auto kept = std::span(entry->versions).subspan(entry->dropped);
    return {std::ranges::upper_bound(kept, revision.value, {}, &Version::revision), kept.end()};
}

std::size_t Past::changes_after(std::string_view key, LogIndex revision) const {
    return versions_after(key, revision).size();
}

std::optional<ChangeRecord> Past::after(std::string_view key, LogIndex revision,
                                        std::size_t n) const {
    const auto versions = versions_after(key, revision);
    if (n >= versions.size()) return std::nullopt;
    return change_in(bytes_at(versions[n].place));
}

std::string_view Past::bytes_at(std::uint64_t place) const {
    return std::string_view(pages_.at(place / kPageBytes - first_page_)).substr(place % kPageBytes);
}

}  // namespace raftbus
