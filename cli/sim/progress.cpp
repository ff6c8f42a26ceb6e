// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/progress.hpp"

#include <fmt/format.h>

#include <cmath>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "cli/sim/summary.hpp"

namespace raftbus::cli {

std::string progress_line(const SeedTotals& totals, bool unicode, std::size_t columns) {
    const double rate = totals.wall_s > 0 ? static_cast<double>(totals.played) / totals.wall_s : 0;
    std::string text =
        fmt::format("{}/{} seeds, {} failed, {:.1f} a second, {}", grouped(totals.played),
                    grouped(totals.planned), grouped(totals.failed), rate,
                    speed_text(totals.took, totals.wall_s));
    if (rate > 0)
        text += fmt::format(", {} left",
                            clock_text(static_cast<double>(totals.planned - totals.played) / rate));
    // The number of all possible seeds wraps to 0.
    const std::uint64_t planned = totals.planned == 0 ? UINT64_MAX : totals.planned;
    const std::string with_bar = progress_bar(totals.played, planned, unicode) + "  " + text;
    return width(with_bar) <= columns ? with_bar : shortened(text, columns);
}

std::string clock_text(double seconds) {
    const auto whole = static_cast<std::uint64_t>(std::llround(seconds));
    if (whole >= 3600)
        return fmt::format("{}:{:02}:{:02}", whole / 3600, whole / 60 % 60, whole % 60);
    return fmt::format("{}:{:02}", whole / 60, whole % 60);
}

}  // namespace raftbus::cli
