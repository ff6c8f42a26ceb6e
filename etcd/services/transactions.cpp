// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/transactions.hpp"

#include "etcd/services/guarded_update.hpp"
#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/read_only_txn.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/services/txn_check.hpp"
#include "etcd/services/writes.hpp"

namespace raftbus::etcd {
namespace {

// CompareTarget and CompareResult have the same order as their native counterparts.
client::TxnCondition condition_of(const Compare& compare) {
    const std::int64_t numbers[] = {compare.version, compare.create_revision, compare.mod_revision,
                                    0, compare.lease};
    client::Comparison test{.target = static_cast<client::Comparison::Target>(compare.target),
                            .relation = static_cast<client::Comparison::Relation>(compare.result),
                            .number = numbers[static_cast<std::size_t>(compare.target)],
                            .bytes = compare.value,
                            .range = !compare.range_end.empty()};
    if (test.range) test.end = native_range(compare.key, compare.range_end).end;
    return {.key = compare.key, .comparison = test};
}

// Such a Range takes two steps: a SCAN up to the limit, and a COUNT.
bool stops_at_limit(const RangeRequest& range) {
    return !range.range_end.empty() && !range.count_only && range.limit > 0 &&
           Selection(range).follows_keys();
}

void append_read_steps(ListWriter steps, const RangeRequest& range) {
    if (range.range_end.empty()) return steps.add(client::Get{.key = range.key});
    const client::Range keys = native_range(range.key, range.range_end);
    if (range.count_only) return steps.add(client::Count{{.keys = keys}});
    const Selection selection(range);
    const bool keys_only = !selection.needs_values();
    if (!stops_at_limit(range))
        return steps.add(client::Scan{.keys = keys, .keys_only = keys_only, .whole = true});
    steps.add(client::Scan{.keys = keys,
                           .limit = native_number(range.limit),
                           .keys_only = keys_only,
                           .reverse = selection.reversed(),
                           .whole = true,
                           .up_to_limit = true});
    steps.add(client::Count{{.keys = keys}});
}

const ValueView& take_first(std::span<const ValueView>& results) {
    return std::exchange(results, results.subspan(1)).front();
}

RangeResponse take_response(std::span<const ValueView>& results, const RangeRequest& range) {
    const ValueView& result = take_first(results);
    Selection selection(range);
    if (result[Field::found].is_true()) selection.add(key_value_of(range.key, result));
    for (const ValueView& item : result[Field::items].list()) selection.add(key_value_of(item));
    RangeResponse response = selection.finish();
    response.count += signed_in(result[Field::count]);
    if (stops_at_limit(range)) {
        response.count = signed_in(take_first(results)[Field::count]);
        response.more = response.count > std::ssize(response.kvs);
    }
    return response;
}

// The functions that wait for its native replies keep a run alive.
class TxnRun : public std::enable_shared_from_this<TxnRun> {
public:
    TxnRun(Exchange& exchange, TxnRequest txn, OnTxn then)
        : exchange_(exchange),
          txn_(std::move(txn)),
          then_(std::move(then)),
          memory_(exchange.translator().budget()),
          native_(protobuf::encoded_size(txn_)) {
        write_txn(native_.fields(), txn_);
    }

    // Reads the ranges of the past one after the other, and then sends the TXN.
    void proceed() {
        if (!unread_.empty())
            return read_range(exchange_, *unread_.back(),
                              std::bind_front(&TxnRun::on_past, shared_from_this()));
        native_.add(Field::with_version, true);
        exchange_.ask(std::move(native_), [self = shared_from_this()](const ValueView& reply) {
            self->header_ = self->exchange_.header(revision_in(reply));
            self->then_(self->response_to(self->txn_, reply));
        });
    }

private:
    void write_txn(FieldWriter out, const TxnRequest& txn) {
        client::TxnWriter native(out);
        ListWriter conditions = native.conditions();
        for (const Compare& compare : txn.compare) conditions.add(condition_of(compare));
        write_steps(native.then(), txn.success);
        write_steps(native.otherwise(), txn.failure);
    }

    void write_steps(ListWriter steps, const std::vector<RequestOp>& branch) {
        for (const RequestOp& op : branch) {
            if (op.request_put) steps.add(step_of(*op.request_put));
            if (op.request_delete_range) append_steps(steps, *op.request_delete_range);
            if (op.request_txn) write_txn(steps.add_map(), *op.request_txn);
            if (!op.request_range) continue;
            if (op.request_range->revision > 0)
                unread_.push_back(op.request_range.get());
            else
                append_read_steps(steps, *op.request_range);
        }
    }

    void on_past(RangeResponse response) {
        for (const KeyValue& key : response.kvs) memory_.add(bytes_of(key));
        memory_.move_to(exchange_.pool_for(memory_.bytes()));
        if (memory_.bytes() > exchange_.translator().budget().share())
            return exchange_.finish(
                own_error(Code::resource_exhausted,
                          "the ranges of this Txn are too large: read them separately"));
        past_.emplace(unread_.back(), std::move(response));
        unread_.pop_back();
        proceed();
    }

    TxnResponse response_to(const TxnRequest& txn, const ValueView& reply) {
        TxnResponse response{header_, reply[Field::succeeded].is_true(), {}};
        std::span<const ValueView> results = reply[Field::results].list();
        for (const RequestOp& op : response.succeeded ? txn.success : txn.failure)
            response.responses.push_back(take_result(op, results));
        return response;
    }

    ResponseOp take_result(const RequestOp& op, std::span<const ValueView>& results) {
        if (op.request_put) {
            note_write();
            return {.response_put = boxed(
                        PutResponse{{}, previous_in(op.request_put->key, take_first(results))})};
        }
        if (op.request_delete_range) {
            DeleteRangeResponse response = take_response(results, *op.request_delete_range);
            if (response.deleted > 0) note_write();
            return {.response_delete_range = boxed(std::move(response))};
        }
        if (op.request_txn)
            return {.response_txn = boxed(response_to(*op.request_txn, take_first(results)))};
        const RangeRequest& range = *op.request_range;
        if (range.revision > 0) return {.response_range = boxed(std::move(past_.at(&range)))};
        return {.response_range = boxed(take_response(results, range))};
    }

    template <class Response>
    std::unique_ptr<Response> boxed(Response response) {
        response.header = header_;
        auto box = std::make_unique<Response>(std::move(response));
        if (before_writes_) before_writes_->push_back(&box->header);
        return box;
    }

    // The steps before the first write saw the previous revision.
    void note_write() {
        if (!before_writes_) return;
        for (ResponseHeader* const header : *before_writes_) --header->revision;
        before_writes_.reset();
    }

    Exchange& exchange_;
    const TxnRequest txn_;
    const OnTxn then_;
    std::vector<const RangeRequest*> unread_;  // The ranges of the past that are not read yet.
    std::map<const RangeRequest*, RangeResponse> past_;
    Charge memory_;  // The memory of past_.
    NativeRequest native_;
    ResponseHeader header_;
    // The headers of the results so far, while no step has changed a key.
    std::optional<std::vector<ResponseHeader*>> before_writes_{std::in_place};
};

void run_in_log(Exchange& exchange, TxnRequest txn, OnTxn then) {
    std::make_shared<TxnRun>(exchange, std::move(txn), std::move(then))->proceed();
}

}  // namespace

void run_txn(Exchange& exchange, TxnRequest txn, OnTxn then) {
    if (const auto fault = fault_in(txn, exchange.translator().options().txn_ops_max))
        return exchange.finish(*fault);
    if (is_guarded_update(txn))
        return run_guarded_update(exchange, std::move(txn), std::move(then), run_in_log);
    if (is_read_only(txn)) return read_txn(exchange, std::move(txn), std::move(then), run_in_log);
    run_in_log(exchange, std::move(txn), std::move(then));
}

void serve_txn(Exchange& exchange, TxnRequest txn) {
    run_txn(exchange, std::move(txn),
            [&exchange](const TxnResponse& response) { exchange.reply(response); });
}

}  // namespace raftbus::etcd
