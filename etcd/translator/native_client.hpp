// SPDX-License-Identifier: MPL-2.0
// native_client: the translator's client of the node's gateway, in the native protocol.
//
// Owns: the ids of native requests, and the functions that wait for their replies. Must not know:
// how the bytes travel, and etcd's API.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

#include "bus/client_port/local_route.hpp"
#include "etcd/translator/budget.hpp"
#include "messages/protocol/value.hpp"

namespace raftbus::etcd {

using OnReply = std::function<void(const Value& reply)>;

class NativeClient {
public:
    // Both arguments must outlive the client.
    NativeClient(LocalSender& gateway, Budget& budget) : gateway_(gateway), budget_(budget) {}

    enum class Replies : std::uint8_t { one, many };
    // Returns the request's id. With Replies::many, `on_reply` is called until forget().
    std::uint64_t send(const LocalRoute& route, Value::Map request, OnReply on_reply,
                       Replies replies = Replies::one);
    void forget(std::uint64_t id) { pending_.erase(id); }
    // Forgets a watch, and ends it at the gateway.
    void cancel(const LocalRoute& route, std::uint64_t id);
    void set_flow(const LocalRoute& route, LocalFlow flow) {
        gateway_.set_flow(route.number, flow);
    }

    bool idle() const { return pending_.empty(); }

    // Takes one message of the gateway.
    void on_reply(std::string_view body);

private:
    struct Pending {
        std::shared_ptr<OnReply> on_reply;  // The function may forget its own request.
        Replies replies;
        Charge charge;
    };

    LocalSender& gateway_;
    Budget& budget_;
    std::uint64_t last_id_ = 0;
    std::unordered_map<std::uint64_t, Pending> pending_;
};

}  // namespace raftbus::etcd
