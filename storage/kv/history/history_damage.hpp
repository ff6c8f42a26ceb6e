// SPDX-License-Identifier: MPL-2.0
// history_damage: damage that concerns only the history. A node gives up that part of its past, and
// continues to serve the current keys.
//
// Must not know: how the history is shortened.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/values/files.hpp"

namespace raftbus {

// A caller that cannot shorten the history treats this exception like any StateDamaged.
class HistoryDamaged : public StateDamaged {
public:
    // This number follows all segments. It stands for changes that are only in memory.
    static constexpr std::uint64_t kUnwritten = UINT64_MAX - 1;

    HistoryDamaged(std::uint64_t segment, const std::string& what)
        : StateDamaged(what), segment_(segment) {}

    // Returns the newest segment that is known to be affected.
    std::uint64_t segment() const { return segment_; }

private:
    std::uint64_t segment_;
};

// Runs `read`, which must read nothing but that segment and its values, and returns its result.
template <class Read>
auto within_segment(std::uint64_t segment, const Read& read) {
    try {
        return read();
    } catch (const HistoryDamaged&) {
        throw;
    } catch (const StateDamaged& damaged) {
        throw HistoryDamaged(segment, damaged.what());
    }
}

// Runs `work`, and returns the damage that it has found in the history. Other exceptions pass.
template <class Work>
std::optional<HistoryDamaged> history_damage_in(const Work& work) {
    try {
        work();
        return std::nullopt;
    } catch (const HistoryDamaged& damaged) {
        return damaged;
    }
}

// The user of a value is the newest segment that refers to it, or this number if a key has it now.
inline constexpr std::uint64_t kCurrentKey = UINT64_MAX;

// Reads and verifies values. `user_of(i)` returns the user of the value of `reads[i]`. Throws
// HistoryDamaged if only the history needs the damaged values, and otherwise StateDamaged.
template <class UserOf>
void read_values_of_users(const ValueFiles& files, const std::vector<ValueRead>& reads,
                          const UserOf& user_of) {
    if (damage_in([&] { files.read(reads); }).empty()) return;
    std::uint64_t newest = 0;
    std::string what;
    for (std::size_t i = 0; i < reads.size(); ++i) {
        if (!what.empty() && user_of(i) <= newest) continue;
        std::string damage = damage_in([&] { files.read({reads[i]}); });
        if (damage.empty()) continue;
        newest = user_of(i);
        what = std::move(damage);
    }
    if (what.empty()) return;  // The disk has recovered, and each value has now been verified.
    if (newest == kCurrentKey) throw StateDamaged(what);
    throw HistoryDamaged(newest, what);
}

}  // namespace raftbus
