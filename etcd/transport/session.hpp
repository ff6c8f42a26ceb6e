// SPDX-License-Identifier: MPL-2.0
// session: the protocol of one connection, gRPC or JSON, without its socket.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "etcd/translator/translator.hpp"
#include "net/session.hpp"

namespace raftbus::etcd {

// A transport refuses a larger request before it has received all of it.
inline constexpr std::size_t kMessageBytesMax = 2 << 20;
// A request or a response that makes no progress for this long is given up.
inline constexpr Duration kStallMax = std::chrono::seconds(60);

struct SessionContext {
    Translator& translator;
    LocalRoute route;
    std::function<void()> on_output;  // It is called when produce() has new bytes.
};

// Destroying a session abandons its calls.
using net::Session;

std::unique_ptr<Session> make_grpc_session(SessionContext context);
std::unique_ptr<Session> make_json_session(SessionContext context);

}  // namespace raftbus::etcd
