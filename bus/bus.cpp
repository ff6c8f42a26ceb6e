// SPDX-License-Identifier: MPL-2.0
#include "bus/bus.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "actors/dispatch.hpp"
#include "bus/client_port/local_clients.hpp"
#include "bus/peers/endpoint.hpp"
#include "bus/peers/refusal_text.hpp"
#include "messages/text.hpp"

namespace raftbus {

template class ActorOf<Bus, Bus::Inbox>;

namespace {

constexpr TimerId kCheckLinks = 1;
constexpr TimerId kStopLimit = 2;
constexpr TimerId kChangeLinks = 3;
constexpr TimerId kTellTaken = 4;
constexpr TimerId kLookAtNames = 5;
constexpr TimerId kCheckKeys = 6;
constexpr TimerId kProbe = 7;
constexpr Duration kCheckInterval = std::chrono::milliseconds(250);
constexpr Duration kTellTakenEvery = std::chrono::milliseconds(10);

PortLimit::Marks marks_at(std::size_t connections_max) {
    return {connections_max, connections_max - 1};
}

std::string listed(const Listener& listener) {
    return fmt::format("{}", fmt::join(listener.endpoints(), " and "));
}

// At the ports for peers and for tracers, which have few visitors.
Visitors::Limits of_each_address(const NodeConfig& config) {
    if (!config.keys) return {};
    return {.connections = 64, .handshakes_per_second = 200};
}

// A new node passes through configurations from before it has joined. Returns true if a member of
// those had left by then, and a newer one had taken its address.
bool was_replaced(const Member& old, const std::vector<Member>& at_join) {
    return !std::ranges::contains(at_join, old.node, &Member::node) &&
           std::ranges::any_of(at_join, [&](const Member& member) {
               return member.node > old.node && member.peer == old.peer;
           });
}

}  // namespace

Bus::Bus(NodeShared& shared, Worker& worker, Context& context, std::function<void()> finished)
    : shared_(shared),
      worker_(worker),
      context_(context),
      finished_(std::move(finished)),
      complaints_(shared.log),
      keys_(shared.config, shared.log),
      zap_(shared.zmq, shared.config.keys.has_value()),
      scheduling_(shared.config.threads.scheduling),
      trace_port_(shared),
      resolver_([this] { context_.set_timer(kLookAtNames, Duration(0)); }),
      links_(shared, keys_, complaints_, resolver_, *this),
      peer_inbox_(shared.zmq, [this](NodeId peer, Frames& message) { links_.send(peer, message); }),
      peer_port_(
          shared, keys_, complaints_, round_trips_,
          [this](const Member& guest) { on_guest(guest); },
          [this](const PeerSpeaks& speaks, const std::string& endpoint) {
              if (links_.peer_is_at(speaks.peer, endpoint))
                  context_.set_timer(kLookAtNames, Duration(0));
              round_trips_.on_admitted(speaks.peer);
              tell({ActorName::replicator, ActorName::gateway}, speaks);
          }),
      client_port_(shared, zap_, keys_, complaints_,
                   [this](ClientRequests requests) {
                       context_.send(shared_.address(ActorName::gateway), std::move(requests));
                   }),
      peer_limit_(shared.zmq, "peer", marks_at(shared.config.peer_connections_max),
                  of_each_address(shared.config), keys_, complaints_),
      trace_limit_(shared.zmq, "tracer", marks_at(shared.config.trace_connections_max),
                   of_each_address(shared.config), keys_, complaints_) {
    peer_limit_.guard(peer_port_.socket());
    trace_limit_.guard(trace_port_.socket());
    if (keys_)
        zap_.guard(trace_port_.socket(), "tracers",
                   std::bind_front(&KnownKeys::judge_tracer, &keys_));
    if (!keys_.peer_secret().empty())
        zap_.guard(peer_port_.socket(), "peers", std::bind_front(&KnownKeys::judge_peer, &keys_));
}

Status Bus::open() {
    if (const Status bound = bind(); !bound) return bound;
    if (!trace_endpoint().empty()) {
        worker_.set_trace(trace_port_);
        worker_.add(trace_port_, Rank::rest);
        worker_.add(trace_limit_.source(), Rank::control);
        worker_.add(trace_port_.inbox(), Rank::rest);
    }
    for (const Listener* listener : {&peers_at_, &clients_at_, &traces_at_})
        for (const std::string& warning : listener->warnings())
            context_.log(LogLevel::warning, warning);
    warn_of_ephemeral_ports();
    warn_of_plain_ports();

    worker_.add(resolver_.source(), Rank::control);
    worker_.post().set_peers(links_);
    peer_port_.set_post(worker_.post());
    for (EventSource* link : links_.sources()) worker_.add(*link, Rank::control);
    worker_.add(peer_port_, Rank::peers);
    if (shared_.relay) attach_relay(shared_.relay->bus());
    worker_.add(peer_limit_.source(), Rank::control);
    worker_.add(client_port_, Rank::clients);
    for (EventSource* source : zap_.sources()) worker_.add(*source, Rank::clients);
    worker_.add(client_port_.gate().source(), Rank::clients);
    worker_.add(peer_inbox_, Rank::rest);
    for (LocalClients* local : shared_.config.local_clients) {
        local->attach(worker_.strand(),
                      {[this](ClientRequests requests) {
                           context_.send(shared_.address(ActorName::gateway), std::move(requests));
                       },
                       [this](const RepliesTaken& taken) { tell({ActorName::gateway}, taken); },
                       [this, local](std::string_view packed, const LocalRoute& route) {
                           shared_.load.note_local(packed, route, local->protocol());
                       }});
        worker_.add(*local, Rank::clients);
    }
    return Done{};
}

void Bus::attach_relay(RelayLanes::End& lanes) {
    lanes.attach(worker_.strand(), [this](RelayNote note, std::uint64_t number, Frames& frames) {
        if (note == RelayNote::incoming)
            peer_port_.take_relayed(number, frames);
        else if (note == RelayNote::accepted)
            peer_port_.note_relayed(number, std::stoi(frames.back().to_string()));
        else
            links_.on_relay_note(note, number, frames);
    });
    worker_.add(lanes, Rank::peers);
    lanes.send(RelayNote::port_opened);
}

// Each endpoint of a socket keeps the mechanism with which it was bound.
Status Bus::bind() {
    const NodeConfig& config = shared_.config;
    const bool insecure = config.insecure_bind;
    Status bound = Done{};
    for (const std::string& endpoint : config.peer_binds)
        if (bound) bound = peers_at_.bind(endpoint, keys_.peer_secret(), insecure);
    Listener plain(client_port_.socket(), kPlainClientsRole);
    if (bound && !config.plain_client_bind.empty())
        bound = client_port_.bind(plain, config.plain_client_bind, {});
    if (bound && !config.client_bind.empty())
        bound = client_port_.bind(clients_at_, config.client_bind, keys_.server_secret());
    if (bound && !config.trace_bind.empty())
        bound = traces_at_.bind(config.trace_bind, keys_.server_secret(), insecure);
    return bound;
}

void Bus::warn_of_plain_ports() {
    const std::string_view security = shared_.config.security();
    if (security == "insecure")
        context_.log(
            LogLevel::warning,
            "--insecure-bind: anyone who can reach this node can read, write and remove nodes; "
            "enable authentication with raftbus keys init (docs/operations/security.md)");
    if (security == "transition")
        context_.log(LogLevel::warning,
                     "this node has a key file but still accepts unencrypted connections; to "
                     "secure it, remove --peer-encryption and --plain-client tcp://…");
}

void Bus::on(const KeysInForce& keys, const Envelope&) {
    if (keys_) {
        keys_.follow(keys);
        context_.set_timer(kCheckKeys, Duration(0));
        return;
    }
    // The cluster has begun to require passwords, and traces would reveal its keys and values.
    if (!trace_endpoint().starts_with("tcp://") || !traces_at_.close()) return;
    trace_port_.set_ready(true);  // Any call on a socket may consume its signal.
    context_.log(LogLevel::warning,
                 fmt::format("this cluster requires passwords, so the node has closed its trace "
                             "port, which has no authentication; {}",
                             shared_.config.advice_on_passwords));
}

void Bus::check_keys() {
    constexpr Duration kPortCloses = 20ms;
    for (Listener* listener : {&peers_at_, &traces_at_})
        if (const Status bound = listener->resume(); !bound)
            complaints_.say(LogLevel::error, "listen again", bound.error().message, context_.now());
    const bool rotated = keys_.own_key_changed(context_.now()) && !keys_.peer_secret().empty();
    const bool expelled = keys_.a_tracer_has_to_go();
    if (rotated) peers_at_.restart(keys_.peer_secret());
    if (expelled) traces_at_.restart(keys_.server_secret());
    peer_port_.set_ready(true);  // any call on a socket may consume its signal
    trace_port_.set_ready(true);
    context_.set_timer(kCheckKeys, rotated || expelled ? kPortCloses : kCheckInterval);
}

void Bus::close() {
    links_.close();
    if (shared_.relay) shared_.relay->bus().send(RelayNote::port_closed);
    peer_limit_.close();
    trace_limit_.close();
    peer_port_.socket().close();
    client_port_.gate().close();
    zap_.close();
    client_port_.socket().close();
    trace_port_.socket().close();
}

void Bus::warn_of_ephemeral_ports() {
    const auto range = ephemeral_ports();
    if (!range) return;
    std::vector<std::string> endpoints{peer_endpoint(), client_endpoint(), trace_endpoint()};
    for (const Member& member : shared_.config.members) endpoints.push_back(member.peer);
    std::ranges::sort(endpoints);
    endpoints.erase(std::unique(endpoints.begin(), endpoints.end()), endpoints.end());
    for (const std::string& endpoint : endpoints) {
        const auto port = port_of(endpoint);
        if (!port || *port < range->first || *port > range->second) continue;
        context_.log(LogLevel::warning,
                     fmt::format("{} uses a port in the ephemeral range ({} to {}), which another "
                                 "connection may occupy after a restart; use a port below {}",
                                 endpoint, range->first, range->second, range->first));
    }
}

bool Bus::has(ActorName actor) const {
    return std::ranges::contains(shared_.actors, actor);
}

template <class News>
void Bus::tell(std::initializer_list<ActorName> actors, const News& news) {
    for (const ActorName actor : actors)
        if (has(actor)) context_.send(shared_.address(actor), news);
}

void Bus::start() {
    if (keys_) check_keys();
    context_.set_timer(kCheckLinks, kCheckInterval);
    clocks_.emplace(context_, kCheckInterval);
    worker_.repeat_while_awake(shared_.config.link.look_every(), [this] { look_at_slow_links(); });
    context_.report(
        LogLevel::info, {Incident::started},
        fmt::format("node {} of cluster \"{}\" serves {}peers at {}{}", shared_.config.id.value,
                    shared_.config.cluster,
                    client_endpoint().empty() ? "" : "clients at " + listed(clients_at_) + ", ",
                    peer_endpoint().empty() ? "its peer URLs" : listed(peers_at_),
                    trace_endpoint().empty() ? "" : ", traces at " + listed(traces_at_)));
}

void Bus::on_timer(TimerId id) {
    if (id == kCheckLinks) {
        clocks_->look();
        links_.check(context_.now(), worker_.sources());
        if (shared_.config.measures_round_trips) round_trips_.ping(context_.now());
        tell_connected();
        client_port_.look(context_.now());
        peer_limit_.look(context_.now());
        trace_limit_.look(context_.now());
        trace_port_.look(context_.now());
        tell_longest_turn();
        tell_unreachable();
        scheduling_.look(context_.now());
        context_.set_timer(kCheckLinks, kCheckInterval);
    } else if (id == kCheckKeys) {
        check_keys();
    } else if (id == kProbe) {
        lateness_.tick(context_.now());
        probe();
    } else if (id == kTellTaken) {
        tell_taken();
    } else if (id == kChangeLinks) {
        change_links();
    } else if (id == kLookAtNames) {
        links_.check(context_.now(), worker_.sources());
    } else {
        CHECK(id == kStopLimit);
        context_.log(LogLevel::warning,
                     "an actor did not stop in time; shutting down without waiting for it");
        advance_stop();
    }
}

void Bus::probe() {
    if (context_.now() >= shared_.vitals.probe_until.load()) {
        lateness_.stop();
        return round_trips_.end_probes();
    }
    if (!lateness_.is_running()) lateness_.start(context_.now());
    round_trips_.probe(context_.now());
    context_.set_timer(kProbe, LatenessGauge::kInterval);
}

// A process that has ended may leave bytes on the way, so its link must be up too.
void Bus::look_at_slow_links() {
    links_.hear_answers();
    for (const NodeId peer : peer_port_.answer_slow_peers(context_.now()))
        if (links_.is_up(peer))
            tell({ActorName::replicator, ActorName::gateway}, PeerBusy{peer, /*incoming=*/true});
}

void Bus::on(const ClientReplies& replies, const Envelope&) {
    std::optional<ClientReplies> remote;
    for (LocalClients* local : shared_.config.local_clients)
        remote = local->divert(remote ? *remote : replies);
    client_port_.reply(remote ? *remote : replies);
    if (client_port_.waits_for_readers() && !telling_taken_) {
        telling_taken_ = true;
        context_.set_timer(kTellTaken, kTellTakenEvery);
    }
}

// The gateway reads no more from the state than clients read of their replies.
void Bus::tell_taken() {
    RepliesTaken taken = client_port_.taken();
    if (!taken.clients.empty()) tell({ActorName::gateway}, taken);
    telling_taken_ = client_port_.waits_for_readers();
    if (telling_taken_) context_.set_timer(kTellTaken, kTellTakenEvery);
}

void Bus::tell_connected() {
    ConnectionCount& count = client_port_.gate().count();
    count.settle(context_.now());
    ClientsConnected now{count.connected(), client_port_.gate().refused()};
    const bool changed = std::exchange(connected_told_, now) != now;
    now.closed = client_port_.gate().closed().take(context_.now());
    if (changed || !now.closed.empty()) tell({ActorName::gateway}, now);
}

// A long turn may cause an election: then the log names the reason.
void Bus::tell_longest_turn() {
    constexpr Duration kWorthALine = std::chrono::milliseconds(50);
    const Turn& turn = worker_.longest_turn();
    const LongestTurn now{static_cast<std::uint64_t>(turn.took.count()), to_text(turn)};
    if (now == turn_told_) return;
    if (turn.took >= kWorthALine)
        context_.log(
            LogLevel::warning,
            fmt::format(
                "one turn took {} ms of CPU time ({}); no heartbeats were sent during that time",
                turn.took / std::chrono::milliseconds(1), now.what));
    turn_told_ = now;
    tell({ActorName::gateway}, now);
}

void Bus::tell_unreachable() {
    for (const Reachability::Line& line :
         reachability_.look(links_.unreachable(), context_.now())) {
        const std::string endpoint = links_.endpoint(line.peer);
        if (endpoint.empty()) continue;  // no longer a member
        if (line.over)
            context_.log(LogLevel::info, fmt::format("peer {} at {} is reachable again",
                                                     line.peer.value, endpoint));
        else
            context_.log(LogLevel::warning, fmt::format("peer {} at {} cannot be reached: {}",
                                                        line.peer.value, endpoint, line.text));
    }
    if (reachability_.all() == unreachable_told_) return;
    unreachable_told_ = reachability_.all();
    tell({ActorName::gateway}, unreachable_told_);
}

void Bus::on(const StreamReplies& replies, const Envelope& envelope) {
    std::vector<StreamStop> stopped;
    std::optional<StreamReplies> remote;
    for (LocalClients* local : shared_.config.local_clients)
        remote = local->divert(remote ? *remote : replies, stopped);
    StreamsTaken taken = client_port_.send_streams(remote ? *remote : replies);
    taken.stopped.append_range(stopped);
    context_.send(envelope.from, std::move(taken));
}

// A message is handled while the worker visits its sources, and links are sources: so they change
// in a timer, which fires between two rounds.
void Bus::on(const Reconfigured& reconfigured, const Envelope&) {
    targets_.peers = reconfigured.peers;
    targets_.configured = reconfigured.index;
    const Member* self = reconfigured.configuration.find(shared_.config.id);
    targets_.self = self ? self->peer : "";
    std::vector<NodeId> ids;
    for (const Member& peer : targets_.peers) ids.push_back(peer.node);
    peer_port_.admission().follow(ids, reconfigured.removed, reconfigured.index,
                                  reconfigured.committed, reconfigured.configuration);
    if (reconfigured.index == reconfigured.committed)
        peer_port_.admission().require(reconfigured.configuration.version);
    const auto& admitted = peer_port_.admission().provisional();
    std::erase_if(targets_.guests,
                  [&](const Member& guest) { return !admitted.contains(guest.node); });
    context_.set_timer(kChangeLinks, Duration(0));
}

void Bus::on_guest(const Member& guest) {
    context_.log(LogLevel::info, fmt::format("connecting to node {} at {}: it is not a known "
                                             "member, but it has a newer configuration",
                                             guest.node.value, guest.peer));
    targets_.guests.push_back(guest);
    context_.set_timer(kChangeLinks, Duration(0));
}

void Bus::change_links() {
    std::vector<Member> members = targets_.peers;
    if (targets_.self.empty())
        std::erase_if(members, [this](const Member& old) {
            return was_replaced(old, shared_.config.members);
        });
    members.append_range(targets_.guests);
    links_.follow(members, targets_.configured, peer_port_.admission().formed(), targets_.self,
                  context_.now(), worker_.sources());
}

void Bus::take_vitals() {
    if (const std::uint64_t question = shared_.vitals.take_question())
        tell({ActorName::gateway}, AskReport{question});
}

void Bus::on(const GatewayReport& report, const Envelope&) {
    if (!lateness_.is_running()) probe();
    Vitals vitals{report, links_.traffic(), lateness_.total()};
    for (auto& [peer, traffic] : vitals.peers) {
        const PeerPort::Heard heard = peer_port_.heard_of(peer);
        traffic.heard = heard.messages;
        traffic.heard_bytes = heard.bytes;
        traffic.round_trips = round_trips_.of(peer);
        traffic.unanswered = round_trips_.unanswered(peer, context_.now());
        traffic.arrived = peer_port_.arrived_from(peer);
    }
    shared_.vitals.answer(std::move(vitals));
}

void Bus::on_peer_up(NodeId peer) {
    links_.count_connection(peer);
    round_trips_.greet(peer);
    context_.report(
        LogLevel::info, {.kind = Incident::peer_up, .other = peer},
        fmt::format("connected to peer {} at {}", peer.value, links_.member(peer).peer));
    tell({ActorName::election, ActorName::replicator, ActorName::gateway}, PeerUp{peer});
}

void Bus::on_peer_lost(NodeId peer) {
    const std::string text =
        fmt::format("lost the connection to peer {} at {}", peer.value, links_.member(peer).peer);
    // A new peer can accept connections and close them before its node has ever run.
    if (peer_port_.heard_of(peer).messages == 0)
        context_.log(LogLevel::info, text);
    else
        context_.report(LogLevel::info, {.kind = Incident::peer_lost, .other = peer}, text);
    tell({ActorName::election, ActorName::replicator, ActorName::gateway}, PeerLost{peer});
}

void Bus::on_peer_answer(NodeId peer, const Frames& frames) {
    if (view_of(frames[0]) == kSignOfLife)
        return tell({ActorName::replicator, ActorName::gateway}, PeerBusy{peer});
    const NodeConfig& config = shared_.config;
    const std::string& endpoint = links_.member(peer).peer;
    const auto refusal = decode_refusal(view_of(frames[0]));
    if (!refusal || refusal->cause == RefusalCause::wrong_receiver ||
        refusal->cause == RefusalCause::wrong_cluster)
        links_.mistaken(peer, context_.now());
    if (!refusal) {
        complaints_.say(LogLevel::error, fmt::format("answer of {}", peer.value),
                        fmt::format("peer {} at {} does not respond as a raftbus peer; check that "
                                    "{} lists its peer port, not its client port",
                                    peer.value, endpoint, config.link.advice.member_list),
                        context_.now());
        reachability_.refused(
            peer, "it does not respond as a raftbus peer; the address may be its client port",
            context_.now());
        return;
    }
    const std::string reason =
        refusal_reason(*refusal, config.id, config.cluster, config.versions, config.link.advice);
    const std::string text = fmt::format("peer {} at {} {}", peer.value, endpoint, reason);
    reachability_.refused(peer, reason, context_.now());
    if (refusal->cause == RefusalCause::removed)
        tell({ActorName::replicator}, RemovalTold{refusal->index, peer});
    if (refusal->cause == RefusalCause::another_formation ||
        refusal->cause == RefusalCause::another_disk)
        tell({ActorName::replicator}, KeptOut{peer});
    complaints_.say(LogLevel::error,
                    fmt::format("refused by {} {}", peer.value, static_cast<int>(refusal->cause)),
                    text, context_.now());
}

// ---- the orderly stop

void Bus::stop() {
    if (phase_ != Phase::running) return;
    context_.log(LogLevel::info, "stopping");
    ask_to_stop(Phase::election_stops, ActorName::election, shared_.config.stop_election_limit);
}

void Bus::ask_to_stop(Phase phase, ActorName actor, Duration limit) {
    phase_ = phase;
    if (!has(actor)) return advance_stop();
    context_.set_timer(kStopLimit, limit);
    context_.send(shared_.address(actor), Stop{});
}

void Bus::on(const Stopped&, const Envelope& envelope) {
    const bool awaited =
        (phase_ == Phase::election_stops && envelope.from.actor == ActorName::election) ||
        (phase_ == Phase::gateway_stops && envelope.from.actor == ActorName::gateway) ||
        (phase_ == Phase::machine_stops && envelope.from.actor == ActorName::state_machine);
    if (awaited) advance_stop();
}

void Bus::advance_stop() {
    context_.cancel_timer(kStopLimit);
    if (phase_ == Phase::election_stops)
        return ask_to_stop(Phase::gateway_stops, ActorName::gateway,
                           shared_.config.stop_gateway_limit);
    if (phase_ == Phase::gateway_stops && shared_.config.stop_machine_limit > Duration())
        return ask_to_stop(Phase::machine_stops, ActorName::state_machine,
                           shared_.config.stop_machine_limit);
    phase_ = Phase::finished;
    finished_();
}

}  // namespace raftbus
