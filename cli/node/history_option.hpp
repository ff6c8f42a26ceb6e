// SPDX-License-Identifier: MPL-2.0
// history_option: reads `--history`, and `raftbus config set history`.
#pragma once

#include "client/options.hpp"
#include "messages/settings.hpp"

namespace raftbus::cli {

// "1h", "100000" (revisions), "512MiB", several of these with commas, or "off". Throws Failure.
inline HistoryLimits history_from(const Setting& setting) {
    HistoryLimits limits;
    if (setting.value == "off") return limits;
    const auto refuse_it = [&](const std::string& why) {
        refuse(setting.where, setting.value, why,
               "use a time (1h), a number of revisions (100000), a size (512MiB), a "
               "comma-separated combination, or off");
    };
    for (const std::string& part : split(setting.value, ',')) {
        if (const auto revisions = number_from(part))
            limits.revisions = *revisions;
        else if (const auto time = duration_from(part, std::chrono::seconds(1)))
            limits.time_ms = static_cast<std::uint64_t>(
                std::chrono::ceil<std::chrono::milliseconds>(*time).count());
        else if (const auto bytes = bytes_from(part))
            limits.bytes = *bytes;
        else
            refuse_it("is not a valid history limit");
    }
    if (limits.time_ms > find_tunable("history-time")->most ||
        limits.revisions > find_tunable("history-revisions")->most ||
        limits.bytes > find_tunable("history-bytes")->most)
        refuse_it("is too large");
    return limits;
}

}  // namespace raftbus::cli
