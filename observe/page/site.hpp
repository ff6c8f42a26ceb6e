// SPDX-License-Identifier: MPL-2.0
// site: the page's paths, and who may use them (docs/operations/web-ui.md). Thread-safe.
//
// Owns: the tokens. Must not know: what is in the frames, or what a call does.
#pragma once

#include "base/net/http_server.hpp"
#include "observe/page/feed.hpp"

namespace raftbus::observe::page {

// The files of web/ as one. The build makes it.
extern const std::string_view kHtml;

// Returns 128 random bits in hexadecimal.
std::string draw_secret();
// Compares in a time that does not reveal where the texts differ.
bool is_secret(std::string_view guess, std::string_view secret);

struct Offer {
    std::string_view mode;  // "node"; "locked": a node with keys; "client"; "sim"
    bool writes = false, faults = false;
    // Answers the page's requests, or throws Failure. If there is one, all but the HTML needs a
    // token.
    std::function<Value(const Value&)> call = {};
    std::string user = {};  // The user who has logged in, in the mode "login".
};

class Site {
public:
    Site(Feed& feed, Offer offer);

    bool has(const http::Request& request) const;
    http::Response answer(const http::Request& request);
    // For the end of a link, after '#'. It lets one browser tab in, and is then replaced.
    std::string ticket() const;
    // Returns the query that a request needs if the offer has a call.
    const std::string& token() const { return token_; }

private:
    http::Response enter(std::string_view ticket);

    Feed& feed_;
    const Offer offer_;
    const std::string token_;  // of the tabs that were let in
    mutable std::mutex mutex_;
    std::string ticket_;
};

}  // namespace raftbus::observe::page
