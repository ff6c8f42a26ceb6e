// SPDX-License-Identifier: MPL-2.0
// event_decoder: converts the gateway's events into etcd's. Fields that the messages of many
// watches share are converted once.
//
// Invariant: a cached event owns the bytes at its address, so no other event can have that address.
#pragma once

#include <optional>
#include <vector>

#include "etcd/api/messages.hpp"
#include "messages/local/watches.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::etcd {

struct DecodedEvent {
    BasicEvent<std::string_view> event;
    SharedBytes bytes;  // The event's keys and values are views into these bytes.
    std::int64_t revision() const { return event.kv.mod_revision; }
};

class EventDecoder {
public:
    // `message` is the parsed form of `body`. Returns nullopt if it is no event.
    std::optional<DecodedEvent> decode(const ValueView& message, const SharedBytes& body,
                                       const SharedFields& shared);
    // Frees the cached events. The owner calls it at the end of each turn.
    void clear() { cache_.clear(); }

private:
    std::vector<DecodedEvent> cache_;  // It is empty, or has one place for each hash of an address.
};

}  // namespace raftbus::etcd
