// SPDX-License-Identifier: MPL-2.0
// choices: the fields of requests that take one of several names, and those names on the wire.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace raftbus {

// Each table of names is in the order of its enumeration.

enum class SortBy : std::uint8_t { revision, created, version };
inline constexpr std::array<std::string_view, 3> kSortByNames = {"revision", "created", "version"};

// Which changes a watch is told. A key that expires is deleted.
enum class WatchOnly : std::uint8_t { all, sets, deletes };
inline constexpr std::array<std::string_view, 3> kWatchOnlyNames = {"", "set", "delete"};

namespace client {

enum class Consistency : std::uint8_t { linearizable, lease, local };
inline constexpr std::array<std::string_view, 3> kConsistencyNames = {"linearizable", "lease",
                                                                      "local"};

}  // namespace client

template <class Choice, std::size_t N>
constexpr std::optional<Choice> choice_named(std::string_view name,
                                             const std::array<std::string_view, N>& names) {
    for (std::size_t i = 0; i < N; ++i)
        if (names[i] == name) return static_cast<Choice>(i);
    return std::nullopt;
}

}  // namespace raftbus
