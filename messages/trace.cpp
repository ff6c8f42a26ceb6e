// SPDX-License-Identifier: MPL-2.0
#include "messages/trace.hpp"

#include "messages/msgpack/fields.hpp"

namespace raftbus {
namespace {

// The bytes of all SharedBytes inside a value.
template <class T>
std::uint64_t bytes_in(const T&) {
    return 0;
}
std::uint64_t bytes_in(const SharedBytes& v) {
    return v.size();
}
std::uint64_t bytes_in(const Batch& v) {
    return v.body.size();
}
std::uint64_t bytes_in(const ClientFrame& v) {
    return v.body ? v.body->size() : 0;
}
template <class T>
std::uint64_t bytes_in(const std::vector<T>& v) {
    std::uint64_t sum = 0;
    for (const T& item : v) sum += bytes_in(item);
    return sum;
}

// Presents TraceEvent::keys to the decoder as the event's last field.
struct EventWithKeys {
    static constexpr std::string_view kFieldNames = {};
    template <class Use>
    void with_fields(Use use) {
        event.with_fields([&](auto&... field) { use(field..., event.keys); });
    }
    TraceEvent& event;
};

}  // namespace

std::string query_topic(const TraceQuery& query) {
    EncodedMessage out;
    wire::Packer(out).put(query);
    return "?" + out.head;
}

// A SUB socket sends its topics in the order of their bytes, so this one is in force first.
std::string answer_topic(std::uint64_t query) {
    return "!" + std::to_string(query) + ".";
}

std::optional<TraceQuery> query_in(std::string_view topic) {
    TraceQuery query;
    if (!topic.starts_with('?') ||
        wire::unpack(topic.substr(1), {}, {}, [&](auto& in) { in.get(query); }) || !query.id)
        return std::nullopt;
    return query;
}

std::string topic_of(const TraceEvent& event) {
    return std::string(to_string(event.actor)) + "." + event.type;
}

std::string encode_trace(const TraceEvent& event) {
    EncodedMessage out;
    event.with_fields([&](const auto&... field) {
        wire::Packer packer(out);
        packer.array(sizeof...(field) + (event.keys.empty() ? 0 : 1));
        packer.put(field...);
        if (!event.keys.empty()) packer.put(event.keys);
    });
    return std::move(out.head);
}

Result<TraceEvent> decode_trace(std::string_view bytes) {
    TraceEvent event;
    EventWithKeys with_keys{event};
    const auto error = wire::unpack(bytes, {}, {}, [&](wire::Unpacker& unpacker) {
        unpacker.get(with_keys);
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
    const auto add = [&](const auto&... field) { ((bytes += bytes_in(field)), ...); };
    message.visit([&](const auto& m) { m.with_fields(add); });
    return bytes;
}

}  // namespace raftbus
