// SPDX-License-Identifier: MPL-2.0
// status: STATUS and MEMBERS, put together from the reports of this node's other actors.
//
// Owns: the requests that wait for reports, and the endpoints where clients and tracers connect to
// peers. Takes ElectionReport, ReplicatorReport, StateReport, Introduction, PeerUp,
// PeersUnreachable, ClientsConnected, LongestTurn; sends AskReport, Introduction, GatewayReport.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/auth/access.hpp"
#include "actors/gateway/options.hpp"
#include "actors/gateway/requests/in_flight.hpp"
#include "actors/gateway/requests/replies.hpp"
#include "actors/gateway/version_gate.hpp"

namespace raftbus {

class GatewayStatus {
public:
    GatewayStatus(Context& context, const GatewayOptions& options, InFlight& in_flight,
                  Replies& replies, const VersionGate& versions);

    // Takes a STATUS or MEMBERS request that is in flight.
    void add(RequestKey key);
    // Completes the report, and sends it to the bus. It replaces one that still waits.
    void report(GatewayReport begun) { for_bus_ = std::move(begun); }
    // Asks for one set of reports for all requests since the last one.
    void send_waiting();

    void on_report(const ElectionReport& report);
    void on_report(const ReplicatorReport& report);
    void on_report(const StateReport& report);
    void on_introduction(const Introduction& introduction, NodeId peer);
    void on_peer_up(NodeId peer);
    void on_leader_changed(const LeaderChanged& changed);
    void guarded_by(const GatewayAccess& access) { access_ = &access; }
    void ask_overload_by(std::function<Incident::Reason()> ask) { overload_ = std::move(ask); }
    void on_connected(const ClientsConnected& connected) {
        connected_ = {connected.connected, connected.refused};
    }
    void on_settings(std::vector<SettingValue> in_force) { settings_ = std::move(in_force); }
    void on_turn(const LongestTurn& turn) { turn_ = turn; }
    void on_unreachable(const PeersUnreachable& unreachable) { unreachable_ = unreachable; }
    void on_founders(const FoundersAwaited& awaited);
    // Returns why the node founds no cluster yet; empty unless it waits for an initial peer.
    const std::string& founding() const { return founding_; }
    // The members, with the endpoints and versions that are known here.
    std::vector<client::MemberInfo> described(const std::vector<Member>& members) const;

private:
    // One set of reports, as far as they have arrived.
    struct Asked {
        std::vector<RequestKey> keys;
        std::optional<ElectionReport> election;
        std::optional<ReplicatorReport> replicator;
        std::optional<StateReport> state;
        std::optional<GatewayReport> for_bus;
        RAFTBUS_STATE(keys, election, replicator, state, for_bus);
    };

    template <class Report>
    void take(const Report& report, std::optional<Report> Asked::* place);
    void answer(const Asked& asked);
    void tell_bus(const Asked& asked, const client::StatusReply& status);
    client::StatusReply shown_to(auth::Caller caller, client::StatusReply status) const;
    std::string_view role(const Asked& asked) const;
    void introduce(NodeId peer);
    bool introduced_lately(NodeId peer) const;
    void introduce_to_the_unknown(const std::vector<Member>& members);

    Context& context_;
    const GatewayOptions& options_;
    InFlight& in_flight_;
    Replies& replies_;
    const VersionGate& versions_;
    const GatewayAccess* access_ = nullptr;       // The gateway sets it before its first turn.
    std::function<Incident::Reason()> overload_;  // Likewise.
    Moment started_;
    std::map<NodeId, Introduction> introductions_;
    std::map<NodeId, Moment> introduced_;  // when this node last told each peer where it is
    ClientsConnected connected_;
    LongestTurn turn_;
    std::vector<SettingValue> settings_;
    PeersUnreachable unreachable_;
    std::string founding_;
    std::vector<RequestKey> waiting_;
    std::optional<GatewayReport> for_bus_;
    std::size_t prune_at_ = InFlight::kPruneFrom;
    std::map<std::uint64_t, Asked> asked_;  // by AskReport::ask
    std::uint64_t last_ask_ = 0;
    RAFTBUS_STATE(started_, introductions_, introduced_, connected_, turn_, settings_, unreachable_,
                  waiting_, for_bus_, prune_at_, asked_, last_ask_, founding_);
};

}  // namespace raftbus
