// SPDX-License-Identifier: MPL-2.0
// lanes: writes the keys of an import in transactions, each key once, also across a restart.
//
// Owns: the lanes. A key's checksum picks its lane, and a lane has one transaction in flight, so a
// key that comes twice keeps its last value. Each transaction notes the number of its last pair;
// the same input, read again, skips what those notes cover. Must not know: where pairs come from.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/migrate/intake.hpp"
#include "cli/migrate/key_writes.hpp"
#include "cli/migrate/notes.hpp"
#include "clients/cpp/blocking/bulk.hpp"

namespace raftbus::cli::moving {

class Lanes {
public:
    // For the pairs of `intake`, with at most `window` transactions in flight. Every function
    // throws Failure.
    Lanes(blocking::Client& client, const Intake& intake, std::uint64_t window);

    // Only reads the notes under this prefix, which count with `resume`. Returns the number of
    // notes that the import will create.
    std::uint64_t read_notes(const std::string& prefix, bool resume);
    // Returns true if an earlier import has written the pair at this position of the input.
    bool has_written(std::string_view key, std::uint64_t position) const;
    bool resumes() const;
    // Keeps notes under this prefix, if the input needs more than one transaction. With `resume`,
    // the notes that are there already count.
    void keep_notes(const std::string& prefix, bool resume);
    // Takes a pair of the input, in the order of their positions.
    void write(Pair pair, std::uint64_t position);
    // Waits until all are written, and deletes the notes.
    void finish();

    std::uint64_t written() const { return written_; }
    std::uint64_t written_before() const { return written_before_; }

private:
    struct Lane {
        std::uint64_t noted = 0;  // an earlier import wrote this lane's pairs up to this number
        std::uint64_t last = 0;   // the number of the last pair in `batch`
        KeyBatch batch;
        bool in_flight = false;
    };
    Notes notes_under(const std::string& prefix) const;
    std::size_t lane_of(std::string_view key) const;
    void send(std::size_t number);

    blocking::Client& client_;
    const Intake& intake_;
    blocking::BulkWriter writer_;
    std::optional<Notes> notes_;
    std::vector<Lane> lanes_;
    std::uint64_t written_ = 0;
    std::uint64_t written_before_ = 0;
};

}  // namespace raftbus::cli::moving
