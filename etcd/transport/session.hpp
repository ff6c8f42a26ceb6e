// SPDX-License-Identifier: MPL-2.0
// session: the protocol of one connection, HTTP/2 or HTTP/1.1, without its socket.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/net/session.hpp"
#include "etcd/listen_url.hpp"
#include "etcd/translator/translator.hpp"
#include "etcd/transport/keepalive.hpp"

namespace raftbus::etcd {

// A transport refuses a larger request before it has received all of it.
inline std::size_t message_bytes_max(const Translator& translator) {
    constexpr std::size_t kOverheadBytes = 512 << 10;
    return translator.options().request_bytes_max + kOverheadBytes;
}
// A request or a response that makes no progress for this long is given up. The responses of a
// stream may wait for any length of time.
inline constexpr Duration kStallMax = std::chrono::seconds(60);
// While a pool of the budget is full, all responses in it are given up after this time.
inline constexpr Duration kScarceStallMax = std::chrono::seconds(5);

struct SessionContext {
    Translator& translator;
    LocalRoute route;
    std::function<void()> on_output;  // It is called when produce() has new bytes.
    Offer offer = Offer::everything;
    bool certifies_only_grpc = false;  // The user of the route does not apply to calls in JSON.
    KeepaliveOptions keepalive = {};
};

// Reads the header grpc-timeout. Returns nullopt unless the text is up to eight digits and a unit.
std::optional<Duration> timeout_from(std::string_view text);
// Reads the header token or authorization. A token that is too long is cut, and thus invalid.
std::string token_from(std::string_view header);
// Returns the pool that a response of this size counts against while it waits for its client.
Pool pool_of_response(const Method& method, std::uint64_t bytes);

// Destroying a session abandons its calls.
using net::Session;

std::unique_ptr<Session> make_http2_session(SessionContext context);
std::unique_ptr<Session> make_http1_session(SessionContext context);

}  // namespace raftbus::etcd
