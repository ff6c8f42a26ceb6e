// SPDX-License-Identifier: MPL-2.0
#include "messages/msgpack/fields.hpp"

namespace raftbus::wire {

void Packer::pack_described(const TypeTable& type, const void* object) {
    switch (type.kind) {
        case TypeKind::boolean:
            return pack(*static_cast<const bool*>(object));
        case TypeKind::unsigned_number:
            return pack(type.number_of(object));
        case TypeKind::signed_number:
            return pack(static_cast<std::int64_t>(type.number_of(object)));
        case TypeKind::text:
            return pack(*static_cast<const std::string*>(object));
        case TypeKind::bytes:
            return pack(*static_cast<const SharedBytes*>(object));
        case TypeKind::optional:
            if (const auto [held, count] = type.content_of(object); count > 0)
                return pack_described(*type.parts[0], held);
            packer_.pack_nil();
            return;
        case TypeKind::list:
            return pack_list(type, object);
        case TypeKind::choice: {
            const auto [held, index] = type.content_of(object);
            pack_array(2);
            pack(index);
            return pack_described(*type.parts[index], held);
        }
        case TypeKind::record: {
            const TypeTable::Fields fields = type.fields_of(object);
            const std::size_t count =
                type.fields_in_use ? type.fields_in_use(object) : type.parts.size();
            pack_array(count);
            for (std::size_t i = 0; i < count; ++i) pack_described(*type.parts[i], fields[i]);
        }
    }
}

void Packer::pack_list(const TypeTable& type, const void* object) {
    if (type.tag == TypeTag::client_frames)
        return pack(*static_cast<const std::vector<ClientFrame>*>(object));
    if (type.tag == TypeTag::outcomes)
        return pack(*static_cast<const std::vector<CommandOutcome>*>(object));
    if (type.tag == TypeTag::queries) return pack(*static_cast<const std::vector<Query>*>(object));
    if (type.tag == TypeTag::answers) return pack(*static_cast<const std::vector<Answer>*>(object));
    const TypeTable::Content items = type.content_of(object);
    pack_array(items.count);
    for (std::size_t i = 0; i < items.count; ++i)
        pack_described(*type.parts[0], type.item_of(items, i));
}

template <Number Signed>
void Unpacker::get_number(bool is_signed, void* object) {
    Signed with_sign = 0;
    std::make_unsigned_t<Signed> without_sign = 0;
    is_signed ? get(with_sign) : get(without_sign);
    if (!is_signed) with_sign = static_cast<Signed>(without_sign);
    std::memcpy(object, &with_sign, sizeof with_sign);
}

void Unpacker::get_described(const TypeTable& type, void* object) {
    switch (type.kind) {
        case TypeKind::boolean:
            if (bool& truth = *static_cast<bool*>(object); !reader_.take_bool(truth)) get(truth);
            return;
        case TypeKind::unsigned_number:
        case TypeKind::signed_number: {
            const bool is_signed = type.kind == TypeKind::signed_number;
            if (type.size == sizeof(std::int64_t))
                return get_number<std::int64_t>(is_signed, object);
            if (type.size == sizeof(std::int32_t))
                return get_number<std::int32_t>(is_signed, object);
            if (type.size == sizeof(std::int16_t))
                return get_number<std::int16_t>(is_signed, object);
            return get_number<std::int8_t>(is_signed, object);
        }
        case TypeKind::text:
            return get(*static_cast<std::string*>(object));
        case TypeKind::bytes:
            return get(*static_cast<SharedBytes*>(object));
        case TypeKind::optional:
            if (reader_.take_nil()) return type.clear(object, 0);
            return get_described(*type.parts[0], type.add(object, 0));
        case TypeKind::list:
            return get_list(type, object);
        case TypeKind::choice: {
            const std::uint64_t count = array();
            if (count < 2) throw Malformed{"a choice of two fields was expected"};
            std::size_t index = 0;
            get(index);
            if (index >= type.parts.size())
                throw Malformed{"no such kind: " + std::to_string(index)};
            get_described(*type.parts[index], type.add(object, index));
            return skip(count - 2);
        }
        case TypeKind::record:
            return skip(get_fields(type, object, array()));
    }
}

std::uint64_t Unpacker::get_fields(const TypeTable& type, void* object, std::uint64_t count) {
    const TypeTable::Fields fields = type.fields_of(object);
    const std::size_t given = std::min<std::uint64_t>(count, type.parts.size());
    for (std::size_t i = 0; i < given; ++i) get_described(*type.parts[i], fields[i]);
    return count - given;
}

void Unpacker::get_list(const TypeTable& type, void* object) {
    if (type.tag == TypeTag::client_frames)
        return get(*static_cast<std::vector<ClientFrame>*>(object));
    if (type.tag == TypeTag::outcomes)
        return get(*static_cast<std::vector<CommandOutcome>*>(object));
    if (type.tag == TypeTag::queries) return get(*static_cast<std::vector<Query>*>(object));
    if (type.tag == TypeTag::answers) return get(*static_cast<std::vector<Answer>*>(object));
    const std::uint64_t count = list();
    type.clear(object, std::min(count, kReservedMax));
    for (std::uint64_t i = 0; i < count; ++i) get_described(*type.parts[0], type.add(object, 0));
}

}  // namespace raftbus::wire
