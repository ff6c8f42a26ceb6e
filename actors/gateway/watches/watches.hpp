// SPDX-License-Identifier: MPL-2.0
// watches: WATCH, CANCEL and KEEPALIVE.
//
// Owns: the watches of this node's clients, from the request to the end, and the ids by which each
// client knows its own. Changes come from the state machine; the client decides how fast they are
// sent (actors/gateway/requests/streams.hpp). If a client is too slow, its watch is left behind: it
// gets nothing more until the client has read its queue, and then continues in the past, where it
// was left.
//
// A client is known by its route. That it is gone shows when something is sent to it, unless there
// is a proxy in between. So a client may promise signs of life (`keepalive_ms`): any request with
// the same route is one. A client behind a proxy that promises none, and sends nothing for a long
// time, is given up.
//
// A node that is cut off, or was removed and never told, has no news. So watches end when no leader
// is known for a long time, and their clients look elsewhere.
//
// Takes Watching, WatchEvents, WatchEnded, OutcomesReady, StreamsTaken, ReplicatorReport; sends
// Watch, Unwatch, WatchCredit, AskReport. Must not know: where changes come from.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/gateway/requests/streams.hpp"
#include "actors/gateway/watches/watch_failures.hpp"
#include "actors/gateway/watches/watch_inbox.hpp"
#include "actors/gateway/watches/watch_phase.hpp"
#include "actors/gateway/watches/watch_position.hpp"
#include "actors/gateway/watches/watch_spec.hpp"
#include "actors/timer.hpp"

namespace raftbus {

class GatewayWatches final : private ClientStreams::Listener {
public:
    GatewayWatches(Context& context, TimerTable& timers, const GatewayOptions& options,
                   InFlight& in_flight, Replies& replies);

    // These three take a request that is in flight. If a watch is to begin ahead of what this node
    // has applied, the leader is asked for the newest revision, through the function given to
    // ask_newest_by(); on_newest() takes the answer.
    void add(RequestKey key, const client::Watch& watch);
    void cancel(RequestKey key);
    void keep_alive(RequestKey key, bool with_progress);
    void ask_newest_by(std::function<void(RequestKey)> ask) { ask_newest_ = std::move(ask); }
    void on_newest(RequestKey key, LogIndex newest);
    // A request with that route arrived.
    void heard(std::string_view route);
    // The watch did not begin in time. Returns the failure, with which the caller answers.
    client::Failure expired(RequestKey key);

    // Takes the state machine's messages, in their order. What is too much for one turn waits,
    // together with all that follows.
    template <class New>
    void on_news(const New& news) {
        if (!inbox_.empty() || !take(news)) inbox_.push(news);
    }
    // If too many events wait already, the watches return to the past, and read it at their pace.
    void on_news(const WatchEvents& events);
    void on_taken(const StreamsTaken& taken) { streams_.on_taken(taken); }
    void on_report(const ReplicatorReport& report);
    // Ends the watches of those connections that have really closed.
    void on_closed(const std::vector<SharedBytes>& connections);
    void on_leader_changed(const LeaderChanged& leader);
    void send_waiting();

    // The node is stopping: ends every watch.
    void stop();
    // Ends every watch with this failure.
    void end_all(const client::Failure& failure);
    // A watch whose client has a name.
    struct Named {
        auth::Caller caller;
        client::Watch asked;  // its key or prefix
        LogIndex told;
    };
    // Ends those for which `judge` returns a failure.
    void end_if(const std::function<std::optional<client::Failure>(const Named&)>& judge);
    // This node was removed from the cluster: ends every watch, and refuses new ones.
    void expelled();
    // Drops all messages that were not sent yet.
    void drop() {
        streams_.drop_all();
        inbox_.clear();
    }
    // True if nothing is left to be sent.
    bool idle() const { return streams_.empty(); }

    std::size_t size() const { return watches_.size(); }
    // These two methods return the lists of GatewayReport.
    std::vector<ClientLoad> busiest() const;
    std::vector<LockWaiter> lock_waiters() const;

private:
    struct Watched {
        WatchSpec spec;
        watch_phase::Any phase;  // Only enter() changes it.
        WatchPosition position;
        std::uint64_t incarnation = 0;  // The watch's revisions belong to it; 0 if it is unknown.
        std::uint64_t seq = 0;          // The number of the last message. The first reply has 0.
        Moment spoke;                   // The last message was queued at this time.
        Moment due;                     // The watch's place in due_.
        RAFTBUS_STATE(spec, phase, position, incarnation, seq, spoke, due);
    };
    using ByNumber = absl::btree_map<WatchNumber, Watched>;
    struct Client {
        absl::btree_map<std::string, WatchNumber> ids;
        absl::btree_set<WatchNumber> left_behind;  // they continue when the queue is empty
        Moment heard;                              // when its last request arrived
        std::uint64_t present = 0;                 // The number of its watches that are Present.
        RAFTBUS_STATE(ids, left_behind, heard, present);
    };
    template <class Value>
    using ByRoute = std::unordered_map<std::string, Value, InFlight::StringHash, std::equal_to<>>;

    // ClientStreams::Listener
    void on_left(WatchNumber mark) override;
    void on_drained(const SharedBytes& route) override;
    void on_gone(const SharedBytes& route) override;
    void on_stuck(const SharedBytes& route) override;

    void enter(WatchNumber number, Watched& watched, const watch_phase::Any& phase);
    void set_present(WatchNumber number, Watched& watched, bool present);
    void index_phase(WatchNumber number, const Watched& watched);
    void unindex_phase(WatchNumber number, const Watched& watched);
    Client& owner_of(const Watched& watched);

    // False: the rest has to wait for the next turn.
    bool take(const WatchEvents& events);
    bool take(const Watching& watching);
    bool take(const WatchEnded& ended);
    bool take(const AppliedUpTo& applied);
    void take_waiting_news();
    // The copies of the events that their messages share; empty if the messages share nothing.
    using SharedEvents = std::vector<std::optional<WatchEvent>>;
    void send_share(const WatchEvents& events, const WatchShare& share, SharedEvents& shared);
    void say_shared(const Watched& watched, const client::WatchEventReply& reply, WatchNumber mark,
                    std::optional<WatchEvent>& copy);
    std::optional<client::Failure> refusal(const InFlightRequest& request,
                                           const client::Watch& watch);
    bool make_room();
    void ask(WatchNumber number, const Watched& watched, LogIndex from, LogIndex at = {});
    Duration patience(const Watched& watched) const;
    bool silent(const Watched& watched) const;
    void end_silent(ByNumber::iterator at);
    static std::uint64_t bytes_of(const Watched& watched);
    void leave_behind(ByNumber::iterator at);
    void divert_to_catch_up(const WatchEvents& events);
    // What the gateway ends, the state machine has to be told.
    enum class EndedBy : std::uint8_t { gateway, state_machine };
    void end(ByNumber::iterator at, const client::Failure& failure, EndedBy by = EndedBy::gateway);
    void interrupt(ByNumber::iterator at, const watch_failures::Interruption& why);
    void end_all(const watch_failures::Interruption& why);
    Moment last_heard(const Watched& watched) const;
    Watched remove(ByNumber::iterator at, EndedBy by = EndedBy::gateway);
    LogIndex told(const Watched& watched) const;
    void note_told(Watched& watched, LogIndex revision);
    std::optional<LogIndex> common_progress(const Client& client) const;
    void schedule(WatchNumber number, Watched& watched);
    void maybe_speak(WatchNumber number, std::optional<Duration> leader_age);
    void ask_leader_age();
    void restart_timer();
    template <class Reply>
    void say(const Watched& watched, const Reply& reply, WatchNumber mark = {},
             StoreRevision last_change = {});

    Context& context_;
    const GatewayOptions& options_;
    InFlight& in_flight_;
    Replies& replies_;
    ClientStreams streams_;
    DeadlineTimer progress_timer_;
    bool awaits_report_ = false;  // it has fired, and the replicator is asked for the leader's age
    WatchInbox inbox_;
    NodeId leader_;     // 0: none is known
    Timer leaderless_;  // runs while watches wait for one
    ByNumber watches_;
    ByRoute<Client> clients_;               // those with watches; their order has no effect
    ByRoute<std::uint64_t> by_connection_;  // numbers of watches; looked up, never iterated
    std::uint64_t bytes_ = 0;               // of keys, ids and routes
    absl::btree_map<std::uint32_t, std::uint64_t> by_name_;  // numbers of watches
    std::function<void(RequestKey)> ask_newest_;
    bool expelled_ = false;
    Moment room_again_;                                    // when make_room() may search again
    absl::btree_set<std::pair<Moment, WatchNumber>> due_;  // when to look after each watch
    absl::btree_map<RequestKey, WatchNumber> unanswered_;  // those that have not begun
    absl::btree_set<WatchNumber> awaiting_locks_;          // See WatchSpec::awaited_lock().
    WatchNumber last_watch_;
    LogIndex applied_;
    StoreRevision last_change_;  // The store's revision at applied_.
    LogIndex told_max_;          // No watch has a greater `told`, unless that is at most applied_.
    std::string own_fields_;     // say_shared() keeps it only for its memory.
    RAFTBUS_STATE(streams_, progress_timer_, awaits_report_, inbox_, leader_, leaderless_, watches_,
                  clients_, by_connection_, bytes_, by_name_, expelled_, room_again_, due_,
                  unanswered_, last_watch_, applied_, told_max_, last_change_, awaiting_locks_);
};

template <class Reply>
void GatewayWatches::say(const Watched& watched, const Reply& reply, WatchNumber mark,
                         StoreRevision last_change) {
    std::string bytes;
    // The queues count a message's size, so the last fields must not double its capacity.
    if constexpr (std::is_same_v<Reply, client::WatchEventReply>) {
        constexpr std::size_t kFieldsBytes = 64;
        bytes.reserve(watched.spec.id.size() + reply.event.pairs.size() + kFieldsBytes);
    }
    client::append_reply(bytes, {watched.spec.id, {}, last_change}, reply);
    replies_.count_event(watched.spec.route, watched.spec.caller, watched.spec.key.view(),
                         bytes.size());
    streams_.add(watched.spec.route, SharedBytes::own(std::move(bytes)), mark);
}

}  // namespace raftbus
