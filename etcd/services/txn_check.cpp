// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/txn_check.hpp"

#include <absl/container/btree_set.h>

#include <algorithm>
#include <ranges>

#include "etcd/services/keys.hpp"
#include "etcd/services/writes.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::etcd {
namespace {

// The writes that some operations may make, on any path through them.
struct Writes {
    absl::btree_set<std::string_view> puts;
    std::vector<const DeleteRangeRequest*> deletions;

    // Returns true if these writes put or delete a key that `other` puts.
    bool change_a_put_of(const Writes& other) const {
        const auto repeats = [&](std::string_view key) { return other.puts.contains(key); };
        const auto deletes = [&](const DeleteRangeRequest* erase) {
            const auto put = other.puts.lower_bound(erase->key);
            return put != other.puts.end() && range_contains(erase->key, erase->range_end, *put);
        };
        return std::ranges::any_of(puts, repeats) || std::ranges::any_of(deletions, deletes);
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
        if (branch.size() == 1 && !fault_) return check(branch.front(), depth);
        std::vector<Writes> operations;
        for (auto op = branch.begin(); op != branch.end() && !fault_; ++op)
            operations.push_back(check(*op, depth));
        Writes all = merge(operations);
        // A deletion also conflicts with a put that follows it.
        if (!all.deletions.empty()) merge(std::views::reverse(operations));
        return all;
    }

    // Notes a fault if an operation changes a key that an earlier one puts.
    Writes merge(const std::ranges::range auto& operations) {
        Writes all;
        for (const Writes& own : operations) {
            if (own.change_a_put_of(all))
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
