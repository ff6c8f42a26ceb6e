// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/core/watch.hpp"

#include <algorithm>
#include <utility>

#include "clients/cpp/core/warning.hpp"
#include "messages/incident.hpp"

namespace raftbus::v1::detail {
namespace {

constexpr Duration kResumeAfter = 20ms, kLongestWatchPause = 500ms, kSearchAgainAfter = 250ms;

}  // namespace

Duration patience_with(std::string_view reason) {
    using enum Incident::Reason;
    if (reason == to_string(key_suspended)) return Duration::max();
    return reason == to_string(key_expired) || reason == to_string(key_rotated) ? 30s : 0s;
}

Watch::Watch(Loop& loop, Nodes& nodes, Listener& listener, Body request, WatchPlace place,
             Duration timeout, Duration silence)
    : nodes_(nodes),
      listener_(listener),
      request_(std::move(request)),
      deadline_(steady_now() + timeout),
      silence_(silence),
      place_(place),
      pause_(kResumeAfter),
      exchange_(loop, Exchange::Replies::many,
                [this](const Outcome<Reply>& reply) { on_reply(reply); }),
      resume_(loop) {}

void Watch::resume() {
    if (!exchange_.open() && !resume_.running()) search_after({});
}

void Watch::pause() {
    exchange_.close();
    resume_.stop();
}

void Watch::search_after(Duration delay) {
    search_ = steady_now() + delay;
    resume_.start(delay, [this] { search(); });
}

void Watch::search() {
    Link* link = compacted_.empty() ? nullptr : nodes_.pick({}, compacted_);
    if (link == nullptr) link = nodes_.search(search_);
    if (link != nullptr) return ask(*link);
    if (const auto refusal = nodes_.refusal(); refusal && !outlasts(*refusal))
        return listener_.on_end(*refusal);
    const bool exhausted = nodes_.exhausted(search_);
    if (!begun_ && (steady_now() >= deadline_ || (exhausted && nodes_.trouble().about_keys)))
        return listener_.on_end(nodes_.why_none());
    if (exhausted) return search_after(kSearchAgainAfter);
    resume_.await_news(kNextNodeAfter, [this] { search(); });
}

void Watch::ask(Link& link) {
    Body request = request_;
    if (place_.from) request.add(Field::from, *place_.from);
    if (place_.from_part != 0) request.add(Field::from_part, place_.from_part);
    if (place_.incarnation != 0) request.add(Field::incarnation, place_.incarnation);
    watching_ = false;
    seq_ = 0;
    exchange_.begin(link, request,
                    begun_ ? silence_ : std::min(silence_, deadline_ - steady_now()));
}

void Watch::on_reply(const Outcome<Reply>& outcome) {
    if (!outcome) return on_failure(outcome.failure());
    const Reply& reply = outcome.value();
    // Replies were lost on the way, so this one is useless. The first reply has no number.
    if (const std::uint64_t seq = reply[Field::seq].number(); seq != seq_++ && seq != 0)
        return ask(exchange_.link());
    exchange_.expect(silence_);
    if (!reply[Field::event].empty()) return on_change(reply);
    if (reply[Field::watching].is_true()) return on_watching(reply);
    compacted_.clear();
    passed(reply[Field::revision].number());
    if (needs_history_ || !nodes_.is_cut_off(exchange_.link())) return;
    Link* const other = nodes_.pick({}, {exchange_.link().endpoint()});
    if (other != nullptr && !nodes_.is_cut_off(*other)) ask(*other);
}

void Watch::on_watching(const Reply& reply) {
    watching_ = true;
    pause_ = kResumeAfter;
    refused_since_.reset();
    place_.incarnation = reply[Field::incarnation].number();
    if (!place_.from) place_.from = reply[Field::revision].number() + 1;
    if (!std::exchange(begun_, true)) listener_.on_begun();
}

void Watch::on_change(const Reply& reply) {
    compacted_.clear();
    const std::uint64_t revision = reply[Field::revision].number();
    const std::uint64_t part = reply[Field::part].number();
    if (place_.from == revision && part < place_.from_part) return;
    if (reply[Field::more].is_true()) {
        place_.from = revision;
        place_.from_part = part + 1;
    } else {
        passed(revision);
    }
    listener_.on_change(reply);
}

void Watch::on_failure(const Failure& failure) {
    Link& link = exchange_.link();
    nodes_.put_last(link);
    if (failure.code == Code::compacted) {
        compacted_.insert(link.endpoint());
        if (Link* other = nodes_.pick({}, compacted_)) return ask(*other);
    }
    if (!outlasts(failure)) return listener_.on_end(failure);
    listener_.on_left(link, failure, watching_);
    if (!begun_ && steady_now() >= deadline_) return listener_.on_end(failure);
    search_after(pause_);
    pause_ = std::min(2 * pause_, kLongestWatchPause);
}

bool Watch::outlasts(const Failure& failure) {
    if (is_passing(failure)) return true;
    if (!begun_) return nodes_.expects_new_key(failure);
    const Duration patience = patience_with(failure.reply[Field::reason].text());
    if (patience == 0s) return false;
    if (!refused_since_) {
        refused_since_ = steady_now();
        warn("a watch is refused, and keeps trying: " + failure.message);
    }
    return steady_now() - *refused_since_ < patience;
}

void Watch::passed(std::uint64_t revision) {
    if (revision < place_.from) return;  // a node that lags reports progress from before it
    place_.from = revision + 1;
    place_.from_part = 0;
}

}  // namespace raftbus::v1::detail
