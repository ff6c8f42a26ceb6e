// SPDX-License-Identifier: MPL-2.0
// watch_spec: what a client has asked for in a WATCH. It does not change while the watch exists.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "actors/gateway/requests/in_flight.hpp"
#include "messages/local/watches.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus {

// The fields from `key` on are those of client::Watch.
struct WatchSpec {
    SharedBytes route;
    std::string id;  // The id is in msgpack, as the client sent it.
    auth::Caller caller;
    RequestId name;  // It appears only in marks, so no picture has it.
    SharedBytes key;
    std::optional<SharedBytes> end;
    bool prefix = false, range = false;
    WatchOnly only = WatchOnly::all;
    bool previous = false, with_version = false;
    LogIndex from;  // 0 means the next change.
    std::optional<Duration> progress, keepalive;

    // Copies the request's bytes, and shortens its intervals to `interval_max`.
    static WatchSpec of(const InFlightRequest& request, const client::Watch& watch,
                        Duration interval_max) {
        using std::chrono::milliseconds;
        const auto ms_max = static_cast<std::uint64_t>(interval_max / milliseconds(1));
        const auto interval = [&](std::optional<std::uint64_t> ms) -> std::optional<Duration> {
            if (!ms) return std::nullopt;
            return milliseconds(std::min(*ms, ms_max));
        };
        return {
            .route = request.route,
            .id = request.id,
            .caller = request.caller,
            .name = request.request,
            .key = SharedBytes::copy(watch.key),
            .end = watch.end ? std::optional(SharedBytes::copy(*watch.end)) : std::nullopt,
            .prefix = watch.prefix,
            .range = watch.range,
            .only = watch.only,
            .previous = watch.previous,
            .with_version = watch.with_version,
            .from = LogIndex(watch.from ? std::max<std::uint64_t>(*watch.from, 1) : 0),
            .progress = interval(watch.progress_ms),
            .keepalive = interval(watch.keepalive_ms),
        };
    }

    // Returns a request for the same keys, which refers to this object's bytes.
    client::Watch keys() const {
        client::Watch watch{.key = key.view(), .prefix = prefix, .range = range};
        if (end) watch.end = end->view();
        return watch;
    }

    // Returns the lock for which the client waits, or an empty text. A waiter has just found the
    // lock taken, so it watches from that revision on.
    std::string_view awaited_lock() const {
        return from && !prefix && !range ? client::lock_behind(key.view()) : std::string_view();
    }

    RAFTBUS_STATE(route, id, caller, key, end, prefix, range, only, previous, with_version, from,
                  progress, keepalive);
};

}  // namespace raftbus
