// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/transactions.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/services/selection.hpp"
#include "etcd/services/txn_check.hpp"
#include "etcd/services/writes.hpp"

namespace raftbus::etcd {
namespace {

Value condition_of(const Compare& compare) {
    // These names are in the order of CompareTarget and CompareResult.
    constexpr std::string_view kTargets[] = {"version", "created", "revision", "value", "lease"};
    constexpr std::string_view kRelations[] = {"=", ">", "<", "!="};
    const Value operands[] = {compare.version, compare.create_revision, compare.mod_revision,
                              Blob{compare.value}, native_number(compare.lease)};
    const auto target = static_cast<std::size_t>(compare.target);
    Value::Map condition{{"compare", kTargets[target]},
                         {"is", kRelations[static_cast<std::size_t>(compare.result)]},
                         {"to", operands[target]}};
    add_keys(condition, compare.key, compare.range_end);
    return condition;
}

Value read_step_of(const RangeRequest& range) {
    Value::Map step{{"op", range.range_end.empty() ? "GET" : range.count_only ? "COUNT" : "SCAN"}};
    add_keys(step, range.key, range.range_end);
    if (!range.range_end.empty() && !range.count_only)
        step.insert(step.end(), {{"whole", true}, {"keys_only", !Selection(range).needs_values()}});
    return step;
}

RangeResponse response_of(const RangeRequest& range, const Value& result) {
    Selection selection(range);
    if (result["found"].is_true()) selection.add(key_value_of(range.key, result));
    for (const Value& item : result["items"].list()) selection.add(key_value_of(item));
    RangeResponse response = selection.finish();
    response.count += signed_in(result["count"]);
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
          native_(native_of(txn_)) {}

    // Reads the ranges of the past one after the other, and then sends the TXN.
    void proceed() {
        if (!unread_.empty())
            return read_range(exchange_, *unread_.back(),
                              std::bind_front(&TxnRun::on_past, shared_from_this()));
        native_.emplace_back("with_version", true);
        exchange_.ask(std::move(native_), [self = shared_from_this()](const Value& reply) {
            self->header_ = self->exchange_.header(reply["revision"].number());
            self->then_(self->response_to(self->txn_, reply));
        });
    }

private:
    Value::Map native_of(const TxnRequest& txn) {
        Value::List conditions;
        for (const Compare& compare : txn.compare) conditions.push_back(condition_of(compare));
        Value::Map native;
        native.emplace_back("op", "TXN");
        native.emplace_back("if", std::move(conditions));
        native.emplace_back("then", steps_of(txn.success));
        native.emplace_back("else", steps_of(txn.failure));
        return native;
    }

    Value::List steps_of(const std::vector<RequestOp>& branch) {
        Value::List steps;
        for (const RequestOp& op : branch) {
            if (op.request_put) steps.emplace_back(step_of(*op.request_put));
            if (op.request_delete_range) append_steps(steps, *op.request_delete_range);
            if (op.request_txn) steps.emplace_back(native_of(*op.request_txn));
            if (!op.request_range) continue;
            if (op.request_range->revision > 0)
                unread_.push_back(op.request_range.get());
            else
                steps.push_back(read_step_of(*op.request_range));
        }
        return steps;
    }

    void on_past(RangeResponse response) {
        for (const KeyValue& key : response.kvs) memory_.add(bytes_of(key));
        if (memory_.bytes() > exchange_.translator().budget().response_bytes_max())
            return exchange_.finish(
                own_error(Code::resource_exhausted,
                          "the ranges of this Txn are too large: read them separately"));
        past_.emplace(unread_.back(), std::move(response));
        unread_.pop_back();
        proceed();
    }

    TxnResponse response_to(const TxnRequest& txn, const Value& reply) {
        TxnResponse response{header_, reply["succeeded"].is_true(), {}};
        std::span<const Value> results = reply["results"].list();
        for (const RequestOp& op : response.succeeded ? txn.success : txn.failure)
            response.responses.push_back(take_result(op, results));
        return response;
    }

    ResponseOp take_result(const RequestOp& op, std::span<const Value>& results) {
        const auto next = [&]() -> const Value& {
            return std::exchange(results, results.subspan(1)).front();
        };
        if (op.request_put)
            return {.response_put =
                        boxed(PutResponse{{}, previous_in(op.request_put->key, next())})};
        if (op.request_delete_range)
            return {.response_delete_range =
                        boxed(take_response(results, *op.request_delete_range))};
        if (op.request_txn) return {.response_txn = boxed(response_to(*op.request_txn, next()))};
        const RangeRequest& range = *op.request_range;
        return {.response_range = boxed(range.revision > 0 ? std::move(past_.at(&range))
                                                           : response_of(range, next()))};
    }

    template <class Response>
    std::unique_ptr<Response> boxed(Response response) const {
        response.header = header_;
        return std::make_unique<Response>(std::move(response));
    }

    Exchange& exchange_;
    const TxnRequest txn_;
    const OnTxn then_;
    std::vector<const RangeRequest*> unread_;  // The ranges of the past that are not read yet.
    std::map<const RangeRequest*, RangeResponse> past_;
    Charge memory_;  // The memory of past_.
    Value::Map native_;
    ResponseHeader header_;
};

}  // namespace

void run_txn(Exchange& exchange, TxnRequest txn, OnTxn then) {
    if (const auto fault = fault_in(txn)) return exchange.finish(*fault);
    std::make_shared<TxnRun>(exchange, std::move(txn), std::move(then))->proceed();
}

void serve_txn(Exchange& exchange, TxnRequest txn) {
    run_txn(exchange, std::move(txn),
            [&exchange](const TxnResponse& response) { exchange.reply(response); });
}

}  // namespace raftbus::etcd
