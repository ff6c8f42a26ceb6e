// SPDX-License-Identifier: MPL-2.0
#include "etcd/member/go_duration.hpp"

#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>

#include <algorithm>

namespace raftbus::etcd::member {

std::chrono::nanoseconds go_duration_of(const Setting& setting, std::chrono::nanoseconds unit) {
    // Go accepts the micro sign and the Greek letter.
    const std::string text = absl::StrReplaceAll(setting.value, {{"\u00b5", "u"}, {"\u03bc", "u"}});
    absl::Duration duration;
    if (std::uint64_t count = 0; absl::SimpleAtoi(text, &count))
        duration = absl::FromChrono(unit) * static_cast<double>(count);
    else if (!absl::ParseDuration(text, &duration))
        duration = absl::FromChrono(
            duration_of(setting, std::chrono::ceil<std::chrono::microseconds>(unit)));
    return absl::ToChronoNanoseconds(
        std::clamp(duration, absl::ZeroDuration(), absl::Hours(30 * 365 * 24)));
}

}  // namespace raftbus::etcd::member
