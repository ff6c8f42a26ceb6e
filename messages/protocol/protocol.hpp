// SPDX-License-Identifier: MPL-2.0
// protocol: a client's request, and how it fails, as plain structs. operations.hpp has the
// operations, and answers.hpp the other replies.
//
// Owns: the vocabulary of the client protocol (docs/reference/protocol.md). Requests are views into
// the frame they came in. Must not know: msgpack, sockets, how requests are carried out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/types.hpp"
#include "messages/auth/keyring.hpp"
#include "messages/incident.hpp"
#include "messages/local/backups.hpp"
#include "messages/local/local.hpp"
#include "messages/local/reads.hpp"
#include "messages/local/watches.hpp"
#include "messages/protocol/errors.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "messages/protocol/key_prefix.hpp"
#include "messages/protocol/operations.hpp"
#include "messages/protocol/printable.hpp"
#include "messages/raft/membership.hpp"
#include "messages/raft/versions.hpp"
#include "messages/settings.hpp"

namespace raftbus::client {

using raftbus::Field;

// A write's place in its session: sent again under the same number it is not executed again.
struct SessionUse {
    std::uint64_t session = 0;
    std::uint64_t seq = 0;  // from 1, below 2^53
};

struct Request {
    Operation operation;
    std::optional<SessionUse> session;           // writes only
    std::optional<std::uint64_t> timeout_ms;     // from 1; nullopt: the node's default
    bool trace = false;                          // the reply is to name the request in traces
    std::string_view traceparent = {};           // W3C Trace Context; empty: none
    std::optional<std::uint64_t> needs_version;  // refused if the cluster speaks an older one
    bool with_last_change = false;               // The reply is to have the store's revision.
};

// ---- failures

struct Failure {
    ErrorCode code = ErrorCode::bad_request;
    std::string message;  // the cause and, where there is one, the next step; UTF-8
    std::optional<ConditionFailed> current;  // condition_failed: the key as it is
    bool unknown = false;  // it may have been executed all the same, whatever the code says
    std::optional<LogIndex> first = {};  // compacted: the oldest revision that is left
    // Of a watch: every change up to this revision was sent. bad_revision: the cluster's newest.
    std::optional<LogIndex> told = {};
    std::uint64_t seq = 0;          // of a watch: its place in the stream, from 1; 0: none
    std::uint64_t incarnation = 0;  // of the revisions that are named; 0: not said
    std::string needs = {};         // unauthorized: the missing permission
    WallTime time = {};             // unauthorized: the node's clock, if a key is not honoured
    Incident::Reason reason = {};   // distinguishes the causes of one code
};

// ---- words

// Turns "NO-OP" into "NoOp", which is the name in traces.
std::string camel_case(std::string_view name);
// The names that clients may send, for error messages: "SET, GET, ...".
std::string operation_names();
// The names that a transaction may contain: "SET, DELETE, ... or APPEND".
std::string step_names();
// The operation on one line, values as their size: "Set colour (3 B)".
std::string to_text(const Operation& operation);

}  // namespace raftbus::client
