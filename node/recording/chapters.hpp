// SPDX-License-Identifier: MPL-2.0
// chapters: a tape that keeps the recent past. Each chapter is a picture and the steps after it;
// the oldest is dropped as a whole, so what is left can always be replayed. For one thread at a
// time.
#pragma once

#include <deque>

#include "node/recording/tape.hpp"

namespace raftbus::recording {

class Chapters : public Tape {
public:
    // Keeps about `bytes_max`, but always the last finished chapter.
    explicit Chapters(std::size_t bytes_max);

    bool wants_picture() override { return open_bytes_ >= open_bytes_max_; }
    void add_picture(std::string_view step) override;
    void add(std::string_view steps) override;

    // All steps, the oldest first, in pieces that end anywhere. Copies only the last piece.
    std::vector<SharedBytes> all();

private:
    // All have one size and are used again, so a busy node neither allocates nor faults for them.
    struct Block {
        std::shared_ptr<char[]> bytes;
        std::size_t used = 0;
        bool lent = false;  // another thread may read it, so it is not used again
    };
    void add_block();
    void drop_oldest();

    const std::size_t block_bytes_, blocks_max_;
    std::deque<Block> blocks_;          // a chapter begins with a new one
    std::deque<std::size_t> chapters_;  // how many of them each has
    std::vector<std::shared_ptr<char[]>> spare_;
    std::size_t open_bytes_ = 0, open_bytes_max_ = 0;  // of the last chapter
};

}  // namespace raftbus::recording
