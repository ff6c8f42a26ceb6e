// SPDX-License-Identifier: MPL-2.0
#include "etcd/translator/value_view.hpp"

#include <new>

#include "messages/check.hpp"

namespace raftbus::etcd {

ParsedReply::ParsedReply(std::string_view bytes) {
    MsgpackReader reader(bytes);
    read(reader, root_);
    CHECK(reader.done(), "a reply is one value");
}

ParsedReply::ParsedReply(std::string_view pairs, std::uint32_t count) {
    MsgpackReader reader(pairs);
    root_.kind_ = MsgpackKind::map;
    root_.number_ = count;
    read_parts(reader, root_);
    CHECK(reader.done(), "the count covers all pairs");
}

void ParsedReply::read(MsgpackReader& reader, ValueView& view) {
    MsgpackValue head;
    const bool readable = reader.enter(head);
    CHECK(readable, "a reply is msgpack");
    view.kind_ = head.kind;
    view.bytes_ = head.bytes;
    view.number_ = head.kind == MsgpackKind::boolean ? head.boolean : head.number;
    if (head.kind == MsgpackKind::map || head.kind == MsgpackKind::array) read_parts(reader, view);
}

void ParsedReply::read_parts(MsgpackReader& reader, ValueView& view) {
    CHECK(view.number_ <= reader.left(), "each part has at least one byte");
    auto* const parts = std::pmr::polymorphic_allocator<ValueView>(&memory_).allocate(view.number_);
    view.parts_ = parts;
    for (std::uint64_t i = 0; i < view.number_; ++i) {
        ValueView& part = *new (parts + i) ValueView();
        if (view.kind_ == MsgpackKind::map && !reader.take_fixstr(part.name_)) {
            ValueView name;
            read(reader, name);
            part.name_ = name.bytes_;
        }
        read(reader, part);
    }
}

}  // namespace raftbus::etcd
