// SPDX-License-Identifier: MPL-2.0
// renewals: RENEW, without an entry of the log for each.
//
// A renewal is proposed at once, unless the previous entry of renewals is under way. Then renewals
// are gathered until that entry ends or is overdue, and one entry carries them all.
//
// An entry lets each lease live a little longer than its time (renewal_slack). A renewal that
// arrives within half of that slack is covered already: it only has to read that the lease was not
// revoked. Nothing is promised that is not in the log, so a change of leader neither ends a lease
// early nor prolongs it.
//
// Owns: the renewals that wait, and which leases were renewed just now. Must not know: how writes
// and reads get to the leader.
#pragma once

#include <absl/container/btree_map.h>

#include <deque>
#include <functional>
#include <map>

#include "actors/gateway/ids.hpp"
#include "actors/gateway/reads.hpp"
#include "actors/gateway/writes.hpp"

namespace raftbus {

class GatewayRenewals {
public:
    struct Parts {
        InFlight& in_flight;
        Replies& replies;
        GatewayWrites& writes;
        GatewayReads& reads;
        std::function<Author(auth::Caller)> author;
        const LogIndex& applied;  // The gateway has the outcomes of all entries up to here.
    };
    GatewayRenewals(Context& context, TimerTable& timers, Parts parts)
        : context_(context), parts_(std::move(parts)), pause_(timers, gateway_timer::kRenewals) {}

    // Takes a request that is in flight. `query` names its leases.
    void add(RequestKey key, LeaseQuery query);
    // Answers what is decided, and hands what has gathered to the writes.
    void send_waiting();

    // What came of an entry. Others than its own are ignored. Its requests are answered later.
    using Outcome = std::variant<Renewed, client::Failure>;
    void on_outcome(RequestKey entry, Outcome outcome);

private:
    struct Waiting {
        RequestKey key;
        LeaseQuery query;
        RAFTBUS_STATE(key, query);
    };
    // The renewals of one client's key: an entry has one author.
    struct Entry {
        auth::Caller caller;
        std::vector<Waiting> requests = {};
        std::vector<std::uint64_t> leases = {};  // of all of them, in their order
        Moment deadline = {};                    // the latest of theirs
        Moment sent = {};
        RAFTBUS_STATE(caller, requests, leases, deadline, sent);
    };

    bool covered(const std::vector<std::uint64_t>& leases) const;
    void send(Entry entry);
    void answer(const Entry& entry, const Outcome& outcome);
    void forget_old();

    Context& context_;
    const Parts parts_;
    std::map<std::pair<std::uint32_t, std::uint32_t>, Entry> gathering_;  // by caller
    RequestKey newest_;                 // The entry that was sent last.
    Timer pause_;                       // It runs while renewals wait for that entry to end.
    std::map<RequestKey, Entry> sent_;  // by the request of this node's own that carries each
    std::vector<std::pair<Entry, Outcome>> decided_;
    absl::btree_map<std::uint64_t, Moment> covered_until_;  // by lease
    std::deque<std::pair<Moment, std::uint64_t>> to_forget_;
    RAFTBUS_STATE(gathering_, newest_, pause_, sent_, decided_, covered_until_, to_forget_);
};

}  // namespace raftbus
