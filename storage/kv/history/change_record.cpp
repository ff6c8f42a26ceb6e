// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/history/change_record.hpp"

namespace raftbus {
namespace {

// These flags are added to the event. Each announces an optional group of fields.
constexpr std::uint64_t kLeasedFlag = 8, kValueFlag = 16, kOldOriginFlag = 32, kNewOriginFlag = 64;
constexpr std::uint64_t kEventBits = kLeasedFlag - 1, kFlagsEnd = 2 * kNewOriginFlag;

}  // namespace

void append_change(std::string& out, const ChangeRecord& record) {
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
    if (record.before) {
        CHECK(!record.before->unread, "a large value is fetched before it is replaced");
        append_varint(out, static_cast<std::uint64_t>(record.before->expires_at.value));
        append_sized(out, record.before->value);
    }
    if (!record.value) return;
    append_sized(out, *record.value);
    append_sized(out, record.traceparent);
}

ChangeRecord read_change(VarintReader& in) {
    ChangeRecord record;
    record.revision = in.number();
    const std::uint64_t flagged = in.number(), event = flagged & kEventBits;
    const KeyOrigin old_origin =
        flagged & kOldOriginFlag ? KeyOrigin{in.number(), in.number()} : KeyOrigin();
    if (flagged & kNewOriginFlag) {
        record.origin = {in.number(), in.number()};
        record.lease = in.number();
    }
    if (flagged & kLeasedFlag)
        record.leased = {in.number(), in.number(), in.number(), in.number() != 0};
    if (flagged >= kFlagsEnd || event > static_cast<std::uint64_t>(KeyEvent::expire)) in.fail();
    record.event = static_cast<KeyEvent>(event);
    record.clock = WallTime(static_cast<std::int64_t>(in.number()));
    record.key = in.sized();
    if (const std::uint64_t revision = in.number()) {
        const WallTime expires_at(static_cast<std::int64_t>(in.number()));
        record.before = KvFound{in.sized(), revision, expires_at, 0, old_origin, record.leased.id};
    }
    if (flagged & kValueFlag) {
        record.value = in.sized();
        record.traceparent = in.sized();
    }
    return record;
}

}  // namespace raftbus
