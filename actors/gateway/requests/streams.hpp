// SPDX-License-Identifier: MPL-2.0
// streams: messages to clients that answer no single request. Each client gets its own in order, as
// fast as it reads them.
//
// What the bus could not send stays here, and nothing else is sent to that client meanwhile: so a
// client that reads slowly fills only its own queue. The bus has at most one burst of each client
// at a time.
//
// Owns: the queues. Takes StreamsTaken; sends StreamReplies. Must not know: what the messages say.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/context.hpp"
#include "actors/gateway/ids.hpp"
#include "actors/timer.hpp"

namespace raftbus {

struct StreamLimits {
    std::uint64_t client_messages_max = 16'384;  // that are queued for one client
    std::uint64_t client_bytes_max = 16 << 20;
    std::uint64_t bytes_max = 128 << 20;           // of all clients
    Duration patience = std::chrono::seconds(10);  // with a client that reads nothing
};

class ClientStreams {
public:
    // Is told what became of the messages.
    class Listener {
    public:
        // The message with this mark was sent.
        virtual void on_left(WatchNumber mark) = 0;
        // Everything that was queued for this client was sent.
        virtual void on_drained(const SharedBytes& route) = 0;
        // The client is gone, and its queue was dropped.
        virtual void on_gone(const SharedBytes& route) = 0;
        // The client has read nothing for StreamLimits::patience. Called once; after twelve times
        // as long the client counts as gone.
        virtual void on_stuck(const SharedBytes& route) = 0;

    protected:
        ~Listener() = default;
    };

    ClientStreams(Context& context, TimerTable& timers, const StreamLimits& limits,
                  Listener& listener);

    // Appends a message to the client's queue. Mark 0: nobody is told when it was sent.
    void add(const SharedBytes& route, SharedBytes body, WatchNumber mark = {},
             SharedFields shared = {});
    // True if a limit is reached, so that a message of that size should not be added now if it can
    // be had again later. A client without a queue may add a short message beyond the limit for
    // all.
    bool full(const SharedBytes& route, std::uint64_t bytes = 0) const;
    // Makes sure that on_drained() is called for this client, once there is room.
    void await_room(const SharedBytes& route);
    static constexpr std::uint64_t kShortBytes = 16 << 10;
    // Sends the next burst to the bus.
    void send_waiting();
    void on_taken(const StreamsTaken& taken);

    bool empty() const { return streams_.empty(); }
    // Forgets everything.
    void drop_all();

private:
    struct Message {
        SharedBytes body;
        WatchNumber mark;
        SharedFields shared;
        // Shared fields count for each client, because the bus copies them for each remote one.
        std::uint64_t size() const { return body.size() + shared.pairs.size(); }
        RAFTBUS_STATE(body, mark, shared);
    };
    struct Stream {
        SharedBytes route;
        std::deque<Message> queue;
        std::uint64_t bytes = 0;       // of the queue
        std::uint64_t at_the_bus = 0;  // how many of the first messages the bus has
        bool stuck = false;            // the listener was told so
        Moment progress;               // when the queue was begun, or a message was sent last
        RAFTBUS_STATE(route, queue, bytes, at_the_bus, stuck, progress);
    };
    using Streams = absl::btree_map<std::uint64_t, Stream>;

    void offer_room();
    std::uint64_t take_next_ready();
    void left(std::uint64_t number, std::uint64_t count);
    void stop(std::uint64_t number, bool gone);
    Stream remove(Streams::iterator at);
    void retry_blocked();

    Context& context_;
    const StreamLimits limits_;
    Listener& listener_;
    Timer retry_;
    Streams streams_;                                        // no queue is empty
    std::unordered_map<std::string, std::uint64_t> routes_;  // looked up, never iterated
    absl::btree_set<std::uint64_t> ready_;                   // may be sent to
    std::uint64_t next_ready_ = 0;            // the next turn is its, or that of the first after it
    absl::btree_set<std::uint64_t> blocked_;  // wait until they are tried again
    absl::btree_set<std::string> starved_;    // routes without a queue that wait for room
    std::uint64_t last_stream_ = 0;
    std::uint64_t last_burst_ = 0;
    // What the bus has: for each burst, the streams and how many messages of each.
    absl::btree_map<std::uint64_t, std::vector<std::pair<std::uint64_t, std::uint64_t>>> bursts_;
    std::uint64_t bytes_ = 0;
    RAFTBUS_STATE(retry_, streams_, routes_, ready_, next_ready_, blocked_, starved_, last_stream_,
                  last_burst_, bursts_, bytes_);
};

}  // namespace raftbus
