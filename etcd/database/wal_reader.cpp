// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/wal_reader.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "etcd/api/protobuf.hpp"
#include "etcd/database/bolt_format.hpp"
#include "messages/crc32c.hpp"

namespace raftbus::etcd::database {
namespace {

constexpr std::uint64_t kFrameBytes = 8, kWalRecordBytesMax = 64 << 20;

struct WalRecord {
    static constexpr std::int64_t kMetadata = 1, kEntry = 2, kState = 3, kCrc = 4, kSnapshot = 5;
    std::int64_t type = 0;
    std::uint32_t crc = 0;
    Bytes data = {};
    static void fields(auto& self, auto&& use) {
        use(1, "type", self.type);
        use(2, "crc", self.crc);
        use(3, "data", self.data);
    }
};

struct WalEntry {
    static constexpr std::int64_t kRequest = 0, kMemberChange = 1;
    std::int64_t type = kRequest;
    std::uint64_t index = 0;
    Bytes data = {};
    static void fields(auto& self, auto&& use) {
        use(1, "Type", self.type);
        use(3, "Index", self.index);
        use(4, "Data", self.data);
    }
};

struct WalMemberChange {
    static constexpr std::int64_t kAddVoter = 0, kRemove = 1, kAddLearner = 3;
    std::int64_t type = kAddVoter;
    std::uint64_t member = 0;
    static void fields(auto& self, auto&& use) {
        use(2, "Type", self.type);
        use(3, "NodeID", self.member);
    }
};

// Returns the number in one field of a message; 0 if the field is missing.
template <std::uint32_t Field>
struct NumberField {
    std::uint64_t number = 0;
    static void fields(auto& self, auto&& use) { use(Field, "", self.number); }
    static std::uint64_t in(std::string_view message) {
        return protobuf::decode<NumberField>(message).number;
    }
};

// The fields of a request in the WAL. A request of API v2 has the second field too, as its method.
constexpr std::uint32_t kIdField = 1, kV2Field = 2, kPutField = 4, kDeleteField = 5, kTxnField = 6,
                        kGrantField = 8, kRevokeField = 9, kHeaderField = 100,
                        kAuthEnableField = 1000, kAuthDisableField = 1011;
// These requests change nothing that is converted: API v2, Range, compactions, alarms, checkpoints
// of leases, logins, reads of users and roles, versions, and the attributes of members.
constexpr std::uint32_t kHarmlessFields[] = {kV2Field, 3,    7,    10,   11,   1012, 1013,
                                             1101,     1106, 1107, 1201, 1300, 1301, 1302};

Malformed damaged_at(std::uint64_t offset) {
    return Malformed(fmt::format("the record at offset {} is damaged", offset));
}

// A write that a crash has interrupted leaves at least one sector of the record unwritten.
bool has_unwritten_sector(std::string_view record, std::uint64_t offset) {
    constexpr std::uint64_t kWalSectorBytes = 512;
    while (!record.empty()) {
        const std::string_view part = record.substr(0, kWalSectorBytes - offset % kWalSectorBytes);
        if (part.find_first_not_of('\0') == std::string_view::npos) return true;
        record.remove_prefix(part.size());
        offset += part.size();
    }
    return false;
}

}  // namespace

// The highest byte of a frame holds the length of the record's padding. Zeros follow the records.
void WalReader::read_records(const File& file, bool last, bool only_owner) {
    constexpr int kPaddingShift = 56;
    constexpr std::uint64_t kPaddingMax = 7;
    for (std::uint64_t offset = 0; offset + kFrameBytes <= file.size();) {
        const auto frame = number_at<std::uint64_t>(file.read(offset, kFrameBytes), 0);
        if (frame == 0 || (only_owner && member_ != 0)) break;
        const std::uint64_t size = frame & ((std::uint64_t{1} << kPaddingShift) - 1);
        const std::uint64_t padded = size + ((frame >> kPaddingShift) & kPaddingMax);
        const std::uint64_t start = offset + kFrameBytes;
        if (size > kWalRecordBytesMax) throw damaged_at(offset);
        if (padded > file.size() - start) {
            if (last) break;
            throw damaged_at(offset);
        }
        if (const std::string record = file.read(start, size); !take_record(record)) {
            if (last && has_unwritten_sector(record, start)) break;
            throw damaged_at(offset);
        }
        offset = start + padded;
    }
    if (member_ == 0) throw Malformed("it does not name its member");
}

// Returns false if the record is damaged. Each file begins with the checksum of the earlier files.
bool WalReader::take_record(std::string_view bytes) {
    WalRecord record;
    try {
        record = protobuf::decode<WalRecord>(bytes);
    } catch (const Malformed&) {
        return false;
    }
    if (record.type < WalRecord::kMetadata || record.type > WalRecord::kSnapshot) return false;
    const bool begins = record.type == WalRecord::kCrc && crc_ == 0;
    if (!begins && record.crc != crc32c(record.data, crc_)) return false;
    crc_ = record.crc;
    if (record.type == WalRecord::kMetadata) {
        member_ = NumberField<1>::in(record.data);
        cluster_ = NumberField<2>::in(record.data);
    }
    if (record.type == WalRecord::kEntry) take_entry(record.data);
    if (record.type == WalRecord::kSnapshot) {
        const std::uint64_t index = NumberField<1>::in(record.data);
        if (index > database_.consistent_index) missing_.push_back({index, "a snapshot"});
    }
    return true;
}

// An entry replaces all entries from its index on.
void WalReader::take_entry(std::string_view bytes) {
    const auto entry = protobuf::decode<WalEntry>(bytes);
    while (!missing_.empty() && missing_.back().index >= entry.index) missing_.pop_back();
    if (entry.index <= database_.consistent_index) return;
    std::string_view kind = "an entry of an unknown kind";
    if (entry.type == WalEntry::kRequest) kind = missing_request(entry.data);
    if (entry.type == WalEntry::kMemberChange) kind = missing_member_change(entry.data);
    if (!kind.empty()) missing_.push_back({entry.index, kind});
}

// Returns the kind of the write; empty if the database lacks nothing. etcd 3.4 does not advance the
// consistent index for leases, members and AuthEnable, so the database itself decides about those.
std::string_view WalReader::missing_request(std::string_view request) const {
    try {
        for (protozero::pbf_reader in(request.data(), request.size()); in.next(); in.skip()) {
            const std::uint32_t field = in.tag();
            if (field == kIdField || field == kHeaderField) continue;
            if (std::ranges::count(kHarmlessFields, field) > 0) return {};
            if (field == kPutField) return "a put";
            if (field == kDeleteField) return "a deletion";
            if (field == kTxnField) return "a transaction";
            if (field == (database_.auth.enabled ? kAuthEnableField : kAuthDisableField)) return {};
            if (field >= kAuthEnableField) return "a change of users or roles";
            if (!in.has_wire_type(protozero::pbf_wire_type::length_delimited)) break;
            if (field == kGrantField)
                return database_.find_lease(NumberField<2>::in(in.get_bytes())) ? "" : "a lease";
            if (field == kRevokeField)
                return database_.find_lease(NumberField<1>::in(in.get_bytes())) ? "a lease's end"
                                                                                : "";
            break;
        }
    } catch (const protozero::exception&) {
        throw Malformed("a request cannot be decoded");
    }
    return request.empty() ? "" : "a request of an unknown kind";
}

std::string_view WalReader::missing_member_change(std::string_view change) const {
    const auto [type, id] = protobuf::decode<WalMemberChange>(change);
    const auto member = std::ranges::find(database_.members, id, &MemberRecord::id);
    const bool exists = member != database_.members.end();
    const bool included = (type == WalMemberChange::kAddVoter && exists && !member->learner) ||
                          (type == WalMemberChange::kAddLearner && exists) ||
                          (type == WalMemberChange::kRemove && !exists);
    return included ? "" : "a change of the members";
}

}  // namespace raftbus::etcd::database
