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
    std::string program = {};  // The name that the client has given itself, or its user agent.
    std::uint64_t pid = 0;     // The process ID that the client has given; 0 if there is none.
    RAFTBUS_FIELDS(RequestSender, protocol, address, user, program, pid);
};

// The mark that begins a request has its keys and its sender. A reply has its revision or its
// error. A failure repeats the keys and the sender, because a busy node keeps few first marks.
// The mark of an expiry has its key, its revision and its cause.
struct MarkFacts {
    std::string keys = {};  // See messages/protocol/traced_keys.hpp.
    RequestSender sender = {};
    std::uint64_t revision = 0;    // It is 0 if the reply has none.
    std::string error = {};        // A native error code or a gRPC code; empty after a success.
    std::string explanation = {};  // The message of that error.
    std::string subject = {};      // The request that has failed, such as "Set colour".
    // The remaining fields are 0 where they do not apply.
    std::uint64_t written = 0;       // The revision of the write whose TTL has ended.
    std::uint64_t lease = 0;         // The lease that has expired, or the only lease of a RENEW.
    std::uint64_t lease_ttl_ms = 0;  // The TTL within which that lease was not renewed.
    RAFTBUS_FIELDS(MarkFacts, keys, sender, revision, error, explanation, subject, written, lease,
                   lease_ttl_ms);
};

}  // namespace raftbus
