// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/native_client.hpp"

#include <utility>

#include "messages/protocol/field.hpp"

namespace raftbus::etcd {

std::uint64_t NativeClient::send(const LocalRoute& route, NativeRequest request, OnReply on_reply,
                                 Replies replies) {
    constexpr std::uint64_t kRequestOverhead = 512;
    const std::uint64_t id = ++last_id_;
    request.add({{Field::id, id}, {Field::with_last_change, true}});
    std::string body = std::move(request).take();
    pending_.emplace(id, Pending{std::move(on_reply), replies,
                                 Charge(budget_, Pool::calls, kRequestOverhead + body.size())});
    gateway_.send(route, std::move(body));
    return id;
}

void NativeClient::cancel(const LocalRoute& route, std::uint64_t id) {
    forget(id);
    NativeRequest request = client::Cancel{};
    request.add(Field::id, id);
    gateway_.send(route, std::move(request).take());
}

// The handler leaves the map while it runs, because it may forget its own request, or send others.
void NativeClient::on_reply(const SharedBytes& body, const SharedFields& shared) {
    const ParsedReply reply(body.view());
    const std::uint64_t id = reply.root()[Field::id].number();
    auto found = pending_.find(id);
    if (found == pending_.end()) return;
    OnReply handler = std::exchange(found->second.on_reply, nullptr);
    if (found->second.replies == Replies::one) pending_.erase(found);
    current_reply_ = body;
    current_shared_ = shared;
    if (handler) handler(reply.root());
    current_reply_ = {};
    current_shared_ = {};
    found = pending_.find(id);
    if (found != pending_.end()) found->second.on_reply = std::move(handler);
}

}  // namespace raftbus::etcd
