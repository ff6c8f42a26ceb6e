// SPDX-License-Identifier: MPL-2.0
// body: the bytes of requests and replies (docs/reference/protocol.md).
//
// Owns: how a request gets the fields of one attempt, and how a failure is read. Must not know:
// sockets, retries, what an op means.
#pragma once

#include "messages/msgpack/reader.hpp"
#include "messages/types.hpp"
#include "raftbus/outcome.hpp"

namespace raftbus::v1::detail {

// A request that is packed once. Names of fields have fewer than 32 bytes.
class Body {
public:
    explicit Body(Value::Map fields);
    // Has the field `op`, and room for `bytes` of keys and values. Much faster than a Value::Map.
    static Body of(std::string_view op, std::size_t bytes = 0);

    Body& add(std::string_view name, std::uint64_t number);
    Body& add_bytes(std::string_view name, std::string_view bytes);
    Body& add_value(std::string_view name, const Value& value);
    std::string_view bytes() const { return bytes_; }

    // An attempt adds its numbers after a mark, and the next one takes them back.
    struct Mark {
        std::size_t bytes = 0;
        std::uint32_t fields = 0;
    };
    Mark mark() const { return {bytes_.size(), fields_}; }
    void take_back(Mark mark);

private:
    Body() = default;
    std::string& add_name(std::string_view name);
    void add_head(std::string_view name, char type, std::uint32_t number);
    void set_fields(std::uint32_t fields);

    std::string bytes_;
    std::uint32_t fields_ = 0;
};

// A view of a msgpack map. A field that is missing or malformed reads as nil. Fields are found
// fastest in the order in which they were sent.
class Reply {
public:
    explicit Reply(std::string_view bytes);

    MsgpackValue operator[](std::string_view field) const;
    Value whole() const;

private:
    std::string_view bytes_;
    std::string_view fields_;           // the bytes after the map's head
    mutable std::uint64_t count_ = 0;   // of fields, without those found malformed
    mutable MsgpackReader reader_;      // after the field that was read last
    mutable std::uint64_t passed_ = 0;  // fields before `reader_`
};

// Rounded up, and at least 1.
std::uint64_t to_ms(Duration time);

Failure read_failure(const Reply& reply);
// After such a failure another node, or a later attempt, may succeed.
bool is_passing(const Failure& failure);
Failure closed_failure();

}  // namespace raftbus::v1::detail
