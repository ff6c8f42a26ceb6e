// SPDX-License-Identifier: MPL-2.0
// http_connection: one HTTP request and its response, on a socket that is closed afterwards.
//
// Owns: the parser, the limits of a request, and the headers of every response.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "net/stream.hpp"

struct http_parser;

namespace raftbus::cli::http {

struct Request {
    bool post = false;  // otherwise GET, or HEAD
    std::string path;   // It is normalized.
    std::string_view query;
    std::string_view last_event;             // the header Last-Event-ID
    std::function<std::string()> read_body;  // throws Failure if it is too long
};

// Returns the path of a request's target without scheme, host, escapes, dot segments and repeated
// slashes. Proxies and scrapers produce such targets: "//metrics", "http://host/metrics".
std::string normalized_path(std::string_view target);

struct Response {
    int status = 200;
    std::string body;
    std::string_view type = "text/plain; charset=utf-8";
    std::string allows = {};  // in Content-Security-Policy, which forbids everything else
};

class Connection {
public:
    enum class Phase { reading, received, writing, ended };

    // Takes a non-blocking socket. A body above `body_bytes_max` is read, but not kept.
    Connection(int socket, SSL_CTX* tls, std::size_t body_bytes_max);
    ~Connection();

    // Reads or writes what the socket allows. Returns true if any bytes were transferred.
    bool transfer();
    // Call it in the phase `received`.
    void respond(const Response& response);

    Phase phase() const { return phase_; }
    const net::Stream& stream() const { return stream_; }
    std::size_t body_bytes() const { return body_.size(); }

    // These methods describe the received request. The results refer to this object.
    std::string_view method() const;
    // Takes the name in lower case. A header that is absent is empty.
    std::string_view header(const std::string& name) const;
    Request request() const;

private:
    bool read();
    bool write();
    void parse(std::string_view bytes);

    net::Stream stream_;
    const std::size_t body_bytes_max_;
    const std::unique_ptr<http_parser> parser_;
    Phase phase_ = Phase::reading;
    std::string target_, body_;
    bool body_too_long_ = false;
    // The parser bounds the total size of the headers, which arrive in pieces.
    std::map<std::string, std::string> headers_;
    std::string header_name_;
    bool in_header_value_ = false;
    std::string output_;
    std::size_t written_ = 0;  // The bytes of output_ that the socket has accepted.
};

}  // namespace raftbus::cli::http
