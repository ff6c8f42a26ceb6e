// SPDX-License-Identifier: MPL-2.0
#include "bus/peers/relay_lanes.hpp"

#include <cstring>
#include <utility>

#include "base/check.hpp"

namespace raftbus {
namespace {

// The last frame has the number above the note.
constexpr int kRelayNoteBits = 8;

}  // namespace

RelayLanes::End::End(zmq::context_t& context, const std::string& endpoint, End& other)
    : inbox_(context, endpoint, zmq::socket_type::dealer, zmq::socket_type::router),
      other_(other) {}

void RelayLanes::End::attach(std::shared_ptr<Strand> reader, Handler handler) {
    CHECK(!reader_, "each end has one reader");
    reader_ = std::move(reader);
    handler_ = std::move(handler);
}

void RelayLanes::End::send(RelayNote note, std::uint64_t number, Frames& message) {
    CHECK(other_.reader_, "the other side has attached");
    const std::uint64_t label = number << kRelayNoteBits | std::to_underlying(note);
    append_copy(message, {reinterpret_cast<const char*>(&label), sizeof label});
    other_.inbox_.send(message);
    other_.set_ready(true);
    other_.reader_->signal();
}

void RelayLanes::End::send(RelayNote note, std::uint64_t number) {
    Frames none;
    send(note, number, none);
}

bool RelayLanes::End::take(std::size_t bound) {
    for (std::size_t i = 0; i < bound && !inbox_.empty(); ++i) {
        constexpr std::size_t kFramesOfMostMessages = 6;
        frames_.reserve(kFramesOfMostMessages);  // The handler may have taken their memory.
        inbox_.receive(frames_);
        std::uint64_t label = 0;
        CHECK(frames_.back().size() == sizeof label);
        std::memcpy(&label, frames_.back().data(), sizeof label);
        frames_.pop_back();
        handler_(static_cast<RelayNote>(label % (1U << kRelayNoteBits)), label >> kRelayNoteBits,
                 frames_);
    }
    return !inbox_.empty();
}

}  // namespace raftbus
