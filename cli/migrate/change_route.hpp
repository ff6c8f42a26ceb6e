// SPDX-License-Identifier: MPL-2.0
// change_route: the clusters that a change has passed on its way through mirrors.
//
// A mirror writes the route as the W3C trace context of its transactions, and watches deliver that
// with each change. So a mirror can see that a change would return to a cluster that already had
// it. The 48 hexadecimal digits hold a tag and the checksums of the last five clusters.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/crc32c.hpp"

namespace raftbus::cli::moving {

class ChangeRoute {
public:
    // A cluster as routes name it.
    static std::string stop_of(std::string_view cluster, std::uint64_t incarnation) {
        return fmt::format("{:08x}", crc32c(fmt::format("{}/{}", cluster, incarnation)) | 1);
    }

    explicit ChangeRoute(std::string stop) : stops_{std::move(stop)} {}

    // Adds the route in a change's trace context, if it has one.
    void add(std::string_view traceparent) {
        if (traceparent.size() != kTraceparentBytes || traceparent.substr(3, kDigits) != kTag)
            return;
        const std::string digits =
            fmt::format("{}{}", traceparent.substr(11, 24), traceparent.substr(36, 16));
        for (std::size_t at = 0; at < digits.size(); at += kDigits)
            if (std::string stop = digits.substr(at, kDigits); !passes(stop))
                stops_.push_back(std::move(stop));
    }
    bool passes(const std::string& stop) const { return std::ranges::contains(stops_, stop); }

    std::string traceparent() const {
        const auto stop = [&](std::size_t n) { return stops_[std::min(n, stops_.size() - 1)]; };
        return fmt::format("00-{}{}{}{}-{}{}-00", kTag, stop(0), stop(1), stop(2), stop(3),
                           stop(4));
    }

private:
    static constexpr std::string_view kTag = "6d697272";
    static constexpr std::size_t kDigits = 8, kTraceparentBytes = 55;

    std::vector<std::string> stops_;  // the nearest first
};

}  // namespace raftbus::cli::moving
