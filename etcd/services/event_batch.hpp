// SPDX-License-Identifier: MPL-2.0
// event_batch: collects the events of one watch into responses. A response ends at the end of a
// revision, unless the client has asked for fragments.
#pragma once

#include "etcd/services/keys.hpp"
#include "etcd/translator/exchange.hpp"

namespace raftbus::etcd {

class EventBatch {
public:
    EventBatch(Exchange& exchange, std::int64_t watch_id, bool fragments)
        : exchange_(exchange),
          watch_id_(watch_id),
          fragments_(fragments),
          memory_(exchange.translator().budget(), Pool::events) {}

    void add(DecodedEvent event, bool ends_revision) {
        memory_.add(memory_of(events_.emplace_back(std::move(event))));
        if (ends_revision) complete_ = events_.size();
    }
    std::uint64_t bytes() const { return memory_.bytes(); }
    bool has_complete_revision() const { return complete_ > 0; }

    // Sends the events of all complete revisions.
    void flush() {
        Response response{.watch_id = watch_id_};
        response.events.reserve(complete_);
        const auto end = events_.begin() + static_cast<std::ptrdiff_t>(std::exchange(complete_, 0));
        std::uint64_t bytes = 0;
        for (auto held = events_.begin(); held != end; ++held) {
            const std::uint64_t size = size_of(held->event);
            if (fragments_ && bytes > 0 &&
                bytes + size > exchange_.translator().options().request_bytes_max) {
                send(response, /*fragment=*/true);
                bytes = 0;
            }
            bytes += size;
            memory_.set(memory_.bytes() - memory_of(*held));
            response.events.push_back(held->event);
        }
        if (!response.events.empty()) send(response, /*fragment=*/false);
        events_.erase(events_.begin(), end);
    }

private:
    using Response = BasicWatchResponse<std::string_view>;

    static std::uint64_t size_of(const BasicEvent<std::string_view>& event) {
        return bytes_of(event.kv) + (event.prev_kv ? bytes_of(*event.prev_kv) : 0);
    }
    static std::uint64_t memory_of(const DecodedEvent& held) {
        return std::max<std::uint64_t>(size_of(held.event), held.bytes.size());
    }

    // Some clients resume after the header's revision, so it must not be beyond the events.
    void send(Response& response, bool fragment) {
        response.fragment = fragment;
        response.header = exchange_.header(
            StoreRevision(static_cast<std::uint64_t>(response.events.back().kv.mod_revision)));
        exchange_.send(response);
        response.events.clear();
    }

    Exchange& exchange_;
    const std::int64_t watch_id_;
    const bool fragments_;
    std::deque<DecodedEvent> events_;
    std::size_t complete_ = 0;  // This many of the first events belong to complete revisions.
    Charge memory_;
};

}  // namespace raftbus::etcd
