// SPDX-License-Identifier: MPL-2.0
// command: a client's write inside a batch body. A body is `count` msgpack arrays, one after the
// other. The gateway that took the requests packs it once; every state machine decodes it.
//
// This is the grammar of the log's commands. Square brackets are msgpack arrays, and `|` marks the
// places at which an array may end early.
//
//   command     := [kind, key?, value?, if_revision?, if_value?, ttl_ms?, session, seq, value_crc?,
//                   author, rotations, time_ms, traceparent]
// A field with `?` may be nil. Absent fields at the end are left out, but the author's three fields
// stay together. The value of a `set` or an `apply` is opaque. These values are varints:
//   lease       := nothing                   GrantLease (actions.hpp)
//                  session_life_ms           GrantLease with a session
//                  id 0                      GrantChosenLease
//                  id left_ms owner          RestoreLease
//   renew       := id...                     RenewLeases
//   revoke      := id                        RevokeLease
//   quota       := keys_max bytes_max        SetQuota, on the prefix `key`
//                  0 bytes_max 1 node        SetBackendQuota
//                  0 ignored 2 node          RaiseAlarm
//                  0 ignored 3 0             DisarmAlarms
//   setting     := nothing, or value         ChangeSetting, of the name `key`
//   compact     := floor                     CompactHistory
//   announce    := node version              AnnounceMachine
//   load        := offset, image_bytes + 1 or 0, sized bytes | time_us | sized image_info
// These values are msgpack:
//   keys        := an auth::KeyChange (messages/auth/keyring.hpp)
//   transaction := [items_max, bytes_max, [condition...], [step...], [step...] | alone]
//   condition   := [key, value?, revision?, present? | unchanged_since?, count?, lease? |
//                   group, comparison?]
//   comparison  := [target, relation, number, bytes, range, end?]
//   step        := [kind, key, value, ttl_ms, end?, limit, keys_only | lease, by, previous,
//                   sequence, reverse | keep_ttl, with_ttl | with_version, existing, whole,
//                   group, then, otherwise | up_to_limit]
//
// Owns: the commands and their bytes. Must not know: who sends them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/types.hpp"

namespace raftbus {

enum class CommandKind : std::uint8_t {
    set = 1,
    erase = 2,
    no_op = 3,
    session = 4,  // opens a session; Sessions::fresh_id() gives its id
    transaction = 5,
    keys = 6,
    lease = 7,
    renew = 8,
    revoke = 9,
    quota = 10,
    setting = 11,
    compact = 12,
    apply = 13,  // Its value is a command for the user's machine.
    announce = 14,
    load = 15,
};

// The properties of one kind of command.
struct CommandInfo {
    // kDigestsValue: the state's digest covers the value, whatever the command's outcome is.
    enum Flag : unsigned { kHasKey = 1, kHasValue = 2, kDigestsValue = 4 };
    std::string_view name;  // in a LOG reply; empty: this release does not know the kind
    unsigned flags = 0;
    constexpr bool has(Flag flag) const { return (flags & flag) != 0; }
};
[[gnu::always_inline]] constexpr CommandInfo info_of(CommandKind kind) {
    using enum CommandInfo::Flag;
    switch (kind) {
            // clang-format off
        case CommandKind::set: return {"set", kHasKey | kHasValue};
        case CommandKind::erase: return {"delete", kHasKey};
        case CommandKind::no_op: return {"no-op"};
        case CommandKind::session: return {"session"};
        case CommandKind::transaction: return {"txn", kHasValue | kDigestsValue};
        case CommandKind::keys: return {"keys", kHasValue};
        case CommandKind::lease: return {"lease", kHasValue | kDigestsValue};
        case CommandKind::renew: return {"renew", kHasValue | kDigestsValue};
        case CommandKind::revoke: return {"revoke", kHasValue | kDigestsValue};
        case CommandKind::quota: return {"quota", kHasKey | kHasValue | kDigestsValue};
        case CommandKind::setting: return {"setting", kHasKey | kHasValue | kDigestsValue};
        case CommandKind::compact: return {"compact", kHasValue | kDigestsValue};
        case CommandKind::apply: return {"apply", kHasValue | kDigestsValue};
        case CommandKind::announce: return {"announce", kHasValue | kDigestsValue};
        case CommandKind::load: return {"load", kHasValue | kDigestsValue};
            // clang-format on
    }
    return {};
}

inline constexpr std::size_t kSummedOnceFrom = 4 << 10;

// The client that sent a command.
struct Author {
    std::string_view name;        // empty: it has no key, or the node itself made the command
    std::uint32_t rotations = 0;  // tells which of the name's keys it used
    std::uint64_t time_ms = 0;    // by the wall clock of the node that took the request

    // Returns the author of a client that may write only while no login is required.
    static Author guest() { return {.rotations = 1}; }
    bool is_guest() const { return name.empty() && rotations != 0; }
    WallTime time() const { return WallTime(static_cast<std::int64_t>(time_ms) * 1000); }
    bool operator==(const Author&) const = default;
};

// Views into a body, or into memory that the caller keeps alive. commands::decode() interprets the
// value.
struct Command {
    CommandKind kind = CommandKind::no_op;
    std::string_view key;
    std::string_view value;
    // Conditions: the key's revision is this one (0: the key is absent); its value is this one.
    std::optional<std::uint64_t> if_revision;
    std::optional<std::string_view> if_value;
    // set: the key expires after this time; 0: never. session: it ends after this time without use.
    std::uint64_t ttl_ms = 0;
    std::uint64_t session = 0;  // that the write belongs to, if it has a seq
    std::uint64_t seq = 0;      // the write's number in the session, from 1; 0: it has no session
    // set: the CRC32C of a value of kSummedOnceFrom bytes or more, so that no state sums it again.
    std::optional<std::uint32_t> value_crc = {};
    Author author = {};
    std::string_view traceparent = {};  // for the watchers of what it changes; empty: none
    bool operator==(const Command&) const = default;
};

// Returns why the log cannot hold the command, or null if the command is valid.
const char* validate(const Command& command);

// Appends the command, which must be valid, to `body`. Allocates nothing but what the string needs
// to grow. Returns where its value ends in the body, if it has one.
std::size_t append_command(std::string& body, const Command& command);

// Walks over a body without copying.
class CommandReader {
public:
    explicit CommandReader(std::string_view body) : rest_(body) {}
    bool done() const { return rest_.empty(); }
    // The next command. An error if the bytes are not one.
    Result<Command> next();
    // Skips the following sets that have no options, and returns their number. This is several
    // times faster than next().
    std::uint64_t skip_plain_sets();

private:
    std::string_view rest_;
};

}  // namespace raftbus
