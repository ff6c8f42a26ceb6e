// SPDX-License-Identifier: MPL-2.0
#include "sim/cluster.hpp"

#include <algorithm>
#include <utility>

#include "actors/gateway/gateway.hpp"
#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"
#include "sim/checkers/value_rules.hpp"
#include "storage/sole_survivor.hpp"

namespace raftbus::sim {
namespace {

// These actors are notified when a connection to a peer is made or lost.
constexpr auto kLinkUsers = {ActorName::election, ActorName::replicator, ActorName::gateway};

}  // namespace

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)),
      schedule_(splitmix(options_.seed)),
      random_(splitmix(options_.seed + 1)),
      mail_(options_.nodes + options_.spares),
      network_(schedule_, *this, options_.nodes + options_.spares, splitmix(options_.seed + 2)),
      rules_(options_.nodes + options_.spares),
      peering_(options_.nodes + options_.spares),
      sent_by_bus_(options_.nodes + options_.spares) {
    network_.set_weather(options_.weather);
    auto& members = options_.node.raft.members;
    for (std::uint32_t n = 1; n <= options_.nodes; ++n)
        members.push_back({NodeId(n), true, places().at(NodeId(n)).peer, ""});
    World& world = *this;
    node_options_.resize(options_.nodes + options_.spares, options_.node);
    for (std::uint32_t n = 1; n <= node_options_.size(); ++n) {
        if (n <= options_.priorities.size())
            node_options_[n - 1].raft.priority = options_.priorities[n - 1];
        node_options_[n - 1].identified = options_.identities;
        nodes_.push_back(
            std::make_unique<SimNode>(world, NodeId(n), node_options_[n - 1], random_.next()));
        born_.push_back(n <= options_.nodes);
    }
}

// ---- time

void Cluster::run(Duration time) {
    run_until([] { return false; }, time);
}

bool Cluster::run_until(const std::function<bool()>& holds, Duration limit) {
    const Moment end = now() + limit;
    while (!holds()) {
        if (!schedule_.due(end)) {
            schedule_.pass_to(end);
            return holds();
        }
        schedule_.step();
    }
    return true;
}

// ---- nodes

void Cluster::start() {
    for (const auto& node : nodes_)
        if (!node->alive() && born(node->id().value)) node->boot();
}

void Cluster::start(std::uint32_t node) {
    if (born(node)) this->node(node).boot();
}

void Cluster::join(std::uint32_t node) {
    const auto known = configuration();
    if (born(node) || !known) return;
    std::vector<Member>& members = node_options_[node - 1].raft.members;
    members = known->everybody();
    if (!known->find(NodeId(node))) members.push_back(places().at(NodeId(node)));
    for (Member& member : members)
        if (member.node == NodeId(node)) member.voter = false;
    born_[node - 1] = true;
    report(to_text(NodeId(node)) + " joins");
    this->node(node).boot();
}

std::optional<Configuration> Cluster::configuration() const {
    const auto leads = leader();
    if (!leads) return std::nullopt;
    return node(*leads).configuration();
}

std::optional<NodeId> Cluster::some_member(Random& random) const {
    std::vector<Member> members = configuration().value_or(Configuration()).members;
    std::erase_if(members, [&](const Member& member) { return !node(member.node).runs(); });
    if (members.empty()) return std::nullopt;
    return members[random.below(members.size())].node;
}

NodeId Cluster::some_node(Random& random, bool prefer_member) const {
    if (const auto member = prefer_member ? some_member(random) : std::nullopt) return *member;
    auto node = static_cast<std::uint32_t>(random.below(size()) + 1);
    while (!born(node)) node = node % static_cast<std::uint32_t>(size()) + 1;
    return NodeId(node);
}

void Cluster::crash(std::uint32_t node, Crash what) {
    this->node(node).die(what, random_.next(), "loses power");
}

void Cluster::kill(std::uint32_t node) {
    this->node(node).die(std::nullopt, 0, "is killed");
}

void Cluster::stop(std::uint32_t node) {
    if (!this->node(node).runs()) return;
    report(to_text(NodeId(node)) + " is told to stop");
    stopping_.insert(NodeId(node));
    tell_actors(NodeId(node), Stop{}, {ActorName::election});
}

std::optional<NodeId> Cluster::leader() const {
    const SimNode* newest = nullptr;
    for (const auto& node : nodes_) {
        if (!node->alive() || !node->replicator().leads()) continue;
        if (!newest || node->replicator().fence() > newest->replicator().fence())
            newest = node.get();
    }
    return newest ? std::optional(newest->id()) : std::nullopt;
}

// ---- machines that are down

void Cluster::empty(std::uint32_t node, Term term, LogIndex rejoin_at, std::uint64_t disk) {
    CHECK(!this->node(node).alive());
    report(to_text(NodeId(node)) + " is emptied");
    RaftOptions& options = node_options_[node - 1].raft;
    options.rejoin_at = rejoin_at;
    if (const auto known = configuration()) options.members = known->everybody();
    std::optional<Identity> identity;
    if (options_.identities)
        identity = {.cluster = {},
                    .node = NodeId(node),
                    .members = {},
                    .rejoin_at = rejoin_at,
                    .rejoin_term = term,
                    .disk = disk ? disk : random_.next() | 1};
    this->node(node).empty(term, identity);
    rules_.on_emptied(NodeId(node), term, rejoin_at, identity ? identity->disk : 0);
}

void Cluster::lose_disk(std::uint32_t node) {
    empty(node, Term(), LogIndex());
}

void Cluster::recover(std::uint32_t survivor) {
    report(to_text(NodeId(survivor)) + " becomes the only voter");
    const SoleSurvivor plan = node(survivor).survive_alone(random_.next());
    rules_.on_recovered(NodeId(survivor), plan.term);
}

void Cluster::retire(std::uint32_t node) {
    CHECK(!this->node(node).alive());
    born_[node - 1] = false;
}

void Cluster::move(std::uint32_t node, std::uint64_t place) {
    peering_.places().move(NodeId(node), place);
    moved(node);
}

void Cluster::swap_places(std::uint32_t a, std::uint32_t b) {
    peering_.places().swap(NodeId(a), NodeId(b));
    moved(a);
    moved(b);
}

void Cluster::moved(std::uint32_t node) {
    CHECK(!this->node(node).alive());
    const Member& here = places().at(NodeId(node));
    node_options_[node - 1].gateway.client = here.client;
    node_options_[node - 1].gateway.moved =
        Member{.node = NodeId(node), .peer = here.peer, .client = here.client};
    report(to_text(NodeId(node)) + " is at " + here.peer + " now");
}

// ---- network

void Cluster::cut(std::uint32_t a, std::uint32_t b, Network::Cut how) {
    cut_one_way(a, b, how);
    cut_one_way(b, a, how);
}

void Cluster::cut_one_way(std::uint32_t from, std::uint32_t to, Network::Cut how) {
    if (from != to) network_.cut(NodeId(from), NodeId(to), how);
}

void Cluster::part(const Nodes& some, const Nodes& others, Network::Cut how) {
    for (const std::uint32_t a : some)
        for (const std::uint32_t b : others) cut(a, b, how);
}

void Cluster::heal(std::uint32_t a, std::uint32_t b) {
    network_.mend(NodeId(a), NodeId(b));
    network_.mend(NodeId(b), NodeId(a));
}

void Cluster::reunite(const Nodes& some, const Nodes& others) {
    for (const std::uint32_t a : some)
        for (const std::uint32_t b : others) heal(a, b);
}

void Cluster::heal() {
    for (std::uint32_t a = 1; a <= size(); ++a)
        for (std::uint32_t b = a + 1; b <= size(); ++b) heal(a, b);
}

// ---- messages

void Cluster::post(SimNode& from, const Envelope& envelope, const AnyMessage& message,
                   Moment sent) {
    demand(rules_.on_said(from.id(), message, envelope.to, sent));
    demand(reply_rules_.on_said(from.id(), message));
    demand(read_rules_.on_sent(envelope, message, rules_.commit()));
    // First election stops, then the gateway.
    if (message.get_if<Stopped>() && envelope.from.actor == ActorName::election)
        return tell_actors(from.id(), Stop{}, {ActorName::gateway});
    if (envelope.to.actor == ActorName::bus) return hear(from, message);
    const Mail::PipeNumber pipe = mail_.pipe(envelope.from, envelope.to);
    Letter letter = Mail::seal(envelope, message, sent);
    if (envelope.to.node == from.id())
        post_inside(from, pipe, std::move(letter));
    else
        post_between(envelope, message, pipe, std::move(letter));
}

void Cluster::post_inside(SimNode& node, Mail::PipeNumber pipe, Letter letter) {
    letter.due += Duration(1 + random_.below(options_.pace.neighbour_max.count()));
    const Moment due = mail_.put(pipe, std::move(letter));
    if (!options_.by_hand) node.expect_letter(due, pipe);
}

void Cluster::post_between(const Envelope& envelope, const AnyMessage& message,
                           Mail::PipeNumber pipe, Letter letter) {
    SimNode& to = node(envelope.to.node);
    if (!admitted(envelope.from.node, envelope.to.node)) return;
    if (options_.by_hand) {
        if (!network_.cut(envelope.from.node, envelope.to.node)) mail_.put(pipe, std::move(letter));
        return;
    }
    Network::Fate fate = network_.send(envelope.from.node, envelope.to.node, letter.sent);
    // An address must not arrive after that of the node's next process. The bus sees to that: it
    // ignores a process that was replaced.
    const auto* change = message.get_if<ChangeMembers>();
    if (change && change->wanted.kind == ChangeKind::moved) {
        fate.copy_due.reset();
        if (fate.what == Network::Fate::What::overtaken) return;
    }
    if (fate.copy_due) to.expect_stray(*fate.copy_due, mail_.put_stray(letter), envelope.to.actor);
    letter.due = fate.due;
    switch (fate.what) {
        case Network::Fate::What::lost:
            return;
        case Network::Fate::What::arrives:
            to.expect_letter(mail_.put(pipe, std::move(letter)), pipe);
            return;
        case Network::Fate::What::overtaken:
            to.expect_stray(fate.due, mail_.put_stray(std::move(letter)), envelope.to.actor);
            return;
        case Network::Fate::What::held:
            parcels_.emplace(fate.parcel, std::pair(pipe, std::move(letter)));
            return;
    }
}

void Cluster::on_released(NodeId to, std::uint64_t parcel, Moment due) {
    auto found = parcels_.extract(parcel);
    if (!found) return;
    auto& [pipe, letter] = found.mapped();
    letter.due = due;
    node(to).expect_letter(mail_.put(pipe, std::move(letter)), pipe);
}

// ---- peers, as their buses see them

// What is sent without a connection is lost, and so is what goes to an address where the other node
// is not. A message is judged when it is sent, not when it arrives.
bool Cluster::admitted(NodeId from, NodeId to) {
    if (!peering_.reaches(from, to)) return false;
    if (!node(to).alive()) return true;  // the network loses it
    const bool wanted = peering_.wants(to, from);
    const PeerAdmission::Verdict verdict = peering_.judge(to, from, now());
    if (const auto* cause = std::get_if<RefusalCause>(&verdict)) refuse(from, to, *cause);
    if (!std::holds_alternative<PeerAdmission::Admitted>(verdict)) return false;
    if (!wanted && network_.connected(to, from)) on_peer_up(to, from);
    if (!network_.cut(from, to) && peering_.hear(to, from) && network_.connected(to, from))
        on_peer_up(to, from);
    return true;
}

// `to` refuses what `from` sends. The bus of `from` tells its replicator what concerns it.
void Cluster::refuse(NodeId from, NodeId to, RefusalCause cause) {
    if (cause == RefusalCause::removed)
        tell_later(from, to, RemovalTold{peering_.committed(to), to});
    if (cause == RefusalCause::another_formation || cause == RefusalCause::another_disk)
        tell_later(from, to, KeptOut{to});
}

void Cluster::tell_later(NodeId from, NodeId to, const AnyMessage& told) {
    if (options_.by_hand) return tell_actors(from, told, {ActorName::replicator});
    const Network::Fate fate = network_.send(to, from, now());
    if (fate.what != Network::Fate::What::arrives) return;
    schedule_.add(fate.due, [this, from, told, life = node(from).life()] {
        if (node(from).alive() && node(from).life() == life)
            tell_actors(from, told, {ActorName::replicator});
    });
}

void Cluster::follow(NodeId node, const Reconfigured& reconfigured) {
    std::set<NodeId> before;
    for (std::uint32_t n = 1; n <= size(); ++n)
        if (peering_.reaches(node, NodeId(n))) before.insert(NodeId(n));
    peering_.follow(node, reconfigured);
    for (std::uint32_t n = 1; n <= size(); ++n) {
        const NodeId peer(n);
        const bool reached = peering_.reaches(node, peer);
        if (before.contains(peer) == reached || !network_.connected(node, peer)) continue;
        if (reached)
            on_peer_up(node, peer);
        else
            tell_actors(node, PeerLost{peer}, kLinkUsers);
    }
}

// What an actor tells the bus of its node.
void Cluster::hear(SimNode& node, const AnyMessage& message) {
    if (auto* replies = message.get_if<ClientReplies>()) {
        if (listener_)
            for (const ClientFrame& frame : replies->frames) listener_->on_reply(frame);
    } else if (auto* streams = message.get_if<StreamReplies>()) {
        hear_streams(node.id(), *streams);
    } else if (auto* reconfigured = message.get_if<Reconfigured>()) {
        follow(node.id(), *reconfigured);
    } else if (message.get_if<Stopped>() && stopping_.erase(node.id())) {
        stop_when_idle(node, now());
    }
}

// As the client port does.
void Cluster::hear_streams(NodeId node, const StreamReplies& replies) {
    StreamsTaken taken{replies.burst, {}};
    std::uint64_t stopped = 0;
    std::map<std::uint64_t, std::uint64_t> counts;  // by stream
    for (const StreamFrame& frame : replies.frames) {
        if (frame.stream == stopped) continue;
        using Heard = ClientEvents::Heard;
        const Heard heard = listener_ ? listener_->on_stream(frame) : Heard::taken;
        if (heard == Heard::taken) {
            ++counts[frame.stream];
        } else {
            stopped = frame.stream;
            taken.stopped.push_back({frame.stream, counts[frame.stream], heard == Heard::gone});
        }
    }
    tell_actors(node, taken, {ActorName::gateway});
}

// Stops the node's process at `at`, or when storage has finished its burst.
void Cluster::stop_when_idle(SimNode& node, Moment at) {
    schedule_.add(at, [this, &node, life = node.life()] {
        if (node.life() != life || !node.alive()) return;
        if (node.disk().busy_until() <= now()) return node.stop();
        stop_when_idle(node, node.disk().busy_until());
    });
}

void Cluster::tell_actors(NodeId to, const AnyMessage& message,
                          std::initializer_list<ActorName> actors) {
    for (const ActorName actor : actors) send({to, ActorName::bus}, {to, actor}, message);
}

void Cluster::send(Address from, Address to, const AnyMessage& message) {
    SimNode& sender = node(from.node);
    if (!sender.alive()) return;
    const Envelope envelope{.from = from,
                            .to = to,
                            .number = ++sent_by_bus_[from.node.value - 1],
                            .sent = sender.clock().wall_at(now())};
    post(sender, envelope, message, now());
}

void Cluster::change_members(const ChangeMembers& request) {
    const NodeId node = leader().value();
    send({node, ActorName::gateway}, {node, ActorName::replicator}, request);
}

void Cluster::request(NodeId node, ClientFrame frame) {
    tell_actors(node, ClientRequests{{std::move(frame)}}, {ActorName::gateway});
}

void Cluster::on_peer_up(NodeId at, NodeId peer) {
    if (!peering_.reaches(at, peer)) return;
    tell_actors(at, PeerUp{peer}, kLinkUsers);
    if (!options_.identities && !options_.versions_told) return;
    // A real node learns this from the first message of the peer's process.
    const Preamble& said = peering_.preamble(peer);
    tell_actors(at, PeerSpeaks{peer, said.oldest, said.version, said.formed},
                {ActorName::replicator, ActorName::gateway});
}

void Cluster::on_peer_lost(NodeId at, NodeId peer) {
    if (peering_.wants(at, peer)) tell_actors(at, PeerLost{peer}, kLinkUsers);
}

void Cluster::on_link_broken(NodeId from, NodeId to) {
    mail_.drop(from, to);
}

// ---- steps

void Cluster::delivered(SimNode& node, const Opened& letter) {
    ++messages_;
    hash_ = splitmix(hash_ ^ letter.hash ^
                     static_cast<std::uint64_t>(now().time_since_epoch().count()));
    if (letter.delivery.envelope.to.actor == ActorName::storage)
        rules_.on_asked(node.id(), letter.delivery.message);
    if (letter.delivery.envelope.to.actor == ActorName::replicator)
        reply_rules_.on_delivery(letter.delivery, node.replicator());
    if (letter.delivery.envelope.to.actor == ActorName::gateway)
        read_rules_.on_delivery(node.id(), letter.delivery.message);
    if (on_delivery) on_delivery(letter.delivery);
}

void Cluster::stepped(SimNode& node, ActorName actor) {
    if (const Broken broken = node.refine()) throw RuleBroken(to_text(node.id()) + ": " + *broken);
    demand(check_files(node));
    switch (actor) {
        case ActorName::storage:
            demand(check_storage(node.id(), node.log(), node.kv()));
            [[fallthrough]];
        case ActorName::election:
        case ActorName::replicator:
            check_raft_step(node);
            if (actor != ActorName::replicator) return;
            demand(reply_rules_.on_step(node.id(), node.replicator()));
            if (!options_.by_hand) demand(node_rules_.check_clock(node, node.clock().at(now())));
            if (options_.node.raft.lease) demand(check_leases(nodes_));
            return;
        case ActorName::state_machine:
            demand(check_turn(node));
            demand(node_rules_.check_memory(node, rules_.committed()));
            demand(check_damage(*this, node));
            demand(check_state_machine(node.id(), node.kv()));
            if (node.kv().installed()) demand(rules_.on_installed(node.id(), node.kv().applied()));
            demand(rules_.on_applied(node.id(), node.kv().applied(), node.kv().digest()));
            demand(node_rules_.check_last_change(node));
            return;
        case ActorName::gateway:
            demand(check_gateway(node.id(), node.gateway()));
            demand(read_rules_.on_step(node.id(), node.gateway().reads().held_back()));
            return;
        case ActorName::bus:
            return;
    }
}

void Cluster::check_raft_step(SimNode& node) {
    std::size_t next = rules_.committed().size();
    demand(rules_.on_step(node.id(), node.election(), node.replicator(), now()));
    for (; on_commit && next < rules_.committed().size(); ++next)
        on_commit(rules_.committed()[next].batch);
}

void Cluster::on_starting(SimNode& node) {
    if (node.owner() != node.id())
        demand(to_text(node.id()) + " starts with the data of " + to_text(node.owner()));
    peering_.begin(node.id(), node.life(), node.raft());
    const Log& log = node.log();
    ClusterRules::Found found;
    found.directory = node.raft().disk;
    found.before_first = log.before_first();
    if (log.first() <= log.last().index) found.log = node.log().read(log.first(), ~0ULL);
    found.hard_state = log.recovered().hard_state;
    found.newest_time = log.recovered().newest_time;
    found.applied = node.kv().applied().index;
    found.base = configuration_of(node.options().raft.members);
    demand(rules_.on_start(node.id(), found, node.disk().busy_until()));
}

void Cluster::on_up(SimNode& node) {
    report(to_text(node.id()) + " is up");
    if (!options_.by_hand) network_.on_node_up(node.id());
}

void Cluster::on_down(SimNode& node) {
    stopping_.erase(node.id());
    rules_.on_end(node.id(), now());
    reply_rules_.on_end(node.id());
    read_rules_.on_end(node.id());
    if (!options_.by_hand) network_.on_node_down(node.id());
}

void Cluster::demand(Broken broken) {
    if (broken && options_.step_rules) throw RuleBroken(*broken);
}

void Cluster::report(const std::string& event) const {
    if (options_.observer) options_.observer->on_event(now(), event);
}

}  // namespace raftbus::sim
