// SPDX-License-Identifier: MPL-2.0
#include "etcd/database/database_writer.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "etcd/api/protobuf.hpp"

namespace raftbus::etcd::database {
namespace {

std::string big_endian_of(std::uint64_t number) {
    std::string bytes;
    for (std::size_t i = kNumberBytes; i-- > 0;) bytes += static_cast<char>(number >> (8 * i));
    return bytes;
}

std::string name_of_revision(std::uint64_t revision, std::uint64_t change = 0) {
    return big_endian_of(revision) + kRevisionSeparator + big_endian_of(change);
}

}  // namespace

std::size_t record_bytes(const KeyView& key, std::size_t value_bytes) {
    CHECK(key.value.empty());
    constexpr std::uint32_t kValueField = 5;
    protobuf::SizeCounter counter{protobuf::encoded_size(key) + value_bytes};
    if (value_bytes > 0)
        protobuf::write_head(counter, kValueField, protozero::pbf_wire_type::length_delimited,
                             value_bytes);
    return counter.size;
}

DatabaseWriter::DatabaseWriter(std::uint64_t revision, WriterMode mode)
    : revision_(revision), bolt_(mode) {
    bolt_.begin_bucket(kKeyBucket);
}

void DatabaseWriter::add_key(const KeyView& key) {
    const std::size_t size = protobuf::encoded_size(key);
    bolt_.add(name_of_change(key.mod_revision), size, [&](std::string& content) {
        protobuf::append(content, size, [&](auto& out) { protobuf::write_fields(out, key); });
    });
}

void DatabaseWriter::measure_key(std::int64_t mod_revision, std::size_t record_bytes) {
    bolt_.add(name_of_change(mod_revision), record_bytes,
              [](std::string&) { CHECK(false, "a written key needs its value"); });
}

std::string DatabaseWriter::name_of_change(std::uint64_t revision) {
    CHECK(!keys_ended_, "the keys come first");
    CHECK(revision >= last_revision_, "the keys are sorted by revision");
    last_revision_ = revision;
    return name_of_revision(revision, keys_++);
}

// etcdutl takes the last record's revision for the snapshot's. Its own --bump-revision uses such
// an empty record too.
void DatabaseWriter::end_keys() {
    if (keys_ended_) return;
    if (last_revision_ < revision_) bolt_.add(name_of_change(revision_), "");
    keys_ended_ = true;
    bolt_.begin_bucket(kLeaseBucket);
}

void DatabaseWriter::add_lease(const LeaseRecord& lease) {
    end_keys();
    bolt_.add(big_endian_of(static_cast<std::uint64_t>(lease.id)), protobuf::encode(lease));
}

BoltLayout DatabaseWriter::finish(AuthRecords auth) {
    end_keys();
    write_auth(std::move(auth));
    write_meta();
    // etcdutl expects these buckets, and fills in the members itself.
    for (const std::string_view empty : {"alarm", "cluster", "members", "members_removed"})
        bolt_.begin_bucket(empty);
    return bolt_.finish();
}

// etcd searches the roles of a user and the permissions of a role by bisection.
void DatabaseWriter::write_auth(AuthRecords auth) {
    bolt_.begin_bucket(kAuthBucket);
    bolt_.add(kAuthEnabledKey, std::string(1, static_cast<char>(auth.enabled)));
    bolt_.add("authRevision", big_endian_of(1));
    bolt_.begin_bucket(kUserBucket);
    std::ranges::sort(auth.users, {}, &UserRecord::name);
    for (UserRecord& user : auth.users) {
        std::ranges::sort(user.roles);
        bolt_.add(user.name, protobuf::encode(user));
    }
    bolt_.begin_bucket(kRoleBucket);
    std::ranges::sort(auth.roles, {}, &RoleRecord::name);
    for (RoleRecord& role : auth.roles) {
        std::ranges::stable_sort(role.permissions, {}, &PermissionRecord::key);
        bolt_.add(role.name, protobuf::encode(role));
    }
}

// etcdutl replaces the index and the term. From 3.6 on, etcd recognizes the format of 3.5 by the
// presence of confState and term.
void DatabaseWriter::write_meta() {
    bolt_.begin_bucket(kMetaBucket);
    bolt_.add("confState", R"({"voters":[1],"auto_leave":false})");
    bolt_.add(kConsistentIndexKey, big_endian_of(1));
    bolt_.add(kFinishedCompactionKey, name_of_revision(revision_ + 1));
    bolt_.add(kScheduledCompactionKey, name_of_revision(revision_ + 1));
    bolt_.add("term", big_endian_of(1));
}

}  // namespace raftbus::etcd::database
