// SPDX-License-Identifier: MPL-2.0
// schema: the buckets of etcd's database, and the records in them (format.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/api/messages.hpp"

namespace raftbus::etcd::database {

inline constexpr std::string_view kKeyBucket = "key", kLeaseBucket = "lease", kMetaBucket = "meta",
                                  kAuthBucket = "auth", kUserBucket = "authUsers",
                                  kRoleBucket = "authRoles", kMemberBucket = "members",
                                  kClusterBucket = "cluster", kAlarmBucket = "alarm";
inline constexpr std::string_view kConsistentIndexKey = "consistent_index",
                                  kFinishedCompactionKey = "finishedCompactRev",
                                  kScheduledCompactionKey = "scheduledCompactRev",
                                  kStorageVersionKey = "storageVersion",
                                  kAuthEnabledKey = "authEnabled",
                                  kClusterVersionKey = "clusterVersion";

// A revision is stored as 8 bytes, an underscore, and 8 bytes that number its changes.
inline constexpr std::size_t kNumberBytes = 8, kRevisionBytes = 2 * kNumberBytes + 1;
inline constexpr char kRevisionSeparator = '_', kDeletionMark = 't';

struct LeaseRecord {
    std::int64_t id = 0;
    std::int64_t ttl = 0;            // In seconds.
    std::int64_t remaining_ttl = 0;  // In seconds, at the last checkpoint; 0 without a checkpoint.
    static void fields(auto& self, auto&& use) {
        use(1, "ID", self.id);
        use(2, "TTL", self.ttl);
        use(3, "RemainingTTL", self.remaining_ttl);
    }
};

// The encoded record is a key of the bucket.
struct AlarmRecord {
    static constexpr std::int32_t kCorrupt = 2;
    std::uint64_t member = 0;
    std::int32_t type = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "memberID", self.member);
        use(2, "alarm", self.type);
    }
};

struct UserOptionsRecord {
    bool no_password = false;
    static void fields(auto& self, auto&& use) { use(1, "no_password", self.no_password); }
};

struct UserRecord {
    Bytes name = {};
    Bytes password_hash = {};       // A bcrypt hash; empty for a user without a password.
    std::vector<Bytes> roles = {};  // In ascending order.
    std::optional<UserOptionsRecord> options = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "password", self.password_hash);
        use(3, "roles", self.roles);
        use(4, "options", self.options);
    }
};

struct PermissionRecord {
    static constexpr std::int32_t kRead = 0, kWrite = 1, kReadWrite = 2;
    std::int32_t access = kRead;
    Bytes key = {};
    Bytes range_end = {};
    static void fields(auto& self, auto&& use) {
        use(1, "permType", self.access);
        use(2, "key", self.key);
        use(3, "range_end", self.range_end);
    }
};

struct RoleRecord {
    Bytes name = {};
    std::vector<PermissionRecord> permissions = {};  // In the order of their keys.
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "keyPermission", self.permissions);
    }
};

// The three buckets of authentication.
struct AuthRecords {
    bool enabled = false;
    std::vector<UserRecord> users = {};
    std::vector<RoleRecord> roles = {};
};

struct MemberRecord {
    std::uint64_t id = 0;
    std::string name = {};  // It is empty if the member has never started.
    std::vector<std::string> peer_urls = {}, client_urls = {};
    bool learner = false;
};

}  // namespace raftbus::etcd::database
