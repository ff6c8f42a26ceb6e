// SPDX-License-Identifier: MPL-2.0
// The gRPC status for a native failure depends on its codes, and never on its wording.
#include <gtest/gtest.h>

#include "etcd/translator/failures.hpp"
#include "messages/protocol/replies.hpp"

namespace raftbus::etcd_failures_test {

using client::ErrorCode;
using enum Incident::Reason;

etcd::Code code_for(ErrorCode code, Incident::Reason reason, const char* message) {
    std::string reply;
    client::append_reply(reply, {},
                         client::Failure{.code = code, .message = message, .reason = reason});
    return etcd::status_of(etcd::ParsedReply(reply).root()).code;
}

TEST(EtcdFailures, TheReasonSelectsTheCode) {
    EXPECT_EQ(code_for(ErrorCode::busy, stopping, ""), etcd::Code::unavailable);
    EXPECT_EQ(code_for(ErrorCode::busy, state_wrong, ""), etcd::Code::unavailable);
    EXPECT_EQ(code_for(ErrorCode::too_large, transaction_limit, ""),
              etcd::Code::resource_exhausted);
}

TEST(EtcdFailures, TheWordingDoesNot) {
    EXPECT_EQ(code_for(ErrorCode::busy, none, "go to another node"),
              etcd::too_many_requests().code);
    EXPECT_EQ(code_for(ErrorCode::too_large, none, "the transaction"),
              etcd::Code::invalid_argument);
}

}  // namespace raftbus::etcd_failures_test
