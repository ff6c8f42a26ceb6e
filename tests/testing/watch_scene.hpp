// SPDX-License-Identifier: MPL-2.0
// watch_scene: a gateway with clients that watch. The test plays the state machine and the bus.
#pragma once

#include "messages/protocol/route.hpp"
#include "tests/testing/gateway_scene.hpp"

namespace raftbus::testing {

inline Json watch(const Json& id, const std::string& key, const Json& more = Json::object()) {
    Json request{{"op", "WATCH"}, {"id", id}, {"key", key}};
    request.update(more);
    return request;
}

inline WatchEvent event(std::uint64_t revision, const std::string& value) {
    std::string pairs;
    client::append_event(pairs, client::KeyEvent::set, "k", value, revision);
    return {revision, SharedBytes::own(std::move(pairs))};
}

class WatchScene : public GatewayScene {
public:
    explicit WatchScene(const GatewayOptions& options = {}) : GatewayScene(options) {
        leader(1, 2);
    }

    // The replicator answers when it is asked for the leader's age.
    void pass(Duration time) {
        const Moment end = context.now() + time;
        for (Moment next; next != end;) {
            next = end;
            for (const auto& [timer, due] : context.timers)
                next = std::min(next, std::max(due, context.now()));
            GatewayScene::pass(next - context.now());
            if (context.take<AskReport>().empty()) continue;
            deliver(ReplicatorReport{.leader_age = leader_age}, neighbour(ActorName::replicator));
        }
    }
    std::optional<Duration> leader_age;

    void state(AnyMessage message) {
        deliver(std::move(message), neighbour(ActorName::state_machine));
    }
    void begin(std::uint64_t watch, std::uint64_t after) {
        state(Watching{WatchNumber(watch), LogIndex(after)});
        state(WatchEvents{{}, {{WatchNumber(watch), {}, LogIndex(after), false}}});
    }
    void tell(std::uint64_t watch, const std::vector<std::uint64_t>& revisions, bool past = false) {
        WatchEvents events;
        WatchShare share{WatchNumber(watch), {}, LogIndex(revisions.back()), past};
        for (const std::uint64_t revision : revisions) {
            share.events.push_back(static_cast<std::uint32_t>(events.events.size()));
            events.events.push_back(event(revision, std::to_string(revision)));
        }
        events.shares.push_back(share);
        state(std::move(events));
    }
    // The messages to the client that the bus was sent since the last call.
    std::vector<Json> streamed(const std::string& client = "client") {
        std::vector<Json> all;
        for (const StreamReplies& burst : context.take<StreamReplies>()) {
            last_burst = burst;
            for (const StreamFrame& frame : burst.frames)
                if (frame.route.view() == client)
                    all.push_back(Json::from_msgpack(frame.whole().view()));
        }
        return all;
    }
    // The bus has sent the last burst that streamed() has seen; or only the first `count` messages
    // of its first client.
    void taken() { deliver(StreamsTaken{last_burst.burst, {}}); }
    void taken(std::uint64_t count, bool gone = false) {
        deliver(StreamsTaken{last_burst.burst, {{last_burst.frames.at(0).stream, count, gone}}});
    }
    // All messages to the client, if the bus can send everything at once.
    std::vector<Json> drain(const std::string& client = "client") {
        std::vector<Json> all;
        for (;;) {
            const std::vector<Json> some = streamed(client);
            if (some.empty()) return all;
            all.append_range(some);
            taken();
        }
    }

    StreamReplies last_burst;
};

}  // namespace raftbus::testing
