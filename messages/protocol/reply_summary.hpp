// SPDX-License-Identifier: MPL-2.0
// reply_summary: the outcome of a client's request, as traces and replays show it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace raftbus::client {

struct ReplySummary {
    std::uint64_t revision = 0;    // It is 0 if the reply has none.
    std::string error = {};        // It is empty after a success.
    std::string explanation = {};  // The message of that error.
    std::string_view remark = {};  // A constant such as "found=no".
};

// Accepts any bytes. A transaction that has run its `else` branch counts as a failed condition.
ReplySummary summarize_reply(std::string_view reply);
ReplySummary summary_of_else_branch(std::uint64_t revision);
// Takes the result of a TxnReplyWriter, and reads only its first field.
bool took_else_branch(std::string_view transacted);

// Returns "revision=6", "NO_LEADER", or "OK" for a success without a revision.
std::string to_text(const ReplySummary& summary);

// A call that a translator has answered without the gateway. The gateway only traces it.
struct AnsweredCall {
    std::string method;
    ReplySummary reply;
    std::string address = {};  // The client's connection may close before the gateway is told.
};
std::string encode_answered(const AnsweredCall& call);
AnsweredCall decode_answered(std::string_view bytes);

}  // namespace raftbus::client
