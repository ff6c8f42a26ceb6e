// SPDX-License-Identifier: MPL-2.0
// write_series: the output and the failures of a command that writes at several revisions.
//
// Invariant: the user learns every revision, also if the command fails, so that each can be undone.
#pragma once

#include "cli/verb.hpp"

namespace raftbus::cli {

// Returns the failure of a command that has already written. Except after a signal, its exit code
// is `unknown`, because the other codes promise that nothing was written. `state` says how far the
// command has come, and `next` how to continue.
Failure after_writes(const Failure& failure, const std::string& state, const std::string& next);

class WriteSeries {
public:
    // `verb` names the count of keys in the output: "deleted".
    WriteSeries(const Session& session, std::string verb)
        : session_(session), verb_(std::move(verb)) {}

    // As text, prints the revision with the total so far. Only a first write may have no keys.
    void add(std::uint64_t revision, std::uint64_t keys);
    // In the other formats, prints one record for all writes.
    void finish() const;
    // Throws the failure, as after_writes() describes it if there have been any.
    [[noreturn]] void fail(const Failure& failure, const std::string& next) const;

    std::uint64_t keys() const { return keys_; }

private:
    const Session& session_;
    const std::string verb_;
    std::vector<std::uint64_t> revisions_;
    std::uint64_t keys_ = 0;
};

}  // namespace raftbus::cli
