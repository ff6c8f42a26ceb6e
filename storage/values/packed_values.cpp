// SPDX-License-Identifier: MPL-2.0
#include "storage/values/packed_values.hpp"

#include <algorithm>

#include "storage/commands/numbers.hpp"
#include "storage/disk/disk.hpp"

namespace raftbus {
namespace {

void require_sound_table(bool sound) {
    if (!sound) throw StateDamaged("the table of its large values cannot be read");
}

}  // namespace

void PackedValues::add(const ValueRef& ref, std::uint64_t user) {
    constexpr std::size_t kValuesMin = 4'096;
    values_.push_back({ref.place.file, ref.place.offset, ref.size, ref.crc, 0, ref.revision, user});
    if (values_.size() > kValuesMin + distinct_ + distinct_ / 2) remove_repetitions();
}

void PackedValues::remove_repetitions() {
    std::ranges::sort(values_, [](const Value& a, const Value& b) {
        return a.place() != b.place() ? a.place() < b.place() : a.user > b.user;
    });
    const auto same_place = [](const Value& a, const Value& b) { return a.place() == b.place(); };
    values_.erase(std::unique(values_.begin(), values_.end(), same_place), values_.end());
    distinct_ = values_.size();
}

void PackedValues::pack(std::uint64_t bytes_each) {
    constexpr std::uint64_t kEntryBytesMax = 40;
    remove_repetitions();
    for (std::size_t end = 0; end < values_.size();) {
        const std::size_t begin = end;
        for (std::uint64_t bytes = 0; end < values_.size() && bytes < bytes_each; ++end)
            bytes += kEntryBytesMax + values_[end].size;
        ends_.push_back(end);
        std::uint64_t size = table_of(ends_.size() - 1).size();
        for (std::size_t i = begin; i < end; ++i) {
            values_[i].packed_at = static_cast<std::uint32_t>(size);
            size += values_[i].size;
        }
        sizes_.push_back(size);
    }
}

// A place is written as its distance from the previous one.
std::string PackedValues::table_of(std::size_t attachment) const {
    std::string entries;
    ValuePlace last;
    for (std::size_t i = begin_of(attachment); i < ends_[attachment]; ++i) {
        const Value& value = values_[i];
        const std::uint64_t distance = value.offset - (value.file == last.file ? last.offset : 0);
        for (const std::uint64_t number :
             {value.file - last.file, distance, std::uint64_t{value.size}, std::uint64_t{value.crc},
              value.revision})
            append_varint(entries, number);
        last = value.place();
    }
    std::string table;
    append_little_endian(table, kHeadBytes + entries.size());
    return table + entries;
}

std::string PackedValues::attachment(std::size_t number, const ValueFiles& files) const {
    std::string bytes = table_of(number);
    // The values fill the rest without a gap, so it is not zeroed.
    bytes.resize_and_overwrite(sizes_.at(number), [](char*, std::size_t size) { return size; });
    std::vector<ValueRead> reads;
    for (std::size_t i = begin_of(number); i < ends_[number]; ++i) {
        const Value& value = values_[i];
        reads.push_back(
            {{value.place(), value.size, value.crc, value.revision, {}}, &bytes[value.packed_at]});
    }
    read_values_of_users(files, reads,
                         [&](std::size_t i) { return values_[begin_of(number) + i].user; });
    return bytes;
}

std::uint64_t PackedValues::table_bytes(std::string_view head) {
    require_sound_table(head.size() >= kHeadBytes);
    const std::uint64_t bytes = take_little_endian(head);
    require_sound_table(bytes > kHeadBytes && bytes < kAttachmentBytesMax);
    return bytes;
}

void PackedValues::load(std::string_view table, std::uint64_t size) {
    std::uint64_t packed_at = table_bytes(table);
    require_sound_table(packed_at <= table.size() && size <= kAttachmentBytesMax);
    VarintReader in(table.substr(kHeadBytes, packed_at - kHeadBytes));
    const auto word = [&] { return static_cast<std::uint32_t>(in.number()); };
    for (ValuePlace place; !in.done();) {
        if (const std::uint64_t files_further = in.number())
            place = {place.file + files_further, 0};
        place.offset += word();
        const Value value{
            place.file, place.offset, word(), word(), static_cast<std::uint32_t>(packed_at),
            in.number()};
        packed_at += value.size;
        require_sound_table(in.ok() && value.size > 0 && packed_at <= size &&
                            (values_.empty() || values_.back().place() < place));
        values_.push_back(value);
    }
    require_sound_table(packed_at == size);
    ends_.push_back(values_.size());
}

std::vector<ValueRef> PackedValues::values_of(std::size_t attachment) const {
    std::vector<ValueRef> refs;
    for (std::size_t i = begin_of(attachment); i < ends_.at(attachment); ++i) {
        const Value& value = values_[i];
        refs.push_back({{attachment, value.packed_at}, value.size, value.crc, value.revision, {}});
    }
    return refs;
}

ValuePlace PackedValues::place_of(const ValueRef& ref) const {
    const auto found = std::ranges::lower_bound(values_, ref.place, {}, &Value::place);
    if (found == values_.end() || found->place() != ref.place || found->size != ref.size ||
        found->crc != ref.crc)
        throw StateDamaged("its large values are not those that its keys and its history refer to");
    const auto end =
        std::ranges::upper_bound(ends_, static_cast<std::size_t>(found - values_.begin()));
    return {static_cast<FileNumber>(end - ends_.begin()), found->packed_at};
}

}  // namespace raftbus
