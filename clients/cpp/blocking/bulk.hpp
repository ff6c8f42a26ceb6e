// SPDX-License-Identifier: MPL-2.0
// bulk: many writes, many in flight at a time, each executed exactly once.
//
// Owns: a session, the numbers of the writes in it, and how long they are tried. The core sends
// them to another node if one does not answer. Must not know: what they write.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "clients/cpp/blocking/client.hpp"

namespace raftbus::blocking {

class BulkWriter {
public:
    // Gets the reply to a write that was executed. It may throw, and must not write.
    using OnReply = std::function<void(const Value&)>;

    // At most `window` writes are in flight; clamped to at least 1 and at most what a session
    // allows.
    BulkWriter(Client& client, std::uint64_t window);
    ~BulkWriter();

    // Sends a write in this object's session. Waits while too many are in flight. Throws
    // Failure if one is refused, or none is answered for too long. Its exit code is
    // not_executed only if no write of this object can have been executed.
    void write(NativeRequest request, OnReply on_reply = {});
    // Likewise sends a read, which needs no session.
    void read(NativeRequest request, OnReply on_reply);
    // Waits until `done`, which replies make true.
    void wait_until(const std::function<bool()>& done);
    // Waits until all writes are answered.
    void finish();

private:
    using Clock = std::chrono::steady_clock;
    struct Write;
    struct Ended {
        std::uint64_t seq = 0;
        Reply reply;  // without a body if no node has answered
    };

    void start(NativeRequest request, OnReply on_reply);
    bool full() const;
    void send(std::uint64_t seq);
    void pump(bool wait);
    void settle(const Ended& ended);
    [[noreturn]] void throw_refused(const Write& write, const Reply& reply) const;

    Client& client_;
    const std::uint64_t window_;
    std::uint64_t session_ = 0;  // The first write opens it.
    std::unique_ptr<Core> core_;
    std::uint64_t last_seq_ = 0;
    std::map<std::uint64_t, std::unique_ptr<Write>> under_way_;
    std::deque<Ended> ended_;  // the core has ended these calls, and they are not settled yet
    Clock::time_point progressed_at_;
    Clock::time_point turned_at_{};
    std::string obstacle_;  // why the last write has failed
};

}  // namespace raftbus::blocking
