// SPDX-License-Identifier: MPL-2.0
// settings: a gateway's options, with the cluster's settings in the place of some of them
// (messages/settings.hpp). Pure.
#pragma once

#include "actors/gateway/options.hpp"

namespace raftbus {

// The option that a tunable stands for.
inline std::uint64_t& option_named(std::string_view name, GatewayOptions& options) {
    const std::pair<std::string_view, std::uint64_t*> all[] = {
        {"history-time", &options.history.time_ms},
        {"history-revisions", &options.history.revisions},
        {"history-bytes", &options.history.bytes},
        {"key-bytes-max", &options.key_bytes_max},
        {"value-bytes-max", &options.value_bytes_max},
        {"scan-items-max", &options.scan_items_max},
        {"batch-bytes-max", &options.batch_bytes_max},
        {"requests-max", &options.requests_max},
        {"requests-per-client-max", &options.requests_per_client_max},
        {"watches-max", &options.watches_max},
        {"watches-per-client-max", &options.watches_per_client_max},
        {"collect-rate", &options.collect_rate},
        {"key-versions", &options.key_versions},
        {"txn-parts-max", &options.txn_parts_max}};
    static_assert(std::size(all) == std::size(kTunables));
    const auto* found = std::ranges::find(all, name, [](const auto& one) { return one.first; });
    CHECK(found != std::end(all), "each tunable is an option");
    return *found->second;
}

// Every tunable, with the value that is in force: the cluster's, or else that of `own`.
inline std::vector<SettingValue> settings_in_force(GatewayOptions own,
                                                   std::span<const SettingValue> cluster) {
    std::vector<SettingValue> all;
    for (const Tunable& tunable : kTunables)
        all.push_back(setting_in(cluster, tunable.name, option_named(tunable.name, own)));
    return all;
}

}  // namespace raftbus
