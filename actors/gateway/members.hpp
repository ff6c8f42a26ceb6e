// SPDX-License-Identifier: MPL-2.0
// members: asks the leader for changes of the membership until they are made: those that clients
// want, and this node's new address if it has moved.
//
// Owns: the requests for changes. Takes MembersChanged, ChangeRefused, LeaderChanged, PeerUp; sends
// ChangeMembers. Must not know: which changes make sense.
//
// A change that is already made succeeds, so it is asked for again whenever the last request may
// have been lost. A refusal is final only if no earlier request can have begun the change.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/timer.hpp"

namespace raftbus {

// A client's request as the change that the leader is asked for.
MemberChange change_of(const client::Add& add);
MemberChange change_of(const client::Demote& demote);
MemberChange change_of(const client::Incarnate& incarnate, std::uint64_t random);
MemberChange change_of(const client::Update& update);
MemberChange change_of(ChangeKind kind, NodeId node);

class GatewayMembers {
public:
    GatewayMembers(Context& context, TimerTable& timers, const GatewayOptions& options,
                   const InFlight& in_flight, Replies& replies)
        : context_(context),
          in_flight_(in_flight),
          replies_(replies),
          last_change_(options.life << 32),
          moved_(options.moved),
          retry_(timers, gateway_timer::kRetryMembers, [this] { retry(); }) {}

    // Takes the change of a request that is in flight, and keeps it until that is answered.
    void add(RequestKey key, MemberChange wanted, std::string_view by);

    void on_leader_changed(const LeaderChanged& leader);
    void on_peer_up(NodeId peer);
    // `members`: those of `changed`, as clients are told about them.
    void on_changed(const MembersChanged& changed, const std::vector<client::MemberInfo>& members);
    void on_refused(const ChangeRefused& refused);

    // The change's deadline has passed. Returns the failure, with which the caller answers.
    client::Failure expired(RequestKey key);

    // The listener hears once that the cluster has removed this node.
    void on_own_removal(std::function<void()> listener) { on_own_removal_ = std::move(listener); }
    void announce_own_removal() const {
        if (on_own_removal_) on_own_removal_();
    }

private:
    struct Wanted {
        RequestKey key;
        MemberChange change;
        std::string by;             // the client's name
        ChangeNumber asked;         // of the last request; 0: none yet, or it was refused
        bool may_happen = false;    // an earlier request may have begun the change
        std::string obstacle = {};  // the reason for the last refusal
        RAFTBUS_STATE(key, change, by, asked, may_happen, obstacle);
    };

    void ask(Wanted& wanted);
    void ask_all();
    Wanted* find(ChangeNumber change);
    void tell_address();
    client::Failure unknown(const std::string& why) const;
    void prune();
    void retry();

    Context& context_;
    std::function<void()> on_own_removal_;
    const InFlight& in_flight_;
    Replies& replies_;
    std::vector<Wanted> wanted_;
    ChangeNumber last_change_;
    LeaderChanged leader_;
    std::optional<Member> moved_;  // this node's new address, until the cluster knows it
    ChangeNumber moved_asked_;     // of the last request for it; 0: this leader was not asked
    Moment moved_said_;            // when that was
    std::string moved_obstacle_;   // the reason for the last refusal
    Timer retry_;                  // runs while a change is wanted
    RAFTBUS_STATE(wanted_, last_change_, leader_, moved_, moved_asked_, moved_said_,
                  moved_obstacle_, retry_);
};

}  // namespace raftbus
