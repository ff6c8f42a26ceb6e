// SPDX-License-Identifier: MPL-2.0
// tape: where the steps of one recording go. A node's tape keeps them; that of a replay compares
// them with the recorded ones.
#pragma once

#include <functional>
#include <utility>

#include "node/recording/steps.hpp"

namespace raftbus::recording {

class Tape {
public:
    virtual ~Tape() = default;
    // How a tape that is always on keeps the gateway's recording cheap.
    struct Thrift {
        bool hashes = false;  // of the long messages that it sends
        // The recording rests for a second after more bytes of long bodies than this (0: never),
        // and as long as a picture would be larger than that.
        std::uint64_t long_bytes_per_second = 0;
        std::size_t picture_bytes_max = SIZE_MAX;
    };
    virtual Thrift thrift() const { return {}; }
    // Asked before a turn. The first one of election and replicator always gets a picture, and the
    // state machine never.
    virtual bool wants_picture() { return false; }
    virtual void add_picture(std::string_view step) { add(step); }
    // One or more whole steps.
    virtual void add(std::string_view steps) = 0;
    // Adds the one step that consists of these pieces.
    virtual void add_pieces(std::span<const std::string_view> pieces) {
        std::string step;
        for (const std::string_view piece : pieces) step += piece;
        add(step);
    }

    virtual bool replays() const { return false; }
    // In a replay: the next step, if it is a question.
    virtual std::optional<Asked> next_asked() const { return std::nullopt; }

    // Takes what the calling thread asks now; null outside of turns and jobs. A tape whose actor
    // has its jobs run on other threads has one for each thread.
    using Listener = std::function<void(std::string_view step)>;
    const Listener*& listener() { return of_thread().listener; }
    struct OfThread {
        const Listener* listener = nullptr;
        std::string values, step;  // only for their memory
    };
    virtual OfThread& of_thread() { return of_thread_; }

private:
    OfThread of_thread_;
};

// Sets the calling thread's listener for as long as it lives.
class Listening {
public:
    Listening(Tape& tape, const Tape::Listener* listener)
        : place_(tape.listener()), before_(std::exchange(place_, listener)) {}
    Listening(Listening&&) = delete;
    ~Listening() { place_ = before_; }

private:
    const Tape::Listener*& place_;
    const Tape::Listener* const before_;
};

}  // namespace raftbus::recording
