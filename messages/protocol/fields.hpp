// SPDX-License-Identifier: MPL-2.0
// fields: the fields of one client request, found but not yet interpreted.
//
// Owns: the walk over the map, the lookup of names, and the checks of a field's type. The first
// error is kept; after it, fields may read as empty. Must not know: which op has which fields.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/msgpack/reader.hpp"
#include "messages/protocol/field_set.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::client {

class Fields {
public:
    // Reads a body, which must outlive this. failure() says what is wrong with it.
    explicit Fields(std::string_view body);

    // The first error; nullopt: none so far.
    const std::optional<Failure>& failure() const { return failure_; }
    // Keeps the failure unless there is one already.
    void fail(ErrorCode code, std::string message);
    // Fails if a field that is not nil is outside `valid`. `owner` is the subject of the message.
    void allow_only(const FieldSet& valid, std::string_view owner) {
        if (unknown_ || (present_ & ~valid).any()) fail_for_unknown(valid, owner);
    }

    // The id's msgpack bytes, also if it is nil; empty if there is none.
    std::string_view id() const;
    // True if the field is there and not nil.
    bool has(RequestField field) const { return present_[static_cast<std::size_t>(Field{field})]; }
    // Returns the value, whatever its type; null if the field is missing or nil.
    const MsgpackValue* find(RequestField field) const {
        return has(field) ? given(field) : nullptr;
    }

    // Bytes of at most `bytes_max`, given as bin or str; fails with too_large beyond it.
    std::optional<std::string_view> bytes(RequestField field, std::uint64_t bytes_max);
    std::optional<std::uint64_t> number(RequestField field);
    std::optional<std::int64_t> integer(RequestField field);
    // An array of at most `most` unsigned integers; empty if the field is missing.
    std::vector<std::uint64_t> numbers(RequestField field, std::size_t most);
    std::optional<bool> boolean(RequestField field);
    std::optional<std::string_view> text(RequestField field);
    // An array of such bytes; empty if the field is missing.
    std::vector<std::string> list(RequestField field, std::uint64_t bytes_max);
    // Returns the msgpack of that array, for items_of(); nothing if it is missing or not valid.
    std::string_view packed_list(RequestField field, std::uint64_t bytes_max);
    static std::vector<std::string_view> items_of(std::string_view packed_list);

private:
    void walk(std::string_view body);
    const MsgpackValue* given(Field field) const;
    void keep(Field field, const MsgpackValue& value);
    void mistyped(Field field, std::string_view expected, const MsgpackValue& value);
    void fail_for_unknown(const FieldSet& valid, std::string_view owner);

    static constexpr std::size_t kFew = 7;  // most requests have no more fields

    // For each field the place of its value, from 1; 0: the field is missing.
    std::array<std::uint8_t, kFieldCount> places_{};
    std::array<MsgpackValue, kFew> values_;  // the first of them
    std::vector<MsgpackValue> more_;         // and the rest
    std::size_t given_ = 0;
    FieldSet present_;                         // The fields that are not nil.
    std::optional<std::string_view> unknown_;  // The first name that no request has.
    std::optional<Failure> failure_;
};

}  // namespace raftbus::client
