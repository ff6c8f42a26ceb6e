// SPDX-License-Identifier: MPL-2.0
// startup: polls the node's status until the cluster has what the port needs, and makes the
// translator hold the first calls back meanwhile. A subclass decides which changes are needed.
//
// Invariant: at most one poll is scheduled or in flight, and none follows once the node stops.
#pragma once

#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

class Startup {
public:
    using Report = std::function<void(const std::string& text)>;

    Startup(Startup&&) = delete;
    virtual ~Startup() = default;

protected:
    struct Verdict {
        bool holds_calls = false;
        std::optional<Duration> poll_after = {};  // Without it, the start-up is complete.
    };

    // The translator must outlive this object. The first poll is in its next turn.
    explicit Startup(Translator& translator);

    Translator& translator() const { return translator_; }
    Duration waited() const { return translator_.now() - begun_; }
    // Returns true once the node has applied its log up to the least `log_end` that was passed.
    bool has_applied(const ValueView& status, std::uint64_t log_end);

    // Sends a request of the node's own. `then` is not called if the node is stopping by then.
    void change(NativeRequest request, OnReply then);
    // These two methods enclose a change that is made in another way. The second one returns false
    // if the node is stopping.
    void begin_change() { ++changing_; }
    bool end_change();
    bool is_changing() const { return changing_ > 0; }

private:
    virtual Verdict examine(const ValueView& status) = 0;

    void poll(Duration delay);
    void on_status(const ValueView& status);

    Translator& translator_;
    const Moment begun_;
    std::size_t changing_ = 0;  // This many changes are in flight.
    std::uint64_t log_end_ = UINT64_MAX;
};

}  // namespace raftbus::etcd
