// SPDX-License-Identifier: MPL-2.0
// text: one rendering of a message on one line, shared by log, trace, transcript and test failures.
// Keys, values and bodies appear only as their size.
//
// The functions are marked cold, so that the compiler does not inline the code that builds a log
// line or an error message around their results.
#pragma once

#include <string>

#include "messages/catalog.hpp"

namespace raftbus {

// "AppendEntries term=7 previous=1040/7 commit=1040 batches=[1041..1043/7 412B]"
[[gnu::cold]] std::string to_text(const AnyMessage& message);
// "n1"
[[gnu::cold]] std::string to_text(NodeId node);
// "n1.replicator"
[[gnu::cold]] std::string to_text(const Address& address);
// "1040/7": index, then term
[[gnu::cold]] std::string to_text(const EntryId& entry);
// "n1-7f3a-42": node, drawn when the process started, count
[[gnu::cold]] std::string to_text(const RequestId& request);
// Undoes the rendering of a request id; nullopt if it is not one.
std::optional<RequestId> request_from_text(std::string_view text);
std::string_view to_string(RoleName role);
std::string_view to_string(Refusal refusal);
std::string_view to_string(VoteRefusal refusal);
// "[n1, n2, n3]"; joint "[n1, n2]>[n1, n2, n3]"; with learners "[n1] learners=[n2]"
[[gnu::cold]] std::string to_text(const Configuration& configuration);
std::string_view to_string(BatchKind kind);
// Explains to operators and clients that a new cluster waits for these peers.
[[gnu::cold]] std::string founding_text(const std::vector<NodeId>& awaited);
// A digest: 16 digits, "00000000c0ffee00".
[[gnu::cold]] std::string hex(std::uint64_t number);

}  // namespace raftbus
