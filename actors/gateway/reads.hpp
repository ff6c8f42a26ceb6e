// SPDX-License-Identifier: MPL-2.0
// reads: reads, from the leader's confirmation to the answer of this node's state machine.
//
// Owns: the reads that wait for a confirmation, and those that the state machine works on. All
// waiting reads share one ReadIndex (Diss. §6.4). HEARTBEAT, and the question for the cluster's
// newest revision, are reads that end with the confirmation. Reads change nothing, so a
// confirmation that was refused or lost is asked for again, with a new number.
// Takes ReadIndexReply, ReadRefused, StateRead, RepliesTaken, LeaderChanged; sends ReadIndex,
// ReadState, DropRead. Must not know: how a leader confirms that it still leads.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/connection_queue.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"
#include "base/service_time.hpp"
#include "base/short_copies.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

class GatewayAccess;

// What a read is answered from.
enum class ReadKind : std::uint8_t {
    confirmed,  // the state once it has reached the index that the leader named
    local,      // whatever this node has applied
};

class GatewayReads {
public:
    GatewayReads(Context& context, TimerTable& timers, InFlight& in_flight, Replies& replies,
                 const GatewayOptions& options);

    void guarded_by(GatewayAccess& access) { access_ = &access; }
    // Returns the memory for the keys of queries.
    ShortCopies& key_copies() { return key_copies_; }

    // Takes the read of a request that is in flight.
    void add(RequestKey key, client::Consistency consistency, Query query);
    void add_heartbeat(RequestKey key);
    // Asks for the cluster's newest revision. If the answer arrives before the request's deadline,
    // the function given to on_newest() is called with both.
    void add_newest(RequestKey key);
    using Newest = std::function<void(RequestKey, LogIndex)>;
    void on_newest(Newest newest) { newest_ = std::move(newest); }
    // Sends what waits: local reads to the state machine, and a question for the others to the
    // leader, if there is one.
    void send_waiting();

    void on_leader_changed(const LeaderChanged& leader);
    void on_confirmed(const ReadIndexReply& reply, const Envelope& envelope);
    void on_refused(const ReadRefused& refused);
    void on_answers(const StateRead& state);
    // Clients have read replies, so their parked reads may continue.
    void on_room();
    // Returns true if a scan was refused for overload just now.
    bool overloaded() const { return context_.now() < overloaded_until_; }

    // These two answer a QUERY, and LEASES or a RENEW.
    void give_query(RequestKey key, const client::QueryReply& reply);
    void give_leases(RequestKey key, const LeaseAnswer& answer, LogIndex applied);

    // A read's deadline has passed. Returns the failure, with which the caller answers. `local`: it
    // did not have to be confirmed.
    client::Failure expired(bool local);

    // Returns the failure of a QUERY whose `confirm_ms` has passed, or cannot be kept.
    static client::Failure unconfirmed();

    // Returns the number of reads that wait because the state machine has too many groups.
    std::size_t held_back() const { return put_off_[0].reads.size() + put_off_[1].reads.size(); }

private:
    // Reads that are confirmed together.
    struct Group {
        std::vector<RequestKey> heartbeats;
        std::vector<RequestKey> newest;
        std::vector<RequestKey> reads;
        std::vector<Query> queries;  // one for each of `reads`
        RequestId request;           // the first that asked for a trace, or else the last
        bool traced = false;         // `request` asked for a trace
        Duration patience{};  // how long to wait for the confirmation; 0 until it is asked for
        bool empty() const { return size() == 0; }
        std::size_t size() const { return heartbeats.size() + newest.size() + reads.size(); }
        RAFTBUS_STATE(heartbeats, newest, reads, queries, request, traced, patience);
    };
    struct Asked {
        Group group;
        ReadMode mode;
        Moment again_at;  // when to ask again
        RAFTBUS_STATE(group, mode, again_at);
    };
    // The limit against which a group counts while the state machine has it.
    enum class Place : std::uint8_t {
        plain,      // The group has had no answer yet.
        scans,      // Likewise, but each of its reads may take a whole turn.
        long_read,  // The group is one read that needs many turns.
        slow,       // The group waits for the disk or a deletion, and has no limit of its own.
    };
    struct Reading {
        std::vector<RequestKey> reads;
        std::vector<Query> queries;  // one for each of `reads`
        LogIndex at;
        ReadKind kind = ReadKind::confirmed;
        RequestId request = {};  // that traces follow; 0: several groups were joined
        Place place = Place::plain;
        bool dropped = false;  // A DropRead was sent.
        Moment began = {};     // When the scans or the long read have left their queue.
        RAFTBUS_STATE(reads, queries, at, kind, request, place, dropped, began);
    };

    // A read that waits for the turn of its connection.
    struct Queued {
        RequestKey key;
        Query query;
        LogIndex at;  // The read is answered once this index is applied.
        ReadKind kind = ReadKind::confirmed;
        bool refusable = false;  // A refusal would waste no considerable work.
        RAFTBUS_STATE(key, query, at, kind, refusable);
    };
    using Queue = ConnectionQueue<Queued>;
    // The reads that wait for Place::scans, or for Place::long_read.
    struct ScanQueue {
        Queue waiting;
        ServiceTime time;
        RAFTBUS_STATE(waiting, time);
    };

    static constexpr std::size_t kPlaceCount = 4;

    Group& waiting(ReadMode mode) { return waiting_[static_cast<std::size_t>(mode)]; }
    std::size_t& places_taken(ReadKind kind, Place place) {
        return places_taken_[static_cast<std::size_t>(kind) * kPlaceCount +
                             static_cast<std::size_t>(place)];
    }
    ScanQueue& queue_for(ReadKind kind, Place place) {
        return (place == Place::scans ? scans_ : long_reads_)[static_cast<std::size_t>(kind)];
    }
    void await_answer(ReadNumber number, Reading reading);
    void note(Group& group, RequestKey key);
    void ask(ReadMode mode);
    void read(Group group, LogIndex at, ReadKind kind);
    void send(Reading reading, bool resumed = false);
    void queue_scans(Reading& reading, bool resumed);
    void send_scans(ReadKind kind, Place place);
    void continue_unfinished(Reading unfinished, const Reading& before);
    void tell(Reading reading);
    void give(RequestKey key, const StateRead& state, const Answer& answer, ReadKind kind);
    void park_if_full(Reading& reading);
    void put_off(Reading reading);
    void send_put_off();
    void drop_abandoned();
    void wait_again(Asked asked);
    void hold();
    void refuse_unconfirmed(Group& group);
    void prune(Group& group) const;
    void prune(std::vector<RequestKey>& reads, std::vector<Query>& queries) const;
    void retry_at(Moment when);
    void retry();

    Context& context_;
    InFlight& in_flight_;
    Replies& replies_;
    ShortCopies key_copies_;
    const Duration first_patience_;
    const std::size_t groups_max_;
    const bool has_machine_;
    GatewayAccess* access_ = nullptr;  // The gateway sets it before its first turn.
    Newest newest_;
    LeaderChanged leader_;
    std::array<Group, 2> waiting_;  // by ReadMode
    Group local_;
    std::map<ReadNumber, Asked> asked_;
    std::map<ReadNumber, Reading> reading_;  // the state machine has yet to answer them
    std::array<Reading, 2> put_off_;         // until it has answered some; by ReadKind
    std::size_t prune_at_ = InFlight::kPruneFrom;
    Queue parked_;                    // The clients of these reads have too many unread replies.
    std::array<ScanQueue, 2> scans_;  // The reads of many keys and users' queries, by ReadKind.
    std::array<ScanQueue, 2> long_reads_;  // The scans that have proved long, likewise.
    Moment overloaded_until_;
    // The number of groups in reading_, by ReadKind and Place.
    std::array<std::size_t, 2 * kPlaceCount> places_taken_{};
    ReadNumber last_read_;
    std::size_t expired_ = 0;    // answered at their deadline since the last prune
    std::size_t abandoned_ = 0;  // The reads that have expired since the last drop_abandoned().
    bool held_ = false;          // after a refusal nothing is asked until the timer fires
    Timer retry_;                // runs while held_, and while a confirmation is awaited
    Moment retry_at_;            // when it fires, if it runs
    RAFTBUS_STATE(leader_, waiting_, local_, asked_, reading_, put_off_, prune_at_, parked_, scans_,
                  long_reads_, overloaded_until_, places_taken_, last_read_, expired_, abandoned_,
                  held_, retry_, retry_at_);
};

}  // namespace raftbus
