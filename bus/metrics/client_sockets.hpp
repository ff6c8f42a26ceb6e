// SPDX-License-Identifier: MPL-2.0
// client_sockets: remembers on which socket each recent route arrived, so that a client can be
// named by its address.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus {

// A table of fixed size, in which a route displaces any other one with the same place. It is
// thread-safe. Only statistics use it, because a socket may have been closed and reused.
class ClientSockets {
public:
    static constexpr std::size_t kPlaces = 4'096;

    // A negative `socket` stands for a client inside this process.
    void note(std::string_view route, int socket) {
        const std::uint64_t hash = std::hash<std::string_view>()(route);
        places_[hash % kPlaces].store(tag_of(hash) | static_cast<std::uint32_t>(socket),
                                      std::memory_order_relaxed);
    }
    std::optional<int> find(std::string_view route) const {
        const std::uint64_t hash = std::hash<std::string_view>()(route);
        const std::uint64_t entry = places_[hash % kPlaces].load(std::memory_order_relaxed);
        if (tag_of(entry) != tag_of(hash)) return std::nullopt;
        return static_cast<int>(static_cast<std::uint32_t>(entry));
    }

private:
    static std::uint64_t tag_of(std::uint64_t word) { return word >> 32 << 32; }

    std::array<std::atomic<std::uint64_t>, kPlaces> places_{};
};

}  // namespace raftbus
