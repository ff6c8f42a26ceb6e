// SPDX-License-Identifier: MPL-2.0
// duration: a span of time in words, as options, errors and answers tell it to people.
#pragma once

#include <array>
#include <cstdio>
#include <string>

#include "base/types.hpp"

namespace raftbus {

// "5 s", "400 ms", "20 µs"
inline std::string in_words(Duration time) {
    if (time < std::chrono::milliseconds(1)) return std::to_string(time.count()) + " µs";
    const bool seconds = time >= std::chrono::seconds(1);
    const double number = static_cast<double>(time.count()) / (seconds ? 1e6 : 1e3);
    std::array<char, 32> text{};  // %g writes at most 13 characters
    std::snprintf(text.data(), text.size(), "%g %s", number, seconds ? "s" : "ms");
    return text.data();
}

}  // namespace raftbus
