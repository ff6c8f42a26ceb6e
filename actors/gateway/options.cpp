// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/options.hpp"

#include "base/check.hpp"

namespace raftbus {

std::optional<OptionFault> fault_in(const GatewayOptions& options) {
    // For a key and two values. A client's message has up to 16 MiB (docs/reference/protocol.md).
    constexpr std::uint64_t kPayloadBytesMax = 15 << 20;
    for (const std::uint64_t limit :
         {options.key_bytes_max, options.requests_max, options.requests_per_client_max,
          options.bytes_max, options.batch_bytes_max, options.scan_items_max,
          options.unread_bytes_max, options.unread_bytes_per_client_max, options.watches_max,
          options.watches_per_client_max, options.read_groups_max})
        CHECK(limit > 0, "the table of options refuses 0");
    if (options.batch_bytes_max > kPayloadBytesMax)
        return OptionFault{{"batch-bytes-max"}, "must be at most 15MiB"};
    constexpr std::uint64_t kKeyBesides = 512 << 10;
    if (options.value_bytes_max > kPayloadBytesMax ||
        options.key_bytes_max > kPayloadBytesMax + kKeyBesides - options.value_bytes_max)
        return OptionFault{
            {"value-bytes-max", "key-bytes-max"},
            "a value may have 15MiB, and with its key 15.5MiB: they must fit into one message",
            "store larger values elsewhere, and keep references to them in raftbus"};
    return std::nullopt;
}

}  // namespace raftbus
