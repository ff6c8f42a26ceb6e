// SPDX-License-Identifier: MPL-2.0
// changes: what happened to keys, reported one by one as it happens, or later from the log.
//
// Owns: the form of a change. Must not know: the listeners.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "messages/client/replies.hpp"

namespace raftbus {

using client::KeyEvent;

// Its views are valid only during the call.
struct Change {
    KeyEvent event = KeyEvent::set;
    std::string_view key;
    std::string_view value;             // of a set
    std::uint64_t revision = 0;         // of an erase or expiry: the index of the entry that did it
    std::string_view traceparent = {};  // of the request that did it; may be empty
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
