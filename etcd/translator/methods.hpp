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

enum class Purpose : std::uint8_t {
    service,  // Only a node that serves takes such a call.
    report,   // The method reports on the node, so it also answers while the node does not serve.
    text_report,  // It is a report in plain text.
};

struct Method {
    std::string_view grpc_name;  // It is empty for a page, which exists only in HTTP/1.1.
    std::string_view json_path;  // It is empty for a method that exists only in gRPC.
    void (*begin)(Exchange&);    // Sets the handlers of the exchange.
    Shape shape = Shape::unary;
    Purpose purpose = Purpose::service;
    bool is_page() const { return grpc_name.empty(); }
    bool streams() const { return shape != Shape::unary; }
};

std::span<const Method> all_methods();
// These two functions return null if the method is not served.
const Method* find_grpc_method(std::string_view name);
const Method* find_json_method(std::string_view path);
// Returns the error for such a method, which names the raftbus command that does its job.
RpcStatus unimplemented(std::string_view name_or_path);

}  // namespace raftbus::etcd
