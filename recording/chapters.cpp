// SPDX-License-Identifier: MPL-2.0
#include "recording/chapters.hpp"

namespace raftbus::recording {

// A picture takes at most a third of its chapter, and so a small part of the node's time.
void Chapters::add_picture(std::string_view step) {
    constexpr std::size_t kChapters = 8, kLastTurnBytes = 4 << 10;
    finished_bytes_ += open_.size();
    if (!open_.empty()) finished_.push_back(SharedBytes::own(std::exchange(open_, {})));
    open_bytes_max_ = std::max(bytes_max_ / kChapters, 3 * step.size());
    for (; finished_.size() > 1 && finished_bytes_ + open_bytes_max_ > bytes_max_;
         finished_.pop_front())
        finished_bytes_ -= finished_.front().size();
    open_.reserve(open_bytes_max_ + kLastTurnBytes);
    open_ += step;
}

std::vector<SharedBytes> Chapters::all() const {
    std::vector<SharedBytes> all(finished_.begin(), finished_.end());
    all.push_back(SharedBytes::copy(open_));
    return all;
}

}  // namespace raftbus::recording
