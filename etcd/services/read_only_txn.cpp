// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/read_only_txn.hpp"

#include <set>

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

// Takes the steps in order. When it comes to a single key, it reads that key and those of the later
// steps in one burst. It reads whatever else a step needs when its turn has come. The functions
// that wait for the replies keep it alive.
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
        if (revision_ == 0 || auth::claims_user(exchange_.call().route.credential)) {
            for (; probed_ < uses_.size(); ++probed_) {
                const Use& use = uses_[probed_];
                if (!use.checked && probed_keys_.emplace(use.key, use.range_end).second)
                    return probe(use);
            }
        }
        if (revision_ > 0) return finish();
        run_otherwise();
    }

private:
    // A transaction that has begun, and the number of its comparisons that were made.
    struct Level {
        const TxnRequest* txn = nullptr;
        TxnResponse* response = nullptr;
        std::size_t compared = 0;
    };
    // The keys of one comparison or Range. The views point into txn_.
    struct Use {
        const void* step = nullptr;  // The Compare or the RangeRequest.
        std::string_view key, range_end;
        bool single = false;   // A burst can read the key.
        bool checked = false;  // A native request has shown that the user may read the keys.
        const KeyView* read = nullptr;  // The key in burst_, if that has it.
    };

    // Lists the steps of all branches. Any path through the Txn takes them in this order.
    void survey(const TxnRequest& txn) {
        for (const Compare& compare : txn.compare)
            uses_.push_back({&compare, compare.key, compare.range_end, compare.range_end.empty()});
        for (const auto* branch : {&txn.success, &txn.failure}) {
            for (const RequestOp& op : *branch) {
                if (op.request_txn) survey(*op.request_txn);
                if (!op.request_range) continue;
                const RangeRequest& range = *op.request_range;
                uses_.push_back({&range, range.key, range.range_end,
                                 range.range_end.empty() && range.revision <= 0});
                serializable_ = serializable_.value_or(true) && range.serializable;
            }
        }
    }

    // Makes the step the current one. Returns false if a burst for its key has begun.
    bool move_to(const void* step) {
        while (uses_.at(current_).step != step) ++current_;
        const Use& use = uses_[current_];
        return !use.single || use.read != nullptr || !uses_bursts_ || !ask_burst();
    }

    // The next three methods return false if the Txn waits for a reply, or has ended.
    bool take_step(Level& level) {
        TxnResponse& response = *level.response;
        const std::vector<Compare>& compares = level.txn->compare;
        if (response.succeeded && level.compared < compares.size())
            return move_to(&compares[level.compared]) &&
                   check(compares[level.compared++], response);
        const auto& branch = response.succeeded ? level.txn->success : level.txn->failure;
        const std::size_t next = response.responses.size();
        if (next == branch.size()) {
            levels_.pop_back();
            return true;
        }
        const RangeRequest* const range = branch[next].request_range.get();
        if (range != nullptr && !move_to(range)) return false;
        ResponseOp& result = response.responses.emplace_back();
        if (range != nullptr) return read(*range, result);
        result.response_txn = std::make_unique<TxnResponse>(TxnResponse{{}, true, {}});
        levels_.push_back({branch[next].request_txn.get(), result.response_txn.get()});
        return true;
    }

    // An absent key has no value, and all of its numbers are 0.
    bool check(const Compare& compare, TxnResponse& response) {
        const bool of_value = compare.target == CompareTarget::value;
        const bool holds_if_absent = !of_value && holds_for({}, compare);
        if (const KeyView* const key = uses_[current_].read) {
            response.succeeded = key->mod_revision > 0 ? holds_for(*key, compare) : holds_if_absent;
            return true;
        }
        const auto check_keys = [&compare, &response](const std::vector<KeyView>& keys,
                                                      bool /*last*/) {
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

    bool read(const RangeRequest& range, ResponseOp& result) {
        const KeyView* const key = uses_[current_].read;
        if (key == nullptr) {
            ask(range, std::bind_front(&TxnReader::keep, this, std::ref(result)));
            return false;
        }
        Selection selection(range);
        if (key->mod_revision > 0) selection.add(copy_of(*key));
        keep(result, selection.finish());
        return exchange_.open();
    }

    void keep(ResponseOp& result, RangeResponse response) {
        for (const KeyValue& key : response.kvs) memory_.add(bytes_of(key));
        memory_.move_to(exchange_.pool_for(memory_.bytes()));
        result.response_range = std::make_unique<RangeResponse>(std::move(response));
        // The last page of a Range may exceed the share.
        if (memory_.bytes() > 2 * exchange_.translator().budget().share())
            exchange_.finish(
                own_error(Code::resource_exhausted,
                          "the ranges of this Txn are too large: read them separately"));
    }

    // Returns true if a burst has begun, which reads the key of the current step and of later ones.
    bool ask_burst() {
        std::vector<std::string_view> keys;
        for (std::size_t i = current_; i < uses_.size() && keys.size() < kBurstKeysMax; ++i)
            if (uses_[i].single) keys.push_back(uses_[i].key);
        if (keys.size() < 2) return false;
        drop_burst();
        read_burst(exchange_, keys, revision_, serializable_.value_or(false),
                   std::bind_front(&TxnReader::on_burst, shared_from_this(), keys.size()));
        return true;
    }

    // A burst that succeeds has checked the permissions for all `asked` keys.
    void on_burst(std::size_t asked, BurstResult result) {
        revision_ = result.revision;
        const std::vector<KeyView>& keys = burst_.emplace(std::move(result)).keys;
        uses_bursts_ = !keys.empty();
        std::size_t position = 0;
        for (std::size_t i = current_; uses_bursts_ && position < asked; ++i) {
            if (!uses_[i].single) continue;
            uses_[i].checked = true;
            if (position < keys.size()) uses_[i].read = &keys[position];
            ++position;
        }
        proceed();
    }

    void drop_burst() {
        if (!burst_) return;
        for (Use& use : uses_) use.read = nullptr;
        burst_.reset();
    }

    // Reads the keys of the current step.
    void ask(RangeRequest range, OnRange then, RangeHooks hooks = {}) {
        const auto self = shared_from_this();
        uses_[current_].checked = true;
        if (burst_ && burst_->memory.bytes() > Budget::kSmallBytes &&
            exchange_.translator().budget().full(Pool::calls))
            drop_burst();
        range.serializable = revision_ > 0 || serializable_.value_or(false);
        if (range.revision <= 0) {
            range.revision = revision_;
            hooks.pinned = true;
            hooks.on_compacted = [self] { self->run_otherwise(); };
        }
        const auto next = [self, asked = range.revision,
                           then = std::move(then)](RangeResponse response) {
            if (self->revision_ == 0)
                self->revision_ = store_header(self->exchange_, asked, response.header).revision;
            // A native client's revision may exceed the Txn's. Both have the same keys, unless the
            // store has changed meanwhile.
            if (asked > self->revision_ && self->exchange_.header().revision > self->revision_)
                return self->run_otherwise();
            then(std::move(response));
            if (self->exchange_.open()) self->proceed();
        };
        read_range(exchange_, std::move(range), next, std::move(hooks));
    }

    NativeRequest probe_of(const Use& keys) const {
        const auto consistency = local_if(revision_ > 0 || serializable_.value_or(false));
        if (keys.range_end.empty())
            return client::Get{.key = keys.key, .consistency = consistency, .with_version = true};
        return client::Scan{.keys = native_range(keys.key, keys.range_end),
                            .limit = 1,
                            .keys_only = true,
                            .consistency = consistency,
                            .with_version = true};
    }

    void probe(const Use& keys) {
        exchange_.ask(probe_of(keys), [self = shared_from_this()](const ValueView& reply) {
            if (self->revision_ == 0) self->revision_ = revision_of_read(reply);
            self->proceed();
        });
    }

    void run_otherwise() { otherwise_(exchange_, std::move(txn_), then_); }

    void finish() {
        set_headers(response_,
                    exchange_.header(StoreRevision(static_cast<std::uint64_t>(revision_))));
        then_(response_);
    }

    Exchange& exchange_;
    TxnRequest txn_;
    const OnTxn then_;
    const RunTxn otherwise_;
    TxnResponse response_{{}, true, {}};
    std::vector<Level> levels_;  // The innermost transaction is last.
    std::vector<Use> uses_;
    std::size_t current_ = 0;  // The position of the current step in uses_.
    std::size_t probed_ = 0;   // The steps before this position need no further probe.
    // The key and the end of the range of each probe.
    std::set<std::pair<std::string_view, std::string_view>> probed_keys_;
    bool uses_bursts_ = true;           // No burst has failed.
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
