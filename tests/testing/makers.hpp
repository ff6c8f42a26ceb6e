// SPDX-License-Identifier: MPL-2.0
// makers: makers of batches, entries and envelopes.
#pragma once

#include <string>

#include "base/crc32c.hpp"
#include "messages/envelope.hpp"
#include "messages/raft/batch.hpp"

namespace raftbus::testing {

// `count` commands from index `first` on, in `term`.
inline Batch batch(std::uint64_t first, std::uint32_t count, std::uint64_t term,
                   std::string body = "body") {
    if (body.size() < count) body.resize(count, '.');  // a command has at least one byte
    Batch b;
    b.header.kind = BatchKind::commands;
    b.header.first = LogIndex(first);
    b.header.count = count;
    b.header.term = Term(term);
    b.header.leader = NodeId(1);
    b.header.origin = NodeId(1);
    b.header.body_crc = crc32c(body);
    b.body = SharedBytes::own(std::move(body));
    return b;
}

inline EntryId entry(std::uint64_t index, std::uint64_t term) {
    return {LogIndex(index), Term(term)};
}

inline Envelope from(Address sender) {
    Envelope envelope;
    envelope.from = sender;
    return envelope;
}

}  // namespace raftbus::testing
