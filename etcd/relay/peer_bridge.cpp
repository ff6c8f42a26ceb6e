// SPDX-License-Identifier: MPL-2.0
#include "etcd/relay/peer_bridge.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "etcd/relay/zmtp_session.hpp"

namespace raftbus::etcd {
namespace {

constexpr std::size_t kRelayNotesPerTurn = 256;

ZmtpSession::Limits zmtp_limits(const LinkOptions& options, bool outgoing) {
    const auto waiting_max = static_cast<std::size_t>(options.messages_waiting_max);
    if (outgoing) return {{kAnswerFramesMax, kAnswerBytesMax}, kAnswerBytesMax, waiting_max};
    return {{kPeerFramesMax, kPeerMessageBytesMax},
            static_cast<std::uint64_t>(options.frame_bytes_max),
            waiting_max};
}

}  // namespace

// One connection. It is a link's DEALER, or an incoming connection of the peer port's ROUTER.
class PeerBridge::End final : public LocalEnd {
public:
    End(PeerBridge& bridge, std::uint64_t connection, std::uint64_t link)
        : bridge_(bridge),
          connection_(connection),
          link_(link),
          session_(link ? ZmtpSession::Role::dealer : ZmtpSession::Role::router,
                   zmtp_limits(bridge.options_, link != 0),
                   {.on_ready = [this] { on_ready(); },
                    .on_message = [this](Frames& message) { on_message(message); }}),
          deadline_(bridge.now_ + bridge.options_.handshake_timeout) {
        bridge_.ends_[connection_] = this;
    }
    End(End&&) = delete;
    ~End() override { bridge_.on_closed(*this); }

    std::ptrdiff_t receive(std::span<char> buffer) override {
        return static_cast<std::ptrdiff_t>(session_.produce(buffer));
    }
    std::ptrdiff_t send(std::string_view bytes) override {
        if (abandoned_) return -1;
        if (session_.ready()) deadline_.reset();
        if (session_.receive(bytes)) return std::ssize(bytes);
        if (link_) bridge_.lanes_.relay().send(RelayNote::garbled, link_);
        return -1;
    }
    bool has_read_ahead() const override { return session_.has_output(); }
    bool abandoned() const override { return abandoned_; }

    std::uint64_t connection() const { return connection_; }
    std::uint64_t link() const { return link_; }
    std::optional<Moment> deadline() const { return deadline_; }

    bool queue(Frames& message) {
        bridge_.on_output_(connection_);
        return session_.send(std::move(message));
    }
    // Only a link sends pings, as with libzmq. While a ping waits behind other bytes, the other end
    // sends signs of life (bus/peers/slow_arrivals.hpp).
    void ping() {
        if (!session_.ready()) return;
        session_.ping();
        if (!deadline_) deadline_ = bridge_.now_ + bridge_.options_.heartbeat_timeout;
        bridge_.on_output_(connection_);
    }
    void abandon() {
        abandoned_ = true;
        bridge_.on_output_(connection_);
    }

private:
    void on_ready() {
        deadline_.reset();
        if (link_) bridge_.on_up(link_);
    }
    void on_message(Frames& message) {
        if (link_)
            bridge_.lanes_.relay().send(RelayNote::link_answer, link_, message);
        else
            bridge_.lanes_.relay().send(RelayNote::incoming, connection_, message);
    }

    PeerBridge& bridge_;
    const std::uint64_t connection_;
    const std::uint64_t link_;  // It is 0 for an incoming connection.
    ZmtpSession session_;
    // The handshake must be complete by then; afterwards, a ping must have an answer.
    std::optional<Moment> deadline_;
    bool abandoned_ = false;
};

PeerBridge::PeerBridge(const LinkOptions& options, OnOutput on_output)
    : options_(options), on_output_(std::move(on_output)) {}

void PeerBridge::attach(std::shared_ptr<Strand> relay) {
    lanes_.relay().attach(std::move(relay), std::bind_front(&PeerBridge::on_note, this));
}

void PeerBridge::advance() {
    notes_left_ = lanes_.relay().take(kRelayNotesPerTurn);
    for (const auto& [connection, end] : ends_)
        if (now_ >= end->deadline().value_or(Moment::max())) end->abandon();
    if (now_ < ping_at_) return;
    ping_at_ = now_ + options_.heartbeat;
    for (const auto& [number, link] : links_)
        if (link.end != nullptr) link.end->ping();
}

std::optional<Moment> PeerBridge::next_due() const {
    if (notes_left_) return now_;
    Moment due = Moment::max();
    for (const auto& [number, link] : links_)
        due = std::min(due, link.end != nullptr ? ping_at_ : link.dial_at);
    for (const auto& [connection, end] : ends_) due = std::min(due, end->deadline().value_or(due));
    return due == Moment::max() ? std::nullopt : std::optional(due);
}

void PeerBridge::on_note(RelayNote note, std::uint64_t number, Frames& frames) {
    switch (note) {
        case RelayNote::port_opened:
            port_open_ = true;
            return;
        case RelayNote::port_closed:
            port_open_ = false;
            for (const auto& [connection, end] : ends_) end->abandon();
            return;
        case RelayNote::connect:
            links_[number].dial_at = now_;
            return;
        case RelayNote::disconnect:
            if (End* const end = links_.at(number).end) end->abandon();
            links_.erase(number);
            return;
        case RelayNote::outgoing:
            if (End* const end = links_.at(number).end; end == nullptr || !end->queue(frames))
                lanes_.relay().send(RelayNote::dropped, number);
            return;
        case RelayNote::port_answer:
            if (const auto end = ends_.find(number); end != ends_.end()) end->second->queue(frames);
            return;
        case RelayNote::accepted:
        case RelayNote::incoming:
        case RelayNote::link_answer:
        case RelayNote::dropped:
        case RelayNote::dialled:
        case RelayNote::up:
        case RelayNote::garbled:
        case RelayNote::lost:
            break;
    }
    CHECK(false, "only the relay sends this note");
}

std::unique_ptr<LocalEnd> PeerBridge::accept(std::uint64_t connection, int descriptor) {
    if (!port_open_) return nullptr;
    Frames frames;
    append_copy(frames, std::to_string(descriptor));
    lanes_.relay().send(RelayNote::accepted, connection, frames);
    return std::make_unique<End>(*this, connection, 0);
}

std::vector<std::uint64_t> PeerBridge::links_to_dial() const {
    std::vector<std::uint64_t> due;
    for (const auto& [number, link] : links_)
        if (link.end == nullptr && now_ >= link.dial_at) due.push_back(number);
    return due;
}

std::unique_ptr<LocalEnd> PeerBridge::dial(std::uint64_t link, std::uint64_t connection) {
    End*& current = links_.at(link).end;
    CHECK(current == nullptr, "a link has at most one connection");
    auto end = std::make_unique<End>(*this, connection, link);
    current = end.get();
    lanes_.relay().send(RelayNote::dialled, link);
    return end;
}

void PeerBridge::on_up(std::uint64_t link) {
    links_.at(link).pause = {};
    lanes_.relay().send(RelayNote::up, link);
}

void PeerBridge::on_closed(const End& end) {
    ends_.erase(end.connection());
    const auto link = links_.find(end.link());
    if (link == links_.end() || link->second.end != &end) return;
    const Duration pause =
        std::max(options_.reconnect, std::min(2 * link->second.pause, options_.reconnect_max));
    link->second = {.dial_at = now_ + pause, .pause = pause};
    lanes_.relay().send(RelayNote::lost, end.link());
}

}  // namespace raftbus::etcd
