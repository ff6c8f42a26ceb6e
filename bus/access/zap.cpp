// SPDX-License-Identifier: MPL-2.0
#include "bus/access/zap.hpp"

#include <array>

#include "messages/check.hpp"

namespace raftbus {
namespace {

constexpr std::string_view kPlainUser = "plain";

}  // namespace

Zap::Zap(zmq::context_t& context)
    : questions_(context, zmq::socket_type::rep,
                 [this](const Frames& question) { answer(question); }) {
    questions_.socket().bind("inproc://zeromq.zap.01");
}

void Zap::guard(zmq::socket_t& socket, const std::string& domain, Judge judge) {
    socket.set(zmq::sockopt::zap_domain, domain);
    judges_[domain] = std::move(judge);
}

void Zap::answer(const Frames& question) {
    enum Frame { kVersion, kRequest, kDomain, kAddress, kRoutingId, kMechanism, kKey };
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

    Frames reply;
    for (const std::string_view part : std::initializer_list<std::string_view>{
             view_of(question[kVersion]), view_of(question[kRequest]), status, "", user, ""})
        reply.push_back(copied_frame(part));
    send_frames(questions_.socket(), reply);
    questions_.set_ready(true);
}

std::string_view Zap::key_of(const zmq::message_t& frame) {
    const char* const user = zmq_msg_gets(frame.handle(), "User-Id");
    if (user == nullptr || *user == '\0') return "unknown";
    return user == kPlainUser ? std::string_view() : user;
}

}  // namespace raftbus
