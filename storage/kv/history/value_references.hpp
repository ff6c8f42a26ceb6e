// SPDX-License-Identifier: MPL-2.0
// value_references: the stored form of a page whose large values stay in the value files.
//
// A page in memory is always complete. Its stored form omits the bytes of some values and lists
// their places, so the offsets in a segment's index are valid once the values are read back.
//
// Owns: that form, which docs/reference/formats.md describes. Must not know: which files are kept.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "storage/values/files.hpp"

namespace raftbus {

// The places of the two values of a change. A size of 0 means that a value is in no value file.
struct ChangePlaces {
    ValueRef before, value;
};

// A value among the records of a page that is also in a value file.
struct PageValue {
    std::uint64_t offset = 0;  // The value begins at this offset of the records.
    ValueRef ref;
    bool replaced = false;  // It is the old value of its change. This flag is not stored.
};

// Returns the block for `records` without `values`, which are in the order of their offsets.
// `earlier_bytes` is the size of the values that the earlier pages of the segment omit.
std::string omit_values(std::string_view records, std::span<const PageValue> values,
                        std::uint64_t earlier_bytes);

// A page as it is stored.
class StoredPage {
public:
    // The block must outlive this object. Throws StateDamaged.
    explicit StoredPage(std::string_view block);
    // Returns true if the block is not a complete page.
    static bool omits_values(std::string_view block) { return block.starts_with('\0'); }

    const std::vector<PageValue>& values() const { return values_; }
    std::uint64_t earlier_bytes() const { return earlier_bytes_; }
    // Returns the complete records. `read` fills in and verifies the values, which it receives in
    // the order of values().
    std::string records(const std::function<void(std::vector<ValueRead>)>& read) const;

private:
    std::vector<PageValue> values_;
    std::uint64_t earlier_bytes_ = 0, omitted_bytes_ = 0;
    std::string_view rest_;  // The records without the values.
};

// Throws StateDamaged if the file is missing.
inline FilePin pin_for_history(const ValueFiles& files, FileNumber file) {
    if (FilePin pin = files.pin(file)) return pin;
    throw StateDamaged("the state is damaged: its history needs " + value_file_name(file) +
                       ", which is missing");
}

}  // namespace raftbus
