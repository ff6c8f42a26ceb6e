// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/wal_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/crc32c.hpp"
#include "etcd/api/protobuf.hpp"
#include "etcd/database/bolt_format.hpp"
#include "etcd/database/raft_members.hpp"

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
    std::uint64_t term = 0, index = 0;
    Bytes data = {};
    static void fields(auto& self, auto&& use) {
        use(1, "Type", self.type);
        use(2, "Term", self.term);
        use(3, "Index", self.index);
        use(4, "Data", self.data);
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

// The fields of etcd's InternalRaftRequest. A request of API v2 has the second field too, as its
// method.
constexpr std::uint32_t kIdField = 1, kV2Field = 2, kPutField = 4, kDeleteField = 5, kTxnField = 6,
                        kGrantField = 8, kRevokeField = 9, kHeaderField = 100,
                        kAuthEnableField = 1000, kAuthDisableField = 1011;
// These requests change nothing that is converted.
constexpr std::uint32_t kHarmlessFields[] = {
    kV2Field,
    3,     // range
    7,     // compaction
    10,    // alarm
    11,    // lease_checkpoint
    1012,  // authenticate
    1013,  // auth_status
    1102,  // auth_user_get
    1106,  // auth_user_list
    1107,  // auth_role_list
    1202,  // auth_role_get
    1300,  // cluster_version_set
    1301,  // cluster_member_attr_set
    1302,  // downgrade_info_set
    9900,  // downgrade_version_test
};

// A restore begins the log anew, with one entry for each member. The next entries are unique.
constexpr std::uint64_t kOpeningEntries = 32;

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
void WalReader::read(const File& file, bool last) {
    constexpr int kPaddingShift = 56;
    constexpr std::uint64_t kPaddingMax = 7;
    for (std::uint64_t offset = 0; offset + kFrameBytes <= file.size();) {
        const auto frame = number_at<std::uint64_t>(file.read(offset, kFrameBytes), 0);
        if (frame == 0) break;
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
    if (log_.member == 0) throw Malformed("it does not name its member");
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
        log_.member = NumberField<1>::in(record.data);
        log_.cluster = NumberField<2>::in(record.data);
    }
    if (record.type == WalRecord::kEntry) take_entry(record.data);
    if (record.type == WalRecord::kState) log_.committed = NumberField<3>::in(record.data);
    if (record.type == WalRecord::kSnapshot)
        take_snapshot({NumberField<1>::in(record.data), NumberField<2>::in(record.data)});
    return true;
}

// An entry replaces all entries from its index on.
void WalReader::take_entry(std::string_view bytes) {
    const auto entry = protobuf::decode<WalEntry>(bytes);
    const EntryPosition at{entry.index, entry.term};
    if (at.index == 0) throw Malformed("an entry has no index");
    forget_from(at.index);
    if (at.index - 1 > last_.index || at.index <= log_.complete_after)
        log_.complete_after = at.index - 1;
    last_ = at;
    TailEntry known{at, Effect::change, "an entry of an unknown kind"};
    if (entry.type == WalEntry::kRequest) {
        known = classify(at, entry.data);
        if (known.effect == Effect::none)
            if (const auto member = member_published_in(entry.data))
                log_.names[member->id] = member->name;
        if (at.index <= kOpeningEntries && !entry.data.empty())
            log_.opening.push_back({at.index, crc32c(entry.data)});
    } else if (entry.type == WalEntry::kMemberChange) {
        known = {at, Effect::members, "a change of the members"};
        log_.member_changes.push_back({at.index, entry.data});
    }
    if (at.index > database_.consistent_index) return tail_.push_back(known);
    if (at.index == database_.consistent_index) stored_term_ = at.term;
    if (known.effect == Effect::accounts) log_.accounts_changed = at.index;
}

// A member records its own snapshots after their entries. A snapshot from the leader takes the
// place of all entries that the member does not know as committed.
void WalReader::take_snapshot(EntryPosition at) {
    snapshot_ = std::max(snapshot_, at.index);
    if (at.index == database_.consistent_index) stored_term_ = at.term;
    if (at.index <= std::min(log_.committed, last_.index)) return;
    if (at.index > 0 && last_.index > 0) forget_from(log_.committed + 1);
    last_ = at;
    log_.complete_after = at.index;
    if (at.index > database_.consistent_index) tail_.push_back({at, Effect::change, "a snapshot"});
}

void WalReader::forget_from(std::uint64_t index) {
    while (!tail_.empty() && tail_.back().at.index >= index) tail_.pop_back();
    while (!log_.opening.empty() && log_.opening.back().index >= index) log_.opening.pop_back();
    std::vector<LoggedMemberChange>& changes = log_.member_changes;
    while (!changes.empty() && changes.back().index >= index) changes.pop_back();
}

WalReader::TailEntry WalReader::classify(EntryPosition at, std::string_view request) {
    try {
        for (protozero::pbf_reader in(request.data(), request.size()); in.next(); in.skip()) {
            const std::uint32_t field = in.tag();
            if (field == kIdField || field == kHeaderField) continue;
            if (std::ranges::contains(kHarmlessFields, field)) return {at};
            if (!in.has_wire_type(protozero::pbf_wire_type::length_delimited)) break;
            if (field == kPutField) {
                const bool leased = NumberField<3>::in(in.get_bytes()) != 0;
                return {at, leased ? Effect::possible_change : Effect::change, "a put"};
            }
            if (field == kDeleteField) return {at, Effect::possible_change, "a deletion"};
            if (field == kTxnField) return {at, Effect::possible_change, "a transaction"};
            if (field == kGrantField)
                return {at, Effect::grant, "a lease", NumberField<2>::in(in.get_bytes())};
            if (field == kRevokeField)
                return {at, Effect::revoke, "a lease's end", NumberField<1>::in(in.get_bytes())};
            if (field == kAuthEnableField)
                return {at, Effect::enable, "a change of authentication"};
            if (field == kAuthDisableField)
                return {at, Effect::change, "a change of authentication"};
            if (field > kAuthEnableField)
                return {at, Effect::accounts, "a change of users or roles"};
            break;
        }
    } catch (const protozero::exception&) {
        throw Malformed("a request cannot be decoded");
    }
    if (request.empty()) return {at};
    return {at, Effect::change, "a request of an unknown kind"};
}

// Returns the last committed entry after which the store equals the database. The consistent index
// of etcd 3.4 ignores leases and AuthEnable, so the database's content decides about those.
EntryPosition WalReader::last_included(bool possible_changes_failed) const {
    EntryPosition included{database_.consistent_index, stored_term_};
    std::set<std::uint64_t> differing_leases, revoked;
    for (const TailEntry& entry : tail_) {
        if (entry.at.index > log_.committed) break;
        switch (entry.effect) {
            case Effect::none:
                break;
            case Effect::change:
            case Effect::accounts:
                return included;
            case Effect::possible_change:
                if (!possible_changes_failed) return included;
                break;
            case Effect::enable:
                if (!database_.auth.enabled) return included;
                break;
            case Effect::members:
                if (database_.has_true_members()) return included;
                break;
            case Effect::grant:
            case Effect::revoke: {
                const bool grants = entry.effect == Effect::grant;
                // The database may still have the id's earlier lease, with its keys.
                if (grants && revoked.contains(entry.lease) && !possible_changes_failed)
                    return included;
                if (!grants) revoked.insert(entry.lease);
                if ((database_.find_lease(entry.lease) != nullptr) == grants)
                    differing_leases.erase(entry.lease);
                else
                    differing_leases.insert(entry.lease);
                break;
            }
        }
        if (differing_leases.empty()) included = entry.at;
    }
    return included;
}

WalSummary WalReader::finish() const {
    if (last_.index < database_.consistent_index)
        throw Malformed(fmt::format("it ends at Raft entry {}, but the database includes entry {}",
                                    last_.index, database_.consistent_index));
    WalSummary log = log_;
    log.applied = last_included(/*possible_changes_failed=*/false);
    log.settled = last_included(!database_.has_exact_index()).index;
    log.accounts_changed = std::max(log.accounts_changed, log.complete_after);
    log.restored = snapshot_ > 0 && last_.index == snapshot_ && last_.term == 1;
    while (!log.opening.empty() && log.opening.back().index > log.applied.index)
        log.opening.pop_back();
    for (const TailEntry& entry : tail_)
        if (entry.at.index > log.applied.index && entry.effect != Effect::none)
            log.missing.push_back({entry.at.index, entry.at.term, entry.kind});
    return log;
}

}  // namespace raftbus::etcd::database
