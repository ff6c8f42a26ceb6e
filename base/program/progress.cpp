// SPDX-License-Identifier: MPL-2.0
#include "base/program/progress.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/terminal/window_size.hpp"

namespace raftbus::inline program {
namespace {

using namespace std::chrono_literals;

constexpr auto kEvery = 100ms;
constexpr std::uint64_t kColumns = 20;

unsigned percent(std::uint64_t done, std::uint64_t all) {
    return all == 0 ? 100 : static_cast<unsigned>(std::min<std::uint64_t>(done * 100 / all, 100));
}

}  // namespace

std::string bytes_text(std::uint64_t bytes) {
    constexpr const char* units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    if (bytes < 1024) return fmt::format("{} {}", bytes, units[0]);
    auto size = static_cast<double>(bytes);
    std::size_t unit = 0;
    for (; size >= 1024 && unit + 1 < std::size(units); ++unit) size /= 1024;
    return fmt::format("{:.1f} {}", size, units[unit]);
}

std::string progress_bar(std::uint64_t done, std::uint64_t all, bool unicode) {
    const std::uint64_t full = percent(done, all) * kColumns / 100;
    std::string bar = "[";
    for (std::uint64_t column = 0; column < kColumns; ++column)
        bar += column < full ? (unicode ? "█" : "#") : (unicode ? "·" : ".");
    return bar + "]";
}

void Progress::count(std::string_view what, std::uint64_t done, std::uint64_t all,
                     std::string_view unit) {
    if (!output_.err_terminal) return;
    const auto now = Clock::now();
    if (done < all && now - shown_at_ < kEvery) return;
    shown_at_ = now;
    shown_ = true;
    const std::string amounts = unit.empty() ? bytes_text(done) + " of " + bytes_text(all)
                                             : fmt::format("{} of {} {}", done, all, unit);
    const std::string figures = fmt::format("{:3} %  {}", percent(done, all), amounts);
    // A line that wraps cannot be redrawn, and a full one would lose its last character.
    const std::size_t columns = window_size(STDERR_FILENO).columns - 1;
    std::string line =
        fmt::format("{} {} {}", what, progress_bar(done, all, output_.unicode), figures);
    if (width(line) > columns) line = shortened(fmt::format("{} {}", what, figures), columns);
    output_.err << '\r' << line << "\x1b[K" << std::flush;
}

void Progress::clear() {
    if (shown_) output_.err << "\r\x1b[K" << std::flush;
    shown_ = false;
}

}  // namespace raftbus::inline program
