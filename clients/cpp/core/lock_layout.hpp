// SPDX-License-Identifier: MPL-2.0
// lock_layout: the keys and values of a lock's queue (docs/clients/coordination.md).
//
// The clients write them, and `top` and the web UI read them. Must not know: requests, and the
// types of the client library.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace raftbus {

// Determines who may hold a lock together. Holders of different modes exclude each other.
struct LockMode {
    enum class Kind : std::uint8_t { exclusive, shared, limited };
    static constexpr std::uint64_t kLimitMax = 1'000'000;

    static LockMode shared() { return {Kind::shared, UINT64_MAX}; }
    static LockMode limited(std::uint64_t limit) { return {Kind::limited, limit}; }

    bool is_exclusive() const { return kind == Kind::exclusive; }
    std::string text() const {
        if (kind == Kind::limited) return "limit=" + std::to_string(limit);
        return is_exclusive() ? "exclusive" : "shared";
    }
    bool operator==(const LockMode&) const = default;

    Kind kind = Kind::exclusive;
    std::uint64_t limit = 1;  // The maximum number of holders.
};

// The value of lock/NAME while the holders have keys of their own.
struct LockMarker {
    // All markers, and no values of plain locks, sort between these two texts.
    static constexpr std::string_view kStart = "queue ", kEnd = "queue!";

    static std::optional<LockMarker> parse(std::string_view value) {
        const std::size_t first = value.find('='), last = value.rfind('=');
        if (first == std::string_view::npos) return std::nullopt;
        const auto number_after = [&](std::size_t position) {
            std::uint64_t number = 0;
            std::from_chars(value.data() + position + 1, value.data() + value.size(), number);
            return number;
        };
        const LockMarker marker{
            first == last ? LockMode::shared() : LockMode::limited(number_after(first)),
            number_after(last)};
        if (marker.mode.limit == 0 || marker.ttl_ms == 0 || marker.text() != value)
            return std::nullopt;
        return marker;
    }
    std::string text() const {
        return std::string(kStart) + mode.text() + " ttl_ms=" + std::to_string(ttl_ms);
    }

    LockMode mode;  // It is never exclusive.
    std::uint64_t ttl_ms = 0;
};

// The prefixes of the keys that belong to one lock.
struct LockKeys {
    // No name of a lock contains this text.
    static constexpr std::string_view kQueueInfix{"\0queue/", 7};

    // Returns the lock to whose queue the key belongs, or nothing.
    static std::optional<LockKeys> around(std::string_view key) {
        const std::size_t end = key.find(kQueueInfix);
        if (end == std::string_view::npos) return std::nullopt;
        return LockKeys{std::string(key.substr(0, end))};
    }

    std::string queue() const { return lock + std::string(kQueueInfix); }
    std::string holders() const { return queue() + "holder/"; }
    std::string waiters() const { return queue() + "waiter/"; }

    std::string lock;  // lock/NAME
};

}  // namespace raftbus
