// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/history_page.hpp"

#include <bit>

#include "base/crc32c.hpp"
#include "storage/disk/disk.hpp"
#include "storage/log/format.hpp"

namespace raftbus {
namespace {

// These flags are added to the event. Each announces an optional group of fields.
constexpr std::uint64_t kLeasedFlag = 8, kValueFlag = 16, kOldOriginFlag = 32, kNewOriginFlag = 64;
constexpr std::uint64_t kEventBits = kLeasedFlag - 1, kFlagsEnd = 2 * kNewOriginFlag;

// An upper estimate of the numbers in an entry of a segment's index.
constexpr std::uint64_t kIndexEntryBytes = 16;

// Appends all fields that precede the old value.
void append_record_head(std::string& out, const ChangeRecord& record) {
    const auto& [lease, ttl_ms, owner, session] = record.leased;
    const KeyOrigin old_origin = record.before ? record.before->origin : KeyOrigin();
    append_varint(out, record.revision);
    append_varint(out, static_cast<std::uint64_t>(record.event) | (lease ? kLeasedFlag : 0) |
                           (record.value ? kValueFlag : 0) | (old_origin ? kOldOriginFlag : 0) |
                           (record.origin ? kNewOriginFlag : 0));
    if (old_origin)
        for (const std::uint64_t number : {old_origin.created, old_origin.version})
            append_varint(out, number);
    if (const auto& origin = record.origin)
        for (const std::uint64_t number : {origin->created, origin->version, record.lease})
            append_varint(out, number);
    if (lease)
        for (const std::uint64_t number : {lease, ttl_ms, owner, std::uint64_t{session}})
            append_varint(out, number);
    append_varint(out, static_cast<std::uint64_t>(record.clock.value));
    append_sized(out, record.key);
    append_varint(out, record.before ? record.before->revision : 0);
    if (record.before)
        append_varint(out, static_cast<std::uint64_t>(record.before->expires_at.value));
}

}  // namespace

void require_intact_history(bool intact) {
    if (!intact) throw StateDamaged("the state is damaged: its history cannot be read");
}

std::uint64_t HistoryPage::append(const ChangeRecord& record, const ChangePlaces& places) {
    std::uint64_t omitted = 0;
    for (const PageValue& value : values) omitted += value.ref.size;
    const std::uint64_t size_before = records.size() + omitted;
    const auto append_value = [&](std::string_view small, const HistoryValue& large,
                                  FileClaim claim) {
        if (large.ref.size == 0) return append_sized(records, small);
        append_varint(records, large.ref.size);
        values.push_back({large, records.size() + omitted, claim});
        omitted += large.ref.size;
    };

    append_record_head(records, record);
    if (record.before) {
        CHECK(!record.before->unread || record.before->unread == places.before.ref.size);
        append_value(record.before->value, places.before,
                     places.vacates_file ? FileClaim::vacated : FileClaim::none);
    }
    if (record.value) {
        append_value(*record.value, places.value, FileClaim::written);
        append_sized(records, record.traceparent);
    }

    last = LogIndex(record.revision);
    key_hashes.push_back(crc32c(record.key));
    const std::uint64_t added =
        records.size() + omitted - size_before + record.key.size() + kIndexEntryBytes;
    bytes += added;
    return added;
}

// A record begins with its revision, which is never 0, so a zero byte marks a list of places. The
// highest bit of a file's number becomes the lowest, so that every number is a short varint.
std::string HistoryPage::encode(const std::function<bool(const PageValue&)>& omits,
                                std::uint64_t earlier_bytes) const {
    std::string list, rest;
    std::uint64_t count = 0, taken = 0, passed_bytes = 0, omitted_end = 0;
    for (const PageValue& value : values) {
        const std::uint64_t place = value.offset - passed_bytes;
        rest.append(records, taken, place - taken);
        taken = place;
        const ValueRef& ref = value.ref;
        passed_bytes += ref.size;
        if (!omits(value)) {
            CHECK(!value.unread(), "a value that is copied was read");
            rest += value.bytes.view();
            continue;
        }
        for (const std::uint64_t number : {value.offset - omitted_end, std::rotl(ref.place.file, 1),
                                           std::uint64_t{ref.place.offset}, std::uint64_t{ref.size},
                                           std::uint64_t{ref.crc}, ref.revision})
            append_varint(list, number);
        omitted_end = value.offset + ref.size;
        ++count;
    }
    rest.append(records, taken);
    if (count == 0) return rest;
    std::string block(1, '\0');
    append_varint(block, earlier_bytes);
    append_varint(block, count);
    return block.append(list).append(rest);
}

HistoryPage HistoryPage::decode(std::string block, std::uint64_t segment) {
    if (!block.starts_with('\0')) return {{}, std::move(block)};
    HistoryPage page;
    VarintReader in(std::string_view(block).substr(1));
    const auto word = [&] { return static_cast<std::uint32_t>(in.number()); };
    const std::uint64_t earlier_bytes = in.number();
    std::uint64_t kept_bytes = 0, omitted_bytes = 0;
    for (std::uint64_t left = in.number(); left > 0 && in.ok(); --left) {
        kept_bytes += word();
        const ValueRef ref{{std::rotr(in.number(), 1), word()}, word(), word(), in.number(), {}};
        page.values.push_back(
            {{ref, {}, {}, segment, earlier_bytes + omitted_bytes}, kept_bytes + omitted_bytes});
        omitted_bytes += ref.size;
        if (ref.size == 0 || omitted_bytes > kRecordPayloadMax) in.fail();
    }
    require_intact_history(in.ok() && kept_bytes <= in.left());
    page.records = block.substr(block.size() - in.left());
    return page;
}

PageReader::PageReader(const HistoryPage& page, std::uint64_t offset) : page_(page), in_("") {
    for (; next_value_ < page.values.size() && page.values[next_value_].offset < offset;
         ++next_value_)
        omitted_bytes_ += page.values[next_value_].ref.size;
    require_intact_history(offset >= omitted_bytes_ &&
                           offset - omitted_bytes_ <= page.records.size());
    in_ = VarintReader(std::string_view(page.records).substr(offset - omitted_bytes_));
}

ChangeRecord PageReader::next() {
    ChangeRecord record;
    record.revision = in_.number();
    const std::uint64_t flagged = in_.number(), event = flagged & kEventBits;
    const KeyOrigin old_origin =
        flagged & kOldOriginFlag ? KeyOrigin{in_.number(), in_.number()} : KeyOrigin();
    if (flagged & kNewOriginFlag) {
        record.origin = {in_.number(), in_.number()};
        record.lease = in_.number();
    }
    if (flagged & kLeasedFlag)
        record.leased = {in_.number(), in_.number(), in_.number(), in_.number() != 0};
    if (flagged >= kFlagsEnd || event > static_cast<std::uint64_t>(KeyEvent::expire)) in_.fail();
    record.event = static_cast<KeyEvent>(event);
    record.clock = WallTime(static_cast<std::int64_t>(in_.number()));
    record.key = in_.sized();
    if (const std::uint64_t revision = in_.number()) {
        const WallTime expires_at(static_cast<std::int64_t>(in_.number()));
        const std::string_view value = read_value(record.unread_before);
        const std::uint64_t unread = record.unread_before ? record.unread_before->ref.size : 0;
        record.before = KvFound{value, revision, expires_at, unread, old_origin, record.leased.id};
    }
    if (flagged & kValueFlag) {
        record.value = read_value(record.unread_value);
        record.traceparent = in_.sized();
    }
    require_intact_history(in_.ok());
    return record;
}

std::string_view PageReader::read_value(const HistoryValue*& unread) {
    if (next_value_ == page_.values.size()) return in_.sized();
    const PageValue& large = page_.values[next_value_];
    VarintReader ahead = in_;
    const std::uint64_t size = ahead.number();
    if (offset_after(ahead) != large.offset) return in_.sized();
    require_intact_history(size == large.ref.size);
    in_ = ahead;
    ++next_value_;
    omitted_bytes_ += size;
    if (large.unread()) unread = &large;
    return large.bytes.view();
}

}  // namespace raftbus
