// SPDX-License-Identifier: MPL-2.0
// key_range: the keys that a scan, a count, a deletion, a watch or a comparison covers.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace raftbus {
inline namespace v1 {

// Selects consecutive keys in byte order. A range owns copies of its bounds and never changes.
// A prefix has no end(); the library derives its upper bound when a request needs one.
class KeyRange {
public:
    // The keys that begin with `prefix`. The empty prefix selects all keys.
    static KeyRange prefix(std::string_view prefix) { return {prefix, std::nullopt, true}; }
    // The keys from `start` up to, but excluding, `end`.
    static KeyRange between(std::string_view start, std::string_view end) {
        return {start, std::string(end), false};
    }
    // The keys from `start` to the last key.
    static KeyRange from(std::string_view start) { return {start, std::nullopt, false}; }
    // Exactly one key.
    static KeyRange only(std::string_view key) { return {key, std::string(key) + '\0', false}; }

    const std::string& start() const { return start_; }
    const std::optional<std::string>& end() const { return end_; }
    bool is_prefix() const { return is_prefix_; }

private:
    KeyRange(std::string_view start, std::optional<std::string> end, bool is_prefix)
        : start_(start), end_(std::move(end)), is_prefix_(is_prefix) {}

    std::string start_;
    std::optional<std::string> end_;
    bool is_prefix_;
};

}  // namespace v1
}  // namespace raftbus
