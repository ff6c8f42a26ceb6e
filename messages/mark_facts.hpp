// SPDX-License-Identifier: MPL-2.0
// mark_facts: what a mark in the trace knows about a client's request, besides its text.
#pragma once

#include <cstdint>
#include <string>

#include "base/fields.hpp"

namespace raftbus {

// Each text is printable ASCII, and is empty if it is unknown.
struct RequestSender {
    std::string protocol = {};  // "native", "etcd", or "internal" for the node's own requests.
    std::string address = {};   // "10.0.0.7:51324", or "pid:812" for a Unix socket.
    std::string user = {};
    RAFTBUS_FIELDS(RequestSender, protocol, address, user);
};

// The mark that begins a request has its keys and its sender. A reply has its revision or its
// error. A failure repeats the keys and the sender, because a busy node keeps few first marks.
struct MarkFacts {
    std::string keys = {};  // See messages/protocol/traced_keys.hpp.
    RequestSender sender = {};
    std::uint64_t revision = 0;    // It is 0 if the reply has none.
    std::string error = {};        // A native error code or a gRPC code; empty after a success.
    std::string explanation = {};  // The message of that error.
    std::string subject = {};      // The request that has failed, such as "Set colour".
    RAFTBUS_FIELDS(MarkFacts, keys, sender, revision, error, explanation, subject);
};

}  // namespace raftbus
