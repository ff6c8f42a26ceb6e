// SPDX-License-Identifier: MPL-2.0
// short_messages: estimates the memory that unread short replies and events occupy in libzmq.
//
// Tracking every short message would cost more than sending it. One message in about kSampleBytes
// is tracked instead, and counts for that many bytes until it has left the process.
//
// Owns: the estimate for each connection, and which connections must be closed. Must not know: how
// messages are sent, or how a connection is closed.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "bus/frames.hpp"

namespace raftbus {

class ShortMessages {
public:
    explicit ShortMessages(std::uint64_t bytes_max) : bytes_max_(bytes_max) {}

    // Returns the frame that carries `body` along the route.
    zmq::message_t frame(std::string_view route, std::string_view body) {
        until_sample_ -= static_cast<std::int64_t>(kFramingBytes + route.size() + body.size());
        return until_sample_ > 0 ? copied_frame(body) : sample(route, body);
    }
    // True while more than a quarter of the limit is used.
    bool scarce() const { return bytes_ > bytes_max_ / 4; }
    bool exceeded() const { return bytes_ > bytes_max_; }
    // True if memory is scarce and this client has unread messages: its events should wait.
    bool lags(std::string_view client) const;
    // Records the descriptor of a client that has sent a request. Call it while scarce().
    void heard(std::string_view client, int fd);
    // Updates the total. Call it regularly.
    void recount();
    // Returns the descriptors to close so that the limit holds again, largest backlog first.
    std::vector<int> take_offenders();

private:
    static constexpr std::uint64_t kSampleBytes = 16 << 10;
    static constexpr std::uint64_t kFramingBytes = 224;  // three slots in a queue, and a heap block

    struct Connection {
        std::shared_ptr<std::atomic<std::uint64_t>> taken =
            std::make_shared<std::atomic<std::uint64_t>>();  // counted by libzmq's thread
        std::uint64_t given = 0;
        int fd = -1;  // -1: unknown
        std::uint64_t unread() const { return given - taken->load(std::memory_order_relaxed); }
    };

    zmq::message_t sample(std::string_view route, std::string_view body);

    const std::uint64_t bytes_max_;
    std::map<std::string, Connection, std::less<>> connections_;  // that may have unread samples
    std::uint64_t bytes_ = 0;                                     // the total at the last recount
    std::uint64_t sampled_ = 0;                                   // bytes since the last recount
    std::int64_t until_sample_ = kSampleBytes;
    std::minstd_rand random_;  // varies the distances, so that no client is always or never sampled
};

}  // namespace raftbus
