// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/lock_claim.hpp"

#include <random>

#include "base/os/this_process.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/protocol/printable.hpp"

namespace raftbus::v1::detail {
namespace {

void require_marker(ListWriter conditions, std::string_view lock) {
    using client::Comparison;
    const auto add = [&](Comparison::Relation relation, std::string_view bound) {
        const Comparison test{
            .target = Comparison::Target::value, .relation = relation, .bytes = bound};
        conditions.add(client::TxnCondition{.key = lock, .comparison = test});
    };
    add(Comparison::Relation::greater, LockMarker::kStart);
    add(Comparison::Relation::less, LockMarker::kEnd);
}

// The condition sees the state before the enclosing transaction has deleted the holder's key.
void delete_marker_of_last_holder(client::TxnWriter txn, const LockKeys& keys) {
    txn.conditions().add(client::TxnCondition{.key = keys.holders(), .count = 1});
    txn.then().add(client::Delete{.key = keys.lock});
}

}  // namespace

LockClaim LockClaim::draw(std::string_view name, LockMode mode) {
    std::random_device random;
    const std::string id = std::to_string(std::uint64_t{random()} << 32 | random());
    return {.keys = {std::string(client::kLockPrefix).append(name)},
            .mode = mode,
            .id = id,
            .identity = describe_holder(id)};
}

Body LockClaim::release_request(std::string_view waiter_key) const {
    if (mode.is_exclusive() && waiter_key.empty())
        return client::Delete{.key = keys.lock, .condition = {.if_value = identity}};
    const std::string key = held_key();
    Body request;
    client::TxnWriter txn(request.fields());
    ListWriter conditions = txn.conditions();
    conditions.add(client::TxnCondition{.key = key, .value = held_value()});
    if (!mode.is_exclusive()) require_marker(conditions, keys.lock);

    ListWriter if_held = txn.then();
    if_held.add(client::Delete{.key = key});
    if (!mode.is_exclusive())
        delete_marker_of_last_holder(client::TxnWriter(if_held.add_map()), keys);

    ListWriter otherwise = txn.otherwise();
    if (!mode.is_exclusive()) otherwise.add(client::Delete{.key = key});
    if (!waiter_key.empty()) otherwise.add(client::Delete{.key = waiter_key});
    return request;
}

std::string LockClaim::name() const {
    return client::printable(keys.lock, keys.lock.size());
}

}  // namespace raftbus::v1::detail
