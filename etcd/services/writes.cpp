// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/writes.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

bool needs_scan(const DeleteRangeRequest& erase) {
    return erase.prev_kv && !erase.range_end.empty();
}

}  // namespace

std::optional<RpcStatus> fault_in(const PutRequest& put) {
    if (put.key.empty()) return key_not_provided();
    if (put.ignore_value && !put.value.empty())
        return etcd_error(Code::invalid_argument, "value is provided");
    if (put.ignore_lease && put.lease != 0)
        return etcd_error(Code::invalid_argument, "lease is provided");
    return std::nullopt;
}

std::optional<RpcStatus> fault_in(const DeleteRangeRequest& erase) {
    return erase.key.empty() ? std::optional(key_not_provided()) : std::nullopt;
}

Value::Map step_of(const PutRequest& put) {
    constexpr std::size_t kUsualFields = 8;
    Value::Map set;
    set.reserve(kUsualFields);
    set.emplace_back("op", "SET");
    set.emplace_back("key", Blob{put.key});
    if (put.ignore_value)
        set.emplace_back("keep_value", true);
    else
        set.emplace_back("value", Blob{put.value});
    if (put.ignore_lease) set.insert(set.end(), {{"keep_ttl", true}, {"existing", true}});
    if (put.lease != 0) set.emplace_back("lease", native_number(put.lease));
    if (put.prev_kv) set.emplace_back("prev", true);
    return set;
}

void append_steps(Value::List& steps, const DeleteRangeRequest& erase) {
    if (needs_scan(erase)) {
        Value::Map scan{{"op", "SCAN"}, {"whole", true}};
        add_keys(scan, erase.key, erase.range_end);
        steps.emplace_back(std::move(scan));
    }
    Value::Map step{{"op", "DELETE"}};
    add_keys(step, erase.key, erase.range_end);
    if (erase.prev_kv && !needs_scan(erase)) step.emplace_back("prev", true);
    steps.emplace_back(std::move(step));
}

DeleteRangeResponse take_response(std::span<const Value>& results,
                                  const DeleteRangeRequest& erase) {
    DeleteRangeResponse response;
    if (needs_scan(erase)) {
        for (const Value& item : results.front()["items"].list())
            response.prev_kvs.push_back(key_value_of(item));
        results = results.subspan(1);
    }
    const Value& result = results.front();
    results = results.subspan(1);
    response.deleted = result["found"].is_true() ? 1 : signed_in(result["deleted"]);
    if (auto previous = previous_in(erase.key, result))
        response.prev_kvs.push_back(*std::move(previous));
    return response;
}

void serve_put(Exchange& exchange, const PutRequest& put) {
    if (const auto fault = fault_in(put)) return exchange.finish(*fault);
    Value::Map set = step_of(put);
    set.emplace_back("with_version", true);
    exchange.ask(std::move(set), [&exchange, key = put.prev_kv ? put.key : ""](const Value& reply) {
        exchange.reply(
            PutResponse{exchange.header(reply["revision"].number()), previous_in(key, reply)});
    });
}

// A DELETE on its own may be a long deletion, which other requests can pass.
void serve_delete_range(Exchange& exchange, const DeleteRangeRequest& erase) {
    if (const auto fault = fault_in(erase)) return exchange.finish(*fault);
    Value::List steps;
    append_steps(steps, erase);
    Value::Map request = needs_scan(erase) ? Value::Map{{"op", "TXN"}, {"then", steps}}
                                           : std::get<Value::Map>(steps.front().data);
    request.emplace_back("with_version", true);
    exchange.ask(std::move(request), [&exchange, erase](const Value& reply) {
        std::span<const Value> results(&reply, 1);
        if (needs_scan(erase)) results = reply["results"].list();
        DeleteRangeResponse response = take_response(results, erase);
        response.header = exchange.header(reply["revision"].number());
        exchange.reply(response);
    });
}

void serve_compact(Exchange& exchange, const CompactionRequest& compaction) {
    if (compaction.revision <= 0) return exchange.finish(compacted());
    if (compaction.revision >= static_cast<std::int64_t>(kIndexEnd))
        return exchange.finish(future_revision());
    exchange.ask({{"op", "COMPACT"}, {"revision", native_number(compaction.revision)}},
                 [&exchange](const Value& reply) {
                     exchange.reply(HeaderResponse{exchange.header(reply["revision"].number())});
                 });
}

}  // namespace raftbus::etcd
