// SPDX-License-Identifier: MPL-2.0
#include "sim/clients/etcd_locker.hpp"

#include "etcd/api/protobuf.hpp"
#include "sim/checkers/cluster_rules.hpp"
#include "sim/clients/store_clients.hpp"

namespace raftbus::sim {
namespace {

constexpr Duration kLockerPatience = std::chrono::seconds(1);
constexpr std::int64_t kLockerLeaseSeconds = 3;

std::string etcd_lock_name() {
    return std::string(StoreClients::kPrefix) + "etcd/lock";
}

}  // namespace

template <class Response, class Request>
void EtcdLocker::call(std::string_view path, const Request& request, Duration patience,
                      std::function<void(const Response*)> then) {
    const auto end = [ended = std::make_shared<bool>(), then](const Response* response) {
        if (!std::exchange(*ended, true)) then(response);
    };
    const auto on_message = [end](const std::string& message) {
        const auto response = etcd::protobuf::decode<Response>(message);
        end(&response);
    };
    const NodeId node = cluster_.some_node(random_, true);
    const std::uint64_t number =
        ports_.call(node, path, etcd::protobuf::encode(request), kLockerPatience,
                    {on_message, [end](const etcd::RpcStatus&) { end(nullptr); }});
    cluster_.after(patience, [end] { end(nullptr); });
    // The node may learn only much later that the client has given up.
    const Duration noticed = Duration(random_.below(2) * random_.below(500'000));
    cluster_.after(patience + noticed, [=, this] { ports_.abandon(node, number); });
}

void EtcdLocker::after_pause(std::function<void()> step) {
    cluster_.after(Duration(random_.below(300'000)), [this, step = std::move(step)] {
        if (!stopped_) step();
    });
}

void EtcdLocker::grant() {
    incarnation_ = cluster_.rules().incarnation().since;
    const auto then = [this](const etcd::LeaseResponse* response) {
        constexpr int kAttempts = 8;
        if (!response) return after_pause([this] { grant(); });
        lease_ = response->id;
        contend(kAttempts);
    };
    call<etcd::LeaseResponse>("/v3/lease/grant", etcd::LeaseGrantRequest{kLockerLeaseSeconds},
                              kLockerPatience, then);
}

void EtcdLocker::contend(int attempts_left) {
    if (attempts_left == 0 || stopped_) return after_pause([this] { grant(); });
    const auto held_with = [=, this](const std::string* key) {
        constexpr int kChecks = 3;
        if (!key) return contend(attempts_left - 1);
        key_ = *key;
        check(kChecks);
    };
    const Duration patience(1'000 << random_.below(10));
    if (random_.below(2) == 0)
        return call<etcd::LockResponse>(
            "/v3/lock/lock", etcd::LockRequest{etcd_lock_name(), lease_}, patience,
            [held_with](const auto* response) { held_with(response ? &response->key : nullptr); });
    call<etcd::CampaignResponse>("/v3/election/campaign",
                                 etcd::CampaignRequest{etcd_lock_name(), lease_, "v"}, patience,
                                 [held_with](const auto* response) {
                                     held_with(response ? &response->leader.key : nullptr);
                                 });
}

// The transaction fails unless the lease is alive, because it also writes a key with that lease.
void EtcdLocker::check(int checks_left) {
    if (checks_left == 0) return unlock();
    etcd::TxnRequest txn;
    txn.success.emplace_back().request_range = std::make_unique<etcd::RangeRequest>(
        etcd::RangeRequest{etcd_lock_name() + '/', etcd_lock_name() + char('/' + 1)});
    txn.success.emplace_back().request_put =
        std::make_unique<etcd::PutRequest>(etcd::PutRequest{etcd_lock_name() + "ed", "v", lease_});
    const auto then = [this, checks_left](const etcd::TxnResponse* response) {
        if (response && incarnation_ == cluster_.rules().incarnation().since) {
            const auto& keys = response->responses.at(0).response_range->kvs;
            const auto oldest =
                std::ranges::min_element(keys, {}, &etcd::KeyValue::create_revision);
            if (oldest == keys.end() || oldest->key != key_)
                throw RuleBroken("the etcd port takes a lock away from its holder");
        }
        after_pause([this, checks_left] { check(checks_left - 1); });
    };
    call<etcd::TxnResponse>("/v3/kv/txn", txn, kLockerPatience, then);
}

void EtcdLocker::unlock() {
    call<etcd::HeaderResponse>("/v3/lock/unlock", etcd::UnlockRequest{key_}, kLockerPatience,
                               [this](const auto*) { after_pause([this] { grant(); }); });
}

}  // namespace raftbus::sim
