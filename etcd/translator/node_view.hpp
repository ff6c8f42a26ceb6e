// SPDX-License-Identifier: MPL-2.0
// node_view: what the etcd port knows about its node, from the replies to STATUS.
//
// Owns: the header of responses, and whether the node is able to serve. At most one of its requests
// is in flight, however many calls wait for the reply.
#pragma once

#include <optional>
#include <vector>

#include "base/types.hpp"
#include "etcd/api/messages.hpp"
#include "etcd/translator/native_client.hpp"

namespace raftbus::etcd {

// Returns a request that succeeds once the node has applied every write that completed before it.
inline NativeRequest read_barrier() {
    return client::Get{.key = "member"};
}

// Returns the store's revision in a native reply. In a cluster that does not track its last change,
// that is the log index in the field `index`.
inline StoreRevision revision_in(const ValueView& reply, Field index = Field::revision) {
    const std::uint64_t last_change = reply[Field::last_change].number();
    return StoreRevision(last_change != 0 ? last_change : reply[index].number());
}

// Returns the revision of a read that has named none.
inline std::int64_t revision_of_read(const ValueView& reply) {
    return static_cast<std::int64_t>(revision_in(reply, Field::at).value);
}

class NodeView {
public:
    // `on_reply` is called for each reply, before the functions that wait for it.
    NodeView(NativeClient& native, OnReply on_reply)
        : native_(native), on_reply_(std::move(on_reply)) {}

    // Requests a status unless one is on its way.
    void refresh();
    // Passes a status that is requested after this call to `then`.
    void with_status(OnReply then);
    void take(const ValueView& status, Moment now);

    // Records that the node has reached this revision.
    void note_revision(StoreRevision revision);
    // With a revision of 0, the header has the newest revision that the port has seen, or none if
    // the node has not recovered and has answered no read or write.
    ResponseHeader header(StoreRevision revision = {});
    // Returns true once the node has applied the log with which it started. Until then, its state
    // may be older than one that clients have seen here.
    bool recovered() const { return recovered_; }
    // Returns true once the node has applied what the cluster had committed at the first call, and
    // otherwise starts to find that out. A status cannot show it: a follower learns who leads
    // before it learns how far behind it is.
    bool check_caught_up();
    Duration age(Moment now) const { return status_at_ ? now - *status_at_ : Duration::max(); }
    // Returns false if the node is removed, damaged or diverged, or lacks much of the log.
    bool able() const { return able_; }
    // Returns for how long the node has known no leader; nullopt if it knows one.
    std::optional<Duration> leaderless_for() const;

private:
    NativeClient& native_;
    const OnReply on_reply_;
    ResponseHeader header_;
    std::uint64_t log_end_ =
        UINT64_MAX;  // The last index of the initial log that is not truncated.
    bool recovered_ = false;
    bool caught_up_ = false;
    bool checking_ = false;                   // A request of check_caught_up() is in flight.
    std::optional<Moment> status_at_;         // When the last reply arrived.
    std::optional<Moment> leaderless_since_;  // It is set while the node knows no leader.
    bool able_ = true;
    bool asking_ = false;           // A request is in flight.
    std::vector<OnReply> waiting_;  // These functions wait for the next request.
};

}  // namespace raftbus::etcd
