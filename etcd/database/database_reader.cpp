// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/database_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "etcd/api/protobuf.hpp"
#include "etcd/database/sha256.hpp"
#include "storage/commands/numbers.hpp"

namespace raftbus::etcd::database {
namespace {

// A database consists of whole sectors, so the rest of a file is its hash.
constexpr std::uint64_t kSectorBytes = 512;

std::uint64_t big_endian_in(std::string_view bytes, std::string_view what) {
    if (bytes.size() != kNumberBytes) throw Malformed(fmt::format("{} is not a number", what));
    return big_endian_at(bytes);
}

std::uint64_t revision_in(std::string_view bytes, std::string_view what) {
    if (bytes.size() != kRevisionBytes || bytes[kNumberBytes] != kRevisionSeparator)
        throw Malformed(fmt::format("{} is not a revision", what));
    return big_endian_in(bytes.substr(0, kNumberBytes), what);
}

template <class Record>
Record decode_record(std::string_view bytes, std::string_view what) {
    try {
        return protobuf::decode<Record>(bytes);
    } catch (const Malformed& error) {
        throw Malformed(fmt::format("{} cannot be decoded: {}", what, error.what()));
    }
}

MemberRecord decode_member(std::string_view text) {
    constexpr std::size_t kMemberBytesMax = 64 << 10;
    if (text.size() > kMemberBytesMax) throw Malformed("the record of a member is too long");
    try {
        const nlohmann::json member = nlohmann::json::parse(text);
        return {member.at("id").get<std::uint64_t>(), member.value("name", std::string()),
                member.at("peerURLs").get<std::vector<std::string>>(),
                member.value("clientURLs", std::vector<std::string>()),
                member.value("isLearner", false)};
    } catch (const nlohmann::json::exception&) {
        throw Malformed("the record of a member cannot be decoded");
    }
}

void check_key_version(const KeyVersion& key, std::uint64_t revision) {
    if (key.version == 0 || key.create_revision == 0 || key.create_revision > key.mod_revision ||
        key.mod_revision > revision || key.version > INT64_MAX)
        throw Malformed(fmt::format("a key of revision {} has impossible revisions", revision));
}

// etcd records a storage version from 3.6 on. It is empty during the upgrade from 3.5.
void check_storage_version(std::string_view name, std::string_view value) {
    constexpr std::string_view kKnown[] = {"", "3.5.0", "3.6.0", "3.7.0"};
    constexpr std::size_t kShownBytesMax = 32;
    if (name == kStorageVersionKey && !std::ranges::contains(kKnown, value))
        throw UnknownStorageVersion(std::string(value.substr(0, kShownBytesMax)));
}

}  // namespace

// This is KeyValue of the API, decoded without copies.
KeyVersion decode_key_version(std::string_view record) {
    using protozero::tag_and_type;
    constexpr auto kNumber = protozero::pbf_wire_type::varint;
    constexpr auto kBytes = protozero::pbf_wire_type::length_delimited;
    KeyVersion key;
    try {
        protozero::pbf_reader in(record.data(), record.size());
        const auto bytes = [&in] {
            const protozero::data_view view = in.get_view();
            return std::string_view(view.data(), view.size());
        };
        while (in.next()) {
            switch (in.tag_and_type()) {
                    // clang-format off
                case tag_and_type(1, kBytes): key.key = bytes(); break;
                case tag_and_type(2, kNumber): key.create_revision = in.get_uint64(); break;
                case tag_and_type(3, kNumber): key.mod_revision = in.get_uint64(); break;
                case tag_and_type(4, kNumber): key.version = in.get_uint64(); break;
                case tag_and_type(5, kBytes): key.value = bytes(); break;
                case tag_and_type(6, kNumber): key.lease = in.get_uint64(); break;
                default: throw Malformed("the record of a key has an unknown field");
                    // clang-format on
            }
        }
    } catch (const protozero::exception&) {
        throw Malformed("the record of a key cannot be decoded");
    }
    if (key.key.empty()) throw Malformed("the record of a key has no key");
    return key;
}

const LeaseRecord* Summary::find_lease(std::uint64_t id) const {
    const auto id_of = [](const LeaseRecord& lease) {
        return static_cast<std::uint64_t>(lease.id);
    };
    const auto found = std::ranges::lower_bound(leases, id, {}, id_of);
    return found != leases.end() && id_of(*found) == id ? &*found : nullptr;
}

bool verify_hash(const File& file, const OnProgress& on_progress) {
    constexpr std::uint64_t kPieceBytes = 1 << 20;
    if (file.size() % kSectorBytes == 0) return false;
    if (file.size() % kSectorBytes != Sha256::kBytes)
        throw Malformed("it is cut short, or bytes were added to it");
    const std::uint64_t end = file.size() - Sha256::kBytes;
    Sha256 hash;
    for (std::uint64_t offset = 0; offset < end; offset += kPieceBytes) {
        hash.add(file.read(offset, std::min(kPieceBytes, end - offset)));
        on_progress(std::min(offset + kPieceBytes, end), end);
    }
    if (hash.finish() != file.read(end, Sha256::kBytes))
        throw Malformed("it does not match the SHA-256 at its end");
    return true;
}

DatabaseReader::DatabaseReader(const File& file) : bolt_(file) {
    bolt_.each(kMetaBucket, check_storage_version);
    for (const std::string_view bucket : {kKeyBucket, kMetaBucket})
        if (!bolt_.has(bucket)) throw Malformed(fmt::format("it has no bucket \"{}\"", bucket));
    bolt_.keep_end_of(kKeyBucket);
    read_meta();
    read_leases();
    read_auth();
    read_members();
    read_alarms();
}

void DatabaseReader::read_meta() {
    bolt_.each(kMetaBucket, [this](std::string_view name, std::string_view value) {
        if (name == kConsistentIndexKey) summary_.consistent_index = big_endian_in(value, name);
        if (name == kFinishedCompactionKey || name == kScheduledCompactionKey)
            summary_.compacted = std::max(summary_.compacted, revision_in(value, name));
    });
}

void DatabaseReader::read_leases() {
    bolt_.each(kLeaseBucket, [this](std::string_view name, std::string_view value) {
        const auto lease = decode_record<LeaseRecord>(value, "a lease");
        const std::uint64_t id = big_endian_in(name, "the id of a lease");
        if (id == 0 || id != static_cast<std::uint64_t>(lease.id))
            throw Malformed(fmt::format("lease {:x} has a wrong id", id));
        summary_.leases.push_back(lease);
    });
}

void DatabaseReader::read_auth() {
    AuthRecords& auth = summary_.auth;
    bolt_.each(kAuthBucket, [&](std::string_view name, std::string_view value) {
        if (name != kAuthEnabledKey) return;
        if (value.size() != 1 || static_cast<std::uint8_t>(value.front()) > 1)
            throw Malformed("it does not state whether authentication is on");
        auth.enabled = value.front() == 1;
    });
    bolt_.each(kUserBucket, [&](std::string_view name, std::string_view value) {
        auth.users.push_back(decode_record<UserRecord>(value, "a user"));
        if (auth.users.back().name != name) throw Malformed("a user has two different names");
    });
    bolt_.each(kRoleBucket, [&](std::string_view name, std::string_view value) {
        auth.roles.push_back(decode_record<RoleRecord>(value, "a role"));
        if (auth.roles.back().name != name) throw Malformed("a role has two different names");
        for (const PermissionRecord& permission : auth.roles.back().permissions)
            if (permission.access < 0 || permission.access > PermissionRecord::kReadWrite)
                throw Malformed("a role has a permission of an unknown kind");
    });
}

void DatabaseReader::read_members() {
    bolt_.each(kMemberBucket, [this](std::string_view, std::string_view value) {
        summary_.members.push_back(decode_member(value));
    });
    bolt_.each(kClusterBucket, [this](std::string_view name, std::string_view value) {
        constexpr std::string_view kMajor = "3.";
        if (name == kClusterVersionKey && value.starts_with(kMajor))
            std::from_chars(value.data() + kMajor.size(), value.data() + value.size(),
                            summary_.minor_version);
    });
}

void DatabaseReader::read_alarms() {
    bolt_.each(kAlarmBucket, [this](std::string_view name, std::string_view) {
        const auto alarm = decode_record<AlarmRecord>(name, "an alarm");
        if (alarm.type == AlarmRecord::kCorrupt) summary_.corrupt_members.push_back(alarm.member);
    });
}

// A compaction may have removed the newest change if that was a deletion. An empty store has
// revision 1.
std::uint64_t DatabaseReader::each_change(const Visit& visit, const OnProgress& on_progress) {
    std::uint64_t newest = std::max<std::uint64_t>(summary_.compacted, 1);
    bolt_.each(kKeyBucket, [&](std::string_view name, std::string_view record) {
        const bool deletes = name.size() == kRevisionBytes + 1 && name.back() == kDeletionMark;
        if (deletes) name.remove_suffix(1);
        const std::uint64_t revision = revision_in(name, "the name of a change");
        newest = std::max(newest, revision);
        if (record.empty() && !deletes) return;  // etcdutl --bump-revision writes such a record.
        const KeyVersion key = decode_key_version(record);
        if (!deletes) check_key_version(key, revision);
        visit(key.key, deletes ? std::string_view() : record, revision);
        on_progress(std::min(bolt_.bytes_read(), bolt_.bytes()), bolt_.bytes());
    });
    return newest;
}

}  // namespace raftbus::etcd::database
