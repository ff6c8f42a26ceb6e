// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/port.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "bus/peers/refusal_text.hpp"
#include "messages/protocol/replies.hpp"
#include "messages/text.hpp"

namespace raftbus {
namespace {

// A peer's message: the connection's routing id, the preamble, the head, the bodies.
constexpr std::size_t kPreambleFrame = 1;
constexpr std::size_t kHeadFrame = 2;
// Heads are short, since bodies of 1 KiB are frames of their own. Decoded, a head may take dozens
// of times its size in memory.
constexpr std::size_t kHeadBytesMax = 8 << 20;
constexpr FrameLimits kLimits{.frames_max = kPeerFramesMax, .bytes_max = kPeerMessageBytesMax};

constexpr int kPeerKeepaliveIdleSeconds = 10;
constexpr int kPeerKeepaliveIntervalSeconds = 5;
constexpr int kPeerKeepaliveProbes = 3;

std::vector<NodeId> peers_of(const NodeConfig& config) {
    std::vector<NodeId> peers;
    for (const Member& member : config.members)
        if (member.node != config.id) peers.push_back(member.node);
    return peers;
}

// Why this peer may not send the message here; empty: it may.
std::string_view misaddressed(const Delivery& delivery, const NodeShared& shared, NodeId peer) {
    const Envelope& envelope = delivery.envelope;
    if (!from_peers_too(delivery.message.type())) return "its type is only valid inside a node";
    if (envelope.from.node != peer) return "its envelope names another sender";
    if (envelope.to.node != shared.config.id) return "its envelope names another receiver";
    if (envelope.to.actor == ActorName::bus) return "it is not addressed to an actor";
    const auto& actors = shared.actors;
    if (!std::ranges::contains(actors, envelope.to.actor))
        return "it is addressed to an actor that this node does not have";
    return {};
}

}  // namespace

PeerPort::PeerPort(NodeShared& shared, const KnownKeys& keys, Complaints& complaints,
                   RoundTrips& round_trips, OnGuest on_guest, OnPeer on_peer)
    : shared_(shared),
      keys_(keys),
      complaints_(complaints),
      round_trips_(round_trips),
      on_guest_(std::move(on_guest)),
      on_peer_(std::move(on_peer)),
      admission_({shared.config.id, cluster_hash(shared.config.cluster), shared.life,
                  shared.config.versions, shared.config.disk != 0},
                 peers_of(shared.config), shared.config.link.takeover),
      arrivals_(shared.config.link),
      socket_(shared.zmq, zmq::socket_type::router) {
    const LinkOptions& options = shared.config.link;
    socket_.set(zmq::sockopt::linger, 0);
    socket_.set(zmq::sockopt::maxmsgsize, options.frame_bytes_max);
    // libzmq ends the process (an assertion; its issues 3937, 4767) if a connection breaks while it
    // waits for room in its receive queue and a heartbeat of either side is due. A node that was
    // suspended gets there: much has arrived, and its peers have given it up. So the queue has no
    // limit (the peers' windows bound what is under way), and this side sends no heartbeats: the
    // peer that connected does, and the kernel notices a peer that is gone.
    socket_.set(zmq::sockopt::rcvhwm, 0);
    socket_.set(zmq::sockopt::tcp_keepalive, 1);
    socket_.set(zmq::sockopt::tcp_keepalive_idle, kPeerKeepaliveIdleSeconds);
    socket_.set(zmq::sockopt::tcp_keepalive_intvl, kPeerKeepaliveIntervalSeconds);
    socket_.set(zmq::sockopt::tcp_keepalive_cnt, kPeerKeepaliveProbes);
    socket_.set(zmq::sockopt::handshake_ivl, milliseconds_of(options.handshake_timeout));
}

bool PeerPort::take(std::size_t bound) {
    const Moment now = steady_now();
    relayed_ = 0;
    for (std::size_t i = 0; i < bound; ++i) {
        switch (receive_frames(socket_, frames_, kLimits)) {
            case Receipt::nothing:
                return false;
            case Receipt::whole:
                take_message(now);
                break;
            case Receipt::oversized:
                complain("oversized", "it has too many frames or bytes", now);
                break;
        }
    }
    return true;
}

void PeerPort::take_relayed(std::uint64_t connection, Frames& frames) {
    CHECK(connection != 0);
    relayed_ = connection;
    frames_.swap(frames);
    take_message(steady_now());
}

// Answers the message that is being handled. `answer` has no routing id.
void PeerPort::send_answer(Frames answer) {
    send_answer({relayed_, std::string(view_of(frames_[0]))}, std::move(answer));
}

void PeerPort::send_answer(const SlowArrivals::Route& route, Frames answer) {
    if (route.relayed)
        return shared_.relay->bus().send(RelayNote::port_answer, route.relayed, answer);
    answer.insert(answer.begin(), copied_frame(route.routing_id));
    send_frames(socket_, answer);
    set_ready(true);
}

std::vector<NodeId> PeerPort::answer_slow_peers(Moment now) {
    std::vector<NodeId> held_up;
    for (const auto& [connection, holds_up_messages] : arrivals_.look(now)) {
        if (holds_up_messages) held_up.push_back(connection.peer);
        if (!connection.takes_signs) continue;
        Frames sign;
        sign.push_back(copied_frame(kSignOfLife));
        send_answer(connection.route, std::move(sign));
    }
    return held_up;
}

void PeerPort::note_sender(SlowArrivals::Connection* connection, const Preamble& preamble) {
    if (connection == nullptr && relayed_) return;  // A newer connection has replaced this one.
    if (connection == nullptr)
        connection = &arrivals_.add({0, std::string(view_of(frames_[0]))},
                                    zmq_msg_get(frames_[kPreambleFrame].handle(), ZMQ_SRCFD));
    arrivals_.identify(*connection, preamble.from, preamble.version >= kKnowsSignsOfLife);
}

void PeerPort::take_message(Moment now) {
    SlowArrivals::Connection* const connection = arrivals_.delivered(relayed_, view_of(frames_[0]));
    if (frames_.size() == 2 && shared_.config.origin && answer_starting_node()) return;
    if (frames_.size() == 2 && view_of(frames_[1]) == kWelcomeQuestion) return welcome_invited();
    if (frames_.size() <= kHeadFrame) return complain("short", "it has too few frames", now);
    const auto preamble = decode_preamble(view_of(frames_[kPreambleFrame]));
    if (!preamble) {
        if (answer_client()) return complain("client", "a client sent it to the wrong port", now);
        return complain("preamble", preamble.error().message, now);
    }
    if (!keys_.sent_by(preamble->from, frames_[kPreambleFrame]))
        return complain(
            "key",
            fmt::format("its sender does not have the credential of node {}", preamble->from.value),
            now);
    const std::size_t provisional = admission_.provisional().size();
    const auto verdict = admission_.judge(*preamble, now);
    if (admission_.provisional().size() > provisional)
        on_guest_({.node = preamble->from, .peer = preamble->endpoint});
    if (const auto* cause = std::get_if<RefusalCause>(&verdict))
        return refuse(*cause, *preamble, now);
    const auto* admitted = std::get_if<PeerAdmission::Admitted>(&verdict);
    if (admitted == nullptr) return;
    note_sender(connection, *preamble);
    if (admitted->news)
        on_peer_({preamble->from, preamble->versions().oldest, preamble->version, preamble->formed},
                 preamble->endpoint);
    take_admitted(*preamble, now);
}

void PeerPort::take_admitted(const Preamble& preamble, Moment now) {
    if (preamble.from.value < 64 && (shared_.deaf_to >> preamble.from.value & 1)) return;
    if (frames_.size() > kHeadFrame && frames_[kHeadFrame].size() > kHeadBytesMax)
        return complain("message", "its header is too long", now);
    if (round_trips_.take(preamble.from, view_of(frames_[kHeadFrame]))) {
        ++heard_[preamble.from].messages;
        return;
    }
    std::uint64_t bytes = 0;
    for (const zmq::message_t& frame : std::span(frames_).subspan(kHeadFrame))
        bytes += frame.size();
    const auto delivery = decode_frames(frames_, kHeadFrame);
    if (!delivery) return complain("message", delivery.error().message, now);
    const std::string_view fault = misaddressed(*delivery, shared_, preamble.from);
    if (!fault.empty()) return complain("address", std::string(fault), now);
    shared_.counters.peer_received.add();
    Heard& heard = heard_[preamble.from];
    ++heard.messages;
    heard.bytes += bytes;
    if (!post_->take_from_peer(*delivery))
        complain("receiver",
                 fmt::format("{} does not accept {}", to_string(delivery->envelope.to.actor),
                             name_of(delivery->message.type())),
                 now);
}

void PeerPort::refuse(RefusalCause cause, const Preamble& preamble, Moment now) {
    shared_.counters.peer_refused.add();
    const std::string key =
        fmt::format("refused {} {}", static_cast<int>(cause), preamble.from.value);
    const std::string text = tell_refusing(cause, preamble, shared_.config.id, admission_.speaks(),
                                           admission_.spoken(), shared_.config.link.advice);
    // Answers are as rare as lines in the log, or two nodes could keep each other busy.
    if (!complaints_.say(LogLevel::error, key, text, now)) return;
    const PeerRefusal refusal{.cause = cause,
                              .by = shared_.config.id,
                              .version = admission_.speaks().newest,
                              .cluster = shared_.config.cluster,
                              .index = admission_.committed(),
                              .oldest = admission_.speaks().oldest,
                              .spoken = admission_.spoken(),
                              .formed = admission_.formed()};
    Frames answer;
    answer.push_back(copied_frame(encode_refusal(refusal)));
    send_answer(std::move(answer));
}

// An empty frame and a body at the end make it a client's request. Without an answer here, that
// client would wait for ever. False: it is not a request.
bool PeerPort::answer_client() {
    std::size_t end = 1;
    while (end < frames_.size() && !frames_[end].empty()) ++end;
    if (end + 2 != frames_.size()) return false;
    std::string body;
    client::append_reply(
        body, client::ReplyHead{},
        client::Failure{
            .code = client::ErrorCode::bad_request,
            .message = fmt::format("this is the peer port of node {}; clients must connect to {}",
                                   shared_.config.id.value, shared_.config.client_bind)});
    Frames answer;
    for (std::size_t i = 1; i <= end; ++i) answer.push_back(std::move(frames_[i]));
    answer.push_back(copied_frame(body));
    send_answer(std::move(answer));
    return true;
}

// Returns false if the message is not a question of such a node.
bool PeerPort::answer_starting_node() {
    const std::string_view question = view_of(frames_[1]);
    if (question != kMembersQuestion && question != kOriginQuestion) return false;
    Frames answer;
    if (question == kOriginQuestion)
        answer.push_back(copied_frame(*shared_.config.origin));
    else
        answer = description();
    send_answer(std::move(answer));
    return true;
}

// The answer has the server's secret key, so it passes no actor, and no trace or recording.
void PeerPort::welcome_invited() {
    const std::optional<auth::NodeKeyFile> file = keys_.file_for_invited(frames_[1]);
    const Member* const member = file ? admission_.configuration().find(file->node) : nullptr;
    if (member == nullptr || member->disk != 0) return;
    Frames answer = description();
    answer.push_back(copied_frame(file_text(*file)));
    send_answer(std::move(answer));
}

Frames PeerPort::description() const {
    Frames frames;
    frames.push_back(copied_frame(shared_.config.cluster));
    frames.push_back(copied_frame(encode_configuration(admission_.configuration())));
    return frames;
}

void PeerPort::complain(const std::string& cause, const std::string& text, Moment now) {
    shared_.counters.peer_malformed.add();
    complaints_.say(LogLevel::warning, "malformed " + cause,
                    "dropped a message on the peer port: " + text, now);
}

}  // namespace raftbus
