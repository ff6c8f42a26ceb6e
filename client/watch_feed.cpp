// SPDX-License-Identifier: MPL-2.0
#include "client/watch_feed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/display.hpp"
#include "client/endpoints.hpp"
#include "client/failure.hpp"
#include "client/interrupt.hpp"
#include "messages/client/value_codec.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kProgressMs = 1'000;
constexpr auto kSilence = 4s;  // then another node is asked
constexpr auto kResumePause = 100ms;
// Behind a proxy, only these tell a node that the client is still there.
constexpr std::uint64_t kKeepaliveMs = 15'000;
constexpr auto kSpeakEvery = 4s;

}  // namespace

WatchFeed::WatchFeed(const Client& client, WatchTarget target,
                     std::function<void(std::string_view)> note)
    : endpoints_(client.endpoints()),
      key_(client.key()),
      timeout_(client.timeout()),
      target_(std::move(target)),
      note_(std::move(note)),
      began_(Clock::now()) {}

std::optional<Value> WatchFeed::next(Clock::time_point deadline) {
    for (;;) {
        throw_if_interrupted();
        if (connect()) {
            while (const auto bytes = connection_->receive()) {
                const auto reply = unpack(*bytes);
                if (!reply || (*reply)["id"].number() != id_) continue;
                heard_ = Clock::now();
                if (take(*reply)) return *reply;
                if (!connection_) break;
            }
        }
        if (!begun_ && Clock::now() >= began_ + timeout_)
            throw Failure(
                Exit::unreachable,
                fmt::format("no node started the watch: {}", why_.empty() ? "no answer" : why_),
                "see `raftbus status`, or name the nodes with --endpoints");
        if (Clock::now() >= deadline) return std::nullopt;
        wait(deadline);
    }
}

// True if the watch was requested on the current connection.
bool WatchFeed::connect() {
    const auto now = Clock::now();
    if (!connection_) {
        if (now < again_) return false;
        connection_ = std::make_unique<Connection>(context_, endpoints_[endpoint_], key_);
        asked_ = false;
        heard_ = now;
    }
    connection_->update();
    if (connection_->failed() || now >= heard_ + kSilence) {
        // Replies that arrived before the connection broke still count.
        if (asked_ && there_is_more()) return true;
        if (connection_->unauthorized() && !begun_ && endpoint_ + 1 == endpoints_.size())
            throw Failure(Exit::unauthorized,
                          "no node lets this client in: " + connection_->reason(),
                          kAdviceAboutKeys);
        give_up(connection_->failed() ? connection_->reason() : "it does not answer");
        return false;
    }
    if (!connection_->ready()) return asked_;
    if (asked_) {
        keep_alive();
        return true;
    }
    Value::Map request{{"op", "WATCH"},
                       {"id", ++id_},
                       {"progress_ms", kProgressMs},
                       {"keepalive_ms", kKeepaliveMs}};
    request.emplace_back(target_.prefix ? "prefix" : "key", Blob{target_.key});
    if (target_.from) request.emplace_back("from", *target_.from);
    if (partial_ > 0) request.emplace_back("from_part", partial_);
    if (incarnation_ != 0) request.emplace_back("incarnation", incarnation_);
    to_skip_ = partial_;
    seq_ = 0;
    spoke_ = now;
    asked_ = connection_->send(pack(request));
    return asked_;
}

void WatchFeed::keep_alive() {
    if (Clock::now() < spoke_ + kSpeakEvery) return;
    spoke_ = Clock::now();
    (void)connection_->send(pack(Value::Map{{"op", "KEEPALIVE"}}));
}

// True if replies before this one are missing. Then this one is useless, too.
bool WatchFeed::lost(const Value& reply) {
    const std::uint64_t seq = reply["seq"].number();
    if (seq == 0) return false;
    return seq != std::exchange(seq_, seq) + 1;
}

// Replies of the old watch that are still on their way have the old id, and are ignored: they come
// after the gap.
void WatchFeed::watch_again() {
    (void)connection_->send(pack(Value::Map{{"op", "CANCEL"}, {"id", id_++}}));
    asked_ = false;
}

// True if the change is already known. Nodes of version 1 repeat the known changes of the first
// revision without numbering them.
bool WatchFeed::known(std::uint64_t revision, const Value& part) {
    if (part.empty()) return to_skip_ > 0 && to_skip_-- > 0;
    return target_.from == revision && part.number() < partial_;
}

bool WatchFeed::there_is_more() {
    std::vector<zmq::pollitem_t> items{connection_->incoming()};
    return zmq::poll(items, std::chrono::milliseconds(0)) > 0;
}

void WatchFeed::give_up(const std::string& why) {
    why_ = fmt::format("{} ({})", short_form(endpoints_[endpoint_]), why);
    if (begun_ && asked_) note_(fmt::format("continuing at another node: {}", why_));
    connection_.reset();
    endpoint_ = (endpoint_ + 1) % endpoints_.size();
    again_ = Clock::now() + (endpoint_ == 0 || begun_ ? kResumePause : 0ms);
}

// True if the reply is a new change.
bool WatchFeed::take(const Value& reply) {
    const bool gap = lost(reply);
    if (gap && reply["ok"].is_true()) {
        watch_again();
        return false;
    }
    if (!reply["ok"].is_true()) {
        const std::string_view error = reply["error"].text();
        if (error != "BUSY" && error != "DAMAGED" && error != "TIMEOUT" && error != "NO_LEADER")
            refuse(reply);
        give_up(std::string(reply["message"].text()));
        return false;
    }
    const std::uint64_t revision = reply["revision"].number();
    if (reply["watching"].is_true()) incarnation_ = reply["incarnation"].number();
    if (reply["watching"].is_true() || reply["progress"].is_true()) {
        const bool first = !std::exchange(begun_, true) && !target_.from;
        const bool ahead = reply["progress"].is_true() && revision >= target_.from.value_or(0);
        if (first || ahead) {
            target_.from = revision + 1;
            partial_ = 0;
        }
        return false;
    }
    if (reply["event"].empty()) return false;
    if (known(revision, reply["part"])) return false;
    if (reply["more"].is_true()) {
        const Value& part = reply["part"];
        partial_ = !part.empty() ? part.number() + 1 : target_.from == revision ? partial_ + 1 : 1;
        target_.from = revision;
    } else {
        partial_ = 0;
        target_.from = revision + 1;
    }
    return true;
}

void WatchFeed::refuse(const Value& reply) const {
    const std::string message =
        fmt::format("{}: {}", reply["error"].text(), escaped(reply["message"].text()));
    const std::string_view error = reply["error"].text();
    if (error != "COMPACTED" && error != "BAD_REVISION") throw Failure(exit_of(reply), message);
    const std::uint64_t first =
        error == "COMPACTED" ? reply["first"].number() : reply["revision"].number() + 1;
    throw Failure(
        Exit::refused, message,
        fmt::format("read what is there now with `raftbus {}{}{}`, then continue with --from {}",
                    target_.prefix ? "scan" : "get", target_.key.empty() ? "" : " ",
                    escaped(target_.key), first));
}

void WatchFeed::wait(Clock::time_point deadline) {
    auto until = std::min(deadline, Clock::now() + kResumePause);
    std::vector<zmq::pollitem_t> items;
    if (connection_) items = {connection_->incoming(), connection_->events()};
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
    try {
        zmq::poll(items, std::max(left, std::chrono::milliseconds(1)));
    } catch (const zmq::error_t& interrupted) {
        if (interrupted.num() != EINTR) throw;
    }
}

}  // namespace raftbus::cli
