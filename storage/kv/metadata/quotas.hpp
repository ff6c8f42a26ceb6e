// SPDX-License-Identifier: MPL-2.0
// quotas: how many keys and bytes there may be under some prefixes, and how many there are.
//
// Owns: both, as replicated state. Must not know: the keys themselves:
// it is told of each change.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "messages/local/state.hpp"

namespace raftbus {

class Quotas {
public:
    using Size = std::optional<std::uint64_t>;  // of a key's value; nullopt: the key is absent

    const std::vector<Quota>& all() const { return all_; }  // by prefix
    const Quota* find(std::string_view prefix) const;
    // Adds, replaces or, if it has no limits, removes it.
    void set(Quota quota);

    bool cover(std::string_view key) const {
        return !all_.empty() && std::ranges::any_of(all_, [&](const Quota& quota) {
            return key.starts_with(quota.prefix.view());
        });
    }
    void count(std::string_view key, Size before, Size after);
    // `planned`: a copy of these quotas that has counted a write. The write is refused if it makes
    // something grow that is then beyond its limit: one that frees room always passes.
    std::optional<Obstructed> obstacle(const Quotas& planned) const;

    // Returns the highest ratio of `used` to `limit` in millionths, or nullopt if no quota has that
    // limit.
    std::optional<std::uint64_t> fullest(std::uint64_t Quota::*used,
                                         std::uint64_t Quota::*limit) const;

    // As one note, under this name.
    static constexpr char kSpace = 'q';
    std::string encode() const;
    bool load(std::string_view content);

private:
    std::vector<Quota> all_;
};

}  // namespace raftbus
