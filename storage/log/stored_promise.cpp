// SPDX-License-Identifier: MPL-2.0
#include "storage/log/stored_promise.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

namespace raftbus {
namespace {

std::string promise_file_name(Duration length) {
    return "promise-" + std::to_string(length.count()) + "us";
}

// Returns nullopt for the name of any other file.
std::optional<Duration> promise_in(std::string_view name) {
    const std::string_view digits = name.substr(name.find('-') + 1);
    std::uint64_t microseconds = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), microseconds);
    const Duration length(std::min(microseconds, kIndexEnd));
    return name == promise_file_name(length) ? std::optional(length) : std::nullopt;
}

}  // namespace

Duration load_promise(Disk& disk) {
    Duration longest{};
    for (const std::string& name : disk.list())
        longest = std::max(longest, promise_in(name).value_or(Duration()));
    return longest;
}

bool save_promise(Disk& disk, Duration length) {
    if (length > Duration() && !disk.replace(promise_file_name(length), {})) return false;
    for (const std::string& name : disk.list())
        if (promise_in(name).value_or(length) != length) disk.remove(name);
    return true;
}

}  // namespace raftbus
