// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/read_only_txn.hpp"

#include "etcd/services/key_burst.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/translator/failures.hpp"
#include "messages/auth/credential.hpp"

namespace raftbus::etcd {
namespace {

std::strong_ordering order_of(const KeyView& key, const Compare& compare) {
    switch (compare.target) {
        case CompareTarget::version:
            return key.version <=> compare.version;
        case CompareTarget::create:
            return key.create_revision <=> compare.create_revision;
        case CompareTarget::mod:
            return key.mod_revision <=> compare.mod_revision;
        case CompareTarget::lease:
            return key.lease <=> compare.lease;
        case CompareTarget::value:
            break;
    }
    return key.value <=> compare.value;
}

bool holds_for(const KeyView& key, const Compare& compare) {
    const std::strong_ordering order = order_of(key, compare);
    // These results are in the order of CompareResult.
    const bool results[] = {std::is_eq(order), std::is_gt(order), std::is_lt(order),
                            std::is_neq(order)};
    return results[static_cast<std::size_t>(compare.result)];
}

void set_headers(TxnResponse& response, const ResponseHeader& header) {
    response.header = header;
    for (ResponseOp& op : response.responses) {
        if (op.response_range) op.response_range->header = header;
        if (op.response_txn) set_headers(*op.response_txn, header);
    }
}

// These two functions return the key that a burst can read for the step, or an empty key.
std::string_view single_key_of(const Compare& compare) {
    return compare.range_end.empty() ? std::string_view(compare.key) : "";
}
std::string_view single_key_of(const RequestOp& op) {
    const RangeRequest* const range = op.request_range.get();
    const bool single = range != nullptr && range->range_end.empty() && range->revision <= 0;
    return single ? std::string_view(range->key) : "";
}

// Takes the steps in order. It reads the single keys of each list of comparisons or operations in
// bursts, and whatever else a step needs when its turn has come. The functions that wait for the
// replies keep it alive.
class TxnReader : public std::enable_shared_from_this<TxnReader> {
public:
    TxnReader(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise)
        : exchange_(exchange),
          txn_(std::move(txn)),
          then_(std::move(then)),
          otherwise_(otherwise),
          memory_(exchange.translator().budget()) {
        survey(txn_);
        levels_.push_back({&txn_, &response_});
    }

    void proceed() {
        while (!levels_.empty())
            if (!take_step(levels_.back())) return;
        // A user needs the permission for all keys of the Txn, also for those that were not read.
        if (!unread_.empty() &&
            (revision_ == 0 || auth::claims_user(exchange_.call().route.credential)))
            return probe();
        if (revision_ > 0) return finish();
        run_otherwise();
    }

private:
    // A transaction that has begun, and the number of its comparisons that were made.
    struct Level {
        const TxnRequest* txn = nullptr;
        TxnResponse* response = nullptr;
        std::size_t compared = 0;
        // Bursts have asked for the single keys of this many comparisons and operations.
        std::size_t compares_asked = 0, operations_asked = 0;
    };
    using Keys = std::pair<std::string_view, std::string_view>;  // A key and the end of its range.

    void survey(const TxnRequest& txn) {
        for (const Compare& compare : txn.compare) unread_.emplace(compare.key, compare.range_end);
        for (const auto* branch : {&txn.success, &txn.failure}) {
            for (const RequestOp& op : *branch) {
                if (op.request_txn) survey(*op.request_txn);
                if (!op.request_range) continue;
                unread_.emplace(op.request_range->key, op.request_range->range_end);
                serializable_ = serializable_.value_or(true) && op.request_range->serializable;
            }
        }
    }

    // The next three methods return false if the Txn waits for a reply, or has ended.
    bool take_step(Level& level) {
        TxnResponse& response = *level.response;
        const std::vector<Compare>& compares = level.txn->compare;
        if (response.succeeded && level.compared < compares.size())
            return !ask_burst(compares, level.compared, level.compares_asked) &&
                   check(compares[level.compared++], response);
        const auto& branch = response.succeeded ? level.txn->success : level.txn->failure;
        const std::size_t next = response.responses.size();
        if (next == branch.size()) {
            levels_.pop_back();
            return true;
        }
        if (ask_burst(branch, next, level.operations_asked)) return false;
        ResponseOp& result = response.responses.emplace_back();
        if (branch[next].request_range) return read(branch[next], result);
        result.response_txn = std::make_unique<TxnResponse>(TxnResponse{{}, true, {}});
        levels_.push_back({branch[next].request_txn.get(), result.response_txn.get()});
        return true;
    }

    // An absent key has no value, and all of its numbers are 0.
    bool check(const Compare& compare, TxnResponse& response) {
        const bool of_value = compare.target == CompareTarget::value;
        const bool holds_if_absent = !of_value && holds_for({}, compare);
        if (const BurstResult::Read* const read = take_from_burst(single_key_of(compare))) {
            response.succeeded = read->key ? holds_for(*read->key, compare) : holds_if_absent;
            return true;
        }
        const auto check_keys = [&compare, &response](const std::vector<KeyView>& keys) {
            for (const KeyView& key : keys)
                response.succeeded = response.succeeded && holds_for(key, compare);
        };
        const auto check_absence = [&response, holds_if_absent](const RangeResponse& found) {
            if (found.count == 0) response.succeeded = holds_if_absent;
        };
        ask({.key = compare.key, .range_end = compare.range_end, .keys_only = !of_value},
            check_absence, {.on_keys = check_keys});
        return false;
    }

    bool read(const RequestOp& op, ResponseOp& result) {
        const BurstResult::Read* const found = take_from_burst(single_key_of(op));
        if (found == nullptr) {
            ask(*op.request_range, std::bind_front(&TxnReader::keep, this, std::ref(result)));
            return false;
        }
        Selection selection(*op.request_range);
        if (found->key) selection.add(copy_of(*found->key));
        keep(result, selection.finish());
        return exchange_.open();
    }

    void keep(ResponseOp& result, RangeResponse response) {
        for (const KeyValue& key : response.kvs) memory_.add(bytes_of(key));
        memory_.move_to(exchange_.pool_for(memory_.bytes()));
        result.response_range = std::make_unique<RangeResponse>(std::move(response));
        // One page with a limit may exceed the share.
        if (memory_.bytes() > 2 * exchange_.translator().budget().share())
            exchange_.finish(
                own_error(Code::resource_exhausted,
                          "the ranges of this Txn are too large: read them separately"));
    }

    // Returns true if a burst has begun, which reads the key of the next step and of later ones.
    template <class Step>
    bool ask_burst(const std::vector<Step>& steps, std::size_t next, std::size_t& asked) {
        const std::string_view first = single_key_of(steps[next]);
        if (next < asked || first.empty() || (burst_ && burst_->reads.contains(first)))
            return false;
        std::vector<std::string_view> keys;
        std::size_t end = next;
        for (; end < steps.size() && keys.size() < kBurstKeysMax; ++end)
            if (const std::string_view key = single_key_of(steps[end]); !key.empty())
                keys.push_back(key);
        if (keys.size() < 2) return false;
        const auto resume = [self = shared_from_this()](BurstResult result) {
            self->revision_ = result.revision;
            self->burst_.emplace(std::move(result));
            self->proceed();
        };
        if (!read_burst(exchange_, keys, revision_, serializable_.value_or(false), resume))
            return false;
        burst_.reset();
        asked = end;
        return true;
    }

    // Returns what the last burst has found for the key, or null if it must be read.
    const BurstResult::Read* take_from_burst(std::string_view key) {
        if (!burst_) return nullptr;
        const auto found = burst_->reads.find(key);
        if (found == burst_->reads.end()) return nullptr;
        unread_.erase(Keys(key, ""));
        return &found->second;
    }

    void ask(RangeRequest range, OnRange then, RangeHooks hooks = {}) {
        if (revision_ > 0 && range.revision > revision_) return exchange_.finish(future_revision());
        const auto self = shared_from_this();
        unread_.erase(Keys(range.key, range.range_end));
        range.serializable = revision_ > 0 || serializable_.value_or(false);
        if (range.revision <= 0) {
            range.revision = revision_;
            hooks.on_compacted = [self] { self->run_otherwise(); };
        }
        const auto next = [self, asked = range.revision,
                           then = std::move(then)](RangeResponse response) {
            if (self->revision_ == 0)
                self->revision_ = store_header(self->exchange_, asked, response.header).revision;
            then(std::move(response));
            if (self->exchange_.open()) self->proceed();
        };
        read_range(exchange_, std::move(range), next, std::move(hooks));
    }

    void probe() {
        const Keys keys = unread_.extract(unread_.begin()).value();
        NativeRequest request{{"op", keys.second.empty() ? "GET" : "SCAN"}, {"with_version", true}};
        add_keys(request.fields(), keys.first, keys.second);
        if (!keys.second.empty()) request.add({{"limit", native_number(1)}, {"keys_only", true}});
        if (revision_ > 0 || serializable_.value_or(false)) request.add("consistency", "local");
        exchange_.ask(std::move(request), [self = shared_from_this()](const ValueView& reply) {
            if (self->revision_ == 0) self->revision_ = signed_in(reply["at"]);
            self->proceed();
        });
    }

    void run_otherwise() { otherwise_(exchange_, std::move(txn_), then_); }

    void finish() {
        set_headers(response_, exchange_.header(static_cast<std::uint64_t>(revision_)));
        then_(response_);
    }

    Exchange& exchange_;
    TxnRequest txn_;
    const OnTxn then_;
    const RunTxn otherwise_;
    TxnResponse response_{{}, true, {}};
    std::vector<Level> levels_;         // The innermost transaction is last.
    std::set<Keys> unread_;             // The views point into txn_.
    std::optional<BurstResult> burst_;  // The result of the last burst.
    std::optional<bool> serializable_;  // It is nullopt if the Txn has no Range.
    std::int64_t revision_ = 0;         // The revision of all reads; 0 before the first one.
    Charge memory_;                     // The memory of response_.
};

}  // namespace

bool is_read_only(const TxnRequest& txn) {
    const auto reads = [](const RequestOp& op) {
        return op.request_range || (op.request_txn && is_read_only(*op.request_txn));
    };
    return std::ranges::all_of(txn.success, reads) && std::ranges::all_of(txn.failure, reads);
}

void read_txn(Exchange& exchange, TxnRequest txn, OnTxn then, RunTxn otherwise) {
    std::make_shared<TxnReader>(exchange, std::move(txn), std::move(then), otherwise)->proceed();
}

}  // namespace raftbus::etcd
