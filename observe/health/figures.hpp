// SPDX-License-Identifier: MPL-2.0
// figures: a node's metrics as numbers, and the arithmetic on them. A value.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace raftbus::observe {

// Names are those of docs/reference/metrics.md without `raftbus_`. `label` is one such as
// actor="storage"; without it, all series of the name count.
class Figures {
public:
    Figures() = default;
    // From Prometheus's text format.
    explicit Figures(std::string_view text);

    bool empty() const { return series_.empty(); }
    // 0 if there is no such series.
    double sum(std::string_view name, std::string_view label = {}) const;
    std::uint64_t of_peer(std::string_view name, std::uint64_t peer) const;
    // Of a histogram, in seconds; linear within a bucket. 0 if it is empty.
    double quantile(std::string_view name, double share, std::string_view label = {}) const;
    // Adds how much each series has grown from `before` to `after`.
    void add_growth(const Figures& before, const Figures& after);
    void drop(std::string_view label);
    // Lowers each matching series by `amount`, but not below 0.
    void subtract(std::string_view name, std::string_view label, double amount);

private:
    std::map<std::string, std::map<std::string, double>, std::less<>>
        series_;  // by name, by labels
};

}  // namespace raftbus::observe
