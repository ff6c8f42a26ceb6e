// SPDX-License-Identifier: MPL-2.0
// damage: how storage tells an operator that a file does not hold what was written to it.
//
// Owns: the wording: the file, the offset, what is wrong, and what is safe to do about it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftbus {

struct Damage {
    std::string file;  // empty if it is not in a single file
    std::uint64_t offset = 0;
    std::string what;
    bool in_history = false;  // The current keys do not need the damaged part.
    bool operator==(const Damage&) const = default;
};

// "seg-0000000000000001, offset 4096: <what>. <what to do>"
[[gnu::cold]] std::string damage_text(std::string_view file, std::uint64_t offset,
                                      std::string_view what);

Error damage(std::string_view file, std::uint64_t offset, std::string_view what);

// Puts the file's name in front of an error that is not about damage.
inline Error in_file(std::string_view file, Error error) {
    error.message.insert(0, std::string(file) + ": ");
    return error;
}

// Returns the error's damage. The message of any other error becomes `what`.
Damage damage_from(const Error& error);

}  // namespace raftbus
