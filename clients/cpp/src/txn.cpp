// SPDX-License-Identifier: MPL-2.0
#include "raftbus/txn.hpp"

#include "clients/cpp/src/wire.hpp"

namespace raftbus::v1 {

using detail::blob;

namespace {

Op with_flag(Op op, const char* name) {
    std::get<Value::Map>(op.fields.data).emplace_back(name, true);
    return op;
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
    return {Value::Map{{"start", blob(start)},
                       {"end", blob(end)},
                       {"compare", property},
                       {"is", relation},
                       {"to", std::move(operand)}}};
}

Op Op::set(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl,
           LeaseId lease) {
    Value::Map fields{{"op", "SET"}, {"key", blob(key)}, {"value", blob(value)}};
    if (ttl) fields.emplace_back("ttl_ms", ttl->count());
    if (lease != 0) fields.emplace_back("lease", lease);
    return {std::move(fields)};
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

}  // namespace raftbus::v1
