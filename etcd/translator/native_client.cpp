// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/native_client.hpp"

#include "messages/protocol/value_codec.hpp"

namespace raftbus::etcd {

std::uint64_t NativeClient::send(const LocalRoute& route, Value::Map request, OnReply on_reply,
                                 Replies replies) {
    constexpr std::uint64_t kRequestOverhead = 512;
    const std::uint64_t id = ++last_id_;
    request.emplace_back("id", id);
    std::string body = pack(Value(std::move(request)));
    pending_.emplace(id, Pending{std::make_shared<OnReply>(std::move(on_reply)), replies,
                                 Charge(budget_, Pool::calls, kRequestOverhead + body.size())});
    gateway_.send(route, std::move(body));
    return id;
}

void NativeClient::cancel(const LocalRoute& route, std::uint64_t id) {
    forget(id);
    gateway_.send(route, pack(Value::Map{{"op", "CANCEL"}, {"id", id}}));
}

void NativeClient::on_reply(std::string_view body) {
    const Value reply = unpack(body).value();
    const auto found = pending_.find(reply["id"].number());
    if (found == pending_.end()) return;
    const std::shared_ptr<OnReply> handler = found->second.on_reply;
    if (found->second.replies == Replies::one) pending_.erase(found);
    if (*handler) (*handler)(reply);
}

}  // namespace raftbus::etcd
