// SPDX-License-Identifier: MPL-2.0
// The search for duplicate keys in a Txn, compared with a look at every pair of writes.
#include "etcd/services/txn_check.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "etcd/services/keys.hpp"

namespace raftbus::etcd {
namespace txn_check_test {

// Makes a random Txn, and notes whether two writes that may both run conflict.
class TxnMaker {
public:
    explicit TxnMaker(std::uint64_t seed) : random_(seed) { add_branches(txn, 2); }

    TxnRequest txn;
    bool has_duplicate = false;

private:
    struct Write {
        bool puts = false;
        Bytes key, range_end;

        bool changes_put_of(const Write& other) const {
            return other.puts && range_contains(key, range_end, other.key);
        }
    };
    using Writes = std::vector<Write>;

    Bytes any_key() { return Bytes(1, static_cast<char>('a' + random_.below(20))); }

    Writes add_branches(TxnRequest& to, int levels) {
        Writes writes = add_branch(to.success, levels);
        writes.append_range(add_branch(to.failure, levels));
        return writes;
    }

    Writes add_branch(std::vector<RequestOp>& branch, int levels) {
        Writes all;
        for (std::uint64_t left = random_.below(5); left > 0; --left) {
            const Writes own = add_operation(branch.emplace_back(), levels);
            for (const Write& one : own)
                for (const Write& other : all)
                    has_duplicate |= one.changes_put_of(other) || other.changes_put_of(one);
            all.append_range(own);
        }
        return all;
    }

    Writes add_operation(RequestOp& op, int levels) {
        const std::uint64_t kind = random_.below(levels > 0 ? 8 : 7);
        if (kind == 7) {
            op.request_txn = std::make_unique<TxnRequest>();
            return add_branches(*op.request_txn, levels - 1);
        }
        Write write{.puts = kind < 4, .key = any_key(), .range_end = {}};
        if (kind == 5) write.range_end = any_key();
        if (kind == 6) write.range_end = Bytes(1, '\0');
        if (write.puts)
            op.request_put = std::make_unique<PutRequest>(write.key);
        else
            op.request_delete_range =
                std::make_unique<DeleteRangeRequest>(write.key, write.range_end);
        return {write};
    }

    Random random_;
};

TEST(TxnCheck, FindsADuplicateKeyExactlyIfTwoWritesConflict) {
    constexpr std::uint64_t kTxns = 3'000;
    std::uint64_t refused = 0;
    for (std::uint64_t seed = 1; seed <= kTxns; ++seed) {
        const TxnMaker made(seed);
        ASSERT_EQ(fault_in(made.txn, 128).has_value(), made.has_duplicate) << "seed " << seed;
        refused += made.has_duplicate;
    }
    EXPECT_GT(refused, kTxns / 10);
    EXPECT_LT(refused, kTxns - kTxns / 10);
}

}  // namespace txn_check_test
}  // namespace raftbus::etcd
