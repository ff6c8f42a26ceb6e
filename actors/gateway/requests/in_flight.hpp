// SPDX-License-Identifier: MPL-2.0
// in_flight: the client requests that a gateway has taken and not yet answered.
//
// Owns: each request's client, id and deadline, and its share of the limits. add() puts a request
// in, take() removes it and hands over the only copy of the route back to its client: so no request
// is answered twice. Each has a deadline, and due() names those that have reached it: so every
// request is answered. Must not know: what was asked, messages, timers.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/gateway/requests/deadlines.hpp"
#include "actors/gateway/requests/request_keys.hpp"
#include "base/bytes.hpp"
#include "base/types.hpp"
#include "messages/local/reports.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

// Names a request while it is in flight, and nothing after that.
struct RequestKey {
    std::uint32_t slot = 0;
    std::uint32_t generation = 0;
    constexpr auto operator<=>(const RequestKey&) const = default;
    RAFTBUS_STATE(slot, generation);
};

// The batch of commands that a write was put into, for the life of the batch.
using BatchNumber = Strong<struct GatewayBatchTag>;

struct InFlightRequest {
    SharedBytes route;  // back to the client
    std::string id;     // msgpack, as the client sent it; empty: the request has no id
    client::Op op{};
    bool trace = false;  // the reply names the request
    bool local = false;  // a read of what this node has applied
    bool with_last_change = false;
    RequestId request;        // its name in traces
    std::uint64_t bytes = 0;  // that it counts against the limit
    Moment deadline;
    BatchNumber batch;  // writes only
    auth::Caller caller = {};
    bool held = false;               // it waits at the gate, and no other part knows it
    bool internal = false;           // the gateway itself has made it: there is no client to answer
    Moment taken = {};               // in flight since then
    StoreRevision last_change = {};  // See InFlight::fix_revision().
    RAFTBUS_STATE(route, id, op, trace, local, request, bytes, deadline, batch, caller, held,
                  internal, taken, with_last_change, last_change);
};

struct InFlightLimits {
    std::uint64_t requests_max = 0;
    std::uint64_t requests_per_client_max = 0;
    std::uint64_t bytes_max = 0;
    RAFTBUS_STATE(requests_max, requests_per_client_max, bytes_max);
};

class InFlight {
public:
    explicit InFlight(const InFlightLimits& limits) : limits_(limits) {}

    // Requests that are in flight stay so.
    void limit(const InFlightLimits& limits) { limits_ = limits; }

    // Which limit one more request of this client and size would exceed, in words; nullopt if it
    // fits.
    std::optional<std::string> full(std::string_view route, std::uint64_t bytes) const;
    // Returns true if the request exceeds no limit by more than a sixteenth.
    bool fits_reserve(std::string_view route, std::uint64_t bytes) const;

    // Whether the caller's name may have one more: it leaves room for other names.
    bool within_share(auth::Caller caller) const;
    RequestKey add(InFlightRequest request);
    // Null if the request is no longer in flight. Valid until the next add or take.
    const InFlightRequest* find(RequestKey key) const;
    bool has(RequestKey key) const { return find(key) != nullptr; }
    // Notes the batch that the request was put into. CHECKs that the request is in flight.
    void set_batch(RequestKey key, BatchNumber batch);
    // Notes the store's revision at which the request has taken effect, if the request is in flight
    // and has asked for it. Only the first call counts, because a long read keeps its revision.
    void fix_revision(RequestKey key, StoreRevision revision) {
        Slot& slot = slots_[key.slot];
        if (slot.request.with_last_change && slot.generation == key.generation &&
            !slot.request.last_change)
            slot.request.last_change = revision;
    }
    // The summary is empty at first, and stays valid after take() until the next add().
    KeySummary& keys(RequestKey key) { return keys_[key.slot]; }
    // Removes the request; nullopt if it is no longer in flight.
    std::optional<InFlightRequest> take(RequestKey key);

    // The earliest deadline; nullopt if nothing is in flight.
    std::optional<Moment> next_deadline() const { return deadlines_.next(); }
    // The requests that are due at `now`, in the order of their deadlines, which may count as up to
    // Deadlines::kGrain earlier. At most `most`.
    std::vector<RequestKey> due(Moment now, std::size_t most = SIZE_MAX) const;
    // All requests, in the order of their deadlines.
    std::vector<RequestKey> all() const { return due(Moment::max()); }

    // Drops the answered requests from `list` each time it has doubled, so that it stays about as
    // long as the number of requests in flight. `at`: the length at which it is pruned next.
    template <class List, class KeyOf>
    void prune(List& list, std::size_t& at, KeyOf key_of) const {
        if (list.size() < at) return;
        std::erase_if(list, [&](const auto& one) { return !has(key_of(one)); });
        at = std::max(kPruneFrom, 2 * list.size());
    }
    static constexpr std::size_t kPruneFrom = 1'024;

    std::size_t size() const { return deadlines_.size(); }
    std::uint64_t bytes() const { return bytes_; }
    // The number of clients with a request in flight.
    std::size_t clients() const { return clients_.size(); }
    // The number of requests that the connection of this route has in flight.
    std::uint64_t requests_of(std::string_view route) const;
    // The clients with the most requests in flight, in that order.
    std::vector<ClientLoad> busiest() const;
    // After a picture has filled it: a picture holds no pointers.
    void link_again();

    struct StringHash {
        using is_transparent = void;
        std::size_t operator()(std::string_view text) const {
            return std::hash<std::string_view>{}(text);
        }
    };

private:
    struct Share {
        std::uint64_t requests = 0, bytes = 0;
        RAFTBUS_STATE(requests, bytes);
    };
    // Requests of each client, by connection: frames that a client adds to its route do not make it
    // another client. Its order has no effect.
    using Clients = std::unordered_map<std::string, Share, StringHash, std::equal_to<>>;
    struct Slot {
        std::uint32_t generation = 0;  // odd while the slot is in use
        InFlightRequest request;
        Clients::pointer client = nullptr;
        RAFTBUS_STATE(generation, request);
    };

    // Returns the client's entry, which is new if the client has no request in flight.
    Clients::pointer entry_of(std::string_view connection);

    InFlightLimits limits_;
    std::vector<Slot> slots_;
    std::vector<KeySummary>
        keys_;  // One per slot. They influence no message, so no picture has them.
    std::vector<std::uint32_t> free_;
    Clients clients_;
    std::uint32_t last_added_ = 0;  // A slot. It only speeds up entry_of, so no picture has it.
    std::vector<Share> shares_;     // by the place of a name in the keyring
    Deadlines deadlines_;           // of slots
    std::uint64_t bytes_ = 0;
    RAFTBUS_STATE(limits_, slots_, free_, clients_, shares_, deadlines_, bytes_);
};

}  // namespace raftbus
