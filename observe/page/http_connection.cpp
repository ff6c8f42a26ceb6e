// SPDX-License-Identifier: MPL-2.0
#include "observe/page/http_connection.hpp"

#include <fmt/format.h>
#include <http_parser.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <utility>

#include "toolkit/failure.hpp"
#include "toolkit/parsing/values.hpp"

namespace raftbus::cli::http {

Connection::Connection(int socket, SSL_CTX* tls, std::size_t body_bytes_max)
    : stream_(socket, tls),
      body_bytes_max_(body_bytes_max),
      parser_(std::make_unique<http_parser>()) {
    http_parser_init(parser_.get(), HTTP_REQUEST);
    parser_->data = this;
}

Connection::~Connection() = default;

bool Connection::transfer() {
    return phase_ == Phase::reading ? read() : phase_ == Phase::writing && write();
}

bool Connection::read() {
    std::array<char, net::Stream::kBufferBytes> buffer;
    const std::ptrdiff_t size = stream_.receive(buffer);
    if (size < 0) {
        phase_ = Phase::ended;
        stream_.answer_plain_http(
            "HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\n\r\n"
            "This port requires TLS. Use https:// instead of http://.\n");
    }
    if (size > 0) parse({buffer.data(), static_cast<std::size_t>(size)});
    return size > 0;
}

void Connection::parse(std::string_view bytes) {
    static constexpr auto of = [](http_parser* parser) -> Connection& {
        return *static_cast<Connection*>(parser->data);
    };
    static constexpr http_parser_settings kSettings{
        .on_url =
            [](http_parser* parser, const char* at, std::size_t size) {
                of(parser).target_.append(at, size);
                return 0;
            },
        .on_header_field =
            [](http_parser* parser, const char* at, std::size_t size) {
                Connection& self = of(parser);
                if (std::exchange(self.in_header_value_, false)) self.header_name_.clear();
                for (const char letter : std::string_view(at, size))
                    self.header_name_ += static_cast<char>(std::tolower(letter));
                return 0;
            },
        .on_header_value =
            [](http_parser* parser, const char* at, std::size_t size) {
                Connection& self = of(parser);
                self.in_header_value_ = true;
                self.headers_[self.header_name_].append(at, size);
                return 0;
            },
        .on_body =
            [](http_parser* parser, const char* at, std::size_t size) {
                Connection& self = of(parser);
                self.body_too_long_ |= self.body_.size() + size > self.body_bytes_max_;
                if (!self.body_too_long_) self.body_.append(at, size);
                return 0;
            },
        .on_message_complete =
            [](http_parser* parser) {
                of(parser).phase_ = Phase::received;
                return 1;  // This stops the parser.
            }};
    http_parser_execute(parser_.get(), &kSettings, bytes.data(), bytes.size());
    if (phase_ == Phase::reading && parser_->http_errno != HPE_OK)
        respond({400, fmt::format("the request is not valid HTTP: {}\n",
                                  http_errno_description(HTTP_PARSER_ERRNO(parser_)))});
}

std::string_view Connection::method() const {
    return http_method_str(static_cast<http_method>(parser_->method));
}

std::string_view Connection::header(const std::string& name) const {
    const auto found = headers_.find(name);
    return found == headers_.end() ? std::string_view() : found->second;
}

std::string normalized_path(std::string_view target) {
    if (const std::size_t scheme = target.find("://");
        !target.starts_with('/') && scheme != target.npos)
        target.remove_prefix(std::min(target.find('/', scheme + 3), target.size()));
    std::string decoded;
    for (; !target.empty(); target.remove_prefix(1)) {
        unsigned char byte = 0;
        const bool is_escape =
            target.size() >= 3 && target[0] == '%' &&
            std::from_chars(&target[1], &target[2] + 1, byte, 16).ptr == &target[2] + 1;
        decoded += is_escape ? static_cast<char>(byte) : target[0];
        if (is_escape) target.remove_prefix(2);
    }
    std::string path;
    for (const std::string& segment : split(decoded, '/')) {
        if (segment == "..")
            path.erase(std::min(path.rfind('/'), path.size()));
        else if (!segment.empty() && segment != ".")
            path += '/' + segment;
    }
    return path.empty() || decoded.ends_with('/') ? path + '/' : path;
}

Request Connection::request() const {
    const std::string_view target = target_;
    const std::size_t mark = target.find('?');
    return {method() == "POST", normalized_path(target.substr(0, mark)),
            mark == std::string_view::npos ? "" : target.substr(mark + 1), header("last-event-id"),
            [this] {
                if (!body_too_long_) return body_;
                throw Failure(Exit::refused, fmt::format("the request's body exceeds {} MiB",
                                                         body_bytes_max_ >> 20));
            }};
}

void Connection::respond(const Response& response) {
    output_ = fmt::format(
        "HTTP/1.1 {} {}\r\n"
        "Content-Type: {}\r\n"
        "Content-Length: {}\r\n"
        "Allow: GET, HEAD\r\n"
        "Cache-Control: no-store\r\n"
        "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'; {}\r\n"
        "X-Content-Type-Options: nosniff\r\n"
        "Connection: close\r\n\r\n",
        response.status, http_status_str(static_cast<http_status>(response.status)), response.type,
        response.body.size(), response.allows);
    if (method() != "HEAD") output_ += response.body;
    std::string().swap(body_);
    phase_ = Phase::writing;
    write();
}

bool Connection::write() {
    const std::size_t before = written_;
    std::ptrdiff_t size = 0;
    while (written_ < output_.size() &&
           (size = stream_.send(std::string_view(output_).substr(written_))) > 0)
        written_ += static_cast<std::size_t>(size);
    if (size < 0 || written_ == output_.size()) phase_ = Phase::ended;
    return written_ > before;
}

}  // namespace raftbus::cli::http
