// SPDX-License-Identifier: MPL-2.0
// chapters: a tape that keeps the recent past. Each chapter is a picture and the steps after it;
// the oldest is dropped as a whole, so what is left can always be replayed. For one thread at a
// time.
#pragma once

#include <deque>

#include "recording/tape.hpp"

namespace raftbus::recording {

class Chapters : public Tape {
public:
    // Keeps about `bytes_max`, but always the last finished chapter.
    explicit Chapters(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    bool wants_picture() override { return open_.size() >= open_bytes_max_; }
    void add_picture(std::string_view step) override;
    void add(std::string_view step) override { open_ += step; }

    // The oldest first. Copies only the open one.
    std::vector<SharedBytes> all() const;

private:
    const std::size_t bytes_max_;
    std::deque<SharedBytes> finished_;
    std::size_t finished_bytes_ = 0;
    std::string open_;
    std::size_t open_bytes_max_ = 0;
};

}  // namespace raftbus::recording
