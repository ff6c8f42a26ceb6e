// SPDX-License-Identifier: MPL-2.0
#include "storage/log/damage.hpp"

#include <memory>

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

Error damage(std::string_view file, std::uint64_t offset, std::string_view what) {
    return {
        .message = damage_text(file, offset, what),
        .damage = std::make_shared<Damage>(Damage{std::string(file), offset, std::string(what)})};
}

Damage damage_from(const Error& error) {
    return error.damage ? *error.damage : Damage{.what = error.message};
}

}  // namespace raftbus
