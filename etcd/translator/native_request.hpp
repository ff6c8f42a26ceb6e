// SPDX-License-Identifier: MPL-2.0
// native_request: writes a request of the native protocol directly as msgpack, so that a value is
// copied once. Must not know: which fields an operation has.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>

namespace raftbus::etcd {

// A key or a value. Any other string is text.
struct Binary {
    std::string_view bytes;
};
using Scalar = std::variant<bool, std::uint64_t, std::int64_t, std::string_view, Binary>;
struct NativeField {
    std::string_view name;
    Scalar value;
};
using NativeFields = std::initializer_list<NativeField>;

class ListWriter;

// Appends fields to one map of a request. The request is valid msgpack after every call. A writer
// may be used until something is added to an enclosing map or list, or the request is moved.
class FieldWriter {
public:
    // A map may have at most 15 fields.
    void add(NativeFields fields);
    void add(std::string_view name, Scalar value) { add({NativeField{name, value}}); }
    ListWriter add_list(std::string_view name);

private:
    friend class ListWriter;
    friend class NativeRequest;
    FieldWriter(std::string& out, std::size_t head) : out_(out), head_(head) {}
    void count(std::size_t fields);

    std::string& out_;
    std::size_t head_;  // The offset of the map's head, which has the number of fields.
};

// Appends items to one list of a request, under the same rules.
class ListWriter {
public:
    void add(Scalar item);
    FieldWriter add_map(NativeFields fields = {});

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
    NativeRequest(NativeFields fields) : NativeRequest() { add(fields); }

    FieldWriter fields() { return {bytes_, 0}; }
    void add(NativeFields more) { fields().add(more); }
    void add(std::string_view name, Scalar value) { fields().add(name, value); }
    std::string bytes() && { return std::move(bytes_); }

private:
    std::string bytes_;
};

}  // namespace raftbus::etcd
