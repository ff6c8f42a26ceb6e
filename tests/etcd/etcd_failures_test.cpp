// SPDX-License-Identifier: MPL-2.0
// The gRPC status for a native failure depends on its codes, and never on its wording.
#include <gtest/gtest.h>

#include "etcd/translator/client_errors.hpp"
#include "etcd/translator/failures.hpp"
#include "etcd/translator/methods.hpp"
#include "messages/protocol/replies.hpp"

namespace raftbus::etcd_failures_test {

using client::ErrorCode;
using enum Incident::Reason;

etcd::RpcStatus status_for(ErrorCode code, Incident::Reason reason, const char* message) {
    std::string reply;
    client::append_reply(reply, {},
                         client::Failure{.code = code, .message = message, .reason = reason});
    return etcd::status_of(ParsedReply(reply).root());
}

etcd::Code code_for(ErrorCode code, Incident::Reason reason, const char* message) {
    return status_for(code, reason, message).code;
}

etcd::RpcStatus told(const std::string& method, ErrorCode code, bool needs_leader = false) {
    return etcd::as_clients_need_it(
        {.method = etcd::find_grpc_method("/etcdserverpb." + method), .needs_leader = needs_leader},
        status_for(code, none, ""));
}

TEST(EtcdFailures, ClientsRepeatAReadThatALimitOnTheLoadHasRefused) {
    for (const char* method :
         {"KV/Range", "Lease/LeaseGrant", "Watch/Watch", "Auth/Authenticate"}) {
        const etcd::RpcStatus status = told(method, ErrorCode::busy);
        EXPECT_EQ(status.code, etcd::Code::unavailable) << method;
        EXPECT_FALSE(status.message.starts_with("etcdserver:"))
            << "the text would replace the code";
    }
}

TEST(EtcdFailures, AWriteOrAKeepAliveThatIsRefusedForLoadHasTheErrorOfEtcd) {
    for (const char* method : {"KV/Put", "KV/DeleteRange", "KV/Txn", "Lease/LeaseKeepAlive"}) {
        const etcd::RpcStatus status = told(method, ErrorCode::busy);
        EXPECT_EQ(status.code, etcd::Code::resource_exhausted) << method;
        EXPECT_EQ(status.message, "etcdserver: too many requests");
    }
}

TEST(EtcdFailures, OnlyAWatchThatRequiresALeaderEndsForGoodWithoutOne) {
    EXPECT_EQ(told("Watch/Watch", ErrorCode::no_leader, true).message, "etcdserver: no leader");
    const etcd::RpcStatus status = told("Watch/Watch", ErrorCode::no_leader);
    EXPECT_EQ(status.code, etcd::Code::unavailable);
    EXPECT_FALSE(status.message.starts_with("etcdserver:"));
}

TEST(EtcdFailures, TheReasonSelectsTheCode) {
    EXPECT_EQ(code_for(ErrorCode::busy, stopping, ""), etcd::Code::unavailable);
    EXPECT_EQ(code_for(ErrorCode::busy, state_wrong, ""), etcd::Code::unavailable);
    EXPECT_EQ(code_for(ErrorCode::too_large, transaction_limit, ""),
              etcd::Code::resource_exhausted);
}

TEST(EtcdFailures, TheWordingDoesNot) {
    EXPECT_EQ(status_for(ErrorCode::busy, none, "go to another node").message,
              etcd::too_many_requests().message);
    EXPECT_EQ(code_for(ErrorCode::too_large, none, "the transaction"),
              etcd::Code::invalid_argument);
}

}  // namespace raftbus::etcd_failures_test
