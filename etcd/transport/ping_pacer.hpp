// SPDX-License-Identifier: MPL-2.0
// ping_pacer: limits how often a connection answers the PINGs of HTTP/2.
//
// gRPC's Go client estimates the bandwidth with a PING after every response, unless one is
// unanswered. Answering each one at once would double the reads and writes of a quiet connection.
//
// Invariants: at most one PING waits, for at most kInterval. PINGs are answered in order, and a
// PING that follows a pause of kInterval is answered at once, so keepalive probes do not wait.
// Must not know: how an answer is sent.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "etcd/translator/translator.hpp"

namespace raftbus::etcd {

// A timer refers to the pacer weakly, so the pacer must be owned by a shared pointer.
class PingPacer : public std::enable_shared_from_this<PingPacer> {
public:
    using Payload = std::array<std::uint8_t, 8>;
    static constexpr Duration kInterval = std::chrono::milliseconds(100);

    // The translator must outlive the pacer.
    PingPacer(Translator& translator, std::function<void(const Payload&)> answer)
        : translator_(translator), answer_(std::move(answer)) {}

    // A client that sends a second PING before the first one is answered gains nothing from a
    // delay, so it gets both answers at once.
    void on_ping(const Payload& ping) {
        const bool waits = !waiting_ && translator_.now() < due_;
        answer_waiting();
        if (!waits) return answer(ping);
        waiting_ = ping;
        if (std::exchange(timer_set_, true)) return;
        translator_.run_at(due_, [weak = weak_from_this()] {
            const std::shared_ptr<PingPacer> pacer = weak.lock();
            if (!pacer) return;
            pacer->timer_set_ = false;
            pacer->answer_waiting();
        });
    }

private:
    void answer_waiting() {
        if (const std::optional<Payload> ping = std::exchange(waiting_, std::nullopt))
            answer(*ping);
    }
    void answer(const Payload& ping) {
        due_ = translator_.now() + kInterval;
        answer_(ping);
    }

    Translator& translator_;
    const std::function<void(const Payload&)> answer_;
    std::optional<Payload> waiting_;
    Moment due_;  // The next answer is due then.
    bool timer_set_ = false;
};

}  // namespace raftbus::etcd
