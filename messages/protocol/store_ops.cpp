// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/store_ops.hpp"

#include <algorithm>

#include "messages/protocol/op_kinds.hpp"
#include "messages/protocol/txn.hpp"

namespace raftbus::client {
namespace {

bool uses_ttl_field(const TxnStep& step) {
    const auto* set = std::get_if<Set>(&step);
    const auto* get = std::get_if<Get>(&step);
    return (set && set->keep_ttl) || (get && get->with_ttl);
}

bool is_plain_step(const TxnStep& step) {
    if (const auto* scan = std::get_if<Scan>(&step)) return !scan->reverse;
    return !std::holds_alternative<Count>(step) && !uses_ttl_field(step) &&
           std::visit([](const auto& one) { return is_plain(one); }, step);
}

}  // namespace

bool is_plain(const Operation& operation) {
    if (const auto* set = std::get_if<Set>(&operation)) return set->plain();
    if (const auto* erase = std::get_if<Delete>(&operation)) return !erase->previous;
    if (const auto* txn = std::get_if<Txn>(&operation)) return txn->plain;
    if (const auto* session = std::get_if<OpenSession>(&operation)) return !session->ttl_ms;
    const Op op = op_of(operation);
    return op == Op::no_op || (!takes_session(op) && op != Op::renew);
}

std::optional<Operation> StoreOps::read(std::string_view op) {
    if (auto step = read_step(op)) return step;
    if (op == "TXN") return txn();
    if (op == "HISTORY")
        return History{get(op), limit(History().limit), fields_.number(Field::offset)};
    if (op == "SESSION") return OpenSession{positive(Field::ttl_ms).value_or(0)};
    if (op == "LEASE") return grant();
    if (op == "RENEW") return renew();
    if (op == "REVOKE") return Revoke{needed(op, Field::lease)};
    if (op == "LEASES")
        return ListLeases{positive(Field::lease).value_or(0),
                          fields_.number(Field::after).value_or(0),
                          std::min<std::uint64_t>(limit(kRenewedMax), kRenewedMax)};
    if (op == "QUOTA") return quota();
    if (op == "QUOTAS") return ListQuotas{};
    if (op == "CONFIG") return configure();
    return std::nullopt;
}

// The ops that a transaction may hold, too.
std::optional<Operation> StoreOps::read_step(std::string_view op) {
    if (op == "SET") return set();
    if (op == "GET") return flag(Field::with_ttl) ? get_with_ttl() : get(op);
    if (op == "DELETE") return erase();
    if (op == "SCAN") return scan(op);
    if (op == "COUNT") return Count{scan(op)};
    if (op == "INCREMENT")
        return Increment{key(op), fields_.integer(Field::by).value_or(1), condition()};
    if (op == "APPEND") return Append{key(op), value(op), condition()};
    return std::nullopt;
}

// ---- keys

Set StoreOps::set() {
    Set set{key("SET"), {}, condition(), positive(Field::ttl_ms)};
    set.value = value("SET");
    set.lease = lease_of_set();
    set.previous = previous();
    set.sequence = flag(Field::sequence);
    set.keep_ttl = flag(Field::keep_ttl);
    if (set.keep_ttl && (set.ttl_ms || set.lease || set.sequence))
        bad("'keep_ttl' keeps the TTL or lease of an existing key, and cannot be combined with "
            "'ttl_ms', 'lease', 'ephemeral' or 'sequence'");
    if (set.lease && set.ttl_ms)
        bad("SET takes either 'ttl_ms' or a lease, not both: a key with a lease is deleted when "
            "the lease ends");
    if (set.sequence && set.condition != Condition())
        bad("a key with 'sequence' is new, and takes no condition");
    if (set.sequence && set.key.size() + kSequenceDigits > limits_.key_bytes_max)
        fields_.fail(ErrorCode::too_large, "with its 16 digits the key is " +
                                               std::to_string(set.key.size() + kSequenceDigits) +
                                               " bytes long; the limit is " +
                                               std::to_string(limits_.key_bytes_max));
    return set;
}

std::uint64_t StoreOps::lease_of_set() {
    const auto lease = positive(Field::lease);
    if (!flag(Field::ephemeral)) return lease.value_or(0);
    const std::uint64_t session = request_.number(Field::session).value_or(0);
    if (lease) bad("SET takes either 'lease' or 'ephemeral', not both");
    if (!session) bad("'ephemeral' needs the field 'session', of a SESSION with 'ttl_ms'");
    return session;
}

// A transaction may ask for it on behalf of all its steps.
bool StoreOps::previous() {
    return flag(Field::prev) ||
           (request_.has(Field::prev) && request_.boolean(Field::prev).value_or(false));
}

Operation StoreOps::erase() {
    if (!fields_.has(Field::prefix) && !fields_.has(Field::start) && !fields_.has(Field::end))
        return Delete{key("DELETE"), condition(), previous()};
    if (fields_.has(Field::key)) bad("DELETE takes either 'key' or a range of keys, not both");
    if (condition() != Condition() || flag(Field::prev))
        bad("a DELETE of a range takes no condition and no 'prev': put it into a TXN, which can "
            "test and SCAN the range first");
    return DeleteRange{span("DELETE"), fields_.has(Field::limit) ? limit(0) : 0};
}

Get StoreOps::get(std::string_view op) {
    return {key(op), consistency(), LogIndex(positive(Field::at).value_or(0))};
}

Get StoreOps::get_with_ttl() {
    Get read = get("GET");
    read.with_ttl = true;
    if (read.as_of)
        bad("'with_ttl' reports the current TTL, and cannot be combined with 'at': HISTORY reports "
            "the TTL that an earlier value had");
    return read;
}

Scan StoreOps::scan(std::string_view op) {
    Scan scan{.keys = span(op)};
    scan.limit = limit(scan.limit);
    scan.keys_only = flag(Field::keys_only);
    scan.consistency = consistency();
    scan.reverse = flag(Field::reverse);
    scan.as_of = LogIndex(positive(Field::at).value_or(0));
    scan.min_revision = fields_.number(Field::min_revision).value_or(scan.min_revision);
    scan.max_revision = fields_.number(Field::max_revision).value_or(scan.max_revision);
    return scan;
}

// ---- transactions

Txn StoreOps::txn() {
    const TxnParts parts = txn_parts();
    const std::size_t size = parts.conditions.size() + parts.then.size() + parts.otherwise.size();
    return {body_,
            static_cast<std::uint32_t>(parts.conditions.size()),
            static_cast<std::uint32_t>(parts.then.size()),
            static_cast<std::uint32_t>(parts.otherwise.size()),
            size <= kPlainTxnPartsMax &&
                std::ranges::all_of(parts.conditions, &TxnCondition::on_key) &&
                std::ranges::all_of(parts.then, is_plain_step) &&
                std::ranges::all_of(parts.otherwise, is_plain_step),
            std::ranges::any_of(parts.then, uses_ttl_field) ||
                std::ranges::any_of(parts.otherwise, uses_ttl_field)};
}

TxnParts StoreOps::txn_parts() {
    return decode_txn(body_, fields_, limits_, [this](std::string_view map, Fields& fields) {
        StoreOps inner(map, fields, limits_, &fields_);
        const auto step = inner.read_step(fields.text(Field::op).value_or(""));
        if (!step)
            inner.bad(
                "the field 'op' (str) must be SET, DELETE, GET, SCAN, COUNT, INCREMENT or APPEND");
        if (fields.has(Field::if_revision) || fields.has(Field::if_value))
            inner.bad("a transaction's conditions belong in its field 'if'");
        if (fields.has(Field::at) || fields.has(Field::min_revision) ||
            fields.has(Field::max_revision))
            inner.bad(
                "a transaction reads only the current revision: send a read with 'at', "
                "'min_revision' or 'max_revision' on its own");
        if (step && op_of(*step) == Op::erase_range && fields.has(Field::limit))
            inner.bad("in a transaction a range is deleted whole, without 'limit'");
        return step;
    });
}

// ---- leases, quotas, settings

GrantLease StoreOps::grant() {
    const std::uint64_t ttl_ms = needed("LEASE", Field::ttl_ms);
    if (!fields_.has(Field::left_ms)) return {ttl_ms};
    return {ttl_ms, needed("LEASE with 'left_ms'", Field::lease), needed("LEASE", Field::left_ms),
            positive(Field::owner).value_or(0)};
}

Renew StoreOps::renew() {
    if (fields_.has(Field::lease) && fields_.has(Field::leases))
        bad("RENEW takes either 'lease' or 'leases', not both");
    return {body_, fields_.has(Field::leases), static_cast<std::uint32_t>(renewed().size())};
}

std::vector<std::uint64_t> StoreOps::renewed() {
    if (fields_.has(Field::leases)) return fields_.numbers(Field::leases, kRenewedMax);
    if (!fields_.has(Field::lease)) missing("RENEW", "'lease' (uint) or 'leases' (array of uint)");
    return {positive(Field::lease).value_or(0)};
}

SetQuota StoreOps::quota() {
    const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
    if (!prefix) missing("QUOTA", "'prefix' (bin or str); the empty one means all keys");
    const SetQuota quota{prefix.value_or(""), fields_.number(Field::keys_max).value_or(0),
                         fields_.number(Field::bytes_max).value_or(0)};
    if (!fields_.has(Field::keys_max) && !fields_.has(Field::bytes_max))
        missing("QUOTA", "'keys_max' or 'bytes_max' (uint); 0 for both removes the quota");
    if (std::max(quota.keys_max, quota.bytes_max) >= kIndexEnd) bad("a quota must be below 2^53");
    return quota;
}

Configure StoreOps::configure() {
    const Configure setting{fields_.text(Field::name).value_or(""), fields_.number(Field::value)};
    const Tunable* tunable = find_tunable(setting.name);
    if (!tunable) {
        std::string names;
        for (const Tunable& one : kTunables) names.append(names.empty() ? "" : ", ") += one.name;
        missing("CONFIG", "'name' (str), one of " + names);
    } else if (setting.value && !tunable->admits(*setting.value)) {
        bad(std::string(setting.name) + " must be from " + std::to_string(tunable->least) + " to " +
            std::to_string(tunable->most));
    }
    return setting;
}

// ---- fields

std::string_view StoreOps::key(std::string_view op) {
    const auto key = fields_.bytes(Field::key, limits_.key_bytes_max);
    if (!key)
        missing(op, "'key' (bin or str)");
    else if (key->empty())
        bad("field 'key' must not be empty");
    return key.value_or(std::string_view());
}

std::string_view StoreOps::value(std::string_view op) {
    const auto value = fields_.bytes(Field::value, limits_.value_bytes_max);
    if (!value) missing(op, "'value' (bin or str)");
    return value.value_or(std::string_view());
}

KeySpan StoreOps::span(std::string_view op) {
    const auto prefix = fields_.bytes(Field::prefix, limits_.key_bytes_max);
    // The last key and a zero byte make the start of the next page. That key may have been written
    // under a higher limit, so the bounds of a range do not depend on the limit in force.
    constexpr std::uint64_t kBoundBytesMax = find_tunable("key-bytes-max")->most + 1;
    const auto start = fields_.bytes(Field::start, kBoundBytesMax);
    const auto end = fields_.bytes(Field::end, kBoundBytesMax);
    const bool no_end = flag(Field::no_end);
    if (prefix && (start || end))
        bad(std::string(op) + " takes either 'prefix' or 'start' and 'end', not both");
    else if (no_end && (end || !start))
        bad("the field 'no_end' needs 'start', and replaces 'end'");
    else if (prefix)
        return Prefix{*prefix};
    else if (start && (end || no_end))
        return Range{*start, end};
    else if (start)
        missing(op, "'end' (bin or str), or 'no_end', along with 'start'");
    else if (end)
        missing(op, "'start' (bin or str) along with 'end'");
    else
        missing(op, "'prefix', or 'start' and 'end' (bin or str)");
    return Range{};
}

Condition StoreOps::condition() {
    return {fields_.number(Field::if_revision),
            fields_.bytes(Field::if_value, limits_.value_bytes_max)};
}

std::uint64_t StoreOps::limit(std::uint64_t otherwise) {
    const std::uint64_t limit = fields_.number(Field::limit).value_or(otherwise);
    if (limit == 0) bad("field 'limit' must be at least 1");
    return limit;
}

// Below 2^53 for JavaScript's sake.
std::optional<std::uint64_t> StoreOps::positive(Field field) {
    const auto number = fields_.number(field);
    if (number && (*number == 0 || *number >= kIndexEnd))
        bad("field '" + std::string(to_string(field)) + "' must be from 1 and below 2^53");
    return number;
}

std::uint64_t StoreOps::needed(std::string_view op, Field field) {
    const auto number = positive(field);
    if (!number) missing(op, "'" + std::string(to_string(field)) + "' (uint)");
    return number.value_or(0);
}

Consistency StoreOps::consistency() {
    const auto name = fields_.text(Field::consistency);
    if (!name || *name == "linearizable") return Consistency::linearizable;
    if (*name == "local") return Consistency::local;
    if (*name != "lease")
        bad("field 'consistency' must be 'linearizable', 'lease' or 'local', not '" +
            printable(*name) + "'");
    else if (!limits_.leases)
        fields_.fail(ErrorCode::unsupported,
                     "consistency 'lease' needs a cluster that runs with leader leases (node "
                     "option lease-duration)");
    return Consistency::lease;
}

void StoreOps::missing(std::string_view op, std::string_view what) {
    if (!fields_.failure()) bad(std::string(op) + " needs the field " + std::string(what));
}

}  // namespace raftbus::client
