// SPDX-License-Identifier: MPL-2.0
// file: a trace that is kept, in a file named *.rbt (docs/trace-format.md).
//
// Owns: that form. Must not know: where the events come from. All errors are a Failure.
#pragma once

#include <fstream>
#include <map>
#include <optional>

#include "messages/trace.hpp"

namespace raftbus::cli {

// Of one node (recording/steps.hpp).
struct Recording {
    std::string build;  // of the program that has recorded it
    std::string steps;
    bool damaged = false;  // a piece has a wrong checksum: `steps` end before it
};

class TraceWriter {
public:
    // Refuses a file that exists. Only its owner may read it, since marks name keys.
    explicit TraceWriter(std::string path);
    void add(const TraceEvent& event) { file_ << encode_trace(event); }
    // Continues the node's recording.
    void add_steps(NodeId node, std::string_view build, std::string_view steps);
    void flush();

private:
    void write_piece(NodeId node, Recording& recording);

    const std::string path_;
    std::map<NodeId, Recording> unwritten_;
    std::ofstream file_;
};

class TraceReader {
public:
    explicit TraceReader(const std::string& path);
    // Nullopt at the end, or where the file breaks off.
    std::optional<TraceEvent> next();
    // Reads all that is left, and returns its recordings.
    std::map<NodeId, Recording> recordings();
    bool broke_off() const { return taken_ < buffer_.size(); }

private:
    std::string_view next_value();
    bool take_piece(std::string_view bytes);

    std::ifstream file_;
    std::string buffer_;
    std::size_t taken_ = 0;                                  // of it
    std::optional<std::map<NodeId, Recording>> recordings_;  // nullopt: they are skipped
};

}  // namespace raftbus::cli
