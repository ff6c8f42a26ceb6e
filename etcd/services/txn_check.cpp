// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/txn_check.hpp"

#include <absl/container/flat_hash_set.h>

#include <algorithm>

#include "etcd/services/keys.hpp"
#include "etcd/services/writes.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

// The writes that some operations may make, on any path through them.
struct Writes {
    absl::flat_hash_set<std::string_view> puts;
    std::vector<const DeleteRangeRequest*> deletions;

    bool delete_a_put_of(const Writes& other) const {
        return std::ranges::any_of(deletions, [&](const DeleteRangeRequest* erase) {
            if (erase->range_end.empty()) return other.puts.contains(erase->key);
            return std::ranges::any_of(other.puts, [&](std::string_view key) {
                return range_contains(erase->key, erase->range_end, key);
            });
        });
    }
    // The time depends on the puts of `other`, which should therefore be the smaller side.
    bool conflict_with(const Writes& other) const {
        return std::ranges::any_of(other.puts,
                                   [&](std::string_view key) { return puts.contains(key); }) ||
               (!other.puts.empty() && delete_a_put_of(other)) || other.delete_a_put_of(*this);
    }
    void add(const Writes& other) {
        puts.insert(other.puts.begin(), other.puts.end());
        deletions.append_range(other.deletions);
    }
};

class TxnCheck {
public:
    explicit TxnCheck(std::size_t ops_max) : ops_max_(ops_max) {}

    // Returns the writes of both branches, which never conflict with each other.
    Writes check(const TxnRequest& txn, std::size_t depth = 0) {
        parts_ += txn.compare.size() + txn.success.size() + txn.failure.size();
        if (parts_ > txn_parts_for(ops_max_) ||
            std::max({txn.compare.size(), txn.success.size(), txn.failure.size()}) > ops_max_)
            note(etcd_error(Code::invalid_argument, "too many operations in txn request"));
        if (depth > client::kTxnNestingMax)
            note(own_error(Code::invalid_argument, "transactions may be nested at most " +
                                                       std::to_string(client::kTxnNestingMax) +
                                                       " levels deep"));
        for (const Compare& compare : txn.compare)
            if (compare.key.empty()) note(key_not_provided());
        Writes writes = check(txn.success, depth);
        writes.add(check(txn.failure, depth));
        return writes;
    }
    const std::optional<RpcStatus>& fault() const { return fault_; }

private:
    Writes check(const std::vector<RequestOp>& branch, std::size_t depth) {
        Writes all;
        for (auto op = branch.begin(); op != branch.end() && !fault_; ++op) {
            Writes own = check(*op, depth);
            if (op == branch.begin()) {
                all = std::move(own);
                continue;
            }
            if (all.conflict_with(own))
                note(etcd_error(Code::invalid_argument, "duplicate key given in txn request"));
            all.add(own);
        }
        return all;
    }

    Writes check(const RequestOp& op, std::size_t depth) {
        if (!op.request_range + !op.request_put + !op.request_delete_range + !op.request_txn != 3)
            note(own_error(Code::invalid_argument,
                           "each operation of a Txn needs exactly one request"));
        if (op.request_range && op.request_range->key.empty()) note(key_not_provided());
        if (op.request_put) {
            note(fault_in(*op.request_put));
            Writes put;
            put.puts.insert(op.request_put->key);
            return put;
        }
        if (op.request_delete_range) {
            note(fault_in(*op.request_delete_range));
            return {{}, {op.request_delete_range.get()}};
        }
        return op.request_txn ? check(*op.request_txn, depth + 1) : Writes();
    }

    void note(std::optional<RpcStatus> fault) {
        if (!fault_) fault_ = std::move(fault);
    }

    const std::size_t ops_max_;
    std::size_t parts_ = 0;
    std::optional<RpcStatus> fault_;  // The first one that was found.
};

}  // namespace

std::optional<RpcStatus> fault_in(const TxnRequest& txn, std::size_t ops_max) {
    TxnCheck check(ops_max);
    check.check(txn);
    return check.fault();
}

std::uint64_t txn_parts_for(std::size_t ops_max) {
    constexpr Tunable kSetting = *find_tunable("txn-parts-max");
    return std::clamp<std::uint64_t>(3 * ops_max, kSetting.least, kSetting.most);
}

}  // namespace raftbus::etcd
