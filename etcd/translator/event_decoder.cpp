// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/event_decoder.hpp"

#include <absl/hash/hash.h>

#include "etcd/services/keys.hpp"

namespace raftbus::etcd {
namespace {

DecodedEvent event_in(const ValueView& fields, const SharedBytes& bytes) {
    const std::string_view key = fields[Field::key].text();
    const EventType type = fields[Field::event].text() == "set" ? EventType::put : EventType::erase;
    return {{type, key_value_of<std::string_view>(key, fields),
             previous_in<std::string_view>(key, fields)},
            bytes};
}

}  // namespace

std::optional<DecodedEvent> EventDecoder::decode(const ValueView& message, const SharedBytes& body,
                                                 const SharedFields& shared) {
    constexpr std::size_t kCachedEvents = 64;
    if (shared.pairs.empty())
        return message[Field::event].empty() ? std::nullopt
                                             : std::optional(event_in(message, body));
    cache_.resize(kCachedEvents);
    const void* const address = shared.pairs.data();
    DecodedEvent& cached = cache_[absl::Hash<const void*>()(address) % kCachedEvents];
    if (cached.bytes.data() != address)
        cached = event_in(ParsedReply(shared.pairs.view(), shared.count).root(), shared.pairs);
    return cached;
}

}  // namespace raftbus::etcd
