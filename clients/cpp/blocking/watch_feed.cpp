// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/blocking/watch_feed.hpp"

#include <fmt/format.h>

#include <deque>
#include <utility>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "clients/cpp/blocking/core.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "clients/cpp/core/watch.hpp"

namespace raftbus::blocking {
namespace {

using namespace std::chrono_literals;

constexpr auto kWatchSilence = 4s;  // then another node is asked
// Behind a proxy, only this tells a node that the client is gone.
constexpr std::uint64_t kKeepaliveMs = 15'000;

core::Cluster paced(core::Cluster cluster) {
    cluster.rules.paced = true;
    return cluster;
}

core::Body request_for(const WatchTarget& target) {
    return client::Watch{.key = target.key,
                         .prefix = target.prefix,
                         .progress_ms = target.progress_ms,
                         .keepalive_ms = kKeepaliveMs,
                         .only = target.only,
                         .previous = target.previous};
}

[[noreturn]] void refuse_watch(const Value& reply, const WatchTarget& target) {
    const auto error = client::error_in(reply);
    const std::string message =
        fmt::format("{}: {}", reply[Field::error].text(), escaped(reply[Field::message].text()));
    if (error != ErrorCode::compacted && error != ErrorCode::bad_revision)
        throw Failure(exit_of(reply), message);
    throw ChangesGone(Exit::refused, message,
                      fmt::format("read the current data with `raftbus {}{}{}`, then continue with "
                                  "--from one above the revision that was read",
                                  target.prefix ? "scan" : "get", target.key.empty() ? "" : " ",
                                  escaped(target.key)));
}

}  // namespace

class WatchFeed::Reader final : core::Watch::Listener {
public:
    Reader(const Client& client, WatchTarget target, std::function<void(std::string_view)> note)
        : target_(std::move(target)),
          note_(std::move(note)),
          core_(paced(Core::cluster_of(client))),
          watch_(core_.loop, core_.nodes, *this, request_for(target_),
                 {target_.from, target_.from_part, target_.incarnation}, client.timeout(),
                 kWatchSilence) {
        watch_.resume();
    }

    // The loop turns only when all changes are taken, so a slow reader makes the node wait.
    std::optional<Value> next(Clock::time_point deadline) {
        throw_if_interrupted();
        for (bool last = false; unread_.empty() && !end_ && !last;) {
            const auto left = std::chrono::duration_cast<Duration>(deadline - Clock::now());
            last = left <= 0s;
            turn(core_.loop, left);
        }
        if (unread_.empty() && end_) throw_end();
        std::optional<Value> change;
        if (!unread_.empty()) {
            change = std::move(unread_.front().change);
            move_to(unread_.front().after);
            unread_.pop_front();
        }
        if (unread_.empty()) move_to(watch_.place());
        return change;
    }

    const WatchTarget& position() const { return target_; }

private:
    struct Unread {
        Value change;
        core::WatchPlace after;
    };

    void on_change(const core::Reply& reply) override {
        unread_.push_back({reply.whole(), watch_.place()});
    }

    void on_left(core::Link& link, const v1::Failure& why, bool was_watching) override {
        left_ = fmt::format("{} ({})", short_form(link.endpoint()),
                            !why.reply.empty() ? escaped(why.message)
                            : link.up()        ? "the node does not respond"
                                               : link.trouble().reason);
        if (was_watching) note_("resuming on another node: " + left_);
    }

    void on_end(const v1::Failure& failure) override { end_ = failure; }

    void move_to(const core::WatchPlace& place) {
        target_.from = place.from;
        target_.from_part = place.from_part;
        target_.incarnation = place.incarnation;
    }

    [[noreturn]] void throw_end() {
        if (end_->code == Code::unauthorized && end_->reply.empty()) core_.throw_unreachable();
        if (!core::is_passing(*end_)) refuse_watch(end_->reply, target_);
        throw Failure(
            Exit::unreachable,
            "no node accepted the watch: " + (left_.empty() ? core_.nodes.trouble().reason : left_),
            "check the nodes with `raftbus status`, or list them with --endpoints");
    }

    WatchTarget target_;
    const std::function<void(std::string_view)> note_;
    std::deque<Unread> unread_;
    std::optional<v1::Failure> end_;
    std::string left_;  // the last node that was given up, and why
    Core core_;
    core::Watch watch_;
};

WatchFeed::WatchFeed(const Client& client, WatchTarget target,
                     std::function<void(std::string_view)> note)
    : reader_(std::make_unique<Reader>(client, std::move(target), std::move(note))) {}

WatchFeed::~WatchFeed() = default;

std::optional<Value> WatchFeed::next(Clock::time_point deadline) {
    return reader_->next(deadline);
}

const WatchTarget& WatchFeed::position() const {
    return reader_->position();
}

}  // namespace raftbus::blocking
