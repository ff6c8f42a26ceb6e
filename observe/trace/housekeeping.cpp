// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/housekeeping.hpp"

#include <algorithm>

#include "observe/trace/filter.hpp"

namespace raftbus::observe {
namespace {

constexpr std::string_view kHousekeepingTypes[] = {
    "*Report", "CompareDigest*", "MachineHashed", "LongestTurn", "LogRoom", "NodeKeys",
    "Introduction", "ClientsConnected", "PeersUnreachable",
    // These only carry frames between the bus and the gateway, whose marks describe the requests.
    "ClientRequests", "ClientReplies", "RepliesTaken", "StreamsTaken"};

// The messages that replicate and apply an entry.
constexpr std::string_view kReplicationTypes[] = {
    "AppendEntries", "AppendEntriesReply", "Append", "Appended", "Apply",
    "Applied",       "OutcomesReady"};

constexpr std::size_t kTickMessagesMax = 512;  // a tick takes about 14 places for each node
constexpr std::size_t kPollsMax = 1'000;       // the replies of some are dropped from a trace

// The "7/1 tick" of "Apply batches=[7/1 tick]". Empty for events from the flight recorder, which
// does not keep the fields of messages.
std::string_view batches_in(std::string_view text) {
    constexpr std::string_view kField = "batches=[";
    const std::size_t at = text.find(kField);
    if (at == std::string_view::npos) return {};
    text.remove_prefix(at + kField.size());
    return text.substr(0, text.find(']'));
}

bool are_ticks(std::string_view batches) {
    return std::ranges::all_of(split_list(batches),
                               [](const std::string& batch) { return batch.ends_with(" tick"); });
}

}  // namespace

bool Housekeeping::serves_ticks(const TraceEvent& event) const {
    const auto is_known = [&](const MessageId& id) {
        return std::ranges::contains(tick_messages_, id);
    };
    if (event.request) return false;
    if (is_known(event.message)) return true;
    if (const std::string_view batches = batches_in(event.text); !batches.empty())
        return are_ticks(batches);
    // A follower applies an entry when a later message, such as a heartbeat, reports the commit.
    if (event.type == "Apply") return ticking_.contains(event.node);
    if (event.cause) return is_known(event.cause);
    // Only ticks are appended by a timer; every other entry is caused by a message.
    return event.type == "Append" ||
           (event.type == "AppendEntries" && !event.text.contains("batches="));
}

bool Housekeeping::follow_replication(const TraceEvent& event) {
    const bool ticks = serves_ticks(event);
    if (event.type == "Append" && ticks) ticking_.insert(event.node);
    if (event.type == "Append" && !ticks) ticking_.erase(event.node);
    if (!ticks) return false;
    if (tick_messages_.size() == kTickMessagesMax) tick_messages_.pop_front();
    tick_messages_.push_back(event.message);
    return true;
}

bool Housekeeping::includes(const TraceEvent& event) {
    if (std::ranges::contains(kReplicationTypes, event.type)) return follow_replication(event);
    if (event.kind != TraceKind::mark)
        return std::ranges::any_of(kHousekeepingTypes, [&](std::string_view pattern) {
            return matches_glob(event.type, pattern);
        });
    if (event.text != "Status" && event.text != "KeepAlive")
        return polls_.erase(event.request) > 0 && event.facts.error.empty();
    if (polls_.size() == kPollsMax) polls_.erase(polls_.begin());
    polls_.insert(event.request);
    return true;
}

}  // namespace raftbus::observe
