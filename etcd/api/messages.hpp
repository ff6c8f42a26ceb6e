// SPDX-License-Identifier: MPL-2.0
// messages: the requests and responses of etcd's v3 API, as plain structs.
//
// Each struct lists its fields once, with their numbers and names. The protobuf and JSON codecs
// both follow from that list. Must not know: either encoding, and what a request does.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftbus::etcd {

// JSON encodes Bytes in base64, and Text as it is.
using Bytes = std::string;
struct Text {
    std::string value;
};

// A request without fields, or one whose fields are ignored.
struct Empty {
    static void fields(auto&, auto&&) {}
};
struct ResponseHeader {
    std::uint64_t cluster_id = 0;
    std::uint64_t member_id = 0;
    std::int64_t revision = 0;
    std::uint64_t raft_term = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "cluster_id", self.cluster_id);
        use(2, "member_id", self.member_id);
        use(3, "revision", self.revision);
        use(4, "raft_term", self.raft_term);
    }
};
// Any response that has only a header.
struct HeaderResponse {
    ResponseHeader header = {};
    static void fields(auto& self, auto&& use) { use(1, "header", self.header); }
};

// ---- keys

// `String` is Bytes, or a view in a message that is only encoded.
template <class String>
struct BasicKeyValue {
    String key = {};
    std::int64_t create_revision = 0;
    std::int64_t mod_revision = 0;
    std::int64_t version = 0;
    String value = {};
    std::int64_t lease = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "key", self.key);
        use(2, "create_revision", self.create_revision);
        use(3, "mod_revision", self.mod_revision);
        use(4, "version", self.version);
        use(5, "value", self.value);
        use(6, "lease", self.lease);
    }
};
using KeyValue = BasicKeyValue<Bytes>;
using KeyView = BasicKeyValue<std::string_view>;
enum class SortOrder : std::int32_t { none, ascend, descend };
constexpr auto names_of(SortOrder) {
    return std::to_array<std::string_view>({"NONE", "ASCEND", "DESCEND"});
}
enum class SortTarget : std::int32_t { key, version, create, mod, value };
constexpr auto names_of(SortTarget) {
    return std::to_array<std::string_view>({"KEY", "VERSION", "CREATE", "MOD", "VALUE"});
}
struct RangeRequest {
    Bytes key = {};
    Bytes range_end = {};
    std::int64_t limit = 0;
    std::int64_t revision = 0;
    SortOrder sort_order = {};
    SortTarget sort_target = {};
    bool serializable = false;
    bool keys_only = false;
    bool count_only = false;
    std::int64_t min_mod_revision = 0;
    std::int64_t max_mod_revision = 0;
    std::int64_t min_create_revision = 0;
    std::int64_t max_create_revision = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "key", self.key);
        use(2, "range_end", self.range_end);
        use(3, "limit", self.limit);
        use(4, "revision", self.revision);
        use(5, "sort_order", self.sort_order);
        use(6, "sort_target", self.sort_target);
        use(7, "serializable", self.serializable);
        use(8, "keys_only", self.keys_only);
        use(9, "count_only", self.count_only);
        use(10, "min_mod_revision", self.min_mod_revision);
        use(11, "max_mod_revision", self.max_mod_revision);
        use(12, "min_create_revision", self.min_create_revision);
        use(13, "max_create_revision", self.max_create_revision);
    }
};
template <class String>
struct BasicRangeResponse {
    ResponseHeader header = {};
    std::vector<BasicKeyValue<String>> kvs = {};
    bool more = false;
    std::int64_t count = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "kvs", self.kvs);
        use(3, "more", self.more);
        use(4, "count", self.count);
    }
};
using RangeResponse = BasicRangeResponse<Bytes>;
// A part of a response that is sent as it is read. Its keys are encoded without a copy.
using RangeChunk = BasicRangeResponse<std::string_view>;
struct PutRequest {
    Bytes key = {};
    Bytes value = {};
    std::int64_t lease = 0;
    bool prev_kv = false;
    bool ignore_value = false;
    bool ignore_lease = false;
    static void fields(auto& self, auto&& use) {
        use(1, "key", self.key);
        use(2, "value", self.value);
        use(3, "lease", self.lease);
        use(4, "prev_kv", self.prev_kv);
        use(5, "ignore_value", self.ignore_value);
        use(6, "ignore_lease", self.ignore_lease);
    }
};
struct PutResponse {
    ResponseHeader header = {};
    std::optional<KeyValue> prev_kv = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "prev_kv", self.prev_kv);
    }
};
struct DeleteRangeRequest {
    Bytes key = {};
    Bytes range_end = {};
    bool prev_kv = false;
    static void fields(auto& self, auto&& use) {
        use(1, "key", self.key);
        use(2, "range_end", self.range_end);
        use(3, "prev_kv", self.prev_kv);
    }
};
struct DeleteRangeResponse {
    ResponseHeader header = {};
    std::int64_t deleted = 0;
    std::vector<KeyValue> prev_kvs = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "deleted", self.deleted);
        use(3, "prev_kvs", self.prev_kvs);
    }
};
struct CompactionRequest {
    std::int64_t revision = 0;
    static void fields(auto& self, auto&& use) { use(1, "revision", self.revision); }
};

// ---- transactions

enum class CompareResult : std::int32_t { equal, greater, less, not_equal };
constexpr auto names_of(CompareResult) {
    return std::to_array<std::string_view>({"EQUAL", "GREATER", "LESS", "NOT_EQUAL"});
}
enum class CompareTarget : std::int32_t { version, create, mod, value, lease };
constexpr auto names_of(CompareTarget) {
    return std::to_array<std::string_view>({"VERSION", "CREATE", "MOD", "VALUE", "LEASE"});
}
struct Compare {
    CompareResult result = {};
    CompareTarget target = {};
    Bytes key = {};
    std::int64_t version = 0;
    std::int64_t create_revision = 0;
    std::int64_t mod_revision = 0;
    Bytes value = {};
    std::int64_t lease = 0;
    Bytes range_end = {};
    static void fields(auto& self, auto&& use) {
        use(1, "result", self.result);
        use(2, "target", self.target);
        use(3, "key", self.key);
        use(4, "version", self.version);
        use(5, "create_revision", self.create_revision);
        use(6, "mod_revision", self.mod_revision);
        use(7, "value", self.value);
        use(8, "lease", self.lease);
        use(64, "range_end", self.range_end);
    }
};
struct RequestOp;
struct TxnRequest {
    std::vector<Compare> compare = {};
    std::vector<RequestOp> success;
    std::vector<RequestOp> failure;
    static void fields(auto& self, auto&& use) {
        use(1, "compare", self.compare);
        use(2, "success", self.success);
        use(3, "failure", self.failure);
    }
};
struct RequestOp {
    std::unique_ptr<RangeRequest> request_range = {};
    std::unique_ptr<PutRequest> request_put = {};
    std::unique_ptr<DeleteRangeRequest> request_delete_range = {};
    std::unique_ptr<TxnRequest> request_txn = {};
    static void fields(auto& self, auto&& use) {
        use(1, "request_range", self.request_range);
        use(2, "request_put", self.request_put);
        use(3, "request_delete_range", self.request_delete_range);
        use(4, "request_txn", self.request_txn);
    }
};
struct ResponseOp;
struct TxnResponse {
    ResponseHeader header = {};
    bool succeeded = false;
    std::vector<ResponseOp> responses;
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "succeeded", self.succeeded);
        use(3, "responses", self.responses);
    }
};
struct ResponseOp {
    std::unique_ptr<RangeResponse> response_range = {};
    std::unique_ptr<PutResponse> response_put = {};
    std::unique_ptr<DeleteRangeResponse> response_delete_range = {};
    std::unique_ptr<TxnResponse> response_txn = {};
    static void fields(auto& self, auto&& use) {
        use(1, "response_range", self.response_range);
        use(2, "response_put", self.response_put);
        use(3, "response_delete_range", self.response_delete_range);
        use(4, "response_txn", self.response_txn);
    }
};

// ---- watches

enum class FilterType : std::int32_t { no_put, no_delete };
constexpr auto names_of(FilterType) {
    return std::to_array<std::string_view>({"NOPUT", "NODELETE"});
}
struct WatchCreateRequest {
    Bytes key = {};
    Bytes range_end = {};
    std::int64_t start_revision = 0;
    bool progress_notify = false;
    std::vector<FilterType> filters = {};
    bool prev_kv = false;
    std::int64_t watch_id = 0;
    bool fragment = false;
    static void fields(auto& self, auto&& use) {
        use(1, "key", self.key);
        use(2, "range_end", self.range_end);
        use(3, "start_revision", self.start_revision);
        use(4, "progress_notify", self.progress_notify);
        use(5, "filters", self.filters);
        use(6, "prev_kv", self.prev_kv);
        use(7, "watch_id", self.watch_id);
        use(8, "fragment", self.fragment);
    }
};
struct WatchCancelRequest {
    std::int64_t watch_id = 0;
    static void fields(auto& self, auto&& use) { use(1, "watch_id", self.watch_id); }
};
struct WatchRequest {
    std::optional<WatchCreateRequest> create_request = {};
    std::optional<WatchCancelRequest> cancel_request = {};
    std::optional<Empty> progress_request = {};
    static void fields(auto& self, auto&& use) {
        use(1, "create_request", self.create_request);
        use(2, "cancel_request", self.cancel_request);
        use(3, "progress_request", self.progress_request);
    }
};
enum class EventType : std::int32_t { put, erase };
constexpr auto names_of(EventType) {
    return std::to_array<std::string_view>({"PUT", "DELETE"});
}
template <class String>
struct BasicEvent {
    EventType type = {};
    BasicKeyValue<String> kv = {};
    std::optional<BasicKeyValue<String>> prev_kv = {};
    static void fields(auto& self, auto&& use) {
        use(1, "type", self.type);
        use(2, "kv", self.kv);
        use(3, "prev_kv", self.prev_kv);
    }
};
using Event = BasicEvent<Bytes>;
template <class String>
struct BasicWatchResponse {
    ResponseHeader header = {};
    std::int64_t watch_id = 0;
    bool created = false;
    bool canceled = false;
    std::int64_t compact_revision = 0;
    Text cancel_reason = {};
    bool fragment = false;
    std::vector<BasicEvent<String>> events = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "watch_id", self.watch_id);
        use(3, "created", self.created);
        use(4, "canceled", self.canceled);
        use(5, "compact_revision", self.compact_revision);
        use(6, "cancel_reason", self.cancel_reason);
        use(7, "fragment", self.fragment);
        use(11, "events", self.events);
    }
};
using WatchResponse = BasicWatchResponse<Bytes>;

// ---- leases

struct LeaseGrantRequest {
    std::int64_t ttl = 0;
    std::int64_t id = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "TTL", self.ttl);
        use(2, "ID", self.id);
    }
};
// The request of LeaseRevoke and of LeaseKeepAlive, and an element of LeaseLeasesResponse.
struct LeaseId {
    std::int64_t id = 0;
    static void fields(auto& self, auto&& use) { use(1, "ID", self.id); }
};
// The response of LeaseGrant and of LeaseKeepAlive.
struct LeaseResponse {
    ResponseHeader header = {};
    std::int64_t id = 0;
    std::int64_t ttl = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "ID", self.id);
        use(3, "TTL", self.ttl);
    }
};
struct LeaseTimeToLiveRequest {
    std::int64_t id = 0;
    bool keys = false;
    static void fields(auto& self, auto&& use) {
        use(1, "ID", self.id);
        use(2, "keys", self.keys);
    }
};
struct LeaseTimeToLiveResponse {
    ResponseHeader header = {};
    std::int64_t id = 0;
    std::int64_t ttl = 0;
    std::int64_t granted_ttl = 0;
    std::vector<Bytes> keys = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "ID", self.id);
        use(3, "TTL", self.ttl);
        use(4, "grantedTTL", self.granted_ttl);
        use(5, "keys", self.keys);
    }
};
struct LeaseLeasesResponse {
    ResponseHeader header = {};
    std::vector<LeaseId> leases = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "leases", self.leases);
    }
};

// ---- locks and elections

struct LockRequest {
    Bytes name = {};
    std::int64_t lease = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "lease", self.lease);
    }
};
struct LockResponse {
    ResponseHeader header = {};
    Bytes key = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "key", self.key);
    }
};
struct UnlockRequest {
    Bytes key = {};
    static void fields(auto& self, auto&& use) { use(1, "key", self.key); }
};
struct LeaderKey {
    Bytes name = {};
    Bytes key = {};
    std::int64_t rev = 0;
    std::int64_t lease = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "key", self.key);
        use(3, "rev", self.rev);
        use(4, "lease", self.lease);
    }
};
struct CampaignRequest {
    Bytes name = {};
    std::int64_t lease = 0;
    Bytes value = {};
    static void fields(auto& self, auto&& use) {
        use(1, "name", self.name);
        use(2, "lease", self.lease);
        use(3, "value", self.value);
    }
};
struct CampaignResponse {
    ResponseHeader header = {};
    LeaderKey leader = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "leader", self.leader);
    }
};
struct ProclaimRequest {
    std::optional<LeaderKey> leader = {};
    Bytes value = {};
    static void fields(auto& self, auto&& use) {
        use(1, "leader", self.leader);
        use(2, "value", self.value);
    }
};
struct ResignRequest {
    std::optional<LeaderKey> leader = {};
    static void fields(auto& self, auto&& use) { use(1, "leader", self.leader); }
};
struct LeaderRequest {
    Bytes name = {};
    static void fields(auto& self, auto&& use) { use(1, "name", self.name); }
};
struct LeaderResponse {
    ResponseHeader header = {};
    KeyValue kv = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "kv", self.kv);
    }
};

// ---- members and maintenance

struct Member {
    std::uint64_t id = 0;
    Text name = {};
    std::vector<Text> peer_urls = {};
    std::vector<Text> client_urls = {};
    bool is_learner = false;
    static void fields(auto& self, auto&& use) {
        use(1, "ID", self.id);
        use(2, "name", self.name);
        use(3, "peerURLs", self.peer_urls);
        use(4, "clientURLs", self.client_urls);
        use(5, "isLearner", self.is_learner);
    }
};
struct MemberListResponse {
    ResponseHeader header = {};
    std::vector<Member> members = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "members", self.members);
    }
};
// A cluster is never downgraded in etcd's way, so the message has no fields.
using DowngradeInfo = Empty;
struct StatusResponse {
    ResponseHeader header = {};
    Text version = {};
    std::int64_t db_size = 0;
    std::uint64_t leader = 0;
    std::uint64_t raft_index = 0;
    std::uint64_t raft_term = 0;
    std::uint64_t raft_applied_index = 0;
    std::vector<Text> errors = {};
    std::int64_t db_size_in_use = 0;
    bool is_learner = false;
    Text storage_version = {};
    std::int64_t db_size_quota = 0;
    std::optional<DowngradeInfo> downgrade_info = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "version", self.version);
        use(3, "dbSize", self.db_size);
        use(4, "leader", self.leader);
        use(5, "raftIndex", self.raft_index);
        use(6, "raftTerm", self.raft_term);
        use(7, "raftAppliedIndex", self.raft_applied_index);
        use(8, "errors", self.errors);
        use(9, "dbSizeInUse", self.db_size_in_use);
        use(10, "isLearner", self.is_learner);
        use(11, "storageVersion", self.storage_version);
        use(12, "dbSizeQuota", self.db_size_quota);
        use(13, "downgradeInfo", self.downgrade_info);
    }
};
enum class AlarmAction : std::int32_t { get, activate, deactivate };
constexpr auto names_of(AlarmAction) {
    return std::to_array<std::string_view>({"GET", "ACTIVATE", "DEACTIVATE"});
}
enum class AlarmType : std::int32_t { none, no_space, corrupt };
constexpr auto names_of(AlarmType) {
    return std::to_array<std::string_view>({"NONE", "NOSPACE", "CORRUPT"});
}
struct AlarmRequest {
    AlarmAction action = {};
    AlarmType alarm = {};  // Only alarms of this type are listed; `none` selects all types.
    std::uint64_t member_id = 0;
    static void fields(auto& self, auto&& use) {
        use(1, "action", self.action);
        use(2, "memberID", self.member_id);
        use(3, "alarm", self.alarm);
    }
};
struct AlarmMember {
    std::uint64_t member_id = 0;
    AlarmType alarm = {};
    bool operator==(const AlarmMember&) const = default;
    static void fields(auto& self, auto&& use) {
        use(1, "memberID", self.member_id);
        use(2, "alarm", self.alarm);
    }
};
struct AlarmResponse {
    ResponseHeader header = {};
    std::vector<AlarmMember> alarms = {};
    static void fields(auto& self, auto&& use) {
        use(1, "header", self.header);
        use(2, "alarms", self.alarms);
    }
};
struct MoveLeaderRequest {
    std::uint64_t target_id = 0;
    static void fields(auto& self, auto&& use) { use(1, "targetID", self.target_id); }
};

// ---- pages that exist only in JSON

struct VersionPage {
    Text etcdserver = {};
    Text etcdcluster = {};
    static void fields(auto& self, auto&& use) {
        use(1, "etcdserver", self.etcdserver);
        use(2, "etcdcluster", self.etcdcluster);
    }
};
struct HealthPage {
    Text health = {};
    Text reason = {};
    static void fields(auto& self, auto&& use) {
        use(1, "health", self.health);
        use(2, "reason", self.reason);
    }
};

}  // namespace raftbus::etcd
