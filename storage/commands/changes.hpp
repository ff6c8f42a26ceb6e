// SPDX-License-Identifier: MPL-2.0
// changes: what happened to keys, reported one by one as it happens, or later from the log.
//
// Owns: the form of a change. Must not know: the listeners.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "messages/client/replies.hpp"

namespace raftbus {

// What is stored under a key.
struct KvFound {
    std::string_view value;
    std::uint64_t revision = 0;  // the index of the command that wrote it
    WallTime expires_at;         // 0: never
    std::uint64_t unread = 0;  // bytes of a large value that was not fetched; `value` is empty then
    std::uint64_t size() const { return value.size() + unread; }
};

// Its views are valid only during the call.
struct Change {
    KeyEvent event = KeyEvent::set;
    std::string_view key;
    std::string_view value;             // of a set
    std::uint64_t revision = 0;         // of an erase or expiry: the index of the entry that did it
    std::string_view traceparent = {};  // of the request that did it; may be empty
    // Only as it happens: the time to live of a set, or of its lease; 0: none.
    std::uint64_t ttl_ms = 0;
    // Only as it happens, and if the past wants the key: what it held.
    const std::optional<KvFound>* before = nullptr;
    // Only from the log: an APPEND made the value, which is no longer kept. `value` is empty.
    bool value_lost = false;
};

class ChangeSink {
public:
    virtual void on_change(const Change& change) = 0;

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
