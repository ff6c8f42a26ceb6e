// SPDX-License-Identifier: MPL-2.0
// The bytes of a connection to the etcd port. An input that begins with 0 or 1 is instead the
// number of a method and one request, in protobuf or in JSON.
#include <deque>

#include "base/check.hpp"
#include "etcd/translator/exchange.hpp"
#include "etcd/translator/methods.hpp"
#include "etcd/transport/session.hpp"
#include "messages/protocol/codec.hpp"
#include "messages/protocol/value_codec.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace raftbus::fuzz {
namespace {

// Plays a node that has no leader.
class LeaderlessGateway final : public LocalSender {
public:
    void send(const LocalRoute&, std::string request) override {
        requests_.push_back(std::move(request));
    }
    void set_flow(std::uint64_t, LocalFlow) override {}

    void answer_all(etcd::Translator& translator) {
        for (; !requests_.empty(); requests_.pop_front()) {
            const client::Decoded decoded =
                decode_request(requests_.front(), client::Limits{.key_versions = true});
            const auto* failure = std::get_if<client::Failure>(&decoded.outcome);
            const Value request = unpack(requests_.front()).value();
            // The gateway, not the translator, judges the names of users and roles.
            CHECK(!failure || failure->code == client::ErrorCode::too_large ||
                      request["op"].text() == "CHANGE-KEY",
                  "the translator sends only well-formed requests");
            const bool is_status = request["op"].text() == "STATUS";
            served = served || !is_status;
            translator.on_reply(SharedBytes::own(pack(
                Value::Map{{"ok", is_status}, {"id", request["id"]}, {"error", "NO_LEADER"}})));
        }
    }

    bool served = false;  // A call has caused a native request.

private:
    std::deque<std::string> requests_;
};

class CountingResponder final : public etcd::Responder {
public:
    void send(std::string) override { CHECK(finishes_ == 0, "nothing follows the status"); }
    void send_part(std::string part, std::uint64_t) override { send(std::move(part)); }
    void finish(const etcd::RpcStatus&) override { CHECK(++finishes_ == 1, "a call ends once"); }
    std::uint64_t unsent() const override { return 0; }

private:
    int finishes_ = 0;
};

void run_call(etcd::Translator& translator, LeaderlessGateway& gateway, std::string_view input) {
    const auto methods = etcd::all_methods();
    const etcd::Method& method = methods[static_cast<unsigned char>(input[1]) % methods.size()];
    CountingResponder responder;
    const auto exchange =
        translator.begin({&method, static_cast<etcd::Format>(input[0])}, responder);
    exchange->receive(input.substr(2));
    exchange->end_requests();
    gateway.answer_all(translator);
    CHECK(method.streams() || !exchange->open(), "a call ends when its native requests have");
    exchange->abandon();
}

void run_connection(etcd::Translator& translator, LeaderlessGateway& gateway,
                    std::string_view input) {
    const etcd::SessionContext context{translator, {1}, [] {}};
    const auto session =
        input.starts_with("PRI ") ? make_http2_session(context) : make_http1_session(context);
    const std::size_t piece = 1 + input.size() % 61;
    for (std::size_t at = 0; at < input.size() && !session->ended(); at += piece) {
        session->receive(input.substr(at, piece));
        gateway.answer_all(translator);
        std::string output;
        session->produce(output);
    }
}

}  // namespace
}  // namespace raftbus::fuzz

extern "C" int RAFTBUS_FUZZ_TARGET(etcd_call)(const std::uint8_t* data, std::size_t size) {
    using namespace raftbus;
    fuzz::LeaderlessGateway gateway;
    etcd::Translator translator(gateway, {}, Moment());
    if (size >= 2 && data[0] <= 1)
        fuzz::run_call(translator, gateway, fuzz::view_of(data, size));
    else
        fuzz::run_connection(translator, gateway, fuzz::view_of(data, size));
    gateway.answer_all(translator);
    CHECK(translator.budget().used() == 0, "a client that is gone holds no memory");
    fuzz::accepted += gateway.served;
    return 0;
}
