// SPDX-License-Identifier: MPL-2.0
#include "messages/trace.hpp"

#include "messages/protocol/errors.hpp"
#include "messages/type_tables.hpp"

namespace raftbus {
namespace {

// Returns the size of a body, or of the bodies in a list.
std::uint64_t bytes_in(const TypeTable& type, const void* object) {
    if (type.kind == TypeKind::bytes) return static_cast<const SharedBytes*>(object)->size();
    if (type.tag == TypeTag::batch) return static_cast<const Batch*>(object)->body.size();
    if (type.tag == TypeTag::client_frame)
        return static_cast<const ClientFrame*>(object)->body.value_or(SharedBytes()).size();
    if (type.kind != TypeKind::list) return 0;
    const TypeTable::Content items = type.content_of(object);
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < items.count; ++i)
        sum += bytes_in(*type.parts[0], type.item_of(items, i));
    return sum;
}

}  // namespace

void hide_keys(std::string& text, MarkFacts& facts) {
    if (!text.starts_with(kReplyMark)) text = text.substr(0, text.find(' '));
    facts.subject = facts.subject.substr(0, facts.subject.find(' '));
    facts.keys.clear();
    facts.sender = without_name(facts.sender);
    // The messages of these two errors never quote a request.
    if (facts.error != to_string(client::ErrorCode::no_leader) &&
        facts.error != to_string(client::ErrorCode::timeout))
        facts.explanation.clear();
}

RequestSender without_name(RequestSender sender) {
    sender.program.clear();
    sender.pid = 0;
    return sender;
}

std::vector<std::string> words_of(const RequestSender& sender) {
    if (sender.protocol == "internal") return {"from this node"};
    std::vector<std::string> words;
    if (!sender.address.empty()) words.push_back("from " + sender.address);
    if (!sender.user.empty()) words.push_back("user=" + sender.user);
    if (sender.protocol == "etcd") words.emplace_back("via etcd");
    if (sender.program.empty()) return words;
    words.push_back("by " + sender.program);
    if (sender.pid != 0) words.back() += "[" + std::to_string(sender.pid) + "]";
    return words;
}

std::string query_topic(const TraceQuery& query) {
    return "?" + pack_described(query);
}

// A SUB socket sends its topics in the order of their bytes, so this one is in force first.
std::string answer_topic(std::uint64_t query) {
    return "!" + std::to_string(query) + ".";
}

std::optional<TraceQuery> query_in(std::string_view topic) {
    TraceQuery query;
    if (!topic.starts_with('?') || unpack_described(topic.substr(1), query) || !query.id)
        return std::nullopt;
    return query;
}

std::string topic_of(const TraceEvent& event) {
    return std::string(to_string(event.actor)) + "." + event.type;
}

std::string encode_trace(const TraceEvent& event) {
    EncodedMessage out;
    wire::Packer packer(out);
    const auto put_fields = [&](const TypeTable& type, const void* object) {
        const TypeTable::Fields fields = type.fields_of(object);
        for (std::size_t i = 0; i < type.parts.size(); ++i)
            packer.put_described(*type.parts[i], fields[i]);
    };
    const bool has_facts = event.facts != MarkFacts();
    packer.array(table_for(event).parts.size() +
                 (has_facts ? table_for(event.facts).parts.size() : 0));
    put_fields(table_for(event), &event);
    if (has_facts) put_fields(table_for(event.facts), &event.facts);
    return std::move(out.head);
}

Result<TraceEvent> decode_trace(std::string_view bytes) {
    TraceEvent event;
    const auto error = wire::unpack(bytes, {}, {}, [&](wire::Unpacker& unpacker) {
        if (const auto left = unpacker.get_fields(table_for(event), &event, unpacker.array()))
            unpacker.skip(unpacker.get_fields(table_for(event.facts), &event.facts, left));
        for (const ActorName actor :
             {event.actor, event.other.actor, event.message.sender.actor, event.cause.sender.actor})
            if (actor > ActorName::bus) throw wire::Malformed{"no such actor"};
    });
    if (error) return *error;
    return event;
}

Term term_of(const AnyMessage& message) {
    Term term;
    message.visit([&](const auto& m) {
        if constexpr (requires { term = m.term; }) term = m.term;
    });
    return term;
}

std::uint64_t body_bytes(const AnyMessage& message) {
    std::uint64_t bytes = 0;
    const TypeTable& type = table_of(message.type());
    const TypeTable::Fields fields = type.fields_of(message.object());
    for (std::size_t i = 0; i < type.parts.size(); ++i)
        bytes += bytes_in(*type.parts[i], fields[i]);
    return bytes;
}

}  // namespace raftbus
