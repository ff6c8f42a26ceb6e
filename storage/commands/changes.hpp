// SPDX-License-Identifier: MPL-2.0
// changes: what happened to keys, reported one by one as it happens, or later from the log.
//
// Owns: the form of a change. Must not know: the listeners.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "messages/protocol/replies.hpp"

namespace raftbus {

struct KeyInterval;

// A place between two changes. Its offset counts the earlier changes of the revision.
struct ChangePosition {
    LogIndex revision;
    std::uint64_t offset = 0;

    auto operator<=>(const ChangePosition&) const = default;

    // Moves to a change of `next`, which must directly follow this place.
    void enter(std::uint64_t next) {
        if (next != revision.value) *this = {LogIndex(next)};
    }
};

// What is stored under a key.
struct KvFound {
    std::string_view value;
    std::uint64_t revision = 0;  // the index of the command that wrote it
    WallTime expires_at;         // 0: never
    std::uint64_t unread = 0;  // bytes of a large value that was not fetched; `value` is empty then
    KeyOrigin origin = {};
    std::uint64_t lease = 0;  // Only the record of a change knows the lease that the key had.
    std::uint64_t size() const { return value.size() + unread; }
};

// The milliseconds from `clock` to `end`, rounded up, as a valid time to live; 0: `end` has passed.
inline std::uint64_t ms_until(WallTime end, WallTime clock) {
    if (end <= clock) return 0;
    return std::min(static_cast<std::uint64_t>(end.value - clock.value + 999) / 1'000,
                    kIndexEnd - 1);
}

// Its views are valid only during the call.
struct Change {
    KeyEvent event = KeyEvent::set;
    std::string_view key;
    std::string_view value;             // of a set
    std::uint64_t revision = 0;         // of an erase or expiry: the index of the entry that did it
    std::string_view traceparent = {};  // of the request that did it; may be empty
    // Only as it happens: the time to live of a set, or of its lease; 0: none.
    std::uint64_t ttl_ms = 0;
    // What the key held, if the history records the key. The log does not have it. A large value is
    // read only for a sink that needs it.
    const std::optional<KvFound>* before = nullptr;
    // Only from the log: an APPEND made the value, which is no longer kept. `value` is empty.
    bool value_lost = false;
    // The lease of a set; 0: none. It is known as the change happens, and if `origin` is set.
    std::uint64_t lease = 0;
    // The key's origin after a set. The log does not have it, nor does a store without key
    // versions.
    std::optional<KeyOrigin> origin = {};
};

// A change of a lease, a quota or a setting. It is reported only as it happens.
struct PartChange {
    enum class Kind : std::uint8_t {
        lease,    // id, ttl_ms, remaining ms, 1 if it is also a session; the name of its owner
        renew,    // the ids
        release,  // the id of a lease that was revoked or has expired
        quota,    // keys_max, bytes_max; the prefix
        setting,  // the value, or no number if it is unset; its name
    };
    Kind kind = Kind::lease;
    std::uint64_t revision = 0;
    std::span<const std::uint64_t> numbers;
    std::string_view name;
};

class ChangeSink {
public:
    virtual void on_change(const Change& change) = 0;
    virtual void on_part(const PartChange&) {}
    // The command of this revision has changed the keyring or the user's machine.
    virtual void on_audited_command(std::uint64_t /* revision */) {}
    // Returns true if the next change of the key must come with the value that it replaces.
    virtual bool needs_previous(std::string_view /* key */) { return false; }

    // The revision is about to delete many keys of the range, and has changed no key so far.
    virtual void on_large_deletion(const KeyInterval&, std::uint64_t /* revision */) {}
    // The remaining deletions of this revision in the range happen after later changes.
    virtual void on_detached(const KeyInterval&, std::uint64_t /* revision */) {}
    // Reports one of those deletions.
    virtual void on_late_change(const Change&) {}

protected:
    ~ChangeSink() = default;
};

// A sink that is a function.
template <class Use>
class ChangeSinkOf final : public ChangeSink {
public:
    explicit ChangeSinkOf(Use use) : use_(std::move(use)) {}
    void on_change(const Change& change) override { use_(change); }

private:
    Use use_;
};

}  // namespace raftbus
