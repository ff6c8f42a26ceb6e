// SPDX-License-Identifier: MPL-2.0
// client_sockets: remembers the address and the name of the client behind each recent route.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/check.hpp"
#include "base/os/peer_address.hpp"
#include "messages/protocol/client_name.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

// Reads a client's address when its route is new, because the socket may be closed and reused
// before the reply. It is thread-safe.
//
// Invariant: each known route is either the newest one of its socket, or among the kOlderMax routes
// that were replaced last. A client gives its name only once, so other clients must not displace
// it. The limit on open files bounds the number of sockets.
class ClientSockets {
public:
    static constexpr std::size_t kOlderMax = 4'096;
    static constexpr std::string_view kNative = "native";

    struct Client {
        int socket = -1;  // A negative socket stands for a client inside this process.
        std::string_view protocol;
        std::string address;
        std::string program;  // It is printable ASCII.
        std::uint64_t pid = 0;
    };

    // `host` is the address if the socket has closed already. `protocol` must be a literal.
    void note(std::string_view route, int socket, const char* host = nullptr,
              std::string_view program = {}, std::string_view protocol = kNative) {
        const Hash hash = hash_of(route);
        const std::scoped_lock lock(mutex_);
        const auto [client, is_new] = clients_.try_emplace(hash);
        if (!is_new && client->second.socket == socket) return;
        std::string address = socket < 0 ? "" : peer_address(socket);
        if (address.empty() && host != nullptr) address = host;
        client->second = {socket, protocol, std::move(address), shown(program)};
        if (is_new) make_newest(hash, socket);
    }

    // Does nothing for an unknown route.
    void name(std::string_view route, const client::ClientName& name) {
        const std::scoped_lock lock(mutex_);
        const auto client = clients_.find(hash_of(route));
        if (client == clients_.end()) return;
        client->second.program = shown(name.program);
        client->second.pid = name.pid;
    }

    std::optional<Client> find(std::string_view route) const {
        const std::scoped_lock lock(mutex_);
        const auto client = clients_.find(hash_of(route));
        if (client == clients_.end()) return std::nullopt;
        return client->second;
    }

private:
    using Hash = std::size_t;  // A route can be long.
    static Hash hash_of(std::string_view route) { return std::hash<std::string_view>()(route); }
    static std::string shown(std::string_view program) {
        return client::printable(program, client::kProgramBytesMax);
    }

    void make_newest(Hash hash, int socket) {
        const auto [newest, is_first] = newest_.try_emplace(socket, hash);
        if (!is_first) older_.push_back(std::exchange(newest->second, hash));
        if (older_.size() > kOlderMax) {
            clients_.erase(older_.front());
            older_.pop_front();
        }
        CHECK(clients_.size() == newest_.size() + older_.size());
    }

    mutable std::mutex mutex_;  // It guards the remaining members, which are never iterated.
    std::unordered_map<Hash, Client> clients_;
    std::unordered_map<int, Hash> newest_;  // By socket.
    std::deque<Hash> older_;                // The oldest route comes first.
};

}  // namespace raftbus
