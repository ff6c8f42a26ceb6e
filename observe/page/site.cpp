// SPDX-License-Identifier: MPL-2.0
#include "observe/page/site.hpp"

#include <fmt/format.h>

#include <random>

#include "base/program/json.hpp"
#include "messages/protocol/errors.hpp"

namespace raftbus::observe::page {

std::string draw_secret() {
    std::random_device device("/dev/urandom");
    return fmt::format("{:08x}{:08x}{:08x}{:08x}", device(), device(), device(), device());
}

bool is_secret(std::string_view guess, std::string_view secret) {
    if (guess.size() != secret.size()) return false;
    int differences = 0;
    for (std::size_t i = 0; i < secret.size(); ++i) differences |= guess[i] ^ secret[i];
    return differences == 0;
}

namespace {

http::Response html() {
    const std::string nonce = draw_secret();
    std::string text(kHtml);
    for (const std::string_view tag : {"<style", "<script"})
        text.insert(text.find(tag) + tag.size(), " nonce=" + nonce);
    return {200, std::move(text), "text/html; charset=utf-8",
            fmt::format(
                "script-src 'nonce-{0}'; style-src 'nonce-{0}'; connect-src 'self'; img-src data:; "
                "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'",
                nonce)};
}

http::Response json(const Value& value) {
    return {200, to_json(value), "application/json"};
}

constexpr const char* kNeedsLink =
    "The web UI needs an unused link. The command that serves the web UI prints one.";

}  // namespace

Site::Site(Feed& feed, Offer offer)
    : feed_(feed), offer_(std::move(offer)), token_(draw_secret()), ticket_(draw_secret()) {}

bool Site::has(const http::Request& request) const {
    if (request.post) return offer_.call && (request.path == "/enter" || request.path == "/call");
    return request.path == "/" || request.path == "/offer" || request.path == "/events";
}

http::Response Site::answer(const http::Request& request) {
    if (!has(request)) return {404, "the web UI is at /\n"};
    if (request.path == "/") return html();
    if (request.path == "/enter") return enter(request.query);
    if (offer_.call && !is_secret(request.query, token_)) return {403, kNeedsLink};
    if (request.path == "/offer")
        return json(Value::Map{{"mode", offer_.mode},
                               {"writes", offer_.writes},
                               {"faults", offer_.faults},
                               {"user", offer_.user}});
    if (request.path == "/events")
        return {200, feed_.after(request.last_event), "text/event-stream"};
    const Result<Value> call = from_json(request.read_body());
    if (!call) return {400, call.error().message};
    try {
        return json(offer_.call(*call));
    } catch (const Failure& failure) {
        Value::Map reply{{"ok", false}, {"message", failure.text("; ")}};
        if (failure.exit == Exit::unknown) reply.emplace_back("executed", "unknown");
        if (failure.exit == Exit::unauthorized)
            reply.emplace_back("error", to_string(client::ErrorCode::unauthorized));
        return json(reply);
    }
}

http::Response Site::enter(std::string_view ticket) {
    const std::scoped_lock lock(mutex_);
    if (!is_secret(ticket, ticket_)) return {403, kNeedsLink};
    ticket_ = draw_secret();
    return json(token_);
}

std::string Site::ticket() const {
    const std::scoped_lock lock(mutex_);
    return ticket_;
}

}  // namespace raftbus::observe::page
