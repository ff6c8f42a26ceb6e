// SPDX-License-Identifier: MPL-2.0
#include "base/net/http_session.hpp"

#include <strings.h>

#include <algorithm>
#include <array>
#include <charconv>

namespace raftbus::net {

void HttpSession::receive(std::string_view bytes) {
    has_progressed_ = true;
    if (closing_ || broken_) return;
    input_ += bytes;
    parse();
    if (input_.size() > kUnparsedBytesMax) abort();
}

void HttpSession::parse() {
    std::string_view rest = input_;
    progress_.begun |= rest.find_first_not_of("\r\n") != std::string_view::npos;
    while (!progress_.received && !broken_ && take(parser_.next(rest))) {
    }
    input_.erase(0, input_.size() - rest.size());
    if (input_.empty()) std::string().swap(input_);
    on_buffered();
}

// Returns false if no further step can follow from the present input.
bool HttpSession::take(const HttpParser::Step& step) {
    switch (step.kind) {
        case HttpParser::Step::Kind::incomplete:
            return false;
        case HttpParser::Step::Kind::head:
            progress_.keeps_connection = parser_.head().keeps_connection;
            on_head(parser_.head());
            return true;
        case HttpParser::Step::Kind::body:
            if (!progress_.answered) on_body(step.text);
            return true;
        case HttpParser::Step::Kind::end:
            progress_.received = true;
            on_output_();
            if (!progress_.answered) on_end();
            return false;
        case HttpParser::Step::Kind::malformed:
            close_after_response();
            if (!progress_.answered) on_malformed(step.text);
            closing_ = true;
            on_output_();
            return false;
    }
    return false;
}

void HttpSession::produce(std::string& out) {
    if (progress_.received && progress_.answered && output_.empty() && !closing_)
        begin_next_request();
    const auto append = [&out](std::string_view part) { out += part; };
    if (output_.pop(kOutputBytes, append, [](const std::string&) {}) == 0) return;
    has_progressed_ = has_sent_ = true;
    on_buffered();
    on_sent();
}

void HttpSession::begin_next_request() {
    closing_ = !progress_.keeps_connection;
    if (closing_) return;
    on_served();
    progress_ = {};
    parser_.reset();
    parse();
}

// The connection itself notices output that its socket does not take.
void HttpSession::drop_stalled(Moment now) {
    const bool waits = progress_.begun && !progress_.received && !may_pause();
    if (std::exchange(has_progressed_, false) || !waits) progress_at_ = now;
    if (now - progress_at_ >= stall_max_) return abort();
    if (std::exchange(has_sent_, false) || output_.empty())
        sent_at_ = now;
    else
        on_unread(now - sent_at_);
}

void HttpSession::close_when_idle() {
    close_after_response();
    closing_ = closing_ || !progress_.begun;
    on_output_();
}

void HttpSession::abort() {
    broken_ = true;
    output_ = {};
    on_buffered();
    on_output_();
}

void HttpSession::accept_body() {
    const std::string* const expected = parser_.head().find("expect");
    if (expected != nullptr && ::strcasecmp(expected->c_str(), "100-continue") == 0)
        write("HTTP/1.1 100 Continue\r\n\r\n");
}

void HttpSession::respond(int status, std::string_view headers, std::string body) {
    progress_.answered = true;
    write_head(status, headers, "Content-Length: " + std::to_string(body.size()) + "\r\n");
    if (parser_.head().method != "HEAD") write(std::move(body));
}

void HttpSession::begin_chunks(int status, std::string_view headers) {
    progress_.chunked = true;
    if (!parser_.head().takes_chunks) {
        close_after_response();  // The end of the connection is the end of the body.
        return write_head(status, headers, {});
    }
    write_head(status, headers, "Transfer-Encoding: chunked\r\n");
}

void HttpSession::send_chunk(std::string_view bytes) {
    if (!parser_.head().takes_chunks) return write(std::string(bytes));
    std::array<char, 16> digits;
    char* const end = std::to_chars(digits.begin(), digits.end(), bytes.size(), 16).ptr;
    std::string chunk(digits.data(), end);
    chunk.reserve(chunk.size() + bytes.size() + 4);
    chunk.append("\r\n").append(bytes).append("\r\n");
    write(std::move(chunk));
}

void HttpSession::end_chunks() {
    progress_.answered = true;
    write(parser_.head().takes_chunks ? "0\r\n\r\n" : "");
}

void HttpSession::write_head(int status, std::string_view headers, const std::string& framing) {
    std::string head = "HTTP/1.1 " + std::to_string(status) + " ";
    head.append(http_reason(status)).append("\r\n").append(headers);
    if (!progress_.keeps_connection)
        head += "Connection: close\r\n";
    else if (!parser_.head().takes_chunks)
        head += "Connection: keep-alive\r\n";  // A client of HTTP/1.0 would wait for the close.
    head.append(framing).append("\r\n");
    write(std::move(head));
}

void HttpSession::write(std::string bytes) {
    output_.push(std::move(bytes));
    on_buffered();
    on_output_();
}

}  // namespace raftbus::net
