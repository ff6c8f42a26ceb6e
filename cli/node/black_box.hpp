// SPDX-License-Identifier: MPL-2.0
// black_box: the recent past of a node's election and replicator, always recorded.
// The main thread writes it; any other may read it, also while that one hangs or has crashed.
#pragma once

#include <mutex>

#include "recording/chapters.hpp"

namespace raftbus::cli {

class BlackBox final : public recording::Tape {
public:
    explicit BlackBox(std::size_t bytes_max) : chapters_(bytes_max) {}

    // Only the main thread changes what this reads.
    bool wants_picture() override { return chapters_.wants_picture(); }
    void add_picture(std::string_view step) override {
        const std::scoped_lock lock(mutex_);
        chapters_.add_picture(step);
    }
    void add(std::string_view step) override {
        const std::scoped_lock lock(mutex_);
        chapters_.add(step);
    }

    std::string steps() const {
        std::unique_lock lock(mutex_);
        const std::vector<SharedBytes> chapters = chapters_.all();
        lock.unlock();
        std::string steps;
        for (const SharedBytes& chapter : chapters) steps += chapter.view();
        return steps;
    }

private:
    mutable std::mutex mutex_;
    recording::Chapters chapters_;
};

}  // namespace raftbus::cli
