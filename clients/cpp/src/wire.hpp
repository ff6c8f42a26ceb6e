// SPDX-License-Identifier: MPL-2.0
// wire: the bodies of requests and replies (docs/protocol.md).
//
// Owns: how a request gets the fields of one attempt, and how replies are read into the public
// types. Must not know: sockets, retries.
#pragma once

#include <optional>

#include "messages/msgpack_reader.hpp"
#include "messages/types.hpp"
#include "raftbus/client.hpp"

namespace raftbus::v1::detail {

// A request that is packed once. Each attempt adds its numbers to a copy.
class Body {
public:
    explicit Body(Value::Map fields);

    Body& add(std::string_view name, std::uint64_t number);
    std::string_view bytes() const { return bytes_; }

private:
    void count(std::uint64_t fields);

    std::string bytes_;
    std::uint64_t fields_ = 0;
};

// A view of a msgpack map. A field that is missing or malformed reads as nil.
class Reply {
public:
    explicit Reply(std::string_view bytes) : bytes_(bytes) {}

    MsgpackValue operator[](std::string_view field) const;
    Value whole() const;

private:
    std::string_view bytes_;
};

inline Value blob(std::string_view bytes) {
    return Blob{std::string(bytes)};
}

// From 0 to a year, so that no sum of times overflows.
Duration bounded(Milliseconds time);
// Rounded up, and at least 1.
std::uint64_t to_ms(Duration time);

Value to_value(Consistency consistency);

// After such a failure another node, or a later attempt, may succeed.
bool is_passing(const Failure& failure);
Failure closed_failure();

Failure read_failure(const Reply& reply);
Revision read_revision(const Reply& reply);
Deleted read_deleted(const Reply& reply);
std::optional<KeyValue> read_item(std::string_view key, const Reply& reply);
Page read_page(const Reply& reply);
Change read_change(const Reply& reply);
TxnResult read_txn(const Txn& txn, const Reply& reply);

}  // namespace raftbus::v1::detail
