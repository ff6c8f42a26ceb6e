// SPDX-License-Identifier: MPL-2.0
// replies: the only way from a gateway back to its clients.
//
// Owns: the replies that were made since the last flush, in one buffer that their frames share. A
// long reply has memory of its own, so it is not copied when the buffer grows. Must not know: what
// the replies are about.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/load_sampler.hpp"
#include "actors/gateway/requests/request_marks.hpp"
#include "actors/gateway/requests/request_tally.hpp"
#include "actors/gateway/requests/unread_replies.hpp"
#include "actors/gateway/requests/usage_notes.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/protocol/replies.hpp"
#include "messages/text.hpp"

namespace raftbus {

// About how many bytes a reply has, if it may be long: they are allocated at once.
inline std::size_t long_bytes(const client::TxnReply& reply) {
    return reply.answer.reply.size();
}
inline std::size_t long_bytes(const client::GetReply& reply) {
    return reply.answer.item ? reply.answer.item->value.size() : 0;
}
inline std::size_t long_bytes(const client::TtlReply& reply) {
    return long_bytes(reply.get);
}
inline std::size_t long_bytes(const client::ScanReply& reply) {
    constexpr std::size_t item_bytes = 32;  // besides its key and value
    return reply.answer.bytes_read + reply.answer.items.size() * item_bytes;
}
inline std::size_t long_bytes(const client::PackedScanReply& reply) {
    return reply.answer.items.size();
}
inline std::size_t long_bytes(const client::QueryReply& reply) {
    return reply.answer.value.size();
}
inline std::size_t long_bytes(const client::BackupReply& reply) {
    return reply.piece.bytes.size();
}
inline std::size_t long_bytes(const client::ViewReply& reply) {
    return reply.piece.records.size();
}
template <class Reply>
std::size_t long_bytes(const Reply&) {
    return 0;
}

inline bool counts_as_failure(const client::TxnReply& reply) {
    return client::took_else_branch(reply.answer.reply.view());
}
template <class Reply>
constexpr bool counts_as_failure(const Reply&) {
    return std::is_same_v<Reply, client::Failure>;
}

inline SampledOutcome sampled_outcome(const client::Failure& failure) {
    return failure.code == client::ErrorCode::condition_failed ? SampledOutcome::condition_failed
                                                               : SampledOutcome::failed;
}
template <class Reply>
SampledOutcome sampled_outcome(const Reply& reply) {
    return counts_as_failure(reply) ? SampledOutcome::condition_failed : SampledOutcome::succeeded;
}

// The reply to every request that needs the state, from a node whose state cannot be read.
// `what` is damaged; empty: it is not told.
client::Failure state_damaged(const std::string& what = {});

class Replies {
public:
    Replies(Context& context, InFlight& in_flight, const UnreadLimits& limits)
        : context_(context), in_flight_(in_flight), unread_(limits), marks_(context) {}

    // Answers the request, which is then no longer in flight. Does nothing if it was answered
    // before: its deadline may have passed while some part was still working on it.
    template <class Reply>
    void give(RequestKey key, const Reply& reply) {
        const std::optional<InFlightRequest> request = in_flight_.take(key);
        if constexpr (std::is_same_v<Reply, client::Failure>)
            if (request && request->internal && on_own_failure_) on_own_failure_(key, reply);
        if (!request || request->internal) return;
        const std::string name = request->trace ? to_text(request->request) : std::string();
        const std::size_t size =
            append(request->route, {request->id, name, request->last_change}, reply);
        unread_.given(request->route.view(), size);
        if (request->caller) charge_(request->caller, size);
        std::optional<client::ErrorCode> error;
        if constexpr (std::is_same_v<Reply, client::Failure>) error = reply.code;
        const Duration took = context_.now() - request->taken;
        tally_.add(request->held ? std::nullopt : std::optional(request->op), error, took);
        const KeySummary& keys = in_flight_.keys(key);
        // Monitors poll with STATUS, and must not appear as the load that they report.
        if (const double weight = sampler_.weight_of(request->bytes + size, context_.now());
            weight > 0 && request->op != client::kOp<client::Status>)
            count_reply(*request, keys, weight, size, sampled_outcome(reply));
        if constexpr (std::is_same_v<Reply, client::WriteReply>)
            if (keys.first().value_or(std::string_view()).starts_with(client::kLockPrefix))
                count_lock_write(*request, keys, reply.revision);
        if (took >= SlowRequest::kLeast && on_slow_)
            on_slow_({request->request, request->op, request->taken, took}, keys);
        if constexpr (std::is_same_v<Reply, client::Failure>) note_failure(reply, *request, keys);
        if (took >= kSlowFrom) note_slow(*request, keys);
        note_usage(*request, keys, reply, size);
        if (!(counts_as_failure(reply) ? context_.traces_failures() : context_.traced())) return;
        // A long list is not parsed again for the revision at its end.
        if constexpr (requires {
                          reply.answer.items;
                          reply.at;
                      })
            marks_.ended(*request, keys, {reply.at.value}, size);
        else
            mark_last_reply(*request, keys);
    }

    // Answers a request that is not in flight. A long refusal is dropped if the client has too many
    // unread replies.
    void refuse(const ArrivedRequest& request, const client::Failure& failure);
    // Ends a request whose reply, if it has one, travels in the stream of its client's watches.
    void settle(RequestKey key, const client::ReplySummary& outcome);
    // Tells the journal and the trace that a watch has failed after it had begun.
    void report_end_of_watch(const InFlightRequest& watch, const KeySummary& keys,
                             const client::Failure& failure);
    // Traces a frame with ClientFault::answered.
    void trace_answered(const ClientFrame& frame, RequestId name);
    RequestMarks& marks() { return marks_; }

    // Counts a message of a watch on that key, prefix or range in the load statistics.
    void count_event(const SharedBytes& route, auth::Caller caller, std::string_view key,
                     std::uint64_t bytes) {
        if (const double weight = sampler_.weight_of(bytes, context_.now()); weight > 0)
            context_.add_load({.route = route.view(),
                               .user = marks_.user_name(caller),
                               .key = key,
                               .bytes = weight * static_cast<double>(bytes)});
    }

    // Is told the size of each reply to a client that has a name.
    using Charge = std::function<void(auth::Caller, std::uint64_t bytes)>;
    void charge_by(Charge charge) { charge_ = std::move(charge); }

    // Is told when a request of the gateway's own fails. It must not answer requests.
    using OwnFailure = std::function<void(RequestKey, const client::Failure&)>;
    void on_own_failure(OwnFailure listener) { on_own_failure_ = std::move(listener); }

    void on_slow(SlowRequest::Listener listener) { on_slow_ = std::move(listener); }
    const RequestTally& tally() const { return tally_; }
    // What clients have not read yet.
    UnreadReplies& unread() { return unread_; }
    const UnreadReplies& unread() const { return unread_; }

    // Sends the replies made since the last call, if any, as one message to the bus.
    void flush();

private:
    struct Frame {
        SharedBytes route;
        std::size_t begin;  // of the reply in bytes_; it ends where the next one begins
        SharedBytes whole;  // a long reply, which has nothing in bytes_
        RAFTBUS_STATE(route, begin, whole);
    };
    static constexpr std::size_t kLong = 16 << 10;  // bytes of a reply that gets its own memory

    void mark_last_reply(const InFlightRequest& request, const KeySummary& keys);
    // For the journal: a few a second, and each one whose client has asked for its name.
    void note_failure(const client::Failure& failure, const InFlightRequest& request,
                      const KeySummary& keys);
    void note_slow(const InFlightRequest& request, const KeySummary& keys);
    // These three methods feed the load statistics. `weight` is that of the sampler.
    void count_reply(const InFlightRequest& request, const KeySummary& keys, double weight,
                     std::size_t reply_bytes, SampledOutcome outcome);
    void count_refusal(const ArrivedRequest& request, const KeySummary& keys, double weight,
                       std::size_t reply_bytes);
    void count_lock_write(const InFlightRequest& request, const KeySummary& keys,
                          std::uint64_t revision);
    bool worth_a_note(Moment& next, bool named) const;

    template <class Reply>
    void note_usage(const InFlightRequest& request, const KeySummary& keys, const Reply& reply,
                    std::size_t size) {
        if constexpr (std::is_same_v<Reply, client::Failure>) {
            if (reply.code == client::ErrorCode::condition_failed)
                usage_.add_failed_condition(request, keys);
        } else if constexpr (std::is_same_v<Reply, client::WriteReply> ||
                             std::is_same_v<Reply, client::TxnReply>) {
            if (counts_as_failure(reply))
                usage_.add_failed_condition(request, keys);
            else
                usage_.add_successful_write(keys);
        } else if constexpr (std::is_same_v<Reply, client::ScanReply> ||
                             std::is_same_v<Reply, client::PackedScanReply>) {
            usage_.add_scan(request, keys, size);
        }
    }

    // Returns the reply's size in bytes.
    template <class Reply>
    std::size_t append(const SharedBytes& route, const client::ReplyHead& head,
                       const Reply& reply) {
        const std::size_t begin = bytes_.size();
        const std::size_t expected = long_bytes(reply);
        if (expected < kLong) {
            client::append_reply(bytes_, head, reply);
            frames_.push_back({route, begin, {}});
            return bytes_.size() - begin;
        }
        std::string whole;
        whole.reserve(expected + head.id.size() + kHeadBytes);
        client::append_reply(whole, head, reply);
        const std::size_t size = whole.size();
        frames_.push_back({route, begin, SharedBytes::own(std::move(whole))});
        return size;
    }
    static constexpr std::size_t kHeadBytes = 256;

    Context& context_;
    InFlight& in_flight_;
    std::string bytes_;
    std::vector<Frame> frames_;
    UnreadReplies unread_;
    Charge charge_;
    RequestMarks marks_;
    LoadSampler sampler_;  // It influences no message, so no picture has it.
    UsageNotes usage_{context_, marks_};
    OwnFailure on_own_failure_;
    SlowRequest::Listener on_slow_;
    RequestTally tally_;
    std::map<std::pair<client::ErrorCode, Incident::Reason>, Moment> next_refusal_note_;
    Moment next_slow_note_;
    Moment next_call_note_;  // It influences no message either.
    RAFTBUS_STATE(bytes_, frames_, unread_, tally_, next_refusal_note_, next_slow_note_);
};

}  // namespace raftbus
