// SPDX-License-Identifier: MPL-2.0
#include "etcd/transport/json_call.hpp"

#include <absl/strings/match.h>
#include <fmt/format.h>

#include "etcd/translator/failures.hpp"
#include "messages/auth/credential.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::string_view kJsonType = "application/json", kTextType = "text/plain; charset=utf-8";

int http_status_of(Code code) {
    switch (code) {
        case Code::ok:
            return 200;
        case Code::invalid_argument:
        case Code::out_of_range:
            return 400;
        case Code::not_found:
            return 404;
        case Code::unauthenticated:
            return 401;
        case Code::permission_denied:
            return 403;
        case Code::resource_exhausted:
            return 429;
        case Code::failed_precondition:
            return 412;
        case Code::unimplemented:
            return 501;
        case Code::unavailable:
            return 503;
        case Code::deadline_exceeded:
            return 504;
        case Code::cancelled:
        case Code::unknown:
        case Code::internal:
            break;
    }
    return 500;
}

// Some clients read `error`, and others `message`.
std::string error_body(const RpcStatus& status) {
    return fmt::format(R"({{"error":{0},"code":{1},"message":{0}}})", json::quoted(status.message),
                       int(status.code));
}

std::string stream_error_body(const RpcStatus& status) {
    const int http = http_status_of(status.code);
    return fmt::format(
        R"({{"error":{{"grpc_code":{0},"code":{0},"http_code":{1},"message":{2},"http_status":"{3}"}}}})",
        int(status.code), http, json::quoted(status.message), net::http_reason(http));
}

}  // namespace

void JsonCall::on_head(const net::HttpHead& head) {
    context_.route.name_once(head.header("user-agent"));
    const Method* method = find_json_method(head.path());
    const bool is_page = method && method->is_page();
    // Any web page could otherwise make its visitor's browser write to a port on loopback.
    if (head.find("origin") != nullptr)
        return fail(own_error(Code::permission_denied, "requests from web pages are refused"),
                    head.path());
    if (!has_json(context_.offer) && !is_page)
        return fail(own_error(Code::not_found, "this URL serves no calls in JSON"), head.path());
    if (!method) {
        RpcStatus unknown = unimplemented(head.target);
        if (!head.path().starts_with("/v3")) unknown.code = Code::not_found;
        return fail(unknown, head.path());
    }
    if (is_page ? head.method != "GET" && head.method != "HEAD" : head.method != "POST")
        return fail(own_error(Code::unimplemented,
                              is_page ? "this path takes only GET" : "this path takes only POST"),
                    head.path());
    reply_.invite_body();
    method_ = method;
    Call call{.method = method,
              .format = Format::json,
              .route = context_.route,
              .timeout = timeout_from(head.header("grpc-timeout")),
              .needs_leader = absl::EqualsIgnoreCase(
                  std::string(head.header("grpc-metadata-hasleader")), "true"),
              .query = std::string(is_page ? head.query() : ""),
              .token = token_from(head.header(head.find("authorization") ? "authorization"
                                                                         : "grpc-metadata-token"))};
    if (context_.certifies_only_grpc) call.route.credential = auth::client_credential({});
    exchange_ = context_.translator.begin(std::move(call), *this);
}

void JsonCall::on_body(std::string_view bytes) {
    while (!answered_ && objects_.consume(bytes)) pass_object();
    if (objects_.text().size() > 2 * message_bytes_max(context_.translator))
        fail(request_too_large());
    if (!objects_.text().empty() && !context_.translator.budget().admits(objects_.text().size()))
        fail(too_many_requests());
    if (answered_) objects_.clear();
}

void JsonCall::pass_object() {
    has_object_ = true;
    exchange_->receive(objects_.text());
    objects_.clear();
}

void JsonCall::on_end() {
    if (!objects_.text().empty()) pass_object();
    if (!has_object_) exchange_->receive("{}");
    exchange_->end_requests();
}

void JsonCall::on_sent() {
    if (exchange_) exchange_->on_sent();
}

void JsonCall::fail(const RpcStatus& status, std::string_view path) {
    if (is_open()) return exchange_->finish(status);
    if (answered_) return;
    context_.translator.native().trace_failure(context_.route, path, status);
    finish(status);
}

void JsonCall::abandon() {
    if (exchange_) exchange_->abandon();
}

void JsonCall::send_piece(std::string piece) {
    if (!std::exchange(sends_pieces_, true)) reply_.begin_body(kJsonType);
    if (!piece.empty()) reply_.send_body(std::move(piece));
}

void JsonCall::send(std::string message) {
    reply_.count_in(pool_of_response(*method_, message.size()));
    if (streams())
        send_piece(R"({"result":)" + message + "}\n");
    else
        response_ = std::move(message);
}

void JsonCall::send_part(std::string part, std::uint64_t message_bytes) {
    reply_.count_in(pool_of_response(*method_, message_bytes));
    send_piece(std::move(part));
}

void JsonCall::finish(const RpcStatus& status) {
    answered_ = true;
    if (sends_pieces_ && !streams() && status.code != Code::ok) return reply_.break_off();
    if (sends_pieces_) {
        if (status.code != Code::ok) reply_.send_body(stream_error_body(status) + '\n');
        return reply_.end_body();
    }
    std::optional<std::string> response = std::exchange(response_, std::nullopt);
    const bool is_text = response && method_->purpose == Purpose::text_report;
    reply_.send_whole(http_status_of(status.code), is_text ? kTextType : kJsonType,
                      response ? *std::move(response) : error_body(status));
}

}  // namespace raftbus::etcd
