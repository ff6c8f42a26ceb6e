// SPDX-License-Identifier: MPL-2.0
// type_tables: derives the TypeTable of a type. Only sources of this layer include it, so that each
// table is compiled once. Other layers get the table of a message from table_of().
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "messages/msgpack/fields.hpp"
#include "messages/type_table.hpp"

namespace raftbus {
namespace type_tables {

template <class T>
consteval TypeTable describe();

}  // namespace type_tables

template <class T>
inline constexpr TypeTable kTableOf = type_tables::describe<T>();
template <class T>
constexpr const TypeTable& table_for(const T&) {
    return kTableOf<T>;
}

// These two functions take a value that has no bodies.
std::string pack_described(const auto& value) {
    EncodedMessage out;
    wire::Packer(out).put_described(table_for(value), &value);
    CHECK(out.bodies.empty());
    return std::move(out.head);
}
std::optional<Error> unpack_described(std::string_view bytes, auto& value) {
    return wire::unpack(bytes, {}, {},
                        [&](auto& in) { in.get_described(table_for(value), &value); });
}

namespace type_tables {

template <class... T>
struct Parts {
    static constexpr std::array<const TypeTable*, sizeof...(T)> kTables{&kTableOf<T>...};
};

// Stores the addresses of the fields, and names their types by its result.
struct FieldFinder {
    template <class... T>
    Parts<T...> operator()(T&... field) const {
        static_assert(sizeof...(T) <= TypeTable::kFieldsMax);
        [[maybe_unused]] void** next = addresses.data();
        ((*next++ = &field), ...);
        return {};
    }
    TypeTable::Fields& addresses;
};

template <class T>
constexpr TypeTag kTagOf = std::is_same_v<T, std::vector<ClientFrame>>      ? TypeTag::client_frames
                           : std::is_same_v<T, std::vector<CommandOutcome>> ? TypeTag::outcomes
                           : std::is_same_v<T, std::vector<Query>>          ? TypeTag::queries
                           : std::is_same_v<T, std::vector<Answer>>         ? TypeTag::answers
                           : std::is_same_v<T, Address>                     ? TypeTag::address
                           : std::is_same_v<T, Batch>                       ? TypeTag::batch
                           : std::is_same_v<T, ClientFrame>                 ? TypeTag::client_frame
                           : std::is_same_v<T, StateInstalled> ? TypeTag::state_installed
                                                               : TypeTag::none;

// Each struct below holds the functions for one kind of type.
template <class T>
struct Access {
    static void find_fields(void* object, TypeTable::Fields& addresses) {
        wire::with_parts(*static_cast<T*>(object), FieldFinder{addresses});
    }
    static std::size_t fields_in_use(const void* object) {
        return static_cast<const T*>(object)->fields_in_use();
    }
    static consteval TypeTable table() {
        using Fields = decltype(wire::with_parts(std::declval<T&>(), std::declval<FieldFinder>()));
        TypeTable table{
            .kind = TypeKind::record, .parts = Fields::kTables, .find_fields = find_fields};
        if constexpr (std::is_same_v<T, EntryId>) table.field_names = "index, term";
        if constexpr (wire::Fielded<T>) {
            table.name = T::kName;
            table.field_names = T::kFieldNames;
        }
        if constexpr (requires { &T::fields_in_use; }) table.fields_in_use = fields_in_use;
        return table;
    }
};

template <class T>
struct Access<std::optional<T>> {
    static std::optional<T>& at(void* object) { return *static_cast<std::optional<T>*>(object); }
    static TypeTable::Content content(void* object) {
        return {at(object) ? &*at(object) : nullptr, at(object).has_value()};
    }
    static void clear(void* object, std::size_t) { at(object).reset(); }
    static void* add(void* object, std::size_t) { return &at(object).emplace(); }
    static consteval TypeTable table() {
        return {.kind = TypeKind::optional,
                .parts = Parts<T>::kTables,
                .content = content,
                .clear = clear,
                .add = add};
    }
};

template <class T>
struct Access<std::vector<T>> {
    static std::vector<T>& at(void* object) { return *static_cast<std::vector<T>*>(object); }
    static TypeTable::Content content(void* object) {
        return {at(object).data(), at(object).size()};
    }
    static void clear(void* object, std::size_t room) {
        at(object).clear();
        at(object).reserve(room);
    }
    static void* add(void* object, std::size_t) { return &at(object).emplace_back(); }
    static consteval TypeTable table() {
        return {.kind = TypeKind::list,
                .parts = Parts<T>::kTables,
                .content = content,
                .clear = clear,
                .add = add};
    }
};

template <class... T>
struct Access<std::variant<T...>> {
    using Choice = std::variant<T...>;
    static TypeTable::Content content(void* object) {
        Choice& choice = *static_cast<Choice*>(object);
        void* held = nullptr;
        ((held = held != nullptr ? held : std::get_if<T>(&choice)), ...);
        return {held, choice.index()};
    }
    template <class One>
    static void* select(Choice& choice) {
        return &choice.template emplace<One>();
    }
    static void* add(void* object, std::size_t alternative) {
        static constexpr std::array kSelects{select<T>...};
        return kSelects.at(alternative)(*static_cast<Choice*>(object));
    }
    static consteval TypeTable table() {
        return {.kind = TypeKind::choice,
                .parts = Parts<T...>::kTables,
                .content = content,
                .add = add};
    }
};

template <class T>
consteval TypeTable describe() {
    TypeTable table{};
    if constexpr (std::is_same_v<T, bool>)
        table.kind = TypeKind::boolean;
    else if constexpr (wire::Number<T>)
        table.kind = std::is_signed_v<T> ? TypeKind::signed_number : TypeKind::unsigned_number;
    else if constexpr (wire::Enumerator<T>)
        table = describe<std::underlying_type_t<T>>();
    else if constexpr (wire::StrongNumber<T> || std::is_same_v<T, Duration>)
        table = describe<typename T::rep>();
    else if constexpr (std::is_same_v<T, std::string>)
        table.kind = TypeKind::text;
    else if constexpr (std::is_same_v<T, SharedBytes>)
        table.kind = TypeKind::bytes;
    else
        table = Access<T>::table();
    table.tag = kTagOf<T>;
    table.size = sizeof(T);
    return table;
}

}  // namespace type_tables
}  // namespace raftbus
