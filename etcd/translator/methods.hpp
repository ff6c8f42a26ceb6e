// SPDX-License-Identifier: MPL-2.0
// methods: the table of etcd's methods, by their gRPC names and by their paths in the JSON gateway.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "etcd/api/rpc_status.hpp"

namespace raftbus::etcd {

class Exchange;

enum class Shape : std::uint8_t { unary, response_stream, both_stream };

struct Method {
    std::string_view grpc_name;  // It is empty for a page that exists only in JSON.
    std::string_view json_path;
    void (*begin)(Exchange&);  // Sets the handlers of the exchange.
    Shape shape = Shape::unary;
    bool streams() const { return shape != Shape::unary; }
};

std::span<const Method> all_methods();
// These two functions return null if the method is not served.
const Method* find_grpc_method(std::string_view name);
const Method* find_json_method(std::string_view path);
// Returns the error for such a method, which names the raftbus command that does its job.
RpcStatus unimplemented(std::string_view name_or_path);

}  // namespace raftbus::etcd
