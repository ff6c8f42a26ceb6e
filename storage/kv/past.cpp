// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/past.hpp"

#include <algorithm>

#include "storage/kv/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

constexpr std::uint64_t kPastKeyCost = 128;  // bytes of memory for a key, besides its own
constexpr std::uint64_t kVersionCost = 24;
constexpr std::size_t kDroppedAtOnce = 4'096;
// Every write looks through the pins. With more of them, one pin on all keys is cheaper.
constexpr std::size_t kPinsMax = 32;
// Pins that end within this time of one another hold their revisions together.
constexpr Duration kHeldTogether = std::chrono::seconds(1);

constexpr std::uint64_t kLeasedFlag = 8;  // added to the event of a record

// Its revision and event; with kLeasedFlag, the four fields of its lease; its clock and key; then
// the revision before it, or 0; then, unless that is 0, the expiry time and the value before it.
void append_undo(std::string& page, const Past::Undo& undo) {
    append_varint(page, undo.revision);
    const auto& [lease, ttl_ms, owner, session] = undo.leased;
    append_varint(page, static_cast<std::uint64_t>(undo.event) | (lease ? kLeasedFlag : 0));
    if (lease)
        for (const std::uint64_t number : {lease, ttl_ms, owner, std::uint64_t{session}})
            append_varint(page, number);
    append_varint(page, static_cast<std::uint64_t>(undo.clock.value));
    append_sized(page, undo.key);
    append_varint(page, undo.before ? undo.before->revision : 0);
    if (!undo.before) return;
    CHECK(!undo.before->unread, "it was fetched");
    append_varint(page, static_cast<std::uint64_t>(undo.before->expires_at.value));
    append_sized(page, undo.before->value);
}

Past::Undo read_undo(VarintReader& in) {
    Past::Undo undo;
    undo.revision = in.number();
    const std::uint64_t flagged = in.number(), event = flagged & ~kLeasedFlag;
    if (flagged & kLeasedFlag)
        undo.leased = {in.number(), in.number(), in.number(), in.number() != 0};
    if (event > static_cast<std::uint64_t>(KeyEvent::expire)) in.fail();
    undo.event = static_cast<KeyEvent>(event);
    undo.clock = WallTime(static_cast<std::int64_t>(in.number()));
    undo.key = in.sized();
    if (const std::uint64_t revision = in.number()) {
        const WallTime expires_at(static_cast<std::int64_t>(in.number()));
        undo.before = KvFound{in.sized(), revision, expires_at};
    }
    return undo;
}

Past::Undo undo_in(std::string_view bytes) {
    VarintReader in(bytes);
    return read_undo(in);
}

std::string name_of_past_page(std::uint64_t number) {
    std::string name(1, Past::kSpace);
    append_big_endian(name, number);
    return name;
}

}  // namespace

// ---- recording

void Past::limit(const HistoryLimits& limits, LogIndex applied) {
    limits_ = limits;
    if (!limits.on())
        whole_since_.reset();
    else if (!whole_since_)
        whole_since_ = applied;
}

Past::Undo Past::add(const Undo& undo) {
    const std::uint64_t otherwise = whole_since_ ? kHistoryBytes : kPinnedBytes;
    const std::uint64_t most = limits_.bytes ? limits_.bytes : otherwise;
    // A limit that was lowered is reached step by step.
    const std::uint64_t freed_max =
        4 * (undo.key.size() + kPastKeyCost + (undo.before ? undo.before->size() : 0));
    for (const std::uint64_t had = bytes_; bytes_ > most && had - bytes_ < freed_max;)
        drop_oldest();

    if (std::exchange(sealed_, false) || pages_.empty() || pages_.back()->size() >= kPageBytes)
        pages_.push_back(std::make_shared<std::string>());
    std::string& page = *pages_.back();
    const std::size_t offset = page.size();
    append_undo(page, undo);
    index(undo, (first_page_ + pages_.size() - 1) * kPageBytes + offset, page.size() - offset);
    ++added_;
    unflushed_ += page.size() - offset;
    return undo_in(std::string_view(page).substr(offset));
}

void Past::index(const Undo& undo, std::uint64_t place, std::size_t bytes) {
    Entry& entry = entries_.find_or(undo.key, [&] {
        auto made = std::make_unique<Entry>(Entry{{std::string(undo.key)}});
        ordered_.insert(made->key.view());
        bytes_ += kPastKeyCost + undo.key.size();
        return made;
    });
    entry.versions.push_back({undo.revision, place});
    bytes_ += bytes + kVersionCost;
}

void Past::trim(LogIndex applied, WallTime clock) {
    const LogIndex held = held_.empty() ? applied : held_.begin()->first;
    if (!whole_since_) begin_at(held);
    if (limits_.revisions && applied.value > limits_.revisions)
        begin_at(std::min(held, LogIndex(applied.value - limits_.revisions)));
    const auto kept_us = static_cast<std::int64_t>(limits_.time_ms * 1'000);
    for (std::size_t left = kDroppedAtOnce + std::exchange(added_, 0); left > 0 && !pages_.empty();
         --left) {
        const Undo oldest = undo_in(bytes_at(oldest_place()));
        const bool aged = kept_us > 0 && oldest.clock.value + kept_us < clock.value;
        if (oldest.revision > (aged ? std::max(held, first_) : first_).value) return;
        drop_oldest();
    }
}

void Past::drop_oldest() {
    const std::string_view bytes = bytes_at(oldest_place());
    VarintReader in(bytes);
    const Undo oldest = read_undo(in);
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

    // A revision that is held holds all later ones.
    auto later = held_.upper_bound(as_of);
    if (later != held_.begin() && std::prev(later)->second >= until) return;
    until += kHeldTogether;
    while (later != held_.end() && later->second <= until) later = held_.erase(later);
    held_[as_of] = until;
}

void Past::release(Moment now) {
    std::erase_if(pins_, [&](const Pin& pin) { return pin.until <= now; });
    std::erase_if(held_, [&](const auto& held) { return pins_.empty() || held.second <= now; });
}

// ---- reading

LogIndex Past::first(const KeyInterval& keys, LogIndex applied) const {
    LogIndex since = whole_since_.value_or(applied);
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

std::optional<Past::Undo> Past::after(std::string_view key, LogIndex revision,
                                      std::size_t n) const {
    const auto versions = versions_after(key, revision);
    if (n >= versions.size()) return std::nullopt;
    return undo_in(bytes_at(versions[n].place));
}

std::string_view Past::bytes_at(std::uint64_t place) const {
    return std::string_view(*pages_.at(place / kPageBytes - first_page_))
        .substr(place % kPageBytes);
}

// ---- the layer beneath

std::function<void(KvTable&)> Past::freeze(LogIndex applied) {
    std::vector<std::pair<std::string, std::shared_ptr<const std::string>>> notes;  // null: gone
    const std::uint64_t end = first_page_ + pages_.size();
    for (; stored_begin_ < stored_end_ && (!whole_since_ || stored_begin_ < first_page_);
         ++stored_begin_)
        notes.emplace_back(name_of_past_page(stored_begin_), nullptr);
    if (whole_since_) {
        if (stored_begin_ == stored_end_) stored_begin_ = stored_end_ = first_page_;
        for (; stored_end_ < end; ++stored_end_)
            notes.emplace_back(name_of_past_page(stored_end_), pages_[stored_end_ - first_page_]);
        sealed_ = true;
        auto reach = std::make_shared<std::string>();
        append_varint(*reach, std::max(first_, *whole_since_).value);
        append_varint(*reach, applied.value);
        notes.emplace_back(std::string(1, kSpace), std::move(reach));
    } else if (stored_up_to_) {
        notes.emplace_back(std::string(1, kSpace), nullptr);
    }
    unflushed_ = 0;
    stored_up_to_ = whole_since_ ? std::optional(applied) : std::nullopt;
    return [notes = std::move(notes)](KvTable& table) {
        for (const auto& [name, content] : notes)
            table.note(name, content ? std::optional(*content) : std::nullopt);
    };
}

bool Past::load(std::string_view name, std::string_view content) {
    VarintReader in(content);
    if (name.size() == 1) {
        whole_since_ = first_ = LogIndex(in.number());
        stored_up_to_ = LogIndex(in.number());
        return in.ok();
    }
    if (name.size() != 1 + kBigEndianBytes || content.empty()) return false;
    const std::uint64_t number = big_endian_at(name.substr(1));
    if (pages_.empty()) first_page_ = stored_begin_ = stored_end_ = number;
    if (number != stored_end_++) return false;
    pages_.push_back(std::make_shared<std::string>(content));
    while (!in.done()) {
        const std::size_t offset = content.size() - in.left();
        const Undo undo = read_undo(in);
        if (!in.ok() || offset >= kPageBytes) return false;
        index(undo, number * kPageBytes + offset, content.size() - in.left() - offset);
    }
    return true;
}

// An older release may have moved the state on, and left the pages as they were.
void Past::loaded(LogIndex applied) {
    sealed_ = true;
    if (stored_up_to_ == applied) return;
    whole_since_.reset();
    first_ = applied;
}

}  // namespace raftbus
