// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/value_references.hpp"

#include <bit>

#include "storage/kv/numbers.hpp"
#include "storage/log/format.hpp"

namespace raftbus {
namespace {

// The highest bit of a file's number becomes the lowest, so that every number is a short varint.
std::uint64_t stored_file_number(FileNumber file) {
    return std::rotl(file, 1);
}

}  // namespace

std::string omit_values(std::string_view records, std::span<const PageValue> values,
                        std::uint64_t earlier_bytes) {
    std::string block(1, '\0'), rest;
    append_varint(block, earlier_bytes);
    append_varint(block, values.size());
    std::uint64_t end = 0;
    for (const auto& [offset, ref, replaced] : values) {
        CHECK(offset >= end && offset + ref.size <= records.size(), "values are in order");
        for (const std::uint64_t number :
             {offset - end, stored_file_number(ref.place.file), std::uint64_t{ref.place.offset},
              std::uint64_t{ref.size}, std::uint64_t{ref.crc}, ref.revision})
            append_varint(block, number);
        rest += records.substr(end, offset - end);
        end = offset + ref.size;
    }
    return block.append(rest).append(records.substr(end));
}

StoredPage::StoredPage(std::string_view block) : rest_(block) {
    if (!omits_values(block)) return;
    VarintReader in(block.substr(1));
    const auto word = [&] { return static_cast<std::uint32_t>(in.number()); };
    earlier_bytes_ = in.number();
    std::uint64_t kept_bytes = 0;
    for (std::uint64_t left = in.number(); left > 0 && in.ok(); --left) {
        kept_bytes += word();
        const ValueRef ref{{std::rotr(in.number(), 1), word()}, word(), word(), in.number(), {}};
        values_.push_back({kept_bytes + omitted_bytes_, ref});
        omitted_bytes_ += ref.size;
        if (ref.size == 0 || omitted_bytes_ > kRecordPayloadMax) in.fail();
    }
    if (!in.ok() || kept_bytes > in.left())
        throw StateDamaged("the state is damaged: its history cannot be read");
    rest_ = block.substr(block.size() - in.left());
}

std::string StoredPage::records(const std::function<void(std::vector<ValueRead>)>& read) const {
    std::string records(rest_.size() + omitted_bytes_, '\0');
    std::vector<ValueRead> reads;
    std::uint64_t end = 0, taken = 0;
    for (const PageValue& value : values_) {
        taken += rest_.copy(&records[end], value.offset - end, taken);
        reads.push_back({value.ref, &records[value.offset]});
        end = value.offset + value.ref.size;
    }
    rest_.copy(records.data() + end, rest_.size(), taken);
    if (!reads.empty()) read(std::move(reads));
    return records;
}

}  // namespace raftbus
