// SPDX-License-Identifier: MPL-2.0
// protobuf: encodes and decodes the structs of messages.hpp as protocol buffers, with protozero.
#pragma once

#include <protozero/buffer_string.hpp>
#include <protozero/pbf_reader.hpp>
#include <protozero/varint.hpp>

#include "base/check.hpp"
#include "etcd/api/decoding.hpp"
#include "etcd/api/messages.hpp"

namespace raftbus::etcd::protobuf {

// A message is written twice: to a SizeCounter, and then to a Filler. With the sizes known,
// encoding allocates once, and moves no bytes to insert a length.
struct SizeCounter {
    void varint(std::uint64_t value) {
        size += static_cast<std::size_t>(protozero::length_of_varint(value));
    }
    void bytes(std::string_view content) { size += content.size(); }
    std::size_t size = 0;
};
// The memory from `at` on must have the size that a SizeCounter has found.
struct Filler {
    void varint(std::uint64_t value) { at += protozero::add_varint_to_buffer(at, value); }
    void bytes(std::string_view content) { at += content.copy(at, content.size()); }
    char* at;
};

// Appends the `size` bytes that `write` gives to a Filler.
template <class Write>
void append(std::string& out, std::size_t size, const Write& write) {
    out.resize(out.size() + size);
    char* const end = out.data() + out.size();
    Filler filler{end - size};
    write(filler);
    CHECK(filler.at == end, "the bytes were measured as they are written");
}

// Writes a field's key, and then its number or its length.
template <class Out>
void write_head(Out& out, std::uint32_t field, protozero::pbf_wire_type type, std::uint64_t value) {
    out.varint(protozero::tag_and_type(field, type));
    out.varint(value);
}

template <class Out, class Message>
void write_fields(Out& out, const Message& message);

template <class Message>
std::size_t encoded_size(const Message& message) {
    SizeCounter counter;
    write_fields(counter, message);
    return counter.size;
}

// A field with its default value is left out, unless it is `present` in a list or an optional.
template <class Out, class T>
void write_field(Out& out, std::uint32_t number, const T& value, bool present = false) {
    using protozero::pbf_wire_type;
    if constexpr (kIsList<T>) {
        for (const auto& one : value) write_field(out, number, one, true);
    } else if constexpr (kIsOptional<T>) {
        if (value) write_field(out, number, *value, true);
    } else if constexpr (std::is_same_v<T, Text>) {
        write_field(out, number, value.value, present);
    } else if constexpr (kIsBytes<T>) {
        if (!present && value.empty()) return;
        write_head(out, number, pbf_wire_type::length_delimited, value.size());
        out.bytes(value);
    } else if constexpr (std::is_scalar_v<T>) {
        if (!present && value == T()) return;
        write_head(out, number, pbf_wire_type::varint, static_cast<std::uint64_t>(value));
    } else {
        const std::size_t size = encoded_size(value);
        if (!present && size == 0) return;
        write_head(out, number, pbf_wire_type::length_delimited, size);
        if constexpr (std::is_same_v<Out, SizeCounter>)
            out.size += size;
        else
            write_fields(out, value);
    }
}

template <class Out, class Message>
void write_fields(Out& out, const Message& message) {
    Message::fields(message, [&](std::uint32_t number, std::string_view, const auto& value) {
        write_field(out, number, value);
    });
}

template <class T>
void append_field(std::string& bytes, std::uint32_t number, const T& value, bool present = false) {
    SizeCounter counter;
    write_field(counter, number, value, present);
    append(bytes, counter.size, [&](Filler& out) { write_field(out, number, value, present); });
}

template <class Message>
std::string encode(const Message& message) {
    std::string bytes;
    append(bytes, encoded_size(message), [&](Filler& out) { write_fields(out, message); });
    return bytes;
}

template <class Message>
void read_fields(protozero::pbf_reader in, Message& message, DecodingLimits& limits);

template <class T>
void read_field(protozero::pbf_reader& in, T& value, DecodingLimits& limits) {
    using protozero::pbf_wire_type;
    const auto expect = [&](pbf_wire_type type) {
        if (!in.has_wire_type(type))
            throw Malformed("field " + std::to_string(in.tag()) + " has the wrong wire type");
    };
    if constexpr (kIsList<T>) {
        using Element = typename T::value_type;
        if constexpr (std::is_enum_v<Element>) {
            if (in.has_wire_type(pbf_wire_type::length_delimited)) {
                for (const std::int64_t number : in.get_packed_int64()) {
                    limits.add_element();
                    value.push_back(checked_enum<Element>(number));
                }
                return;
            }
        }
        limits.add_element();
        read_field(in, value.emplace_back(), limits);
    } else if constexpr (kIsOptional<T>) {
        read_field(in, content_of(value), limits);
    } else if constexpr (std::is_same_v<T, Text>) {
        read_field(in, value.value, limits);
    } else if constexpr (std::is_same_v<T, Bytes>) {
        expect(pbf_wire_type::length_delimited);
        value = in.get_bytes();
    } else if constexpr (std::is_enum_v<T>) {
        expect(pbf_wire_type::varint);
        value = checked_enum<T>(in.get_int64());
    } else if constexpr (std::is_integral_v<T>) {
        expect(pbf_wire_type::varint);
        value = static_cast<T>(in.get_uint64());
    } else {
        expect(pbf_wire_type::length_delimited);
        read_fields(in.get_message(), value, limits);
    }
}

template <class Message>
void read_fields(protozero::pbf_reader in, Message& message, DecodingLimits& limits) {
    limits.enter();
    while (in.next()) {
        bool known = false;
        Message::fields(message, [&](std::uint32_t number, std::string_view, auto& value) {
            if (known || number != in.tag()) return;
            known = true;
            read_field(in, value, limits);
        });
        if (!known) in.skip();
    }
    limits.leave();
}

// Accepts any bytes, and ignores unknown fields. Throws Malformed.
template <class Message>
Message decode(std::string_view bytes, DecodingLimits limits = DecodingLimits()) {
    Message message;
    try {
        read_fields(protozero::pbf_reader(bytes.data(), bytes.size()), message, limits);
    } catch (const protozero::exception& error) {
        throw Malformed(std::string("it is not a protocol buffer: ") + error.what());
    }
    return message;
}

}  // namespace raftbus::etcd::protobuf
