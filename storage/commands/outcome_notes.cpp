// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/outcome_notes.hpp"

#include <algorithm>
#include <utility>

#include "messages/check.hpp"
#include "storage/kv/numbers.hpp"
#include "storage/kv/table.hpp"

namespace raftbus {
namespace {

// ---- a page: for each note the difference of its index from the one before, with the kind in the
// two lowest bits, and then what the kind needs. Numbers take 7 bits a byte, the lowest first.

constexpr unsigned kKindBits = 2;
constexpr std::uint64_t kKindMask = (1U << kKindBits) - 1;
static_assert(static_cast<std::uint64_t>(OutcomeNote::Kind::transaction) <= kKindMask);
static_assert(kIndexEnd <= UINT64_MAX >> kKindBits,
              "a difference of indexes fits besides the kind");

void append_varint(std::string& out, std::uint64_t number) {
    for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
    out += static_cast<char>(number);
}

// Every member returns false if the bytes end too early.
class PageReader {
public:
    explicit PageReader(std::string_view bytes) : rest_(bytes) {}
    bool done() const { return rest_.empty(); }

    // `note` has the index of the note before.
    bool next(OutcomeNote& note) {
        std::uint64_t head;
        if (!number(head)) return false;
        const std::uint64_t kind = head & kKindMask;
        if (kind > static_cast<std::uint64_t>(OutcomeNote::Kind::transaction)) return false;
        note = {
            note.index + (head >> kKindBits), static_cast<OutcomeNote::Kind>(kind), {}, false, {}};
        if (note.kind == OutcomeNote::Kind::expired) return text(note.key);
        return note.kind != OutcomeNote::Kind::transaction || transaction(note);
    }

private:
    bool number(std::uint64_t& number) {
        number = 0;
        for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
            const auto byte = static_cast<std::uint8_t>(rest_.front());
            rest_.remove_prefix(1);
            number |= std::uint64_t{byte & 0x7fU} << shift;
            if (byte < 0x80) return true;
        }
        return false;
    }
    bool text(std::string& text) {
        std::uint64_t size;
        if (!number(size) || size > rest_.size()) return false;
        text = rest_.substr(0, size);
        rest_.remove_prefix(size);
        return true;
    }
    bool transaction(OutcomeNote& note) {
        std::uint64_t head;
        if (!number(head)) return false;
        note.otherwise = head & 1;
        if (head >> 1 > rest_.size()) return false;
        for (std::uint64_t i = 0; i < head >> 1; ++i) {
            std::uint64_t missed;
            if (!number(missed)) return false;
            note.missed.push_back(static_cast<std::uint32_t>(missed));
        }
        return true;
    }

    std::string_view rest_;
};

void append_note(std::string& page, const OutcomeNote& note, std::uint64_t before) {
    append_varint(page, (note.index - before) << kKindBits | static_cast<std::uint64_t>(note.kind));
    if (note.kind == OutcomeNote::Kind::expired) {
        append_varint(page, note.key.size());
        page += note.key;
    } else if (note.kind == OutcomeNote::Kind::transaction) {
        append_varint(page, note.missed.size() << 1 | std::uint64_t{note.otherwise});
        for (const std::uint32_t missed : note.missed) append_varint(page, missed);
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
    const bool full = !pages_.empty() && pages_.back().bytes.size() >= limits_.page_bytes &&
                      pages_.back().last < note.index;
    if (pages_.empty() || full) pages_.push_back({note.index, note.index, {}});
    Page& page = pages_.back();
    CHECK(note.index >= page.last, "indexes never fall");
    const std::size_t before = page.bytes.size();
    append_note(page.bytes, note, page.last);
    page.last = note.index;
    bytes_ += page.bytes.size() - before;
    changed_.insert(page.first);
    while (bytes_ > limits_.bytes_max && pages_.size() > 1) {
        first_ = LogIndex(pages_.front().last).next();
        first_changed_ = true;
        drop_first_page();
    }
}

std::vector<OutcomeNote> OutcomeNotes::between(LogIndex first, LogIndex last) const {
    std::vector<OutcomeNote> notes;
    auto page =
        std::lower_bound(pages_.begin(), pages_.end(), first.value,
                         [](const Page& page, std::uint64_t index) { return page.last < index; });
    for (; page != pages_.end() && page->first <= last.value; ++page) {
        PageReader reader(page->bytes);
        OutcomeNote note{.index = page->first};
        while (!reader.done()) {
            CHECK(reader.next(note), "what was noted can be read");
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
}

void OutcomeNotes::drop_first_page() {
    changed_.insert(pages_.front().first);
    CHECK(bytes_ >= pages_.front().bytes.size(), "every page is counted");
    bytes_ -= pages_.front().bytes.size();
    pages_.pop_front();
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
    CHECK(changed_.empty(), "what is loaded is older than what is added");
    if (name.empty() || name[0] != kSpace) return false;
    if (name.size() == 1) {
        if (content.size() != kBigEndianBytes) return false;
        first_ = LogIndex(big_endian_at(content));
        first_known_ = true;
        return true;
    }
    if (name.size() != 1 + kBigEndianBytes) return false;
    Page page{big_endian_at(name.substr(1)), 0, std::string(content)};
    PageReader reader(content);
    OutcomeNote note{.index = page.first};
    while (!reader.done())
        if (!reader.next(note)) return false;
    page.last = note.index;
    if (!pages_.empty() && page.first <= pages_.back().last) return false;
    bytes_ += page.bytes.size();
    pages_.push_back(std::move(page));
    return true;
}

// A state written by a version without outcome notes lacks them for all that it has applied.
void OutcomeNotes::loaded(LogIndex applied) {
    first_changed_ = !first_known_;
    if (!first_known_) first_ = applied.next();
}

}  // namespace raftbus
