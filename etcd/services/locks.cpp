// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/locks.hpp"

#include <fmt/format.h>

#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/transactions.hpp"
#include "etcd/services/writes.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

// A contender that has no lease gets one of this length, which nobody renews.
constexpr std::uint64_t kDefaultLeaseMs = 60'000;
// A request that the node makes for a contender is repeated after this time.
constexpr Duration kLockRetry = std::chrono::milliseconds(200);

using OnHeld = std::function<void(const LeaderKey& key, const ResponseHeader& header)>;

// Returns a request for the contenders, the oldest first.
RangeRequest contenders_of(const Bytes& name) {
    return {.key = name + '/',
            .range_end = name + char('/' + 1),
            .limit = 1,
            .sort_target = SortTarget::create};
}

RequestOp put_op(PutRequest put) {
    return {.request_put = std::make_unique<PutRequest>(std::move(put))};
}

// Returns a Txn whose condition is that the key was created at that revision; 0: that it is absent.
TxnRequest if_created_at(const Bytes& key, std::int64_t revision) {
    TxnRequest txn;
    txn.compare.push_back(
        {.target = CompareTarget::create, .key = key, .create_revision = revision});
    return txn;
}

// Calls `then` with the revision of the first matching change after `after`, or with 0 if the
// caller must read the keys again.
void await_change(Exchange& exchange, client::Watch watch, std::int64_t after,
                  const std::function<void(std::int64_t revision)>& then) {
    watch.from = native_number(after + 1);
    exchange.watch(watch, [&exchange, then](const ValueView& message) {
        if (failed_with(message, ErrorCode::compacted)) return then(0);
        // The read shows whether the user has really lost access, or only has a new key.
        if (is_throttled(message) || lost_its_key(message))
            return exchange.run_after(kLockRetry, [then] { then(0); });
        if (!succeeded(message)) return exchange.finish(status_of(message));
        const auto event = exchange.translator().native().current_event(message);
        if (!event) return;
        exchange.cancel_watch(message[Field::id].number());
        then(event->revision());
    });
}

void await_turn(Exchange& exchange, const LeaderKey& own, const OnHeld& then) {
    RangeRequest own_and_previous = contenders_of(own.name);
    own_and_previous.limit = 2;
    own_and_previous.sort_order = SortOrder::descend;
    own_and_previous.keys_only = true;
    own_and_previous.max_create_revision = own.rev;
    read_range(exchange, own_and_previous, [&exchange, own, then](const RangeResponse& found) {
        if (found.kvs.empty() || found.kvs[0].key != own.key ||
            found.kvs[0].create_revision != own.rev)
            return exchange.finish({Code::unknown, "mutex: session is expired"});
        if (found.kvs.size() == 1) return then(own, found.header);
        await_change(exchange, {.key = found.kvs[1].key, .only = WatchOnly::deletes},
                     found.header.revision,
                     [&exchange, own, then](std::int64_t) { await_turn(exchange, own, then); });
    });
}

// Removes the key of a call that has failed, provided that the call has created the key and no
// retry has written it since. A retry has the same key, lease and create revision.
class Withdrawal : public std::enable_shared_from_this<Withdrawal> {
public:
    Withdrawal(Exchange& exchange, Bytes key)
        : translator_(exchange.translator()), route_(exchange.call().route), key_(std::move(key)) {}

    // The two events happen in either order, because a Put can outlast its call.
    void key_created(std::uint64_t revision) {
        created_ = revision;
        withdraw_if_due();
    }
    void call_failed() {
        failed_ = true;
        withdraw_if_due();
    }

private:
    static constexpr int kAttemptsMax = 300;

    void withdraw_if_due() {
        if (!failed_ || created_ == 0) return;
        const auto retry = [self = shared_from_this()](const ValueView& reply) {
            const bool may_pass_later =
                !succeeded(reply) && status_of(reply).code == Code::unavailable;
            if (may_pass_later && ++self->attempts_ < kAttemptsMax)
                self->translator_.run_at(self->translator_.now() + kLockRetry,
                                         [self] { self->withdraw_if_due(); });
        };
        translator_.native().send(
            route_, client::Delete{.key = key_, .condition = {.if_revision = created_}}, retry);
    }

    Translator& translator_;
    const LocalRoute route_;
    const Bytes key_;
    std::uint64_t created_ = 0;  // The revision of the call's Put, if that has created the key.
    bool failed_ = false;
    int attempts_ = 0;
};

void contend(Exchange& exchange, CampaignRequest contender, const OnHeld& then) {
    if (contender.lease == 0) {
        const auto with_lease = [&exchange, contender, then](const ValueView& reply) {
            contend(exchange, {contender.name, signed_in(reply[Field::lease]), contender.value},
                    then);
        };
        return exchange.ask(client::GrantLease{.ttl_ms = kDefaultLeaseMs}, with_lease);
    }
    const LeaderKey own{contender.name, fmt::format("{}/{:x}", contender.name, contender.lease), 0,
                        contender.lease};
    const auto withdrawal = std::make_shared<Withdrawal>(exchange, own.key);
    exchange.on_failure = [withdrawal] { withdrawal->call_failed(); };

    // A contender that exists keeps its place, because a Put does not change the create revision.
    NativeRequest put =
        request_of(PutRequest{own.key, std::move(contender.value), own.lease, /*prev_kv=*/true});
    const auto note_creation = [withdrawal, key = own.key](const ValueView& reply) {
        if (succeeded(reply) && !previous_in(key, reply))
            withdrawal->key_created(reply[Field::revision].number());
    };
    const auto wait = [&exchange, own, then](const ValueView& reply) {
        const std::optional<KeyValue> previous = previous_in(own.key, reply);
        LeaderKey placed = own;
        placed.rev = previous ? previous->create_revision : signed_in(reply[Field::revision]);
        await_turn(exchange, placed, then);
    };
    exchange.ask(std::move(put), wait, note_creation);
}

// Reports the leader at `revision` unless that version of its key was `reported`, and continues
// with the next change. Revision 0 is the newest one.
void observe(Exchange& exchange, const Bytes& name, std::int64_t revision, std::int64_t reported) {
    RangeRequest oldest = contenders_of(name);
    oldest.revision = revision;
    read_range(exchange, oldest, [=, &exchange](const RangeResponse& found) {
        const std::int64_t current = found.kvs.empty() ? 0 : found.kvs[0].mod_revision;
        if (current != 0 && current != reported)
            exchange.send(LeaderResponse{found.header, found.kvs[0]});
        await_change(exchange, {.key = oldest.key, .prefix = true}, found.header.revision,
                     [&exchange, name, current](std::int64_t next) {
                         observe(exchange, name, next, current);
                     });
    });
}

RpcStatus leader_not_provided() {
    return {Code::unknown, R"("leader" field must be provided)"};
}

}  // namespace

void serve_lock(Exchange& exchange, const LockRequest& lock) {
    contend(exchange, {lock.name, lock.lease},
            [&exchange](const LeaderKey& own, const ResponseHeader& header) {
                exchange.reply(LockResponse{header, own.key});
            });
}

void serve_unlock(Exchange& exchange, const UnlockRequest& unlock) {
    if (unlock.key.empty()) return exchange.finish(key_not_provided());
    exchange.ask(client::Delete{.key = unlock.key}, [&exchange](const ValueView& reply) {
        exchange.reply(HeaderResponse{exchange.header(revision_in(reply))});
    });
}

void serve_campaign(Exchange& exchange, const CampaignRequest& campaign) {
    contend(exchange, campaign, [&exchange](const LeaderKey& own, const ResponseHeader& header) {
        exchange.reply(CampaignResponse{header, own});
    });
}

void serve_proclaim(Exchange& exchange, const ProclaimRequest& proclaim) {
    if (!proclaim.leader) return exchange.finish(leader_not_provided());
    const LeaderKey& leader = *proclaim.leader;
    const RpcStatus not_leader{Code::unknown, "election: not leader"};
    if (leader.rev <= 0) return exchange.finish(not_leader);
    TxnRequest txn = if_created_at(leader.key, leader.rev);
    txn.success.push_back(put_op({leader.key, proclaim.value, leader.lease}));
    run_txn(exchange, std::move(txn), [&exchange, not_leader](const TxnResponse& response) {
        response.succeeded ? exchange.reply(HeaderResponse{response.header})
                           : exchange.finish(not_leader);
    });
}

void serve_resign(Exchange& exchange, const ResignRequest& resign) {
    if (!resign.leader) return exchange.finish(leader_not_provided());
    TxnRequest txn = if_created_at(resign.leader->key, resign.leader->rev);
    content_of(txn.success.emplace_back().request_delete_range).key = resign.leader->key;
    run_txn(exchange, std::move(txn), [&exchange](const TxnResponse& response) {
        exchange.reply(HeaderResponse{response.header});
    });
}

void serve_leader(Exchange& exchange, const LeaderRequest& request) {
    read_range(exchange, contenders_of(request.name), [&exchange](const RangeResponse& found) {
        if (found.kvs.empty()) return exchange.finish({Code::unknown, "election: no leader"});
        exchange.reply(LeaderResponse{found.header, found.kvs[0]});
    });
}

void serve_observe(Exchange& exchange, const LeaderRequest& request) {
    observe(exchange, request.name, 0, 0);
}

}  // namespace raftbus::etcd
