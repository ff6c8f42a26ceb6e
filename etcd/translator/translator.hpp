// SPDX-License-Identifier: MPL-2.0
// translator: serves etcd's calls with requests of the native protocol. It has no I/O and no clock:
// its owner passes in the calls, the gateway's replies and the time.
//
// Owns: what all calls share: the native client, the memory budget, timers, and the serving state.
// Must not know: sockets, HTTP, TLS.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "etcd/api/url.hpp"
#include "etcd/translator/backend_quota.hpp"
#include "etcd/translator/block_pool.hpp"
#include "etcd/translator/count_cache.hpp"
#include "etcd/translator/list_queue.hpp"
#include "etcd/translator/meters.hpp"
#include "etcd/translator/node_view.hpp"
#include "etcd/translator/secrets.hpp"

namespace raftbus::etcd {

class Responder;
struct Call;

struct DiskUsage {
    std::uint64_t data_bytes = 1;  // The size of the node's data.
    std::uint64_t free_bytes = 0;  // The free space on its disk.
};

struct TranslatorOptions {
    std::uint64_t memory_bytes = 256 << 20;
    // Passes the figures to its argument, now or in a later turn, or returns false if it is busy.
    std::function<bool(std::function<void(const DiskUsage&)>)> measure_disk = [](const auto& then) {
        then(DiskUsage());
        return true;
    };
    // It must outlive the translator. Without it, the calls that need a password are not served.
    Secrets* secrets = nullptr;
    // The limits on a request, and on each list of a Txn. The initial values are etcd's defaults.
    std::size_t request_bytes_max = 1536 << 10, txn_ops_max = 128;
    // The node's minimum election timeout. A longer one lengthens the waits for a leader.
    Duration election_timeout{};
    // An idle watch with progress_notify gets a report at this interval.
    Duration progress_interval = std::chrono::seconds(5);
    // The maximum number of concurrent calls on one gRPC connection.
    std::uint32_t streams_max = 4'096;

    // Only `raftbus etcd` sets the remaining fields.
    std::optional<PeerSchemes> peer_schemes = {};
    // MemberAdd refuses a learner while the cluster has this many.
    std::uint64_t learners_max = UINT64_MAX;
    // Passes the text of /metrics to its argument in a later turn, or returns false if it is busy.
    std::function<bool(std::function<void(const std::string&)>)> scrape = {};
};

// A client's connection, as the translator sees it.
class Peer {
public:
    // The node has ceased to serve. The connection must send its client away, and end once the
    // calls in progress are answered. The method must not destroy the connection.
    virtual void on_service_ended() = 0;

protected:
    ~Peer() = default;
};

class Translator {
public:
    enum class Phase : std::uint8_t {
        starting,  // Calls wait, except for reports.
        running,
        stopping,  // The calls of open gRPC connections are served, unless they would wait.
    };

    // The gateway must outlive the translator, and the translator all of its exchanges and peers.
    Translator(LocalSender& gateway, TranslatorOptions options, Moment now);

    // The responder must live until the exchange has finished or was abandoned.
    std::shared_ptr<Exchange> begin(Call call, Responder& responder);
    void on_reply(const SharedBytes& body, const SharedFields& shared = {}) {
        native_.on_reply(body, shared);
    }
    // Sets the time, and runs the functions that are due.
    void advance(Moment now);
    std::optional<Moment> next_due() const;
    // Returns a number that no other route has.
    std::uint64_t new_route() { return ++last_route_; }

    // ---- the serving state

    // The phase is `running` at first. It never leaves `stopping`.
    void enter(Phase phase);
    Phase phase() const { return phase_; }
    // Returns false while clients should turn to other nodes. A lack of a quorum is no such reason.
    bool serves() const { return phase_ != Phase::stopping && view_.able() && !joining_; }
    // A joining member lacks all data, however few entries that is. Only its start may set the
    // flag.
    void set_joining(bool joining) { joining_ = joining; }
    // The probes fail while the cluster lacks settings that the node's flags ask for.
    void set_prepared(bool prepared) { prepared_ = prepared; }
    bool prepared() const { return prepared_ && phase_ != Phase::starting; }
    void attach(Peer& peer);
    void detach(Peer& peer);
    // Returns true if no connection is open, and no native request is in flight.
    bool idle() const { return peers_.empty() && native_.idle(); }

    // ---- for exchanges

    Moment now() const { return now_; }
    void run_at(Moment when, std::function<void()> work) { timers_.emplace(when, std::move(work)); }
    // The call may wait for any length of time. The translator ends it at its deadline, when the
    // node ceases to serve, and, if the call requires a leader, when the node has lost its leader.
    void supervise(const std::shared_ptr<Exchange>& exchange);
    NativeClient& native() { return native_; }
    NodeView& view() { return view_; }
    Budget& budget() { return budget_; }
    ListQueue& lists() { return lists_; }
    CountCache& counts() { return counts_; }
    BlockPool& blocks() { return blocks_; }
    BackendQuota& quota() { return quota_; }
    Meters& meters() { return meters_; }
    const Meters& meters() const { return meters_; }
    const TranslatorOptions& options() const { return options_; }

    // Takes the facts of a STATUS reply.
    void on_status(const ValueView& status);

private:
    void on_state_changed(bool served);
    void start_or_refuse(Exchange& exchange);
    void start_waiting();
    void check_later();
    void check_supervised();
    void end_at_deadline(const std::shared_ptr<Exchange>& exchange);

    const TranslatorOptions options_;
    Budget budget_;
    NativeClient native_;
    NodeView view_;
    ListQueue lists_;
    CountCache counts_;
    BlockPool blocks_{budget_.share() / 4};
    BackendQuota quota_{*this};
    Meters meters_;
    Moment now_;
    std::multimap<Moment, std::function<void()>> timers_;
    std::uint64_t last_route_ = 0;  // Route 0 is the translator's own.

    Phase phase_ = Phase::running;
    bool prepared_ = true, joining_ = false;
    std::set<Peer*> peers_;
    std::vector<std::weak_ptr<Exchange>> waiting_;  // These calls wait for a status, or the start.
    std::vector<std::weak_ptr<Exchange>> supervised_;
    bool check_due_ = false;  // A timer for the periodic check is set.
};

}  // namespace raftbus::etcd
