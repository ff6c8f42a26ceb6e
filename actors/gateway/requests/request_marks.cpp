// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/request_marks.hpp"

#include "messages/msgpack/reader.hpp"
#include "messages/protocol/traced_keys.hpp"
#include "messages/trace.hpp"

namespace raftbus {
namespace {

// Returns a field of a request that the decoder has refused; nil if the field cannot be read.
MsgpackValue field_of_invalid(const ClientFrame& frame, std::string_view wanted) {
    constexpr int kFieldsMax = 64;
    MsgpackReader reader(frame.body ? frame.body->view() : "");
    MsgpackValue name, value;
    if (!reader.enter(value) || value.kind != MsgpackKind::map) return {};
    for (int i = 0; i < kFieldsMax && reader.read(name) && reader.read(value); ++i)
        if (name.bytes == wanted) return value;
    return {};
}

// Describes as much of such a request as can be read, and adds its key to `uses`.
std::string describe_invalid(const ClientFrame& frame, std::vector<client::KeyUse>& uses) {
    std::string text(kOtherRequestMark);
    const std::string_view op = field_of_invalid(frame, "op").bytes;
    for (const client::OpInfo& info : client::kOperations.rows)
        if (info.name == op && !info.has(client::kInternal)) text = client::camel_case(op);
    if (const std::string_view key = field_of_invalid(frame, "key").bytes; !key.empty())
        uses.push_back({client::KeyUse::Extent::key, key});
    else if (const std::string_view prefix = field_of_invalid(frame, "prefix").bytes;
             !prefix.empty())
        uses.push_back({client::KeyUse::Extent::prefix, prefix});
    return uses.empty() ? text : text + " " + client::to_text(uses.front());
}

// A message has already escaped the keys that it quotes, so its backslashes stay.
std::string traced_explanation(std::string_view message) {
    constexpr std::size_t kBytesMax = 400;
    std::string text;
    for (const char byte : message.substr(0, kBytesMax)) {
        if (byte >= ' ' && byte <= '~')
            text += byte;
        else
            text += client::printable({&byte, 1});
    }
    return message.size() > kBytesMax ? text + "..." : text;
}

}  // namespace

std::string sender_text(const RequestSender& sender) {
    std::string text;
    for (const std::string& word : words_of(sender)) text.append(text.empty() ? "" : " ") += word;
    return text;
}

bool ArrivedRequest::asks_for_name() const {
    constexpr std::string_view kTrue = "\xc3";
    const auto* valid = std::get_if<client::Request>(&decoded.outcome);
    return valid ? valid->trace : field_of_invalid(frame, "trace").raw == kTrue;
}

RequestSender RequestMarks::sender_of(const SharedBytes& route, auth::Caller caller) const {
    RequestSender sender = context_.sender_of(route.view());
    if (caller) sender.user = client::printable(user_name(caller));
    return sender;
}

RequestSender RequestMarks::sender_of(const ClientFrame& frame) const {
    return sender_of(frame.route, caller_of(frame));
}

Incident RequestMarks::incident_of(Incident::Kind kind, const InFlightRequest& request,
                                   const KeySummary& keys) const {
    return {.kind = kind,
            .took = context_.now() - request.taken,
            .request = request.request,
            .keys = keys.text(),
            .sender = sender_text(sender_of(request.route, request.caller))};
}

MarkFacts RequestMarks::facts_of(const ArrivedRequest& request) const {
    MarkFacts facts{.sender = sender_of(request.frame)};
    std::vector<client::KeyUse> uses;
    if (const auto* valid = std::get_if<client::Request>(&request.decoded.outcome)) {
        facts.subject = mark_text_of(valid->operation);
        client::for_each_key(valid->operation,
                             [&](const client::KeyUse& use) { uses.push_back(use); });
        if (const auto* renew = std::get_if<client::Renew>(&valid->operation);
            renew && renew->count == 1)
            facts.lease = client::read_renewal(*renew).front();
    } else {
        facts.subject = describe_invalid(request.frame, uses);
    }
    facts.keys = encode_traced_keys(uses);
    return facts;
}

void RequestMarks::arrived(const ArrivedRequest& request) {
    MarkFacts facts = facts_of(request);
    add(request.name, std::exchange(facts.subject, {}), facts);
}

void RequestMarks::refused(const ArrivedRequest& request, const client::ReplySummary& reply,
                           std::size_t bytes) {
    add_reply(request.name, reply, bytes, facts_of(request));
}

void RequestMarks::ended(const InFlightRequest& request, const KeySummary& keys,
                         const client::ReplySummary& reply, std::size_t bytes) {
    if (reply.error.empty()) return add_reply(request.request, reply, bytes, {});
    std::string subject = request.held ? std::string(kOtherRequestMark)
                                       : client::camel_case(info_of(request.op).name);
    if (keys.first()) subject += " " + keys.text();
    add_reply(request.request, reply, bytes,
              {.keys = encode_traced_keys(keys.uses()),
               .sender = sender_of(request.route, request.caller),
               .subject = subject});
}

void RequestMarks::answered(RequestId name, const RequestSender& sender,
                            const client::AnsweredCall& call) {
    const std::string text = std::string(kOtherRequestMark) + " " + client::printable(call.method);
    MarkFacts facts{.keys = encode_traced_keys({}), .sender = sender};
    add(name, text, facts);
    facts.subject = text;
    add_reply(name, call.reply, 0, call.reply.error.empty() ? MarkFacts() : facts);
}

void RequestMarks::add_reply(RequestId name, const client::ReplySummary& reply, std::size_t bytes,
                             MarkFacts facts) {
    facts.revision = reply.revision;
    facts.error = reply.error;
    facts.explanation = traced_explanation(reply.explanation);
    std::string text = std::string(kReplyMark) + " " + client::to_text(reply);
    if (bytes > 0) text += " (" + std::to_string(bytes) + " B)";
    add(name, std::move(text), facts);
}

void RequestMarks::add(RequestId name, std::string text, MarkFacts& facts) {
    if (!users_.may_see_keys()) hide_keys(text, facts);
    context_.mark(name, text, facts);
}

}  // namespace raftbus
