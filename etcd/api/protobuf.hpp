// SPDX-License-Identifier: MPL-2.0
// protobuf: encodes and decodes the structs of messages.hpp as protocol buffers, with protozero.
#pragma once

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "etcd/api/decoding.hpp"
#include "etcd/api/messages.hpp"

namespace raftbus::etcd::protobuf {

// Takes the place of a writer, and counts the bytes that it would write. With the sizes known,
// encoding allocates once, and moves no bytes to insert a length.
struct SizeCounter {
    void add_uint64(std::uint32_t number, std::uint64_t value) {
        constexpr int kWireTypeBits = 3;
        bytes += static_cast<std::size_t>(protozero::length_of_varint(number << kWireTypeBits) +
                                          protozero::length_of_varint(value));
    }
    void add_bytes(std::uint32_t number, const char* /*content*/, std::size_t size) {
        add_uint64(number, size);
        bytes += size;
    }
    std::size_t bytes = 0;
};

template <class Out, class Message>
void write_fields(Out& out, const Message& message);

template <class Message>
std::size_t encoded_size(const Message& message) {
    SizeCounter counter;
    write_fields(counter, message);
    return counter.bytes;
}

// A field with its default value is left out, unless it is `present` in a list or an optional.
template <class Out, class T>
void write_field(Out& out, std::uint32_t number, const T& value, bool present = false) {
    if constexpr (kIsList<T>) {
        for (const auto& one : value) write_field(out, number, one, true);
    } else if constexpr (kIsOptional<T>) {
        if (value) write_field(out, number, *value, true);
    } else if constexpr (std::is_same_v<T, Text>) {
        write_field(out, number, value.value, present);
    } else if constexpr (kIsBytes<T>) {
        if (present || !value.empty()) out.add_bytes(number, value.data(), value.size());
    } else if constexpr (std::is_scalar_v<T>) {
        if (present || value != T()) out.add_uint64(number, static_cast<std::uint64_t>(value));
    } else if (const std::size_t size = encoded_size(value); size == 0) {
        if (present) out.add_bytes(number, "", 0);
    } else if constexpr (std::is_same_v<Out, SizeCounter>) {
        out.add_bytes(number, nullptr, size);
    } else {
        protozero::pbf_writer inner(out, number, size);
        write_fields(inner, value);
    }
}

template <class Out, class Message>
void write_fields(Out& out, const Message& message) {
    Message::fields(message, [&](std::uint32_t number, std::string_view, const auto& value) {
        write_field(out, number, value);
    });
}

template <class Message>
std::string encode(const Message& message) {
    std::string bytes;
    bytes.reserve(encoded_size(message));
    protozero::pbf_writer out(bytes);
    write_fields(out, message);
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
