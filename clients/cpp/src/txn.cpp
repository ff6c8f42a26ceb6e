// SPDX-License-Identifier: MPL-2.0
#include "raftbus/txn.hpp"

#include "clients/cpp/src/wire.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::v1 {

using detail::blob;

namespace {

// A node rejects a field that occurs twice, so setting a flag again changes nothing.
Op with_flag(Op op, Field name) {
    if (op.fields[name].empty())
        std::get<Value::Map>(op.fields.data).emplace_back(to_string(name), true);
    return op;
}

// The public types keep their fields as a Value.
Op step_of(const detail::Body& step) {
    return {step.to_value()};
}

// Values compare as bytes. A number is therefore written in digits for a test of equality, but
// stays a number for an ordering, which the node refuses: as text, 9 is not less than 10.
Value operand_for(std::string_view property, std::string_view relation, Value operand) {
    if (property != "value" || relation == "<" || relation == ">") return operand;
    if (const auto* number = std::get_if<std::int64_t>(&operand.data))
        return blob(std::to_string(*number));
    if (const auto* number = std::get_if<std::uint64_t>(&operand.data))
        return blob(std::to_string(*number));
    return operand;
}

When when_of(const client::TxnCondition& condition) {
    return {detail::Body(condition).to_value()};
}

}  // namespace

When When::value(std::string_view key, std::string_view value) {
    return when_of({.key = key, .value = value});
}

When When::revision(std::string_view key, Revision revision) {
    return when_of({.key = key, .revision = revision});
}

When When::present(std::string_view key, bool present) {
    return when_of({.key = key, .present = present});
}

When When::unchanged(std::string_view prefix, Revision since) {
    return when_of({.key = prefix, .unchanged_since = since});
}

When When::count(std::string_view prefix, std::uint64_t count) {
    return when_of({.key = prefix, .count = count});
}

When When::alive(LeaseId lease) {
    return when_of({.lease = lease});
}

When When::compare(std::string_view key, std::string_view property, std::string_view relation,
                   Value operand) {
    return {Value::Map{{"key", blob(key)},
                       {"compare", property},
                       {"is", relation},
                       {"to", operand_for(property, relation, std::move(operand))}}};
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
    fields.emplace_back("to", operand_for(property, relation, std::move(operand)));
    return {std::move(fields)};
}

Op Op::set(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
           LeaseId lease) {
    return step_of(detail::set_of(key, value, ttl, lease));
}

Op Op::set_keep_ttl(std::string_view key, std::string_view value) {
    return with_flag(set(key, value), Field::keep_ttl);
}

Op Op::swap(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
            LeaseId lease) {
    return with_flag(set(key, value, ttl, lease), Field::prev);
}

Op Op::set_sequential(std::string_view prefix, std::string_view value,
                      std::optional<Milliseconds> ttl, LeaseId lease) {
    return with_flag(set(prefix, value, ttl, lease), Field::sequence);
}

Op Op::increment(std::string_view key, std::int64_t by) {
    return step_of(client::Increment{key, by});
}

Op Op::append(std::string_view key, std::string_view value) {
    return step_of(client::Append{key, value});
}

Op Op::erase(std::string_view key) {
    return step_of(client::Delete{key});
}

Op Op::take(std::string_view key) {
    return with_flag(erase(key), Field::prev);
}

Op Op::erase_prefix(std::string_view prefix) {
    return erase_range(KeyRange::prefix(prefix));
}

Op Op::erase_range(std::string_view start, std::string_view end) {
    return erase_range(KeyRange::between(start, end));
}

Op Op::count(std::string_view prefix) {
    return count_range(KeyRange::prefix(prefix));
}

Op Op::count_range(std::string_view start, std::string_view end) {
    return count_range(KeyRange::between(start, end));
}

Op Op::get(std::string_view key) {
    return step_of(client::Get{key});
}

Op Op::scan(std::string_view prefix, std::uint64_t limit, bool keys_only, bool reverse) {
    return scan_range(KeyRange::prefix(prefix), limit, keys_only, reverse);
}

Op Op::scan_range(std::string_view start, std::string_view end, std::uint64_t limit, bool keys_only,
                  bool reverse) {
    return scan_range(KeyRange::between(start, end), limit, keys_only, reverse);
}

Op Op::erase_range(const KeyRange& keys) {
    return step_of(client::DeleteRange{detail::on_wire(keys)});
}

Op Op::count_range(const KeyRange& keys) {
    return step_of(client::Count{{.keys = detail::on_wire(keys)}});
}

Op Op::scan_range(const KeyRange& keys, std::uint64_t limit, bool keys_only, bool reverse) {
    return step_of(client::Scan{
        .keys = detail::on_wire(keys), .limit = limit, .keys_only = keys_only, .reverse = reverse});
}

Op Op::scan_whole(const KeyRange& keys, bool keys_only, bool reverse) {
    return step_of(client::Scan{
        .keys = detail::on_wire(keys), .keys_only = keys_only, .reverse = reverse, .whole = true});
}

Op Op::set_keep_value(std::string_view key, std::optional<Milliseconds> ttl, LeaseId lease) {
    client::Set set = detail::set_of(key, {}, ttl, lease);
    set.keep_value = true;
    return step_of(set);
}

Op Op::ttl(std::string_view key) {
    return with_flag(get(key), Field::with_ttl);
}

Op Op::txn(const Txn& nested) {
    return {Value::Map{{"op", client::kInfo<client::Txn>.name},
                       {"if", nested.conditions},
                       {"then", nested.if_so},
                       {"else", nested.if_not}}};
}

Op Op::if_existing() const {
    return with_flag(*this, Field::existing);
}

Op Op::keeping_ttl() const {
    return with_flag(*this, Field::keep_ttl);
}

Op Op::with_previous() const {
    return with_flag(*this, Field::prev);
}

Op Op::with_version() const {
    // A GET takes either `with_ttl` or `with_version`.
    if (fields[Field::with_ttl].is_true()) return *this;
    if (fields[Field::op].text() != client::kInfo<client::Txn>.name)
        return with_flag(*this, Field::with_version);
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
