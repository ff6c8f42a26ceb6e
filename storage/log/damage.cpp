// SPDX-License-Identifier: MPL-2.0
#include "storage/log/damage.hpp"

#include <charconv>

namespace raftbus {
namespace {

// A node that is emptied and comes back under its old id has forgotten its votes and what it
// acknowledged. So has a repaired one, but its peers know that and count on neither.
constexpr std::string_view kWhatToDo =
    "Nothing was changed. `raftbus check` lists everything that is wrong; `raftbus repair` "
    "rebuilds this node from its peers. You may put back an exact copy of the file, but not an "
    "older backup; and never start the node empty: acknowledged writes could be lost";
constexpr std::string_view kOffset = ", offset ";

}  // namespace

std::string damage_text(std::string_view file, std::uint64_t offset, std::string_view what) {
    return std::string(file) + std::string(kOffset) + std::to_string(offset) + ": " +
           std::string(what) + ". " + std::string(kWhatToDo);
}

Damage damage_from(std::string_view text) {
    if (text.ends_with(kWhatToDo)) text.remove_suffix(kWhatToDo.size() + 2);
    const std::size_t comma = text.find(kOffset);
    if (comma == std::string_view::npos) return {{}, 0, std::string(text)};
    Damage damage{std::string(text.substr(0, comma)), 0, {}};
    text.remove_prefix(comma + kOffset.size());
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), damage.offset);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (text.starts_with(": ")) text.remove_prefix(2);
    damage.what = text;
    return damage;
}

}  // namespace raftbus
