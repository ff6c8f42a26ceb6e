// SPDX-License-Identifier: MPL-2.0
// client_frames: requests and replies of simulated clients as bytes, after
// docs/reference/protocol.md.
//
// Owns: the client's side of the encoding, as far as simulated clients need it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/value.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/protocol.hpp"
#include "sim/checkers/history.hpp"

namespace raftbus::sim {

using client::ErrorCode;

// What a client may ask for besides reads and writes of a key.
struct ScanAll {};
struct NoOperation {};
// Any operation, with the fields that belong to that operation alone.
struct AskFor {
    std::string_view op;
    Value::Map fields = {};
};
struct AskElection {
    NodeId node;
};
struct AskSession {};
// Reads the two keys that transactions set together, at once.
struct AskPair {};
// Every change of the key, or of all with that prefix.
struct AskWatch {
    bool prefix = false;
    std::uint64_t from = 0;         // 0: from now on
    std::uint64_t from_part = 0;    // with `from`
    std::uint64_t incarnation = 0;  // with `from`; 0: not said
    std::uint64_t progress_ms = 1'000;
};
using Ask = std::variant<Get, Set, Erase, ScanAll, NoOperation, AskFor, AskElection, AskSession,
                         AskPair, AskWatch>;
// Returns the node with made-up endpoints.
Member simulated_member(NodeId node, bool voter);

using Reading = client::Consistency;

// How a write is sent.
struct Manner {
    std::optional<client::SessionUse> session;
    std::uint64_t ttl_ms = 0;     // Set alone, also in a transaction; 0: none
    bool as_transaction = false;  // Set alone: it sets the pair's keys to its value, too
};
inline constexpr std::string_view kPair[] = {"pair/0", "pair/1"};

// `key` belongs to Get, Set and Erase, `reading` to Get and ScanAll.
std::string pack_request(std::uint64_t id, const Ask& ask, std::string_view key, Reading reading,
                         Duration timeout, const Manner& manner = {});

// Throws RuleBroken if `body` is not a map in msgpack.
Value unpack_reply(std::string_view body);
// Returns the error code and the message of a refusal, for a report.
std::string refusal_text(const Value& reply);
// Returns true if the request was certainly not executed, and may succeed at another node or later.
bool is_transient(const Value& reply);

// The route "NAME-CLIENT-ATTEMPT" leads a reply back to one attempt of one client.
SharedBytes attempt_route(std::string_view name, std::size_t client, std::uint64_t attempt);
std::pair<std::size_t, std::uint64_t> client_and_attempt(const SharedBytes& route);

}  // namespace raftbus::sim
