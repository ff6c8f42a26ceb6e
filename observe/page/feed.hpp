// SPDX-License-Identifier: MPL-2.0
// feed: the last frames for the page, as server-sent events. Thread-safe.
//
// Owns: what a frame holds, and that it is made once for any number of readers. Each reader gets
// the frames that are new to it and comes again, so none keeps a thread. Must not know: whether the
// cluster is real.
#pragma once

#include <condition_variable>
#include <mutex>
#include <stop_token>

#include "messages/trace.hpp"
#include "observe/page/trends.hpp"

namespace raftbus::observe::page {

inline constexpr Duration kFrameEvery = std::chrono::milliseconds(500);
inline constexpr Duration kFramesKept = std::chrono::seconds(60);

// What has happened since the last frame. All times are by one clock.
struct Happenings {
    std::vector<TraceEvent> events;
    std::uint64_t not_shown = 0;  // further events
    std::vector<std::pair<WallTime, std::string>> news;
};

// True for the messages that explain a change of leader, which a load must not crowd out.
bool tells_of_elections(std::string_view type);

class Feed {
public:
    // See Trends for `earlier`.
    explicit Feed(const Trends* earlier = nullptr) : trends_(earlier) {}

    Trends& trends() { return trends_; }
    // `at`: of the last look.
    void add(WallTime at, const Looks& looks, const Happenings& happenings);
    // The frames after the one with that id; without one, those of the last minute. An event
    // named "samples" precedes them, with the samples that the reader lacks.
    std::string after(std::string_view id);

    // True if somebody has asked for frames within the last minute.
    bool is_read() const;
    // Forgets all frames, and waits for a reader. Returns false after `patience`, or if stopped.
    bool wait_for_a_reader(const std::stop_token& stop, Duration patience);
    // Sleeps that long, or until it is stopped.
    void pause(const std::stop_token& stop, Duration time);

private:
    Trends trends_;
    mutable std::mutex mutex_;
    std::condition_variable_any asked_;
    std::atomic<Moment> read_until_{Moment()};
    std::map<std::uint64_t, std::shared_ptr<const std::string>> frames_;  // by id
};

}  // namespace raftbus::observe::page
