// SPDX-License-Identifier: MPL-2.0
// replies: encodes replies to clients as msgpack maps.
//
// Owns: which fields each reply has and in which order. Keys and values of the store are always
// bin. Must not know: who receives the reply.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "messages/protocol/answers.hpp"

namespace raftbus::client {

// What every reply carries.
struct ReplyHead {
    std::string_view id;             // msgpack, as the request had it; empty: it had none
    std::string_view request;        // the request's name in traces; empty: it did not ask for it
    StoreRevision last_change = {};  // It is 0 unless the request has asked for it.
};

// What a request with `with_version` additionally learns about a key.
struct VersionFields {
    static constexpr std::uint32_t kCount = 3;
    KeyOrigin origin;  // It is resolved.
    std::uint64_t lease = 0;
};
inline VersionFields version_fields(KeyOrigin origin, std::uint64_t revision, std::uint64_t lease) {
    return {origin.resolved(revision), lease};
}

// What a key held before a write, for a client that asks.
struct Previous {
    bool asked = false;
    std::string_view value = {};
    std::uint64_t revision = 0;  // 0: it was absent
    std::optional<VersionFields> version = {};
    bool expiring = false;  // Only in an event: the value had a TTL or a lease.
};

// Writes a transaction's reply (Transacted::reply) while its steps are carried out. Each step's
// result reads as if it had been requested alone.
class TxnReplyWriter {
public:
    // Exactly `steps` results must follow.
    TxnReplyWriter(bool succeeded, std::uint64_t revision, std::size_t steps);
    // For a write that is no TXN to its client: one result must follow.
    TxnReplyWriter() = default;

    // `named`: the key, if the node has chosen it.
    void set(std::uint64_t revision, const Previous& previous = {}, std::string_view named = {});
    void erased(std::uint64_t revision, bool found, const Previous& previous = {});
    // `more`: keys are left; nullopt: all were to go.
    void erased_many(std::uint64_t revision, std::uint64_t keys, std::optional<bool> more = {});
    // Writes the result of a deletion whose count may be filled in later. The count takes eight
    // bytes, and the method returns the offset at which they end.
    std::size_t erased_all(std::uint64_t revision, std::uint64_t keys);
    // `value` is nullopt if the key was not found, and `ttl` if the client did not ask for it.
    void got(std::optional<std::string_view> value, std::uint64_t revision,
             const std::optional<KeyTtl>& ttl = {},
             const std::optional<VersionFields>& version = {});
    // Begins the result of a nested transaction. Exactly `steps` results must follow.
    void nested(bool succeeded, std::uint64_t revision, std::size_t steps);
    void scanned(const ScanAnswer& answer);
    void counted(std::uint64_t keys);
    // The results of a step that computes a value: the new value, or only its size.
    void updated(std::uint64_t revision, std::string_view value);
    void resized(std::uint64_t revision, std::uint64_t size);
    void granted(std::uint64_t lease, std::uint64_t ttl_ms, bool with_session);
    void limited(std::uint64_t revision, const Quota& quota);
    void machine_replied(std::uint64_t revision, std::string_view value, bool rejected);
    Transacted finish() { return {SharedBytes::own(std::move(bytes_))}; }

private:
    std::string bytes_;
};

using raftbus::KeyEvent;
// Appends what a watch is told of a change (WatchEvent::pairs); `value` is used for a set only.
void append_event(std::string& out, KeyEvent event, std::string_view key, std::string_view value,
                  std::uint64_t revision, std::string_view traceparent = {},
                  const Previous& previous = {}, const std::optional<VersionFields>& version = {});

// Replaces `out` by the reply without the event's own fields, and returns those.
SharedFields write_sharing_reply(std::string& out, const ReplyHead& head,
                                 const WatchEventReply& reply);
// The reply to the result has the same bytes as the reply to `answer`.
PackedScan pack_scan(const ScanAnswer& answer);

// Each appends one map to `out`.
void append_reply(std::string& out, const ReplyHead& head, const Failure& failure);
void append_reply(std::string& out, const ReplyHead& head, const WriteReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const SessionReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const TxnReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const GetReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const TtlReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const ScanReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const PackedScanReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const CountReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const HistoryReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const LeasesReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const QuotasReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const QueryReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const StatusReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const HeartbeatReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const LogReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const ElectReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const MembersReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const SnapshotReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const WatchingReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const WatchEventReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const ProgressReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const CancelledReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const KeepAliveReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const IncarnateReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const BackupReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const BackupScheduledReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const ViewReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const ViewClosedReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const KeysReply& reply);
void append_reply(std::string& out, const ReplyHead& head, const AuditReply& reply);

}  // namespace raftbus::client
