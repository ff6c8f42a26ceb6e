// SPDX-License-Identifier: MPL-2.0
// envelope: what every message carries besides its fields: sender, receiver and cause.
#pragma once

#include <cstdint>

#include "base/fields.hpp"
#include "base/types.hpp"

namespace raftbus {

// Names one message in the life of a cluster: the n-th that `sender` sent.
struct MessageId {
    Address sender;
    std::uint64_t number = 0;  // from 1; 0: no message
    RAFTBUS_FIELDS(MessageId, sender, number);
    auto operator<=>(const MessageId&) const = default;
    explicit operator bool() const { return number != 0; }
};

// Why a message is sent: the message that led to it, and the client request that it serves.
struct Cause {
    MessageId message;  // 0: a timer, a connection or a client
    RequestId request;  // 0: none, or several at once
};

struct Envelope {
    Address from;
    Address to;
    std::uint64_t number = 0;  // this message's, among those of `from`
    // The message in whose handling this one was sent; 0: a timer or a client caused it.
    MessageId cause;
    RequestId request;  // the client request that it serves; 0: no single one
    WallTime sent;      // the sender's wall clock
    RAFTBUS_FIELDS(Envelope, from, to, number, cause, request, sent);

    MessageId id() const { return {from, number}; }
    // Of what is sent because of this message.
    Cause as_cause() const { return {id(), request}; }
};

}  // namespace raftbus
