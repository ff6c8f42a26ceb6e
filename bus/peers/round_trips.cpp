// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/round_trips.hpp"

#include <algorithm>
#include <charconv>
#include <string>

#include "base/os/clock.hpp"

namespace raftbus {
namespace {

// The head of any other message is a msgpack array, so it begins with neither byte.
constexpr char kPingMark = '?', kPongMark = '!';
constexpr std::size_t kPingBytesMax = 20;
constexpr Duration kPingEvery = std::chrono::seconds(30);
constexpr Duration kPingAgainAfter = std::chrono::seconds(1);
constexpr Duration kProbeEvery = std::chrono::milliseconds(100);

Duration::rep ping_time(Moment now) {
    return std::chrono::duration_cast<Duration>(now.time_since_epoch()).count();
}

}  // namespace

void RoundTrips::ping(Moment now) {
    for (auto& [peer, measured] : measured_) {
        if (now < measured.ping_at) continue;
        measured.ping_at = now + kPingAgainAfter;
        send(peer, kPingMark, std::to_string(ping_time(steady_now())));
    }
}

void RoundTrips::probe(Moment now) {
    if (now < probed_at_ + kProbeEvery) return;
    probed_at_ = now;
    for (auto& [peer, measured] : measured_) {
        if (!links_.is_up(peer))
            measured.awaited_since.reset();
        else if (!measured.awaited_since)
            measured.awaited_since = now;
        send(peer, kPingMark, std::to_string(ping_time(now)));
    }
}

void RoundTrips::end_probes() {
    for (auto& [peer, measured] : measured_) measured.awaited_since.reset();
}

Duration RoundTrips::unanswered(NodeId peer, Moment now) const {
    const auto measured = measured_.find(peer);
    if (measured == measured_.end()) return {};
    return std::max(now - measured->second.awaited_since.value_or(now), Duration());
}

void RoundTrips::greet(NodeId peer) {
    send(peer, kPongMark, "0");
}

bool RoundTrips::take(NodeId peer, std::string_view head) {
    if (head.size() > kPingBytesMax ||
        (!head.starts_with(kPingMark) && !head.starts_with(kPongMark)))
        return false;
    const std::string_view time = head.substr(1);
    if (head.front() == kPingMark) {
        send(peer, kPongMark, time);
        return true;
    }
    Duration::rep sent = 0;
    std::from_chars(time.data(), time.data() + time.size(), sent);
    const Duration::rep now = ping_time(steady_now());
    const auto measured = measured_.find(peer);
    if (measured == measured_.end() || sent <= 0 || sent > now) return true;
    measured->second.times.add(Duration(now - sent));
    measured->second.ping_at = steady_now() + kPingEvery;
    // Pings are answered in their order, so the next one is now the oldest.
    std::optional<Moment>& awaited = measured->second.awaited_since;
    if (sent >= ping_time(probed_at_))
        awaited.reset();
    else if (awaited)
        awaited = std::max(*awaited, Moment(Duration(sent)) + kProbeEvery);
    return true;
}

// A ping to a peer without a connection would count as a dropped message.
void RoundTrips::send(NodeId peer, char kind, std::string_view time) {
    if (!links_.is_up(peer)) return;
    Frames message(1);
    append_copy(message, kind + std::string(time));
    links_.send(peer, message);
}

TimeBuckets RoundTrips::of(NodeId peer) const {
    const auto measured = measured_.find(peer);
    return measured == measured_.end() ? TimeBuckets() : measured->second.times;
}

}  // namespace raftbus
