// SPDX-License-Identifier: MPL-2.0
// http_parser: reads one HTTP/1.1 request, piece by piece, with Boost.Beast.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace raftbus::net {

struct HttpHead {
    std::string method, target;
    std::vector<std::pair<std::string, std::string>> headers;  // The names are in lower case.
    bool keeps_connection = false;
    bool takes_chunks = false;  // HTTP/1.0 has no chunked responses.

    // Takes the name in lower case. Returns null if the header is absent.
    const std::string* find(std::string_view name) const;
    // A header that is absent is empty.
    std::string_view header(std::string_view name) const;
    // Returns the target without scheme, host, query, escapes, dot segments and repeated slashes.
    // Proxies and scrapers produce such targets: "//metrics", "http://host/metrics".
    std::string path() const;
    std::string_view query() const;
};

class HttpParser {
public:
    static constexpr std::size_t kHeadBytesMax = 80 << 10;

    struct Step {
        enum class Kind { incomplete, head, body, end, malformed } kind;
        std::string_view text = {};  // A piece of the body, or why the request is malformed.
    };

    HttpParser();
    ~HttpParser();

    // Consumes the input up to the next step. After `incomplete`, call it again with the rest of
    // the input and further bytes. After `end` or `malformed`, only reset() may follow.
    Step next(std::string_view& input);
    void reset();

    // It is complete once the step `head` was returned.
    const HttpHead& head() const;

private:
    class Beast;
    Step read_head(std::string_view& input);

    std::unique_ptr<Beast> beast_;
    std::string head_text_;  // The complete lines of the head so far, each with CRLF.
};

// Returns "Not Found" for 404.
std::string_view http_reason(int status);

}  // namespace raftbus::net
