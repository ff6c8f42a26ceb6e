// SPDX-License-Identifier: MPL-2.0
// type_table: the constant description of a message's type, and of every type inside it.
//
// Encoding, decoding, text, recording and replay each walk these tables with one function. As
// templates, they would be compiled once for each of a hundred messages. type_tables.hpp derives
// the tables from RAFTBUS_FIELDS.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

namespace raftbus {

enum class TypeKind : std::uint8_t {
    boolean,
    unsigned_number,  // Strong numbers and enumerations are numbers too.
    signed_number,    // A Duration is one too.
    text,             // A std::string.
    bytes,            // A SharedBytes.
    optional,
    list,    // A std::vector.
    choice,  // A std::variant.
    record,  // A struct.
};

// The types that some walk treats in a way of its own.
enum class TypeTag : std::uint8_t {
    none,
    // These lists have an item for each request, so templates encode them faster.
    client_frames,
    outcomes,
    queries,
    answers,
    // These are records.
    address,
    batch,
    client_frame,
    state_installed,
};

// Invariant: `object` below always points to an object of the described type. A walk that only
// reads may pass an object that is const.
struct TypeTable {
    static constexpr std::size_t kFieldsMax = 48;
    using Fields = std::array<void*, kFieldsMax>;

    TypeKind kind;
    TypeTag tag = TypeTag::none;
    std::size_t size = 0;
    // The fields of a record, the alternatives of a choice, or the content of an optional or list.
    std::span<const TypeTable* const> parts = {};

    // Only a record has the next four members.
    std::string_view name = {}, field_names = {};  // As in RAFTBUS_FIELDS.
    void (*find_fields)(void* object, Fields& addresses) = nullptr;
    std::size_t (*fields_in_use)(const void* object) = nullptr;  // It is null if all are in use.

    // Only an optional, a list and a choice have the remaining members.
    struct Content {
        void* first;
        std::size_t count;  // The number of items; or for a choice, the alternative's index.
    };
    Content (*content)(void* object) = nullptr;
    // Empties an optional or a list, and reserves room in a list. A choice lacks this function.
    void (*clear)(void* object, std::size_t room) = nullptr;
    // Fills an optional, appends to a list, or selects that alternative. Returns the new part.
    void* (*add)(void* object, std::size_t alternative) = nullptr;

    // Returns the addresses of a record's fields, in the order of `parts`.
    Fields fields_of(const void* object) const {
        Fields addresses;
        find_fields(const_cast<void*>(object), addresses);
        return addresses;
    }
    Content content_of(const void* object) const { return content(const_cast<void*>(object)); }
    const void* item_of(const Content& items, std::size_t index) const {
        return static_cast<const char*>(items.first) + index * parts[0]->size;
    }
    // Returns a number or a boolean in 64 bits, with its sign extended.
    std::uint64_t number_of(const void* object) const {
        const bool is_signed = kind == TypeKind::signed_number;
        switch (size) {
            case 1:
                return is_signed ? load<std::int8_t>(object) : load<std::uint8_t>(object);
            case 2:
                return is_signed ? load<std::int16_t>(object) : load<std::uint16_t>(object);
            case 4:
                return is_signed ? load<std::int32_t>(object) : load<std::uint32_t>(object);
            default:
                return load<std::uint64_t>(object);
        }
    }

private:
    template <class Number>
    static std::uint64_t load(const void* object) {
        Number number = 0;
        std::memcpy(&number, object, sizeof number);
        return static_cast<std::uint64_t>(number);
    }
};

}  // namespace raftbus
