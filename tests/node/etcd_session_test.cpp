// SPDX-License-Identifier: MPL-2.0
// The etcd port's gRPC session, without a socket.
#include <gtest/gtest.h>

#include "etcd/transport/session.hpp"

namespace raftbus::etcd_session_test {
namespace {

struct SilentGateway final : LocalSender {
    void send(const LocalRoute&, std::string) override {}
    void set_flow(std::uint64_t, LocalFlow) override {}
};

// Begins a call on stream 1, sends no message, and lets the limit for stalls pass.
bool is_reset_without_a_request(const std::string& path, std::size_t missing_bytes = 0) {
    using namespace std::string_literals;
    const auto literal = [](const std::string& name, const std::string& value) {
        return "\0"s + char(name.size()) + name + char(value.size()) + value;
    };
    const std::string fields = literal(":path", path) + literal("content-type", "application/grpc");
    const std::string bytes = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"s + "\0\0"s +
                              char(fields.size()) + "\1\4\0\0\0\1"s + fields;
    SilentGateway gateway;
    etcd::Translator translator(gateway, {}, Moment());
    const auto session = etcd::make_grpc_session({translator, {1}, [] {}});
    session->receive(bytes.substr(0, bytes.size() - missing_bytes));
    translator.advance(Moment() + etcd::kStallMax);
    session->drop_stalled(translator.now());
    std::string output;
    session->produce(output);
    return output.find("\0\0\4\3\0\0\0\0\1"s) != std::string::npos;  // RST_STREAM
}

TEST(GrpcSession, ResetsACallWhoseRequestNeverArrives) {
    EXPECT_TRUE(is_reset_without_a_request("/etcdserverpb.KV/Put"));
    EXPECT_TRUE(is_reset_without_a_request("/etcdserverpb.Watch/Watch", 5));
    EXPECT_FALSE(is_reset_without_a_request("/etcdserverpb.Watch/Watch"));
}

}  // namespace
}  // namespace raftbus::etcd_session_test
