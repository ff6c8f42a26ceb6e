// SPDX-License-Identifier: MPL-2.0
// file: a trace that is kept, in a file named *.rbt (docs/trace-format.md).
//
// Owns: that form. Must not know: where the events come from. All errors are a Failure.
#pragma once

#include <fstream>
#include <optional>

#include "messages/trace.hpp"

namespace raftbus::cli {

class TraceWriter {
public:
    // Refuses a file that exists. Only its owner may read it, since marks name keys.
    explicit TraceWriter(std::string path);
    void add(const TraceEvent& event) { file_ << encode_trace(event); }
    void flush();

private:
    const std::string path_;
    std::ofstream file_;
};

class TraceReader {
public:
    explicit TraceReader(const std::string& path);
    // Nullopt at the end, or where the file breaks off.
    std::optional<TraceEvent> next();
    bool broke_off() const { return taken_ < buffer_.size(); }

private:
    std::string_view next_value();

    std::ifstream file_;
    std::string buffer_;
    std::size_t taken_ = 0;  // of it
};

}  // namespace raftbus::cli
