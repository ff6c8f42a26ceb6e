// SPDX-License-Identifier: MPL-2.0
// history_page: consecutive change records, the unit in which the history is written and read.
//
// A page omits the bytes of large values and lists their places instead. Offsets count as if no
// value were omitted, so a segment's index stays valid when values are copied into its pages.
//
// Owns: the encoding of records and pages, which format.md in this folder describes. Must not
// know: which value files are kept.
#pragma once

#include <compare>
#include <functional>
#include <memory>
#include <vector>

#include "storage/commands/numbers.hpp"
#include "storage/kv/history/change_record.hpp"

namespace raftbus {

// Why the history may begin to keep the file of a value.
enum class FileClaim : std::uint8_t {
    none,
    written,  // The change has written the value.
    vacated,  // A long deletion removes most values of the file.
};

// A value that a page omits.
struct PageValue : HistoryValue {
    std::uint64_t offset = 0;           // The value would begin at this offset of the records.
    FileClaim claim = FileClaim::none;  // It is not stored.
};

struct HistoryPage {
    ChangePosition start;  // The position of the first record. A page is never empty.
    std::string records;
    std::vector<PageValue> values = {};  // These are in the order of their offsets.

    // The remaining fields are not stored, and only the pages in memory have them.
    LogIndex last = {};                          // The revision of the last record.
    std::vector<std::uint32_t> key_hashes = {};  // The CRC32C of each record's key.
    std::uint64_t bytes = 0;  // The records with all values, and their entries in an index.

    // Returns the size that the record adds to `bytes`.
    std::uint64_t append(const ChangeRecord& record, const ChangePlaces& places);

    // Returns the stored form, which omits the values for which `omits` is true. The other values
    // must have been read. `earlier_bytes` is the size of what the segment's earlier pages omit.
    std::string encode(const std::function<bool(const PageValue&)>& omits,
                       std::uint64_t earlier_bytes) const;
    // Reads a block of that segment. The result has no `start`. Throws StateDamaged.
    static HistoryPage decode(std::string block, std::uint64_t segment);

    // Calls use(record, offset) for each record, until it returns false. Throws StateDamaged.
    template <class Use>
    bool each(const Use& use) const;
};
using SharedPage = std::shared_ptr<const HistoryPage>;

// Reads the records of a page in order. The page must outlive the reader and its records. All
// methods throw StateDamaged.
class PageReader {
public:
    // A record must begin at `offset`.
    explicit PageReader(const HistoryPage& page, std::uint64_t offset = 0);

    bool done() const { return in_.done(); }
    std::uint64_t offset() const { return offset_after(in_); }
    ChangeRecord next();

private:
    std::uint64_t offset_after(const VarintReader& in) const {
        return page_.records.size() - in.left() + omitted_bytes_;
    }
    std::string_view read_value(const HistoryValue*& unread);

    const HistoryPage& page_;
    VarintReader in_;
    std::size_t next_value_ = 0;       // The first omitted value that the reader has not passed.
    std::uint64_t omitted_bytes_ = 0;  // The size of those before it.
};

template <class Use>
bool HistoryPage::each(const Use& use) const {
    for (PageReader reader(*this); !reader.done();) {
        const std::uint64_t offset = reader.offset();
        if (!use(reader.next(), offset)) return false;
    }
    return true;
}

// Throws StateDamaged unless `intact` is true.
void require_intact_history(bool intact);

}  // namespace raftbus
