// SPDX-License-Identifier: MPL-2.0
#include "cli/help/message_help.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/program/display.hpp"
#include "base/program/failure.hpp"
#include "base/program/parsing/values.hpp"
#include "base/program/terminal/flow.hpp"
#include "cli/help/message_texts.hpp"
#include "observe/trace/names.hpp"

namespace raftbus::cli {
namespace {

template <class... M>
constexpr std::array kTypesOf{kTypeOf<M>...};

constexpr auto kRaftMessages =
    kTypesOf<RequestVote, RequestVoteReply, AppendEntries, AppendEntriesReply, Heartbeat,
             HeartbeatReply, InstallSnapshot, InstallSnapshotReply, PreVote, PreVoteReply>;
constexpr auto kRequestSteps =
    kTypesOf<Propose, Append, Appended, Apply, Applied, OutcomesReady, ReadIndex, ReadState>;

constexpr std::string_view kRaftHeading = "Raft's messages between nodes";
constexpr std::string_view kStepsHeading = "The steps of a write and of a read";

template <class... M>
constexpr auto field_names_of(Messages<M...>) {
    return std::array{M::kFieldNames...};
}
constexpr auto kFieldNamesByType = field_names_of(AllMessages());

MessageText text_of_message(MessageType type) {
    const auto texts = message_texts();
    const auto found = std::ranges::find(texts, name_of(type), &MessageText::name);
    return found == texts.end() ? MessageText{name_of(type)} : *found;
}

std::string_view meaning_of_field(std::string_view message, std::string_view name) {
    for (const FieldText& field : field_texts())
        if (field.message == message && field.name == name) return field.meaning;
    return {};
}

std::string message_summaries(std::string_view heading, std::span<const MessageType> types,
                              std::size_t columns) {
    constexpr std::size_t kNameColumns = 23;
    std::string text = fmt::format("{}:\n", heading);
    for (const MessageType type : types) {
        const MessageText message = text_of_message(type);
        const std::size_t end = std::min(message.meaning.find(". "), message.meaning.size());
        text += hanging_paragraph(padded(fmt::format("  {}", message.name), kNameColumns),
                                  message.meaning.substr(0, end + 1), columns);
    }
    return text;
}

std::string message_title(const MessageText& message, std::size_t columns) {
    return hanging_paragraph(fmt::format("{}:", message.name),
                             fmt::format("{} -> {}", message.sender, message.receiver), columns) +
           hanging_paragraph(" ", message.meaning, columns);
}

std::string message_explanation(MessageType type, std::size_t columns) {
    const MessageText message = text_of_message(type);
    const std::vector<std::string> fields = split_list(kFieldNamesByType.at(type));
    std::size_t longest = 0;
    for (const std::string& field : fields) longest = std::max(longest, field.size());
    std::string text = message_title(message, columns);
    for (const std::string& field : fields)
        text += hanging_paragraph("    " + padded(field, longest + 1),
                                  meaning_of_field(message.name, field), columns);
    return text + fmt::format("  Type number on the wire: {}\n", type);
}

// A trace prints marks beside the messages, so users will ask for their names too.
std::string mark_explanation(std::string_view name, std::size_t columns) {
    if (name == kReplyMark)
        return message_title({name, "gateway", "client",
                              "Answers a client's request. A trace shows the revision or the "
                              "error, and the size of the reply."},
                             columns);
    if (name == kOtherRequestMark)
        return message_title({name, "client", "gateway",
                              "A request whose operation cannot be read, or a call that the etcd "
                              "port has answered by itself."},
                             columns);
    if (name == kExpiryMark)
        return message_title({name, "state machine", "trace",
                              "Notes that a key has expired. A trace shows the revision that gave "
                              "the key its TTL, or the lease that was not renewed."},
                             columns);
    if (name == observe::kMarkEventType)
        return message_title({name, "gateway", "trace",
                              "Notes that a client's request has arrived or was answered. A trace "
                              "shows it under the request's name, such as Set, or as Reply."},
                             columns);
    return message_title(
        {name, "client", "gateway",
         "A client's request of this name. A trace shows its sender, its keys and the size of "
         "its value. The manual describes its fields in reference/protocol.md."},
        columns);
}

}  // namespace

std::string main_messages_help(std::size_t columns) {
    return message_summaries(kRaftHeading, kRaftMessages, columns) +
           message_summaries(kStepsHeading, kRequestSteps, columns) +
           hanging_paragraph("",
                             "raftbus help messages NAME shows a message's sender, receiver "
                             "and fields.",
                             columns) +
           hanging_paragraph(
               "",
               fmt::format("raftbus help messages --all explains all {} messages.", kMessageCount),
               columns);
}

std::string all_messages_help(std::size_t columns) {
    std::string text;
    std::array<bool, kMessageCount> explained{};
    const auto add_group = [&](std::string_view heading, const auto& types) {
        text += fmt::format("{}{}:\n", text.empty() ? "" : "\n", heading);
        for (const MessageType type : types)
            if (!std::exchange(explained.at(type), true))
                text += "\n" + message_explanation(type, columns);
    };
    std::vector<MessageType> between_nodes, within_node;
    for (MessageType type = 0; type < kMessageCount; ++type)
        (from_peers_too(type) ? between_nodes : within_node).push_back(type);
    add_group(kRaftHeading, kRaftMessages);
    add_group(kStepsHeading, kRequestSteps);
    add_group("Other messages between nodes", between_nodes);
    add_group("Other messages within a node", within_node);
    return text;
}

std::string message_help(std::string_view name, std::size_t columns) {
    std::string text;
    std::vector<std::string> names;
    for (MessageType type = 0; type < kMessageCount; ++type)
        if (observe::same_name(names.emplace_back(name_of(type)), name))
            text = message_explanation(type, columns);
    std::vector<std::string> marks = observe::mark_names();
    marks.emplace_back(observe::kMarkEventType);
    for (const std::string& mark : marks)
        if (observe::same_name(names.emplace_back(mark), name))
            text += (text.empty() ? "" : "\n") + mark_explanation(mark, columns);
    if (text.empty())
        throw Failure(
            Exit::refused, fmt::format("unknown message {}", in_quotes(name)),
            observe::suggest_name(name, names, "run raftbus help messages to list the messages"));
    return text;
}

}  // namespace raftbus::cli
