// SPDX-License-Identifier: MPL-2.0
#include "messages/protocol/value_view.hpp"

#include <bit>
#include <new>
#include <utility>

namespace raftbus {
namespace {

// `raw` is a msgpack float of 32 or 64 bits.
double double_in(std::string_view raw) {
    std::uint64_t bits = 0;
    for (const char byte : raw.substr(1)) bits = bits << 8 | static_cast<unsigned char>(byte);
    return raw.size() > sizeof bits ? std::bit_cast<double>(bits)
                                    : std::bit_cast<float>(static_cast<std::uint32_t>(bits));
}

}  // namespace

Value ValueView::whole() const {
    switch (kind_) {
        case MsgpackKind::nil:
        case MsgpackKind::extension:
            break;
        case MsgpackKind::boolean:
            return is_true();
        case MsgpackKind::unsigned_integer:
            return number_;
        case MsgpackKind::negative_integer:
            return static_cast<std::int64_t>(number_);
        case MsgpackKind::floating:
            return std::bit_cast<double>(number_);
        case MsgpackKind::string:
            return bytes_;
        case MsgpackKind::binary:
            return Blob{std::string(bytes_)};
        case MsgpackKind::array: {
            Value::List items;
            for (const ValueView& item : list()) items.push_back(item.whole());
            return items;
        }
        case MsgpackKind::map: {
            Value::Map fields;
            for (const ValueView& field : parts_if(MsgpackKind::map))
                fields.emplace_back(field.name_, field.whole());
            return fields;
        }
    }
    return {};
}

ParsedReply::ParsedReply(std::string_view bytes) : parts_left_(bytes.size()) {
    MsgpackReader reader(bytes);
    read(reader, root_, 0);
}

ParsedReply::ParsedReply(std::string_view pairs, std::uint32_t count) : parts_left_(pairs.size()) {
    MsgpackReader reader(pairs);
    root_.kind_ = MsgpackKind::map;
    root_.number_ = count;
    read_parts(reader, root_, 0);
}

bool ParsedReply::read(MsgpackReader& reader, ValueView& view, std::size_t depth) {
    MsgpackValue head;
    if (!reader.enter(head)) return false;
    view.kind_ = head.kind;
    view.bytes_ = head.bytes;
    view.number_ = head.kind == MsgpackKind::boolean ? head.boolean : head.number;
    if (head.kind == MsgpackKind::floating)
        view.number_ = std::bit_cast<std::uint64_t>(double_in(head.raw));
    const bool has_parts = head.kind == MsgpackKind::map || head.kind == MsgpackKind::array;
    return !has_parts || read_parts(reader, view, depth);
}

bool ParsedReply::read_parts(MsgpackReader& reader, ValueView& view, std::size_t depth) {
    constexpr std::size_t kDepthMax = 40;  // It admits the reply to the deepest transaction.
    const std::uint64_t count = std::exchange(view.number_, 0);
    if (count > parts_left_ || depth >= kDepthMax) return false;
    parts_left_ -= count;
    auto* const parts = std::pmr::polymorphic_allocator<ValueView>(&memory_).allocate(count);
    view.parts_ = parts;
    for (; view.number_ < count; ++view.number_) {
        ValueView& part = *new (parts + view.number_) ValueView();
        if (view.kind_ == MsgpackKind::map && !reader.take_fixstr(part.name_)) {
            MsgpackValue name;
            if (!reader.read(name)) return false;
            part.name_ = name.bytes;
        }
        if (!read(reader, part, depth + 1)) return false;
    }
    return true;
}

}  // namespace raftbus
