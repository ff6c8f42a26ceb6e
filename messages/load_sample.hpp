// SPDX-License-Identifier: MPL-2.0
// load_sample: what the gateway passes to the node's statistics for `raftbus top`.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace raftbus {

enum class SampledOutcome : std::uint8_t { succeeded, condition_failed, failed };

// A request or an event that the gateway has sampled.
struct LoadSample {
    std::string_view route;               // The client's packed route.
    std::string_view user;                // It is empty for a client without a credential.
    std::optional<std::string_view> key;  // The first key, prefix or start of a range.
    // The sample represents this many requests, and this many bytes in both directions.
    double requests = 0, bytes = 0;
    // A name from the table of operations. It is empty for an event and for an invalid request.
    std::string_view op = {};
    SampledOutcome outcome = SampledOutcome::succeeded;
};

// A successful write to the key of a lock. These writes are not sampled.
struct LockWrite {
    std::string_view route, user;  // They are as in LoadSample.
    std::string_view key;
    std::uint64_t revision = 0;
    std::uint64_t ttl_ms = 0;  // It is 0 if the write has released the lock.
};

}  // namespace raftbus
