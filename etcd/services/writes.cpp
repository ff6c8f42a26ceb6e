// SPDX-License-Identifier: MPL-2.0
#include "etcd/services/writes.hpp"

#include "etcd/services/keys.hpp"
#include "etcd/services/ranges.hpp"
#include "etcd/translator/failures.hpp"

namespace raftbus::etcd {
namespace {

bool needs_scan(const DeleteRangeRequest& erase) {
    return erase.prev_kv && !erase.range_end.empty();
}

NativeRequest deletion_of(const DeleteRangeRequest& erase) {
    if (erase.range_end.empty())
        return client::Delete{.key = erase.key, .previous = erase.prev_kv, .with_version = true};
    if (!needs_scan(erase)) return client::DeleteRange{native_range(erase.key, erase.range_end)};
    NativeRequest txn;
    append_steps(client::TxnWriter(txn.fields()).then(), erase);
    txn.add(Field::with_version, true);
    return txn;
}

RpcStatus reword_after_deletion(const RpcStatus& status) {
    if (status.code == Code::ok) return status;
    return own_error(
        Code::unknown,
        "the keys were deleted, but their previous values cannot be read: " + status.message);
}

void reply_with_previous(Exchange& exchange, RangeRequest keys, const ValueView& deletion) {
    const ResponseHeader header = exchange.header(revision_in(deletion));
    if (deletion[Field::deleted].number() == 0) return exchange.reply(DeleteRangeResponse{header});
    exchange.reword = reword_after_deletion;
    keys.revision = header.revision - 1;
    keys.serializable = true;
    const auto reply = [&exchange, header](RangeResponse previous) {
        exchange.reply(DeleteRangeResponse{header, previous.count, std::move(previous.kvs)});
    };
    read_range(exchange, std::move(keys), reply, {.pinned = true});
}

// The previous values are too large for a transaction's reply, so they are read at the revision
// before the deletion. An earlier read shows that they fit into memory, and makes the node keep
// their history.
void delete_large_range(Exchange& exchange, const DeleteRangeRequest& erase) {
    const RangeRequest keys{.key = erase.key, .range_end = erase.range_end};
    read_range(exchange, keys, [&exchange, erase, keys](const RangeResponse&) {
        exchange.leave_lists();
        exchange.ask(client::DeleteRange{native_range(erase.key, erase.range_end)},
                     std::bind_front(reply_with_previous, std::ref(exchange), keys));
    });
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

client::Set step_of(const PutRequest& put) {
    return {.key = put.key,
            .value = put.value,
            .lease = native_number(put.lease),
            .previous = put.prev_kv,
            .keep_ttl = put.ignore_lease,
            .keep_value = put.ignore_value,
            .existing = put.ignore_lease};
}

client::Set request_of(const PutRequest& put) {
    client::Set set = step_of(put);
    set.with_version = true;
    return set;
}

void append_steps(ListWriter steps, const DeleteRangeRequest& erase) {
    if (erase.range_end.empty())
        return steps.add(client::Delete{.key = erase.key, .previous = erase.prev_kv});
    const client::Range keys = native_range(erase.key, erase.range_end);
    if (needs_scan(erase)) steps.add(client::Scan{.keys = keys, .whole = true});
    steps.add(client::DeleteRange{keys});
}

DeleteRangeResponse take_response(std::span<const ValueView>& results,
                                  const DeleteRangeRequest& erase) {
    DeleteRangeResponse response;
    if (needs_scan(erase)) {
        for (const ValueView& item : results.front()[Field::items].list())
            response.prev_kvs.push_back(key_value_of(item));
        results = results.subspan(1);
    }
    const ValueView& result = results.front();
    results = results.subspan(1);
    response.deleted = result[Field::found].is_true() ? 1 : signed_in(result[Field::deleted]);
    if (auto previous = previous_in(erase.key, result))
        response.prev_kvs.push_back(*std::move(previous));
    return response;
}

void serve_put(Exchange& exchange, const PutRequest& put) {
    if (const auto fault = fault_in(put)) return exchange.finish(*fault);
    exchange.ask(request_of(put), [&exchange,
                                   key = put.prev_kv ? put.key : ""](const ValueView& reply) {
        exchange.reply(PutResponse{exchange.header(revision_in(reply)), previous_in(key, reply)});
    });
}

// A DELETE on its own may be a long deletion, which other requests can pass.
void serve_delete_range(Exchange& exchange, const DeleteRangeRequest& erase) {
    if (const auto fault = fault_in(erase)) return exchange.finish(*fault);
    if (!erase.range_end.empty()) exchange.allow_long_work();
    exchange.try_to(deletion_of(erase), [&exchange, erase](const ValueView& reply) {
        if (needs_scan(erase) && failed_because(reply, Incident::Reason::transaction_limit))
            return delete_large_range(exchange, erase);
        if (!succeeded(reply)) return exchange.fail(reply);
        std::span<const ValueView> results(&reply, 1);
        if (needs_scan(erase)) results = reply[Field::results].list();
        DeleteRangeResponse response = take_response(results, erase);
        response.header = exchange.header(revision_in(reply));
        exchange.reply(response);
    });
}

void serve_compact(Exchange& exchange, const CompactionRequest& compaction) {
    if (compaction.revision <= 0) return exchange.finish(compacted());
    if (compaction.revision >= static_cast<std::int64_t>(kIndexEnd))
        return exchange.finish(future_revision());
    exchange.ask(client::Compact{native_number(compaction.revision)},
                 [&exchange](const ValueView& reply) {
                     exchange.reply(HeaderResponse{exchange.header(revision_in(reply))});
                 });
}

}  // namespace raftbus::etcd
