// SPDX-License-Identifier: MPL-2.0
// client_sockets: remembers on which socket each recent route arrived, so that a client can be
// named by its address.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/peer_address.hpp"

namespace raftbus {

// A table of fixed size, in which a route displaces any other one with the same place. It is
// thread-safe. It reads a client's address when the route is new, because the socket may be closed
// and reused before the reply.
class ClientSockets {
public:
    static constexpr std::size_t kPlaces = 4'096;

    // A negative `socket` stands for a client inside this process. `host` is the address if the
    // socket has closed already.
    void note(std::string_view route, int socket, const char* host = nullptr) {
        const std::uint64_t hash = std::hash<std::string_view>()(route);
        const std::uint64_t entry = tag_of(hash) | static_cast<std::uint32_t>(socket);
        if (places_[hash % kPlaces].load(std::memory_order_relaxed) == entry) return;
        std::string address = socket < 0 ? "" : peer_address(socket);
        if (address.empty() && host != nullptr) address = host;
        const std::scoped_lock lock(mutex_);
        places_[hash % kPlaces].store(entry, std::memory_order_relaxed);
        addresses_[hash % kPlaces] = std::move(address);
    }

    struct Client {
        bool internal;
        std::string address;
    };
    std::optional<Client> find(std::string_view route) const {
        const std::uint64_t hash = std::hash<std::string_view>()(route);
        const std::scoped_lock lock(mutex_);
        const std::uint64_t entry = places_[hash % kPlaces].load(std::memory_order_relaxed);
        if (tag_of(entry) != tag_of(hash)) return std::nullopt;
        return Client{static_cast<int>(static_cast<std::uint32_t>(entry)) < 0,
                      addresses_[hash % kPlaces]};
    }

private:
    static std::uint64_t tag_of(std::uint64_t word) { return word >> 32 << 32; }

    std::array<std::atomic<std::uint64_t>, kPlaces> places_{};
    mutable std::mutex mutex_;  // It guards the addresses.
    std::vector<std::string> addresses_ = std::vector<std::string>(kPlaces);
};

}  // namespace raftbus
