// SPDX-License-Identifier: MPL-2.0
// black_box: the recent past of one part of a node, always recorded.
// That part's thread writes it; any other may read it, also while that one hangs or has crashed.
#pragma once

#include <mutex>

#include "node/recording/chapters.hpp"

namespace raftbus::node {

// A tape of a node whose jobs run on other threads.
class ThreadedTape : public recording::Tape {
public:
    // A thread works for one actor at a time, so all tapes can share it.
    OfThread& of_thread() override {
        thread_local OfThread of_this_thread;
        return of_this_thread;
    }
};

class BlackBox final : public ThreadedTape {
public:
    explicit BlackBox(std::size_t bytes_max) : chapters_(bytes_max) {}

    Thrift thrift() const override {
        return {.hashes = true, .long_bytes_per_second = 64 << 20, .picture_bytes_max = 4 << 20};
    }
    // Only the writing thread changes what this reads.
    bool wants_picture() override { return chapters_.wants_picture(); }
    void add_picture(std::string_view step) override {
        const std::scoped_lock lock(mutex_);
        chapters_.add_picture(step);
    }
    void add(std::string_view step) override {
        const std::scoped_lock lock(mutex_);
        chapters_.add(step);
    }
    void add_pieces(std::span<const std::string_view> pieces) override {
        const std::scoped_lock lock(mutex_);
        for (const std::string_view piece : pieces) chapters_.add(piece);
    }

    // The steps in pieces, the oldest first.
    std::vector<SharedBytes> pieces() {
        const std::scoped_lock lock(mutex_);
        return chapters_.all();
    }
    std::string steps() {
        std::string steps;
        for (const SharedBytes& piece : pieces()) steps += piece.view();
        return steps;
    }

private:
    std::mutex mutex_;
    recording::Chapters chapters_;
};

}  // namespace raftbus::node
