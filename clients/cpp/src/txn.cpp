// SPDX-License-Identifier: MPL-2.0
#include "raftbus/txn.hpp"

#include "clients/cpp/src/wire.hpp"

namespace raftbus::v1 {

using detail::blob;

When When::value(std::string_view key, std::string_view value) {
    return {Value::Map{{"key", blob(key)}, {"value", blob(value)}}};
}

When When::revision(std::string_view key, Revision revision) {
    return {Value::Map{{"key", blob(key)}, {"revision", revision}}};
}

When When::present(std::string_view key, bool present) {
    return {Value::Map{{"key", blob(key)}, {"present", present}}};
}

Op Op::set(std::string_view key, std::string_view value, std::optional<Milliseconds> ttl) {
    Value::Map fields{{"op", "SET"}, {"key", blob(key)}, {"value", blob(value)}};
    if (ttl) fields.emplace_back("ttl_ms", ttl->count());
    return {std::move(fields)};
}

Op Op::erase(std::string_view key) {
    return {Value::Map{{"op", "DELETE"}, {"key", blob(key)}}};
}

Op Op::get(std::string_view key) {
    return {Value::Map{{"op", "GET"}, {"key", blob(key)}}};
}

Op Op::scan(std::string_view prefix, std::uint64_t limit, bool keys_only) {
    return {Value::Map{
        {"op", "SCAN"}, {"prefix", blob(prefix)}, {"limit", limit}, {"keys_only", keys_only}}};
}

Op Op::scan_range(std::string_view start, std::string_view end, std::uint64_t limit,
                  bool keys_only) {
    return {Value::Map{{"op", "SCAN"},
                       {"start", blob(start)},
                       {"end", blob(end)},
                       {"limit", limit},
                       {"keys_only", keys_only}}};
}

}  // namespace raftbus::v1
