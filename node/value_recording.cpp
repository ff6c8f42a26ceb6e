// SPDX-License-Identifier: MPL-2.0
#include "node/value_recording.hpp"

#include <filesystem>

#include "base/os/thread.hpp"
#include "base/program/failure.hpp"
#include "base/program/ids.hpp"
#include "node/black_box.hpp"

namespace raftbus::node {

using recording::Part;

class ValueRecording::PartTape final : public ThreadedTape {
public:
    PartTape(ValueRecording& whole, Part part, Tape* also)
        : whole_(whole), part_(part), also_(also) {}

    bool wants_picture() override { return also_ && also_->wants_picture(); }
    void add_picture(std::string_view step) override {
        if (also_) also_->add_picture(step);
        whole_.add(part_, step);
    }
    void add(std::string_view steps) override {
        if (also_) also_->add(steps);
        whole_.add(part_, steps);
    }

private:
    ValueRecording& whole_;
    const Part part_;
    Tape* const also_;
};

ValueRecording::ValueRecording(NodeId node, const std::string& directory, std::uint64_t bytes_max,
                               const Rings& ring_of, spdlog::logger& log)
    : node_(node), path_(directory + "/values.rbt"), log_(log), bytes_left_(bytes_max) {
    std::error_code none_yet;
    std::filesystem::rename(path_, directory + "/values.old.rbt", none_yet);
    file_.emplace(path_);
    for (const Part part : recording::kParts)
        tapes_.push_back(std::make_unique<PartTape>(*this, part, ring_of(part)));
    log.warn("--record-values: {} will contain every key and value that this node handles", path_);
    writer_ = std::jthread([this](const std::stop_token& stop) {
        enter_thread("raftbus-record");
        for (; !stop.stop_requested(); flush())
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
    });
}

ValueRecording::~ValueRecording() {
    writer_ = {};
    flush();
}

// A recording with a hole would be useless, so it ends at the first step that is not taken.
void ValueRecording::add(Part part, std::string_view steps) {
    constexpr std::uint64_t kWaitingBytesMax = 512 << 20;
    const std::scoped_lock lock(mutex_);
    if (!ended_.empty()) return;
    if (steps.size() > bytes_left_)
        ended_ = "it reached the size limit of --record-values";
    else if (waiting_bytes_ > kWaitingBytesMax)
        ended_ = "the disk is too slow";
    if (!ended_.empty()) return;
    waiting_[static_cast<std::size_t>(part)] += steps;
    waiting_bytes_ += steps.size();
    bytes_left_ -= steps.size();
}

void ValueRecording::flush() {
    const std::scoped_lock writing(file_mutex_);
    if (!file_) return;
    std::unique_lock lock(mutex_);
    const Steps steps = std::exchange(waiting_, {});
    waiting_bytes_ = 0;
    std::string ended = ended_;
    lock.unlock();
    try {
        for (const Part part : recording::kParts)
            if (const std::string& some = steps[static_cast<std::size_t>(part)]; !some.empty())
                file_->add_steps({node_, part}, build_id(), some);
        file_->flush();
    } catch (const Failure& failed) {
        lock.lock();
        ended = ended_ = failed.what();
        lock.unlock();
    }
    if (ended.empty()) return;
    file_.reset();
    log_.warn(
        "stopped recording to {}: {}; the node keeps running, and creates a new file at its next "
        "start",
        path_, ended);
}

}  // namespace raftbus::node
