// SPDX-License-Identifier: MPL-2.0
#include "cli/sim/screen.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace raftbus::cli {
namespace {

constexpr std::string_view kNoWrap = "\x1b[?7l";
constexpr std::string_view kWrap = "\x1b[?7h";
constexpr std::string_view kEraseLine = "\x1b[K";
constexpr std::string_view kEraseBelow = "\x1b[J";

std::string up(std::size_t lines) {
    return lines == 0 ? std::string{} : fmt::format("\x1b[{}A", lines);
}

}  // namespace

void SimScreen::draw(const std::vector<std::string>& lines) {
    std::string frame = up(drawn_);
    frame += kNoWrap;
    drawn_ = std::min(lines.size(), size().rows - 1);  // The cursor needs a row below the lines.
    for (std::size_t i = 0; i < drawn_; ++i) frame += fmt::format("{}{}\n", lines[i], kEraseLine);
    frame += kEraseBelow;
    frame += kWrap;
    out_ << frame << std::flush;
}

void SimScreen::clear() {
    if (drawn_ > 0) out_ << up(drawn_) << kEraseBelow << std::flush;
    drawn_ = 0;
}

}  // namespace raftbus::cli
