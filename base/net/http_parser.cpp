// SPDX-License-Identifier: MPL-2.0
#include "base/net/http_parser.hpp"

#include <strings.h>

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <cctype>
#include <charconv>
#include <locale>

namespace raftbus::net {
namespace {

namespace beast = boost::beast;

std::string_view view_of(beast::string_view text) {
    return {text.data(), text.size()};
}

std::string percent_decoded(std::string_view text) {
    std::string decoded;
    while (!text.empty()) {
        unsigned char byte = 0;
        const char* const digits = text.data() + 1;
        const bool is_escape = text.size() >= 3 && text.front() == '%' &&
                               std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
        decoded += is_escape ? static_cast<char>(byte) : text.front();
        text.remove_prefix(is_escape ? 3 : 1);
    }
    return decoded;
}

// A client of another protocol may never send the empty line that ends a head.
bool may_begin_request(std::string_view line) {
    const std::string_view method = line.substr(0, line.find_first_of(" \r"));
    return std::ranges::all_of(method, [](char c) { return (c >= 'A' && c <= 'Z') || c == '-'; });
}

}  // namespace

const std::string* HttpHead::find(std::string_view name) const {
    for (const auto& [known, value] : headers)
        if (known == name) return &value;
    return nullptr;
}

std::string_view HttpHead::header(std::string_view name) const {
    const std::string* const value = find(name);
    return value != nullptr ? std::string_view(*value) : std::string_view();
}

std::string HttpHead::path() const {
    std::string_view rest = std::string_view(target).substr(0, target.find('?'));
    if (const std::size_t scheme = rest.find("://"); !rest.starts_with('/') && scheme != rest.npos)
        rest.remove_prefix(std::min(rest.find('/', scheme + 3), rest.size()));
    const std::string decoded = percent_decoded(rest);
    std::string path;
    for (rest = decoded; !rest.empty();) {
        const std::string_view segment = rest.substr(0, rest.find('/'));
        rest.remove_prefix(std::min(segment.size() + 1, rest.size()));
        if (segment == "..")
            path.erase(std::min(path.rfind('/'), path.size()));
        else if (!segment.empty() && segment != ".")
            path.append("/").append(segment);
    }
    return path.empty() || decoded.ends_with('/') ? path + '/' : path;
}

std::string_view HttpHead::query() const {
    const std::size_t mark = target.find('?');
    return mark == std::string::npos ? std::string_view()
                                     : std::string_view(target).substr(mark + 1);
}

// Keeps what Beast reports. One call of put() yields at most one piece of the body.
class HttpParser::Beast final : public beast::http::basic_parser<true> {
public:
    Beast() {
        header_limit(kHeadBytesMax);
        body_limit(UINT64_MAX);
    }

    HttpHead head;
    std::string_view piece;
    std::string error;

    // Returns false if the input is malformed.
    bool consume(std::string_view& input) {
        beast::error_code failure;
        input.remove_prefix(put(boost::asio::const_buffer(input.data(), input.size()), failure));
        if (failure && failure != beast::http::error::need_more) error = failure.message();
        return error.empty();
    }

private:
    using Text = beast::string_view;
    using Failure = beast::error_code;

    void on_request_impl(beast::http::verb, Text method, Text target, int version,
                         Failure&) override {
        constexpr int kHttp11 = 11;
        head.takes_chunks = version >= kHttp11;
        head.method = view_of(method);
        head.target = view_of(target);
    }
    void on_field_impl(beast::http::field, Text name, Text value, Failure&) override {
        if (is_header_done()) return;  // The field is a trailer.
        std::string lower(view_of(name));
        for (char& c : lower) c = std::tolower(c, std::locale::classic());
        head.headers.emplace_back(std::move(lower), view_of(value));
    }
    std::size_t on_body_impl(Text body, Failure&) override {
        piece = view_of(body);
        return body.size();
    }
    std::size_t on_chunk_body_impl(std::uint64_t, Text body, Failure& failure) override {
        return on_body_impl(body, failure);
    }
    void on_response_impl(int, Text, int, Failure&) override {}
    void on_header_impl(Failure&) override {}
    void on_body_init_impl(const boost::optional<std::uint64_t>&, Failure&) override {}
    void on_chunk_header_impl(std::uint64_t, Text, Failure&) override {}
    void on_finish_impl(Failure&) override {}
#if BOOST_VERSION >= 109000
    void on_trailer_field_impl(beast::http::field, Text, Text, Failure&) override {}
#endif
};

HttpParser::HttpParser() : beast_(std::make_unique<Beast>()) {}
HttpParser::~HttpParser() = default;

void HttpParser::reset() {
    beast_ = std::make_unique<Beast>();
}

const HttpHead& HttpParser::head() const {
    return beast_->head;
}

HttpParser::Step HttpParser::next(std::string_view& input) {
    if (!beast_->is_header_done()) return read_head(input);
    while (!beast_->is_done() && !input.empty()) {
        const std::size_t before = input.size();
        if (!beast_->consume(input)) return {Step::Kind::malformed, beast_->error};
        if (!beast_->piece.empty()) return {Step::Kind::body, std::exchange(beast_->piece, {})};
        if (input.size() < before) continue;
        if (before <= kHeadBytesMax) break;
        return {Step::Kind::malformed, "a chunk's header is too long"};
    }
    return {beast_->is_done() ? Step::Kind::end : Step::Kind::incomplete};
}

// Beast requires CRLF. Hand-written requests often end their lines with LF alone, or begin with an
// empty line, which RFC 9112 §2.2 allows a server to accept.
HttpParser::Step HttpParser::read_head(std::string_view& input) {
    for (;;) {
        const std::size_t end = input.find('\n');
        std::string_view line = input.substr(0, end);
        if (head_text_.empty() && !may_begin_request(line))
            return {Step::Kind::malformed, "it does not begin with a method"};
        if (head_text_.size() + line.size() > kHeadBytesMax)
            return {Step::Kind::malformed, "its headers exceed 80 KiB"};
        if (end == std::string_view::npos) return {Step::Kind::incomplete};
        input.remove_prefix(end + 1);
        if (line.ends_with('\r')) line.remove_suffix(1);
        if (line.empty() && head_text_.empty()) continue;
        if (head_text_.empty() && !line.contains(" HTTP/"))
            return {Step::Kind::malformed, "its first line lacks the HTTP version"};
        head_text_.append(line).append("\r\n");
        if (line.empty()) break;
    }
    const std::string text = std::exchange(head_text_, {});
    std::string_view rest = text;
    if (!beast_->consume(rest)) return {Step::Kind::malformed, beast_->error};
    if (!beast_->is_header_done()) return {Step::Kind::malformed, "its headers are incomplete"};
    // Beast would assume an empty body, and so take the real body for the next request.
    for (const auto& [name, value] : beast_->head.headers)
        if (name == "transfer-encoding" && ::strcasecmp(value.c_str(), "chunked") != 0)
            return {Step::Kind::malformed, "its Transfer-Encoding is not chunked"};
    beast_->head.keeps_connection = beast_->keep_alive() && !beast_->upgrade();
    return {Step::Kind::head};
}

std::string_view http_reason(int status) {
    return view_of(
        beast::http::obsolete_reason(beast::http::int_to_status(static_cast<unsigned>(status))));
}

}  // namespace raftbus::net
