// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/outcome_notes.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/commands/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

// ---- a page: for each note the difference of its index from the one before, with the kind in the
// two lowest bits, and then what the kind needs.

constexpr unsigned kKindBits = 2;
constexpr std::uint64_t kKindMask = (1U << kKindBits) - 1;
static_assert(static_cast<std::uint64_t>(OutcomeNote::Kind::detail) == kKindMask);
static_assert(kIndexEnd <= UINT64_MAX >> kKindBits,
              "a difference of indexes fits besides the kind");

// Marks the step of a detail that refers to a run.
constexpr std::uint64_t kInRun = std::uint64_t{1} << 31;

// `note` has the index of the note before. False if the bytes end too early.
bool read_note(VarintReader& in, OutcomeNote& note) {
    const std::uint64_t head = in.number();
    note = {note.index + (head >> kKindBits), static_cast<OutcomeNote::Kind>(head & kKindMask)};
    if (note.kind == OutcomeNote::Kind::transaction) {
        const std::uint64_t both = in.number();
        note.otherwise = both & 1;
        for (std::uint64_t i = 0; i < both >> 1 && in.ok(); ++i)
            note.missed.push_back(static_cast<std::uint32_t>(in.number()));
    } else if (note.kind != OutcomeNote::Kind::nothing) {
        note.key = in.sized();
        const std::uint64_t step = note.kind == OutcomeNote::Kind::detail ? in.number() : 0;
        note.step = static_cast<std::uint32_t>(step & ~kInRun);
        note.in_run = (step & kInRun) != 0;
    }
    return in.ok();
}

void append_note(std::string& page, const OutcomeNote& note, std::uint64_t before) {
    append_varint(page, (note.index - before) << kKindBits | static_cast<std::uint64_t>(note.kind));
    if (note.kind == OutcomeNote::Kind::transaction) {
        append_varint(page, note.missed.size() << 1 | std::uint64_t{note.otherwise});
        for (const std::uint32_t missed : note.missed) append_varint(page, missed);
    } else if (note.kind != OutcomeNote::Kind::nothing) {
        append_sized(page, note.key);
        if (note.kind == OutcomeNote::Kind::detail)
            append_varint(page, note.step | (note.in_run ? kInRun : 0));
    }
}

std::string name_of_page(std::uint64_t first) {
    std::string name(1, OutcomeNotes::kSpace);
    append_big_endian(name, first);
    return name;
}

}  // namespace

// A page is named by its first index, so the notes on one index are never split between pages.
void OutcomeNotes::add(const OutcomeNote& note) {
    const bool full =
        !pages_.empty() && pages_.back().last < note.index &&
        (pages_.back().bytes.size() >= limits_.page_bytes || pages_.back().last == open_);
    if (note.index < first_.value) return;  // The earlier notes on this index were dropped.
    if (pages_.empty() || full) pages_.push_back({note.index, note.index, {}});
    Page& page = note.index == open_ ? *std::ranges::lower_bound(pages_, open_, {}, &Page::last)
                                     : pages_.back();
    CHECK(note.index >= page.last, "indexes never fall");
    const std::size_t before = page.bytes.size();
    append_note(page.bytes, note, page.last);
    page.last = note.index;
    bytes_ += page.bytes.size() - before;
    changed_.insert(page.first);
    // A page can be huge only after a deletion of millions of keys.
    constexpr std::uint64_t kNewestPageBytesMax = 8 << 20;
    while (bytes_ > limits_.bytes_max && (pages_.size() > 1 || bytes_ > kNewestPageBytesMax)) {
        first_ = LogIndex(pages_.front().last).next();
        first_changed_ = true;
        drop_first_page();
    }
}

void OutcomeNotes::add_computed(std::uint64_t index, std::uint32_t step, std::string_view key,
                                std::string_view value) {
    OutcomeNote note{.index = index, .kind = OutcomeNote::Kind::detail, .key = value, .step = step};
    std::string reference;
    if (value.size() > limits_.inline_bytes_max) {
        append_varint(reference, appended_.add(key, value, index));
        append_varint(reference, value.size());
        note.key = reference;
        note.in_run = true;
    }
    add(note);
}

std::optional<std::string_view> OutcomeNotes::computed(const OutcomeNote& detail) const {
    if (!detail.in_run) return detail.key;
    VarintReader in(detail.key);
    const std::uint64_t run = in.number();
    return appended_.find(run, in.number());
}

std::vector<OutcomeNote> OutcomeNotes::between(LogIndex first, LogIndex last) const {
    std::vector<OutcomeNote> notes;
    auto page =
        std::lower_bound(pages_.begin(), pages_.end(), first.value,
                         [](const Page& page, std::uint64_t index) { return page.last < index; });
    for (; page != pages_.end() && page->first <= last.value; ++page) {
        VarintReader reader(page->bytes);
        OutcomeNote note{.index = page->first};
        while (!reader.done()) {
            CHECK(read_note(reader, note), "what was noted can be read");
            if (note.index > last.value) return notes;
            if (note.index >= first.value) notes.push_back(note);
        }
    }
    return notes;
}

void OutcomeNotes::compact_before(LogIndex first) {
    if (first <= first_) return;
    first_ = first;
    first_changed_ = true;
    while (!pages_.empty() && pages_.front().last < first.value) drop_first_page();
    appended_.compact_before(first.value);
}

void OutcomeNotes::drop_first_page() {
    changed_.insert(pages_.front().first);
    CHECK(bytes_ >= pages_.front().bytes.size(), "every page is counted");
    bytes_ -= pages_.front().bytes.size();
    pages_.pop_front();
}

// ---- keys that were deleted together

void ErasedKeys::add(std::string_view key) {
    constexpr std::size_t kDetailBytes = 4 << 10;
    if (!first_) first_ = key;
    const auto common =
        static_cast<std::size_t>(std::ranges::mismatch(key, last_).in1 - key.begin());
    const std::size_t kept = detail_.empty() ? 0 : common;
    append_varint(detail_, kept);
    append_sized(detail_, key.substr(kept));
    last_ = key;
    if (detail_.size() >= kDetailBytes) finish();
}

void ErasedKeys::finish() {
    note_.key = detail_;
    if (!detail_.empty()) notes_.add(note_);
    detail_.clear();
}

void ErasedKeys::each(const OutcomeNote& detail, const std::function<void(std::string_view)>& use) {
    std::string key;
    for (VarintReader in(detail.key); !in.done();) {
        key.resize(std::min<std::uint64_t>(key.size(), in.number()));
        use(key.append(in.sized()));
    }
}

std::uint64_t ErasedKeys::count(const OutcomeNote& detail) {
    std::uint64_t keys = 0;
    for (VarintReader in(detail.key); !in.done(); ++keys) {
        in.number();
        in.sized();
    }
    return keys;
}

// ---- the layer beneath

void OutcomeNotes::note_changes(KvTable& table) {
    for (const std::uint64_t first : changed_) {
        const auto page =
            std::lower_bound(pages_.begin(), pages_.end(), first,
                             [](const Page& page, std::uint64_t at) { return page.first < at; });
        const bool there = page != pages_.end() && page->first == first;
        table.note(name_of_page(first), there ? std::optional(page->bytes) : std::nullopt);
    }
    changed_.clear();
    if (!std::exchange(first_changed_, false)) return;
    std::string content;
    append_big_endian(content, first_.value);
    table.note(std::string(1, kSpace), std::move(content));
}

bool OutcomeNotes::load(std::string_view name, std::string_view content) {
    if (name.empty() || name[0] != kSpace) return false;
    if (name.size() == 1) {
        if (content.size() != kBigEndianBytes) return false;
        first_ = LogIndex(big_endian_at(content));
        first_known_ = true;
        return true;
    }
    if (name.size() != 1 + kBigEndianBytes) return false;
    Page page{big_endian_at(name.substr(1)), 0, {}};
    VarintReader reader(content);
    OutcomeNote note{.index = page.first};
    while (!reader.done())
        if (!read_note(reader, note)) return false;
    page.last = note.index;
    if (!pages_.empty() && page.first <= pages_.back().last) return false;
    // Earlier releases noted the whole value for each APPEND, which can make a page of a gigabyte.
    if (content.size() > std::max(limits_.bytes_max, OutcomeNoteLimits().bytes_max)) {
        changed_.insert(page.first);
        compact_before(LogIndex(page.last).next());
        return true;
    }
    page.bytes = content;
    bytes_ += page.bytes.size();
    pages_.push_back(std::move(page));
    return true;
}

// A state written by a version without outcome notes lacks them for all that it has applied.
void OutcomeNotes::loaded(LogIndex applied) {
    first_changed_ = !first_known_ || !changed_.empty();
    if (!first_known_) first_ = applied.next();
}

}  // namespace raftbus
