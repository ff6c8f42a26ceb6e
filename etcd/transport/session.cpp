// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/session.hpp"

#include <charconv>

#include "etcd/translator/methods.hpp"

namespace raftbus::etcd {

std::optional<Duration> timeout_from(std::string_view text) {
    constexpr std::string_view kUnits = "numSMH";
    constexpr std::int64_t kMicroseconds[] = {0, 1, 1'000, 1'000'000, 60'000'000, 3'600'000'000};
    std::uint32_t number = 0;
    if (text.size() < 2 || text.size() > 9) return std::nullopt;
    const std::size_t unit = kUnits.find(text.back());
    if (unit == kUnits.npos ||
        std::from_chars(&text.front(), &text.back(), number).ptr != &text.back())
        return std::nullopt;
    return Duration(unit == 0 ? number / 1'000 : number * kMicroseconds[unit]);
}

std::string token_from(std::string_view header) {
    constexpr std::string_view kScheme = "Bearer ";
    constexpr std::size_t kTokenBytesMax = 1'024;
    if (header.starts_with(kScheme)) header.remove_prefix(kScheme.size());
    return std::string(header.substr(0, kTokenBytesMax));
}

Pool pool_of_response(const Method& method, std::uint64_t bytes) {
    if (method.streams()) return Pool::events;
    return bytes > Budget::kSmallBytes ? Pool::lists : Pool::calls;
}

}  // namespace raftbus::etcd
