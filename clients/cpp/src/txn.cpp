// SPDX-License-Identifier: MPL-2.0
#include "raftbus/txn.hpp"

#include "clients/cpp/src/wire.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::v1 {

using detail::blob;

namespace {

// A node rejects a field that occurs twice, so setting a flag again changes nothing.
Op with_flag(Op op, const char* name) {
    if (op.fields[name].empty()) std::get<Value::Map>(op.fields.data).emplace_back(name, true);
    return op;
}

Op with_expiry(Value::Map fields, std::optional<Milliseconds> ttl, LeaseId lease) {
    if (ttl) fields.emplace_back("ttl_ms", ttl->count());
    if (lease != 0) fields.emplace_back("lease", lease);
    return {std::move(fields)};
}

Value::Map scan_step(const KeyRange& keys, bool keys_only, bool reverse) {
    Value::Map fields = detail::range_request("SCAN", keys);
    fields.emplace_back("keys_only", keys_only);
    fields.emplace_back("reverse", reverse);
    return fields;
}

}  // namespace

When When::value(std::string_view key, std::string_view value) {
    return {Value::Map{{"key", blob(key)}, {"value", blob(value)}}};
}

When When::revision(std::string_view key, Revision revision) {
    return {Value::Map{{"key", blob(key)}, {"revision", revision}}};
}

When When::present(std::string_view key, bool present) {
    return {Value::Map{{"key", blob(key)}, {"present", present}}};
}

When When::unchanged(std::string_view prefix, Revision since) {
    return {Value::Map{{"prefix", blob(prefix)}, {"unchanged_since", since}}};
}

When When::count(std::string_view prefix, std::uint64_t count) {
    return {Value::Map{{"prefix", blob(prefix)}, {"count", count}}};
}

When When::alive(LeaseId lease) {
    return {Value::Map{{"lease", lease}}};
}

When When::compare(std::string_view key, std::string_view property, std::string_view relation,
                   Value operand) {
    return {Value::Map{
        {"key", blob(key)}, {"compare", property}, {"is", relation}, {"to", std::move(operand)}}};
}

When When::compare_range(std::string_view start, std::string_view end, std::string_view property,
                         std::string_view relation, Value operand) {
    return compare_range(KeyRange::between(start, end), property, relation, std::move(operand));
}

When When::compare_range(const KeyRange& keys, std::string_view property, std::string_view relation,
                         Value operand) {
    Value::Map fields = detail::bound_fields(keys);
    fields.emplace_back("compare", property);
    fields.emplace_back("is", relation);
    fields.emplace_back("to", std::move(operand));
    return {std::move(fields)};
}

Op Op::set(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
           LeaseId lease) {
    return with_expiry({{"op", "SET"}, {"key", blob(key)}, {"value", blob(value)}}, ttl, lease);
}

Op Op::set_keep_ttl(std::string_view key, std::string_view value) {
    return with_flag(set(key, value), "keep_ttl");
}

Op Op::swap(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
            LeaseId lease) {
    return with_flag(set(key, value, ttl, lease), "prev");
}

Op Op::set_sequential(std::string_view prefix, std::string_view value,
                      std::optional<Milliseconds> ttl, LeaseId lease) {
    return with_flag(set(prefix, value, ttl, lease), "sequence");
}

Op Op::increment(std::string_view key, std::int64_t by) {
    return {Value::Map{{"op", "INCREMENT"}, {"key", blob(key)}, {"by", by}}};
}

Op Op::append(std::string_view key, std::string_view value) {
    return {Value::Map{{"op", "APPEND"}, {"key", blob(key)}, {"value", blob(value)}}};
}

Op Op::erase(std::string_view key) {
    return {Value::Map{{"op", "DELETE"}, {"key", blob(key)}}};
}

Op Op::take(std::string_view key) {
    return with_flag(erase(key), "prev");
}

Op Op::erase_prefix(std::string_view prefix) {
    return {Value::Map{{"op", "DELETE"}, {"prefix", blob(prefix)}}};
}

Op Op::erase_range(std::string_view start, std::string_view end) {
    return {Value::Map{{"op", "DELETE"}, {"start", blob(start)}, {"end", blob(end)}}};
}

Op Op::count(std::string_view prefix) {
    return {Value::Map{{"op", "COUNT"}, {"prefix", blob(prefix)}}};
}

Op Op::count_range(std::string_view start, std::string_view end) {
    return {Value::Map{{"op", "COUNT"}, {"start", blob(start)}, {"end", blob(end)}}};
}

Op Op::get(std::string_view key) {
    return {Value::Map{{"op", "GET"}, {"key", blob(key)}}};
}

Op Op::scan(std::string_view prefix, std::uint64_t limit, bool keys_only, bool reverse) {
    return {Value::Map{{"op", "SCAN"},
                       {"prefix", blob(prefix)},
                       {"limit", limit},
                       {"keys_only", keys_only},
                       {"reverse", reverse}}};
}

Op Op::scan_range(std::string_view start, std::string_view end, std::uint64_t limit, bool keys_only,
                  bool reverse) {
    return {Value::Map{{"op", "SCAN"},
                       {"start", blob(start)},
                       {"end", blob(end)},
                       {"limit", limit},
                       {"keys_only", keys_only},
                       {"reverse", reverse}}};
}

Op Op::erase_range(const KeyRange& keys) {
    return {detail::range_request("DELETE", keys)};
}

Op Op::count_range(const KeyRange& keys) {
    return {detail::range_request("COUNT", keys)};
}

Op Op::scan_range(const KeyRange& keys, std::uint64_t limit, bool keys_only, bool reverse) {
    Value::Map fields = scan_step(keys, keys_only, reverse);
    fields.emplace_back("limit", limit);
    return {std::move(fields)};
}

Op Op::scan_whole(const KeyRange& keys, bool keys_only, bool reverse) {
    return with_flag({scan_step(keys, keys_only, reverse)}, "whole");
}

Op Op::set_keep_value(std::string_view key, std::optional<Milliseconds> ttl, LeaseId lease) {
    return with_expiry({{"op", "SET"}, {"key", blob(key)}, {"keep_value", true}}, ttl, lease);
}

Op Op::ttl(std::string_view key) {
    return with_flag(get(key), "with_ttl");
}

Op Op::txn(const Txn& nested) {
    return {Value::Map{
        {"op", "TXN"}, {"if", nested.conditions}, {"then", nested.if_so}, {"else", nested.if_not}}};
}

Op Op::if_existing() const {
    return with_flag(*this, "existing");
}

Op Op::keeping_ttl() const {
    return with_flag(*this, "keep_ttl");
}

Op Op::with_previous() const {
    return with_flag(*this, "prev");
}

Op Op::with_version() const {
    // A GET takes either `with_ttl` or `with_version`.
    if (fields[Field::with_ttl].is_true()) return *this;
    if (fields[Field::op].text() != "TXN") return with_flag(*this, "with_version");
    // A node passes the flag on to the steps only from the outermost transaction.
    Op nested = *this;
    for (auto& [name, branch] : std::get<Value::Map>(nested.fields.data)) {
        auto* steps = std::get_if<Value::List>(&branch.data);
        if (steps == nullptr || name == "if") continue;
        for (Value& step : *steps) step = Op{std::move(step)}.with_version().fields;
    }
    return nested;
}

}  // namespace raftbus::v1
