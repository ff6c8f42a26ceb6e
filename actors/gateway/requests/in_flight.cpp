// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/in_flight.hpp"

#include <limits>

#include "actors/gateway/largest_entries.hpp"
#include "base/check.hpp"
#include "base/token_bucket.hpp"
#include "messages/protocol/route.hpp"

namespace raftbus {
namespace {

// A lone connection may take eight ninths, and any number of connections leave room for one more.
bool exceeds_share(std::uint64_t own, std::uint64_t free) {
    constexpr std::uint64_t kTimesTheFreePart = 8;
    return own / kTimesTheFreePart > free;
}

}  // namespace

std::optional<std::string> InFlight::full(std::string_view route, std::uint64_t bytes) const {
    if (size() >= limits_.requests_max)
        return "this node has " + std::to_string(size()) + " requests in flight, its limit";
    if (bytes_ + bytes > limits_.bytes_max)
        return "the requests in flight on this node hold " + std::to_string(bytes_) +
               " bytes of at most " + std::to_string(limits_.bytes_max);
    if (size() < std::min(limits_.requests_per_client_max, limits_.requests_max / 2) &&
        bytes_ + bytes <= limits_.bytes_max / 2)
        return std::nullopt;
    const auto client = clients_.find(client_of(route));
    if (client == clients_.end()) return std::nullopt;
    const Share& own = client->second;
    // The limit of one connection leaves room for others, unless several have reached it.
    const bool crowds_others =
        clients_.size() > 1 && exceeds_share(own.requests, limits_.requests_max - size());
    if (own.requests >= limits_.requests_per_client_max || crowds_others)
        return "this client has " + std::to_string(own.requests) +
               " requests in flight, its limit: read replies before sending more";
    if (exceeds_share(own.bytes, limits_.bytes_max - bytes_ - bytes))
        return "the requests in flight of this client hold " + std::to_string(own.bytes) +
               " bytes, its share of the node's " + std::to_string(limits_.bytes_max) +
               ": read replies before sending more";
    return std::nullopt;
}

bool InFlight::fits_reserve(std::string_view route, std::uint64_t bytes) const {
    const auto fits = [](std::uint64_t wanted, std::uint64_t limit) {
        return wanted <= limit || wanted - limit <= limit / 16;
    };
    const auto client = clients_.find(client_of(route));
    return fits(size() + 1, limits_.requests_max) && fits(bytes_ + bytes, limits_.bytes_max) &&
           (client == clients_.end() ||
            fits(client->second.requests + 1, limits_.requests_per_client_max));
}

bool InFlight::within_share(auth::Caller caller) const {
    const Share own = caller.holder < shares_.size() ? shares_[caller.holder] : Share();
    return within_fair_share(own.requests, size(), limits_.requests_max) &&
           within_fair_share(own.bytes, bytes_, limits_.bytes_max);
}

RequestKey InFlight::add(InFlightRequest request) {
    if (free_.empty()) {
        CHECK(slots_.size() < std::numeric_limits<std::uint32_t>::max());
        free_.push_back(static_cast<std::uint32_t>(slots_.size()));
        slots_.emplace_back();
        keys_.emplace_back();
    }
    const std::uint32_t place = free_.back();
    free_.pop_back();
    Slot& slot = slots_[place];
    keys_[place].clear();
    ++slot.generation;
    CHECK(slot.generation % 2 == 1, "a free slot has an even generation");
    CHECK(slot.client == nullptr);

    slot.client = entry_of(client_of(request.route.view()));
    ++slot.client->second.requests;
    slot.client->second.bytes += request.bytes;
    last_added_ = place;

    const RequestKey key{place, slot.generation};
    bytes_ += request.bytes;
    if (const std::uint32_t holder = request.caller.holder) {
        if (holder >= shares_.size()) shares_.resize(holder + 1);
        ++shares_[holder].requests;
        shares_[holder].bytes += request.bytes;
    }
    deadlines_.add(place, request.deadline);
    slot.request = std::move(request);
    return key;
}

// Requests arrive in runs from one client, so the slot that was filled last usually has the entry.
InFlight::Clients::pointer InFlight::entry_of(std::string_view connection) {
    const Clients::pointer last =
        last_added_ < slots_.size() ? slots_[last_added_].client : nullptr;
    if (last != nullptr && last->first == connection) return last;
    const auto known = clients_.find(connection);
    return &*(known != clients_.end() ? known : clients_.emplace(connection, Share()).first);
}

const InFlightRequest* InFlight::find(RequestKey key) const {
    if (key.slot >= slots_.size() || slots_[key.slot].generation != key.generation) return nullptr;
    return &slots_[key.slot].request;
}

void InFlight::set_batch(RequestKey key, BatchNumber batch) {
    CHECK(has(key));
    slots_[key.slot].request.batch = batch;
}

std::optional<InFlightRequest> InFlight::take(RequestKey key) {
    if (!has(key)) return std::nullopt;
    Slot& slot = slots_[key.slot];
    InFlightRequest request = std::exchange(slot.request, {});
    ++slot.generation;
    free_.push_back(key.slot);
    deadlines_.remove(key.slot);
    CHECK(bytes_ >= request.bytes);
    bytes_ -= request.bytes;
    if (const std::uint32_t holder = request.caller.holder) {
        --shares_[holder].requests;
        shares_[holder].bytes -= request.bytes;
    }
    Clients::pointer client = std::exchange(slot.client, nullptr);
    CHECK(client != nullptr);
    CHECK(client->second.requests > 0, "each request counts for its client");
    client->second.bytes -= request.bytes;
    if (--client->second.requests == 0) clients_.erase(clients_.find(client->first));
    return request;
}

std::vector<RequestKey> InFlight::due(Moment now, std::size_t most) const {
    std::vector<RequestKey> keys;
    for (const std::uint32_t slot : deadlines_.due(now, most)) {
        CHECK(slots_[slot].generation % 2 == 1, "only requests in flight have deadlines");
        keys.push_back({slot, slots_[slot].generation});
    }
    return keys;
}

std::uint64_t InFlight::requests_of(std::string_view route) const {
    const auto client = clients_.find(client_of(route));
    return client == clients_.end() ? 0 : client->second.requests;
}

std::vector<ClientLoad> InFlight::busiest() const {
    constexpr std::size_t kReportedMax = 8;
    const auto size_of = [](const Share& share) { return share.requests; };
    std::vector<ClientLoad> busiest;
    for (const auto* client : largest_entries(clients_, kReportedMax, size_of)) {
        const auto slot = std::ranges::find(slots_, client, &Slot::client);
        if (slot != slots_.end() && !slot->request.internal)
            busiest.push_back({slot->request.route, client->second.requests});
    }
    return busiest;
}

void InFlight::link_again() {
    keys_.resize(slots_.size());
    for (Slot& slot : slots_) {
        if (slot.generation % 2 == 0) continue;
        const auto client = clients_.find(client_of(slot.request.route.view()));
        CHECK(client != clients_.end(), "each request counts for its client");
        slot.client = &*client;
    }
}

}  // namespace raftbus
