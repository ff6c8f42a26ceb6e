// SPDX-License-Identifier: MPL-2.0
// bus: a node's connection to the outside. Not one of Raft's actors, but addressed like one:
// Address{self, bus}.
//
// Owns: all network sockets, and the orderly stop.
// Takes: ClientReplies, StreamReplies, Stopped, Reconfigured, KeysInForce, GatewayReport.
// Sends: PeerUp, PeerLost, PeerBusy, PeerSpeaks, RemovalTold, KeptOut, ClientRequests,
//   RepliesTaken, StreamsTaken, ClientsConnected, PeersUnreachable, LongestTurn, AskReport, Stop.
// Must not know: what any other message means.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "base/os/scheduling.hpp"
#include "bus/auth/listener.hpp"
#include "bus/client_port/client_port.hpp"
#include "bus/metrics/clock_watch.hpp"
#include "bus/metrics/lateness.hpp"
#include "bus/peers/links.hpp"
#include "bus/peers/port.hpp"
#include "bus/peers/reachability.hpp"
#include "bus/port_limit.hpp"
#include "bus/trace_port.hpp"
#include "bus/workers/worker.hpp"

namespace raftbus {

class Bus final : public ActorOf<Bus, Messages<ClientReplies, Stopped, Reconfigured, StreamReplies,
                                               KeysInForce, GatewayReport>>,
                  public LinkEvents {
public:
    // `worker` serves the bus. `finished` is called in its turn when the node has stopped.
    Bus(NodeShared& shared, Worker& worker, Context& context, std::function<void()> finished);

    // Binds the ports. To be called once, before the worker starts.
    Status open();
    // Closes all sockets, once the worker has ended.
    void close();

    // Begins the orderly stop: election hands leadership over, then the gateway answers what it
    // can.
    void stop();
    // Asks the gateway for its report, if another thread waits for the vitals.
    void take_vitals();

    const std::string& peer_endpoint() const { return peers_at_.endpoint(); }
    const std::string& client_endpoint() const { return clients_at_.endpoint(); }
    const std::string& trace_endpoint() const { return traces_at_.endpoint(); }

    // ---- Actor
    void start() override;
    void on_timer(TimerId id) override;
    void on(const ClientReplies& replies, const Envelope& envelope);
    void on(const StreamReplies& replies, const Envelope& envelope);
    void on(const Stopped& stopped, const Envelope& envelope);
    void on(const Reconfigured& reconfigured, const Envelope& envelope);
    void on(const KeysInForce& keys, const Envelope& envelope);
    void on(const GatewayReport& report, const Envelope& envelope);
    std::string describe() const override { return "bus"; }

    // ---- LinkEvents
    void on_peer_up(NodeId peer) override;
    void on_peer_lost(NodeId peer) override;
    void on_peer_answer(NodeId peer, const Frames& frames) override;

private:
    enum class Phase { running, election_stops, gateway_stops, machine_stops, finished };

    // The nodes to which the links should lead.
    struct LinkTargets {
        std::vector<Member> peers;   // The members that the replicator reported last.
        std::vector<Member> guests;  // Provisional peers, which are not among those members.
        LogIndex configured;         // The index of the configuration in force.
        std::string self;            // This node's peer endpoint in that configuration.
    };

    Status bind();
    void attach_relay(RelayLanes::End& lanes);
    void check_keys();
    void look_at_slow_links();
    void probe();
    void warn_of_plain_ports();
    bool has(ActorName actor) const;
    template <class News>
    void tell(std::initializer_list<ActorName> actors, const News& news);
    void warn_of_ephemeral_ports();
    void on_guest(const Member& guest);
    void change_links();
    void tell_taken();
    void tell_connected();
    void tell_longest_turn();
    void tell_unreachable();
    void advance_stop();
    void ask_to_stop(Phase phase, ActorName actor, Duration limit);

    NodeShared& shared_;
    Worker& worker_;
    Context& context_;
    std::function<void()> finished_;
    Complaints complaints_;
    KnownKeys keys_;
    Zap zap_;
    ThreadScheduling scheduling_;
    TracePort trace_port_;
    Resolver resolver_;
    PeerLinks links_;
    RoundTrips round_trips_{links_};
    PeerInbox peer_inbox_;
    PeerPort peer_port_;
    ClientPort client_port_;
    PortLimit peer_limit_;
    PortLimit trace_limit_;
    Listener peers_at_{peer_port_.socket(), shared_.config.peer_role};
    Listener clients_at_{client_port_.socket(), kClientsRole};
    Listener traces_at_{trace_port_.socket(), kTracesRole};
    Phase phase_ = Phase::running;
    LinkTargets targets_;
    bool telling_taken_ = false;  // the timer for RepliesTaken runs
    ClientsConnected connected_told_;
    LongestTurn turn_told_;
    Reachability reachability_;
    PeersUnreachable unreachable_told_;
    LatenessGauge lateness_;
    std::optional<ClockWatch> clocks_;  // from the start on
};

}  // namespace raftbus
