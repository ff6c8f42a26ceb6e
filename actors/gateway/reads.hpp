// SPDX-License-Identifier: MPL-2.0
// reads: reads, from the leader's confirmation to the answer of this node's state machine.
//
// An ordinary read passes add(), ask_leader(), on_confirmed(), dispatch(), send_to_state() and
// on_answers(), together with the other reads of its burst. reads/read.hpp has all phases.
//
// Owns: the reads that wait for a confirmation, and those that the state machine works on. The
// reads of a burst share a ReadIndex (Diss. §6.4). HEARTBEAT, and the question for the cluster's
// newest revision, are reads that end with the confirmation. Reads change nothing, so a
// confirmation that was refused or lost is asked for again, with a new number.
// Takes ReadIndexReply, ReadRefused, StateRead, RepliesTaken, LeaderChanged; sends ReadIndex,
// ReadState, DropRead. Must not know: how a leader confirms that it still leads.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/reads/read.hpp"
#include "actors/gateway/reads/scan_scheduler.hpp"
#include "actors/gateway/reads/waiting_reads.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"
#include "base/short_copies.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

class GatewayAccess;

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
    // Clients have read replies, so the reads that wait for room may continue.
    void on_room();
    // Returns true if a scan was refused for overload just now.
    bool overloaded() const { return scans_.overloaded(); }

    // These two answer a QUERY, and LEASES or a RENEW.
    void give_query(RequestKey key, const client::QueryReply& reply);
    void give_leases(RequestKey key, const LeaseAnswer& answer, LogIndex applied);

    // A read's deadline has passed. Returns the failure, with which the caller answers. `local`: it
    // did not have to be confirmed.
    client::Failure expired(bool local);

    // Returns the failure of a QUERY whose `confirm_ms` has passed, or cannot be kept.
    static client::Failure unconfirmed();

    // Returns the number of reads that wait because the state machine has too many groups.
    std::size_t held_back() const { return waiting_.count(ReadPhase::awaits_place); }

private:
    // The requests that one ReadIndex confirms.
    struct Question {
        ReadGroup group;
        std::vector<RequestKey> heartbeats;
        std::vector<RequestKey> newest;
        // These three fields are set when the question is asked.
        ReadMode mode{};
        Duration patience{};  // The time to wait for the confirmation. It doubles with each retry.
        Moment again_at;
        std::size_t size() const { return group.reads.size() + heartbeats.size() + newest.size(); }
        RAFTBUS_STATE(group, heartbeats, newest, mode, patience, again_at);
    };

    Question& next_question(ReadMode mode) { return next_questions_[std::to_underlying(mode)]; }
    bool has_place(ReadKind kind) const {
        return places_taken_[kind, ReadPhase::reading] < groups_max_;
    }

    void ask_leader(Question question, ReadMode mode);
    void dispatch(ReadGroup group, bool resumed = false);
    void send_to_state(ReadGroup group);
    void await_answers(ReadNumber number, ReadGroup group);
    void give_answer(const ClientRead& read, const Answer& answer, const StateRead& state);

    void send_scans();
    void fill_free_places();
    void remove_reads_without_room(ReadGroup& group);
    void continue_reads(ReadGroup group, const StateRead& state);
    bool is_abandoned(const ReadGroup& group) const;
    void drop_abandoned();

    void follow_in_traces(ReadGroup& group, RequestKey key);
    void ask_again(Question question);
    void refuse_unconfirmed(Question& question);
    void retry_questions();
    void retry_at(Moment when);
    void prune(Question& question) const;

    Context& context_;
    InFlight& in_flight_;
    Replies& replies_;
    ShortCopies key_copies_;
    const Duration first_patience_;
    const std::size_t groups_max_;
    const bool has_machine_;
    GatewayAccess* access_ = nullptr;  // The gateway sets it before its first turn.
    Newest newest_;

    // Each read is in one of these, according to its phase.
    ReadGroup local_;                         // The local reads of this burst.
    std::array<Question, 2> next_questions_;  // by ReadMode
    std::map<ReadNumber, Question> asked_;    // The leader has yet to answer these questions.
    WaitingReads waiting_{in_flight_};
    std::map<ReadNumber, ReadGroup> sent_;  // The state machine has yet to answer these groups.

    PhaseTable<std::size_t> places_taken_;  // The number of groups in sent_.
    ScanScheduler scans_;
    LeaderChanged leader_;
    ReadNumber last_read_;
    std::size_t expired_ = 0;    // answered at their deadline since the last prune
    std::size_t abandoned_ = 0;  // The reads that have expired since the last drop_abandoned().
    bool paused_ = false;        // after a refusal, until the timer fires or the leader changes
    Timer retry_;                // runs while paused_, and while a confirmation is awaited
    Moment retry_at_;            // when it fires, if it runs
    RAFTBUS_STATE(local_, next_questions_, asked_, waiting_, sent_, places_taken_, scans_, leader_,
                  last_read_, expired_, abandoned_, paused_, retry_, retry_at_);
};

}  // namespace raftbus
