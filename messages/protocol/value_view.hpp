// SPDX-License-Identifier: MPL-2.0
// value_view: reads a reply of the native protocol in place.
//
// A view has the accessors of a Value, but copies no bytes: what is missing, or of another type,
// reads as empty. Must not know: which fields a reply has.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <string_view>

#include "base/value.hpp"
#include "messages/msgpack/reader.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus {

// A view and its copies are valid only as long as their ParsedReply and the reply's bytes.
class ValueView {
public:
    constexpr ValueView() = default;

    static const ValueView& none() {
        static constexpr ValueView kNone;
        return kNone;
    }

    bool empty() const { return kind_ == MsgpackKind::nil; }
    bool is_true() const { return kind_ == MsgpackKind::boolean && number_ != 0; }
    std::uint64_t number() const { return kind_ == MsgpackKind::unsigned_integer ? number_ : 0; }
    // Returns a text or bytes.
    std::string_view text() const { return bytes_; }
    std::span<const ValueView> list() const { return parts_if(MsgpackKind::array); }

    const ValueView& operator[](Field field) const {
        for (const ValueView& part : parts_if(MsgpackKind::map))
            if (part.name_ == to_string(field)) return part;
        return none();
    }
    const ValueView& operator[](int position) const {
        return position < std::ssize(list()) ? parts_[position] : none();
    }
    // Returns a copy that owns its bytes.
    Value whole() const;

private:
    friend class ParsedReply;

    std::span<const ValueView> parts_if(MsgpackKind kind) const {
        return {parts_, kind_ == kind ? number_ : 0};
    }

    std::string_view name_;  // The name of a map's field.
    std::string_view bytes_;
    std::uint64_t number_ =
        0;  // The number, the truth value, the bits of a double, or the number of parts.
    const ValueView* parts_ = nullptr;
    MsgpackKind kind_ = MsgpackKind::nil;
};

// Owns the views into one reply. A usual reply needs no heap memory.
class ParsedReply {
public:
    // The bytes must outlive the object. Any bytes are accepted: the parts from the first malformed
    // one on are missing.
    explicit ParsedReply(std::string_view bytes);
    // Reads that many pairs without a head as one map.
    ParsedReply(std::string_view pairs, std::uint32_t count);

    const ValueView& root() const { return root_; }

private:
    // These two methods return false if the value is malformed.
    bool read(MsgpackReader& reader, ValueView& view, std::size_t depth);
    bool read_parts(MsgpackReader& reader, ValueView& view, std::size_t depth);

    alignas(ValueView) std::array<std::byte, 64 * sizeof(ValueView)> buffer_;
    std::pmr::monotonic_buffer_resource memory_{buffer_.data(), buffer_.size()};
    std::size_t parts_left_;  // Each part has at least one byte, which bounds the memory.
    ValueView root_;
};

}  // namespace raftbus
