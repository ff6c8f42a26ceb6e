// SPDX-License-Identifier: MPL-2.0
// session: the protocol of one connection, gRPC or JSON, without its socket.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

// A transport refuses a larger request before it has received all of it.
inline constexpr std::size_t kMessageBytesMax = 2 << 20;
// A request or a response that makes no progress for this long is given up.
inline constexpr Duration kStallMax = std::chrono::seconds(60);
// Session::produce() stops at about this size.
inline constexpr std::size_t kOutputBytes = 256 << 10;

struct SessionContext {
    Translator& translator;
    LocalRoute route;
    std::function<void()> on_output;  // It is called when produce() has new bytes.
};

// Destroying a session abandons its calls.
class Session {
public:
    virtual ~Session() = default;

    // Takes the next bytes of the client, which may be any bytes.
    virtual void receive(std::string_view bytes) = 0;
    // Appends the next bytes for the client, if there are any.
    virtual void produce(std::string& out) = 0;
    // True if the connection is to be closed once the produced bytes are sent.
    virtual bool ended() const = 0;
    // Gives up the calls that have stalled. Call it regularly.
    virtual void drop_stalled() = 0;
};

std::unique_ptr<Session> make_grpc_session(SessionContext context);
std::unique_ptr<Session> make_json_session(SessionContext context);

}  // namespace raftbus::etcd
