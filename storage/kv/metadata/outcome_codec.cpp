// SPDX-License-Identifier: MPL-2.0
#include "storage/kv/metadata/outcome_codec.hpp"

#include <array>
#include <cstring>

#include "base/check.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/protocol.hpp"
#include "storage/commands/packer.hpp"

namespace raftbus {
namespace {

// An outcome is a msgpack array of its kind and its fields.
enum OutcomeKind : std::uint8_t {
    kWritten,
    kConditionFailed,
    kTransacted,
    kAnswerTooLarge,
    kObstructedWithText,  // See OldRules::refusals_as_text.
    kObstructed
};

// Nearly every outcome is a Written. It is packed in place, and fits into a string without an
// allocation.
std::string encode_written(const Written& written) {
    struct {
        void write(const char* data, std::size_t count) {
            std::memcpy(bytes + size, data, count), size += count;
        }
        char bytes[16];
        std::size_t size = 0;
    } sink;
    msgpack::packer packer(sink);
    packer.pack_array(3).pack_uint8(kWritten).pack_uint64(written.revision);
    written.found ? packer.pack_true() : packer.pack_false();
    return {sink.bytes, sink.size};
}

struct Version8Refusal {
    Obstacle by;
    std::string text;
};

// Version 8 stored the message itself. These texts are a stored format: do not reword them.
Version8Refusal in_version_8(const Obstructed& refusal) {
    const std::string subject = client::printable(refusal.subject.view());
    const std::string limit = std::to_string(refusal.limit),
                      wanted = std::to_string(refusal.wanted);
    const std::string value = "the value of '" + subject + "' ";
    const auto quota = [&](const char* unit) -> Version8Refusal {
        return {Obstacle::quota_keys,
                (subject.empty() ? "the quota on all keys" : "the quota on '" + subject + "'") +
                    " allows " + limit + unit + ", and this write would make " + wanted +
                    ": delete keys there, or have it raised (raftbus quota)"};
    };
    switch (refusal.by) {
        case Obstacle::lease_expired:
            return {refusal.by, "lease " + wanted +
                                    " has expired, was revoked, or never was one: ask for another"};
        case Obstacle::quota_keys:
            return quota(" keys");
        case Obstacle::quota_bytes:
            return quota(" bytes");
        case Obstacle::not_a_number:
            return {refusal.by, value + "is not a decimal number of 64 bits: SET it to one first"};
        case Obstacle::number_overflow:
            return {Obstacle::not_a_number,
                    value + "would no longer fit into 64 bits: nothing was done"};
        case Obstacle::value_too_large:
            return {refusal.by,
                    value + "would be " + wanted + " bytes long; the limit is " + limit};
        case Obstacle::too_many_leases:
            return {Obstacle::quota_keys, "a cluster holds at most " + limit +
                                              " leases: revoke some, or let keys share one"};
        case Obstacle::too_many_quotas:
            return {Obstacle::quota_keys, "a cluster holds at most " + limit +
                                              " quotas: remove one, or use a shorter prefix"};
        case Obstacle::lease_share:
        case Obstacle::too_much_written:
        case Obstacle::too_much_walked:
        case Obstacle::key_not_found:
        case Obstacle::lease_exists:
        case Obstacle::compacted:
        case Obstacle::future_revision:
        case Obstacle::reply_too_large:
        case Obstacle::manual_alarm:
            break;
    }
    CHECK(false, "version 8 has no such obstacle");
    return {};
}

}  // namespace

std::string encode_outcome(const CommandOutcome& outcome, const OldRules& rules) {
    if (const auto* written = std::get_if<Written>(&outcome)) return encode_written(*written);
    std::string bytes;
    Sink sink{bytes};
    Packer packer(sink);
    const auto begin = [&](OutcomeKind kind, std::uint32_t fields) {
        packer.pack_array(fields + 1);
        packer.pack_uint8(kind);
    };
    const auto* refusal = std::get_if<Obstructed>(&outcome);
    if (const auto* failed = std::get_if<ConditionFailed>(&outcome)) {
        begin(kConditionFailed, 2);
        packer.pack_uint64(failed->revision);
        pack_bool(packer, failed->found);
    } else if (const auto* transacted = std::get_if<Transacted>(&outcome)) {
        begin(kTransacted, 1);
        pack_bytes(packer, transacted->reply.view());
    } else if (const auto* large = std::get_if<AnswerTooLarge>(&outcome)) {
        begin(kAnswerTooLarge, 2);
        packer.pack_uint64(large->bytes).pack_uint64(large->limit);
    } else if (refusal && rules.refusals_as_text) {
        const Version8Refusal old = in_version_8(*refusal);
        begin(kObstructedWithText, 2);
        packer.pack_uint8(static_cast<std::uint8_t>(old.by));
        pack_bytes(packer, old.text);
    } else {
        CHECK(refusal != nullptr, "what was not executed is not remembered");
        begin(kObstructed, 4);
        packer.pack_uint8(static_cast<std::uint8_t>(refusal->by));
        packer.pack_uint64(refusal->limit).pack_uint64(refusal->wanted);
        pack_bytes(packer, refusal->subject.view());
    }
    return bytes;
}

std::optional<CommandOutcome> decode_outcome(std::string_view bytes) {
    MsgpackReader in(bytes);
    MsgpackValue array, kind;
    std::array<MsgpackValue, 4> field;
    if (!in.enter(array) || array.kind != MsgpackKind::array || array.number < 2) return {};
    if (!in.read(kind)) return {};
    for (std::size_t i = 0; i < field.size() && i + 1 < array.number; ++i)
        if (!in.read(field[i])) return {};
    const auto by = static_cast<Obstacle>(field[0].number);
    switch (kind.number) {
        case kWritten:
            return Written{field[0].number, field[1].boolean};
        case kConditionFailed:
            return ConditionFailed{field[1].boolean, field[0].number};
        case kTransacted:
            return Transacted{SharedBytes::copy(field[0].bytes)};
        case kAnswerTooLarge:
            return AnswerTooLarge{field[0].number, field[1].number};
        case kObstructedWithText:
            return Obstructed{.by = by, .stored_text = SharedBytes::copy(field[1].bytes)};
        case kObstructed:
            return Obstructed{by, field[1].number, field[2].number,
                              SharedBytes::copy(field[3].bytes)};
        default:
            return {};
    }
}

}  // namespace raftbus
