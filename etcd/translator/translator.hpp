// SPDX-License-Identifier: MPL-2.0
// translator: serves etcd's calls with requests of the native protocol. It has no I/O and no clock:
// its owner passes in the calls, the gateway's replies and the time.
//
// Owns: what all calls share: the native client, the memory budget, timers, and the facts about the
// cluster that every response has in its header. Must not know: sockets, HTTP, TLS.
#pragma once

#include <map>
#include <vector>

#include "etcd/api/messages.hpp"
#include "etcd/translator/count_cache.hpp"
#include "etcd/translator/native_client.hpp"
#include "messages/types.hpp"

namespace raftbus::etcd {

class Exchange;
class Responder;
struct Call;

struct TranslatorOptions {
    std::uint64_t memory_bytes = 256 << 20;
    // Returns the size of the node's data on disk.
    std::function<std::uint64_t()> data_bytes = [] { return 1; };
};

class Translator {
public:
    // The gateway must outlive the translator, and the translator all of its exchanges.
    Translator(LocalSender& gateway, TranslatorOptions options, Moment now);

    // The responder must live until the exchange has finished or was abandoned.
    std::shared_ptr<Exchange> begin(Call call, Responder& responder);
    void on_reply(std::string_view body) { native_.on_reply(body); }
    // Sets the time, and runs the functions that are due.
    void advance(Moment now);
    std::optional<Moment> next_due() const;
    // Returns a number that no other route has.
    std::uint64_t new_route() { return ++last_route_; }

    // ---- for exchanges

    Moment now() const { return now_; }
    void run_at(Moment when, std::function<void()> work) { timers_.emplace(when, std::move(work)); }
    NativeClient& native() { return native_; }
    Budget& budget() { return budget_; }
    CountCache& counts() { return counts_; }
    const TranslatorOptions& options() const { return options_; }
    // With a revision of 0, the header has the newest revision that the translator has seen.
    ResponseHeader header(std::uint64_t revision = 0);
    // Takes the facts of a STATUS reply.
    void on_status(const Value& status);

private:
    void ask_status();
    void serve_waiting();
    void check_leader();

    const TranslatorOptions options_;
    Budget budget_;
    NativeClient native_;
    CountCache counts_;
    Moment now_;
    std::multimap<Moment, std::function<void()>> timers_;
    std::uint64_t last_route_ = 0;  // Route 0 is the translator's own.

    ResponseHeader header_{.revision = 1};
    std::optional<Moment> status_at_;               // When the last STATUS reply arrived.
    std::optional<Moment> leaderless_since_;        // It is set while the node knows no leader.
    bool asking_ = false;                           // A STATUS request is in flight.
    std::vector<std::weak_ptr<Exchange>> waiting_;  // These calls wait for that request.
    // These streams end if the node has no leader. check_leader() is due while there are any.
    std::vector<std::weak_ptr<Exchange>> needing_leader_;
};

}  // namespace raftbus::etcd
