// SPDX-License-Identifier: MPL-2.0
// load_sample: a request or an event that the gateway has sampled for `raftbus top`.
#pragma once

#include <optional>
#include <string_view>

namespace raftbus {

struct LoadSample {
    std::string_view route;               // The client's packed route.
    std::string_view user;                // It is empty for a client without a credential.
    std::optional<std::string_view> key;  // The first key, prefix or start of a range.
    // The sample represents this many requests, and this many bytes in both directions.
    double requests = 0, bytes = 0;
};

}  // namespace raftbus
