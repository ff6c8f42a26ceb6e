// SPDX-License-Identifier: MPL-2.0
// trace_file: a trace that is kept, in a file named *.rbt (observe/trace/format.md).
//
// Owns: that form. Must not know: where the events come from. All errors are a Failure.
#pragma once

#include <fstream>
#include <map>
#include <optional>

#include "base/program/input/input.hpp"
#include "base/value.hpp"
#include "messages/trace.hpp"
#include "node/recording/steps.hpp"

namespace raftbus::node {

// Whose recording it is.
struct Whose {
    NodeId node;
    recording::Part part = recording::Part::raft;
    auto operator<=>(const Whose&) const = default;
};

// See node/recording/steps.hpp.
struct Recording {
    std::string build;  // of the program that has recorded it
    std::string steps;
    bool damaged = false;  // a piece has a wrong checksum: `steps` end before it
};

// Returns the facts that an event has, except its keys, under their names in JSON.
Value::Map fact_fields(const MarkFacts& facts);
// Reads the sender from such fields.
RequestSender sender_in(const Value& fields);

class TraceWriter {
public:
    // Refuses a file that exists. Only its owner may read it, since marks name keys.
    explicit TraceWriter(std::string path);
    void add(TraceEvent event);
    // Continues that recording.
    void add_steps(Whose whose, std::string_view build, std::string_view steps);
    void flush();

private:
    void write_piece(Whose whose, Recording& recording);

    const std::string path_;
    std::map<Whose, Recording> unwritten_;
    std::ofstream file_;
};

class TraceReader {
public:
    explicit TraceReader(const std::string& path);
    // Nullopt at the end, or where the file breaks off.
    std::optional<TraceEvent> next();
    // Reads all that is left, and returns its recordings.
    std::map<Whose, Recording> recordings();
    bool broke_off() { return !file_.peek().empty(); }

private:
    std::string_view next_value();
    bool take_piece(std::string_view bytes);
    std::optional<TraceEvent> next_stored();

    Input file_;
    std::optional<std::map<Whose, Recording>> recordings_;  // nullopt: they are skipped
};

}  // namespace raftbus::node
