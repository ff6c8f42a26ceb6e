// SPDX-License-Identifier: MPL-2.0
#include "bus/auth/zap.hpp"

#include <array>
#include <random>

#include "base/check.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kPlainUser = "plain";

std::string random_word() {
    std::random_device device;
    std::string word(14, 'a');
    for (char& letter : word) letter = static_cast<char>('a' + device() % 26);
    return word;
}

}  // namespace

Zap::Zap(zmq::context_t& context, bool has_keys)
    : questions_(context, zmq::socket_type::router,
                 [this](const Frames& question) { answer(question); }),
      id_prefix_(random_word()) {
    questions_.socket().bind("inproc://zeromq.zap.01");
    if (has_keys) open_detour(context);
}

// Of the client's properties and the answer's, libzmq keeps those that it reads last. It reads the
// client's in the call in which it asks. An answer that has passed through its thread comes later.
void Zap::open_detour(zmq::context_t& context) {
    constexpr int kPatienceMs = 60'000;
    CHECK(context.get(zmq::ctxopt::io_threads) == 1, "the thread that asks carries the detour");
    const std::string address = "ipc://@raftbus-" + random_word();
    detour_ = zmq::socket_t(context, zmq::socket_type::pair);
    detour_.set(zmq::sockopt::linger, 0);
    detour_.set(zmq::sockopt::sndhwm, 0);
    detour_.set(zmq::sockopt::rcvtimeo, kPatienceMs);
    detour_.bind(address);
    detour_end_.emplace(context, zmq::socket_type::pair, std::bind_front(&Zap::hand_in, this));
    detour_end_->socket().connect(address);
    detour_end_->socket().send(zmq::buffer(id_prefix_));
    zmq::message_t hello;
    const bool connected = detour_.recv(hello) && gave(view_of(hello));
    CHECK(connected, "a PAIR has one peer, and that is this process");
}

std::vector<EventSource*> Zap::sources() {
    if (!detour_end_) return {&questions_};
    return {&questions_, &*detour_end_};
}

void Zap::close() {
    questions_.socket().close();
    detour_.close();
    if (detour_end_) detour_end_->socket().close();
}

void Zap::guard(zmq::socket_t& socket, const std::string& domain, Judge judge) {
    socket.set(zmq::sockopt::zap_domain, domain);
    judges_[domain] = std::move(judge);
}

void Zap::answer(const Frames& question) {
    enum Frame { kAsker, kVersion = 2, kRequest, kDomain, kAddress, kRoutingId, kMechanism, kKey };
    constexpr std::size_t kKeyBytes = 32;
    CHECK(question.size() > kMechanism, "libzmq asks as its specification says");
    std::array<char, kKeyBytes * 5 / 4 + 1> key{};
    if (view_of(question[kMechanism]) != "NULL") {
        CHECK(question.size() > kKey && question[kKey].size() == kKeyBytes, "the other is CURVE");
        zmq_z85_encode(key.data(), question[kKey].data<std::uint8_t>(), kKeyBytes);
    }
    const Judge& judge = judges_.at(question[kDomain].to_string());
    const Verdict verdict = judge(question[kAddress].to_string(), key.data());
    const std::string status = std::to_string(static_cast<int>(verdict));
    const std::string_view user = key[0] ? key.data() : kPlainUser;
    const std::string properties = key[0] ? next_routing_id_property() : "";

    Frames reply;
    for (const std::string_view part : std::initializer_list<std::string_view>{
             view_of(question[kAsker]), "", view_of(question[kVersion]),
             view_of(question[kRequest]), status, "", user, properties})
        reply.push_back(copied_frame(part));
    if (!key[0]) return hand_in(reply);
    send_frames(detour_, reply);
}

// As ZMTP writes a property (rfc.zeromq.org/spec/37).
std::string Zap::next_routing_id_property() {
    std::string property = "\x08Identity";
    append_frame(property, id_prefix_ + std::to_string(++ids_given_));
    return property;
}

// libzmq is the answer's reader, so it makes the copy: no memory of ours passes to its thread. A
// ROUTER that is not mandatory takes every frame, and drops what is for an asker who has gone.
void Zap::hand_in(const Frames& answer) {
    for (const zmq::message_t& frame : answer) {
        const auto more =
            &frame == &answer.back() ? zmq::send_flags::none : zmq::send_flags::sndmore;
        questions_.socket().send(zmq::buffer(view_of(frame)), more | zmq::send_flags::dontwait);
    }
    questions_.set_ready(true);
}

std::string_view Zap::key_of(const zmq::message_t& frame) {
    const char* const user = zmq_msg_gets(frame.handle(), "User-Id");
    if (user == nullptr || *user == '\0') return "unknown";
    return user == kPlainUser ? std::string_view() : user;
}

}  // namespace raftbus
