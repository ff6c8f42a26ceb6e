// SPDX-License-Identifier: MPL-2.0
// quota_forecast: follows the usage of the target's quotas through the writes of a move.
//
// Invariant: the keys arrive in order, so `open_` has exactly the quotas that cover the last key.
#pragma once

#include "cli/migrate/comparison.hpp"

namespace raftbus::cli::moving {

class QuotaForecast {
public:
    // Reads the quotas, or notes in the plan that this user may not. Throws Failure.
    QuotaForecast(const Move& move, blocking::Client& target, Plan& plan);

    // The sizes are those of the key's value; nullopt means that the key is absent.
    void replace(std::string_view key, std::optional<std::uint64_t> before,
                 std::optional<std::uint64_t> after);
    // Adds a finding for each quota that would certainly refuse a write.
    void report(Plan& plan) const;

private:
    struct Usage {
        std::string_view unit;
        std::uint64_t most = 0;  // 0: there is no limit.
        std::uint64_t first = 0, now = 0;
        std::uint64_t peak = 0;  // The highest usage after a write that has increased it.

        void replace(std::uint64_t before, std::uint64_t after);
    };
    struct Quota {
        std::string prefix;
        bool is_backend = false;
        Usage keys, bytes;
    };

    const Move& move_;
    std::vector<Quota> quotas_;  // They are sorted by their prefixes.
    std::size_t reached_ = 0;    // The prefixes of this many quotas are not after the last key.
    std::vector<Quota*> open_;
};

}  // namespace raftbus::cli::moving
