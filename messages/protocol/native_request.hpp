// SPDX-License-Identifier: MPL-2.0
// native_request: writes a request of the native protocol directly as msgpack, so that a value is
// copied once. The client libraries, the commands and the etcd port all use it. Must not know:
// which fields an operation has; request_encoding.hpp knows that.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>

#include "base/value.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus {

// A key or a value. Any other string is text.
struct Binary {
    std::string_view bytes;
};
using Scalar = std::variant<bool, std::uint64_t, std::int64_t, std::string_view, Binary>;
struct NativeField {
    Field name;
    Scalar value;
};
using NativeFields = std::initializer_list<NativeField>;

class ListWriter;

// Appends fields to one map of a request. The request is valid msgpack after every call. A writer
// may be used until something is added to an enclosing map or list, or the request is moved.
class FieldWriter {
public:
    // A map inside a request may have at most 15 fields.
    void add(NativeFields fields);
    void add(Field name, Scalar value) { add({NativeField{name, value}}); }
    ListWriter add_list(Field name);

private:
    friend class ListWriter;
    friend class NativeRequest;
    FieldWriter(std::string& out, std::size_t head) : out_(out), head_(head) {}
    void count(std::size_t fields);

    std::string& out_;
    std::size_t head_;  // The offset of the map's head, which has the number of fields.
};

// An operation, or a part of one, for which request_encoding.hpp has a function.
template <class T>
concept Encodable = requires(FieldWriter out, const T& operation) { encode_into(out, operation); };

// Appends items to one list of a request, under the same rules.
class ListWriter {
public:
    void add(Scalar item);
    void add(const Encodable auto& item) { encode_into(add_map(), item); }
    FieldWriter add_map();

private:
    friend class FieldWriter;
    ListWriter(std::string& out, std::size_t head) : out_(out), head_(head) {}
    void count_item();

    std::string& out_;
    std::size_t head_;
};

class NativeRequest {
public:
    // `payload_bytes` estimates the keys and values that will be added.
    explicit NativeRequest(std::size_t payload_bytes = 0);
    // The conversion is implicit, so every function that takes a request takes an operation.
    template <Encodable T>
    NativeRequest(const T& operation) : NativeRequest(payload_bytes_of(operation)) {
        encode_into(fields(), operation);
    }
    // Passes on the fields that a user has written.
    explicit NativeRequest(Value::Map fields);

    FieldWriter fields() { return {bytes_, 0}; }
    NativeRequest& add(NativeFields more) {
        fields().add(more);
        return *this;
    }
    NativeRequest& add(Field name, Scalar value) { return add({NativeField{name, value}}); }
    NativeRequest& add(Field name, std::same_as<std::uint32_t> auto number) {
        return add(name, std::uint64_t{number});
    }

    // An attempt adds its own fields after a mark, and the next attempt takes them back.
    struct Mark {
        std::size_t bytes = 0;
        std::uint32_t fields = 0;
    };
    Mark mark() const;
    void take_back(Mark mark);

    std::string_view bytes() const { return bytes_; }
    // These two methods parse the request again.
    std::string_view op() const;
    Value to_value() const;
    std::string take() && { return std::move(bytes_); }

private:
    static std::size_t payload_bytes_of(const auto& operation) {
        if constexpr (requires { operation.value.size(); })
            return operation.key.size() + operation.value.size();
        return 0;
    }

    std::string bytes_;  // A map with a count of 32 bits.
};

}  // namespace raftbus
