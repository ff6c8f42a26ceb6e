// SPDX-License-Identifier: MPL-2.0
// value_recording: the file of `--record-values`: all turns of all five actors since the process
// began, with keys and values (docs/operations/replay.md).
//
// Owns: the file, its bound, and a thread that writes it, so that no actor waits for that. Must not
// know: what a step is.
#pragma once

#include <spdlog/logger.h>

#include <mutex>
#include <thread>

#include "node/recording/tape.hpp"
#include "node/trace_file.hpp"

namespace raftbus::node {

class ValueRecording {
public:
    using Rings = std::function<recording::Tape*(recording::Part)>;
    // Begins values.rbt in `directory`, and keeps the last one as values.old.rbt. `ring_of` names
    // the tape that gets the steps of a part, too; or null. Throws Failure.
    ValueRecording(NodeId node, const std::string& directory, std::uint64_t bytes_max,
                   const Rings& ring_of, spdlog::logger& log);
    ~ValueRecording();

    recording::Tape& tape(recording::Part part) { return *tapes_[static_cast<std::size_t>(part)]; }
    // Writes what has gathered. From any thread.
    void flush();

private:
    class PartTape;
    using Steps = std::array<std::string, recording::kParts.size()>;
    void add(recording::Part part, std::string_view steps);

    const NodeId node_;
    const std::string path_;
    spdlog::logger& log_;
    std::vector<std::unique_ptr<recording::Tape>> tapes_;

    std::mutex file_mutex_;
    std::optional<TraceWriter> file_;  // nullopt: it has ended

    std::mutex mutex_;  // of the next four
    Steps waiting_;
    std::uint64_t waiting_bytes_ = 0, bytes_left_;
    std::string ended_;  // why nothing more is taken; empty: it is

    std::jthread writer_;
};

}  // namespace raftbus::node
