// SPDX-License-Identifier: MPL-2.0
// native_client: the translator's client of the node's gateway, in the native protocol.
//
// Owns: the ids of native requests, and the functions that wait for their replies. Must not know:
// how the bytes travel, and etcd's API.
#pragma once

#include <cstdint>
// Debian 12's Abseil needs that header first.
#include <absl/container/flat_hash_map.h>

#include <functional>
#include <memory>
#include <string>

#include "base/bytes.hpp"
#include "bus/client_port/local_route.hpp"
#include "etcd/api/rpc_status.hpp"
#include "etcd/translator/budget.hpp"
#include "etcd/translator/event_decoder.hpp"
#include "messages/protocol/request_encoding.hpp"
#include "messages/protocol/value_view.hpp"

namespace raftbus::etcd {

using OnReply = std::function<void(const ValueView& reply)>;

class NativeClient {
public:
    // Both arguments must outlive the client.
    NativeClient(LocalSender& gateway, Budget& budget) : gateway_(gateway), budget_(budget) {}

    enum class Replies : std::uint8_t { one, many };
    // Returns the request's id. With Replies::many, `on_reply` is called until forget().
    std::uint64_t send(const LocalRoute& route, NativeRequest request, OnReply on_reply,
                       Replies replies = Replies::one);
    void forget(std::uint64_t id) { pending_.erase(id); }
    // Forgets a watch, and ends it at the gateway.
    void cancel(const LocalRoute& route, std::uint64_t id);
    void set_flow(const LocalRoute& route, LocalFlow flow) {
        gateway_.set_flow(route.number, flow);
    }

    // These two methods add a call to the trace whose outcome no native reply shows.
    void trace(const LocalRoute& route, std::string_view path, client::ReplySummary outcome) {
        gateway_.trace(route, {std::string(path), std::move(outcome)});
    }
    void trace_failure(const LocalRoute& route, std::string_view path, const RpcStatus& status) {
        trace(route, path, {0, std::string(name_of(status.code)), status.message});
    }

    bool idle() const { return pending_.empty(); }

    // Takes one message of the gateway.
    void on_reply(const SharedBytes& body, const SharedFields& shared);
    // Returns the message whose handler is running. A copy keeps the texts of its views valid.
    const SharedBytes& current_reply() const { return current_reply_; }
    // Returns the event in that message, whose parsed form is `message`; nullopt if it has none.
    std::optional<DecodedEvent> current_event(const ValueView& message) {
        return events_.decode(message, current_reply_, current_shared_);
    }
    void end_turn() { events_.clear(); }

private:
    struct Pending {
        OnReply on_reply;
        Replies replies;
        Charge charge;
    };

    LocalSender& gateway_;
    Budget& budget_;
    std::uint64_t last_id_ = 0;
    absl::flat_hash_map<std::uint64_t, Pending> pending_;  // It is never iterated.
    SharedBytes current_reply_;
    SharedFields current_shared_;
    EventDecoder events_;
};

}  // namespace raftbus::etcd
