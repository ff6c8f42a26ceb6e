// SPDX-License-Identifier: MPL-2.0
// comparison: compares the keys of a move with its target, and writes the result into a plan.
//
// Owns: the checks that all moves share: protection, locks, limits, quotas and permissions. They
// report only what is certain, and change no key. Must not know: the commands.
#pragma once

#include <set>

#include "cli/migrate/plan.hpp"

namespace raftbus::cli::moving {

// One key of the source.
struct Record {
    std::string_view key;
    std::uint64_t value_bytes = 0;
    std::size_t digest = 0;  // The result of digest_of().
    bool expires = false;
    bool was_moved = false;  // An earlier move has written the key, so an absent key stays absent.
};
inline std::size_t digest_of(std::string_view value) {
    return std::hash<std::string_view>()(value);
}
using VisitRecord = std::function<void(const Record&)>;

// What happens to the keys that the target already has.
enum class OldKeys : std::uint8_t {
    overwritten,  // Those that the source has too are written again.
    kept,
    made_equal,  // Those that differ are written, and those that the source lacks are deleted.
};

struct Move {
    std::string_view name;                         // "restore"
    std::function<void(const VisitRecord&)> each;  // It visits each key once, in key order.
    OldKeys old_keys = OldKeys::overwritten;
    std::string prefix = {};       // All keys of the source have this prefix.
    bool writes_in_order = false;  // A quota then has to suffice after each key.
    bool is_protected = false;     // The source proves that only some clients could read its keys.
    // The progress records have this prefix, and the move creates this many of them.
    std::string notes = {};
    std::uint64_t new_notes = 0;
    // The move replaces these settings, and the quotas on these prefixes.
    std::set<std::string, std::less<>> own_settings = {}, own_quotas = {};
};

// Without a target, the keys are only counted. Throws Failure.
void compare(const Move& move, blocking::Client* target, Plan& plan);
// The one check of compare() that needs no keys.
void check_protection(bool is_source_protected, blocking::Client& target, Plan& plan);

// Returns true if the cluster with this reply to STATUS authenticates its clients.
bool is_protected(const Value& status);
// Returns false if the client has a credential without the admin role. Throws Failure.
bool is_admin(blocking::Client& cluster);

}  // namespace raftbus::cli::moving
