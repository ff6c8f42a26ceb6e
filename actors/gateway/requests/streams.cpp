// SPDX-License-Identifier: MPL-2.0
#include "actors/gateway/requests/streams.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftbus {
namespace {

// Messages to all clients in one burst, which the bus sends in one turn of some milliseconds.
constexpr std::uint64_t kBurstOfAll = 4'096;
// To one client in one burst.
constexpr std::uint64_t kBurstMessages = 256;
constexpr std::uint64_t kBurstBytes = 256 << 10;
constexpr Duration kRetryEvery = std::chrono::milliseconds(20);
constexpr int kGoneAfter = 12;  // times StreamLimits::patience
static_assert(kBurstMessages <= kBurstOfAll);
// Beyond StreamLimits::bytes_max, for short messages to clients that have read everything.
constexpr std::uint64_t kReserveBytes = 16 << 20;
constexpr std::size_t kOfferedAtOnce = 256;  // clients that are offered room in one turn

}  // namespace

ClientStreams::ClientStreams(Context& context, TimerTable& timers, const StreamLimits& limits,
                             Listener& listener)
    : context_(context),
      limits_(limits),
      listener_(listener),
      retry_(timers, gateway_timer::kRetryStreams, [this] { retry_blocked(); }) {}

void ClientStreams::add(const SharedBytes& route, SharedBytes body, WatchNumber mark,
                        SharedFields shared) {
    const auto [place, fresh] = routes_.try_emplace(std::string(route.view()), 0);
    if (fresh) {
        place->second = ++last_stream_;
        Stream& stream = streams_[last_stream_];
        stream.route = route;
        stream.progress = context_.now();
        ready_.insert(last_stream_);
    }
    CHECK(routes_.size() == streams_.size(), "each route has one stream");
    Stream& stream = streams_.at(place->second);
    stream.queue.push_back({std::move(body), mark, std::move(shared)});
    stream.bytes += stream.queue.back().size();
    bytes_ += stream.queue.back().size();
}

bool ClientStreams::full(const SharedBytes& route, std::uint64_t bytes) const {
    const auto at = routes_.find(std::string(route.view()));
    if (at == routes_.end())
        return bytes_ >= limits_.bytes_max + (bytes < kShortBytes ? kReserveBytes : 0);
    const Stream& stream = streams_.at(at->second);
    return bytes_ >= limits_.bytes_max || stream.queue.size() >= limits_.client_messages_max ||
           stream.bytes >= limits_.client_bytes_max;
}

void ClientStreams::await_room(const SharedBytes& route) {
    if (routes_.contains(std::string(route.view()))) return;
    if (bytes_ < limits_.bytes_max) return listener_.on_drained(route);
    starved_.emplace(route.view());
}

void ClientStreams::offer_room() {
    if (starved_.empty() || bytes_ >= limits_.bytes_max) return;
    for (std::size_t i = 0; i < kOfferedAtOnce && !starved_.empty(); ++i)
        listener_.on_drained(
            SharedBytes::own(std::move(starved_.extract(starved_.begin()).value())));
    if (!starved_.empty() && !retry_.running()) retry_.start(kRetryEvery);
}

void ClientStreams::send_waiting() {
    offer_room();
    if (ready_.empty()) return;
    StreamReplies replies{++last_burst_, {}};
    auto& burst = bursts_[last_burst_];
    while (!ready_.empty() && replies.frames.size() < kBurstOfAll) {
        const std::uint64_t number = take_next_ready();
        Stream& stream = streams_.at(number);
        CHECK(stream.at_the_bus == 0, "the bus has one burst of each client");
        CHECK(!stream.queue.empty(), "a stream without messages is removed");
        std::uint64_t bytes = 0;
        while (stream.at_the_bus < std::min<std::uint64_t>(stream.queue.size(), kBurstMessages) &&
               bytes < kBurstBytes) {
            const Message& message = stream.queue[stream.at_the_bus++];
            bytes += message.size();
            replies.frames.push_back({number, stream.route, message.body, message.shared});
        }
        burst.emplace_back(number, stream.at_the_bus);
    }
    context_.tell(ActorName::bus, std::move(replies), context_.cause_for({}));  // for many clients
}

// Clients take turns, so that none with a long queue holds up the others.
std::uint64_t ClientStreams::take_next_ready() {
    CHECK(!ready_.empty());
    auto next = ready_.lower_bound(next_ready_);
    if (next == ready_.end()) next = ready_.begin();
    const std::uint64_t number = *next;
    ready_.erase(next);
    next_ready_ = number + 1;
    return number;
}

void ClientStreams::on_taken(const StreamsTaken& taken) {
    const auto burst = bursts_.find(taken.burst);
    if (burst == bursts_.end()) return;  // all streams were dropped meanwhile
    const auto streams = std::move(burst->second);
    bursts_.erase(burst);
    for (const auto& [number, count] : streams) {
        const auto stopped = std::find_if(
            taken.stopped.begin(), taken.stopped.end(),
            [number = number](const StreamStop& stop) { return stop.stream == number; });
        const bool whole = stopped == taken.stopped.end();
        if (!streams_.contains(number)) continue;
        streams_.at(number).at_the_bus = 0;
        left(number, whole ? count : std::min(stopped->taken, count));
        if (!whole) stop(number, stopped->gone);
    }
    if (!blocked_.empty() && !retry_.running()) retry_.start(kRetryEvery);
}

void ClientStreams::left(std::uint64_t number, std::uint64_t count) {
    std::vector<WatchNumber> marks;
    const auto at = streams_.find(number);
    CHECK(at != streams_.end());
    Stream& stream = at->second;
    CHECK(count <= stream.queue.size(), "only what was queued is sent");
    for (std::uint64_t i = 0; i < count; ++i) {
        const Message& message = stream.queue.front();
        if (message.mark) marks.push_back(message.mark);
        stream.bytes -= message.size();
        bytes_ -= message.size();
        stream.queue.pop_front();
    }
    if (count > 0) {
        stream.progress = context_.now();
        stream.stuck = false;
    }
    const bool drained = stream.queue.empty();
    const SharedBytes route = stream.route;
    if (drained)
        remove(at);
    else
        ready_.insert(number);
    for (const WatchNumber mark : marks) listener_.on_left(mark);
    if (drained) listener_.on_drained(route);
}

// The first message that is left could not be sent.
void ClientStreams::stop(std::uint64_t number, bool gone) {
    const auto at = streams_.find(number);
    if (at == streams_.end()) return;
    if (gone) return listener_.on_gone(remove(at).route);
    ready_.erase(number);
    blocked_.insert(number);
}

ClientStreams::Stream ClientStreams::remove(Streams::iterator at) {
    Stream stream = std::move(at->second);
    ready_.erase(at->first);
    blocked_.erase(at->first);
    routes_.erase(std::string(stream.route.view()));
    CHECK(bytes_ >= stream.bytes);
    bytes_ -= stream.bytes;
    streams_.erase(at);
    return stream;
}

void ClientStreams::retry_blocked() {
    const Moment now = context_.now();
    for (const std::uint64_t number : std::exchange(blocked_, {})) {
        const auto at = streams_.find(number);
        CHECK(at != streams_.end(), "a stream that is removed is blocked no longer");
        Stream& stream = at->second;
        const Duration waited = now - stream.progress;
        if (waited >= limits_.patience * kGoneAfter) {
            listener_.on_gone(remove(at).route);
            continue;
        }
        ready_.insert(number);
        if (waited >= limits_.patience && !std::exchange(stream.stuck, true)) {
            const SharedBytes route = stream.route;
            listener_.on_stuck(route);
        }
    }
}

void ClientStreams::drop_all() {
    streams_.clear();
    routes_.clear();
    ready_.clear();
    blocked_.clear();
    starved_.clear();
    bursts_.clear();
    bytes_ = 0;
}

}  // namespace raftbus
