// SPDX-License-Identifier: MPL-2.0
// intake: the keys of an import, between reading and writing.
//
// Owns: a temporary file with the keys, so that the whole input is checked before the first one is
// written; the name of the input; the list of what cannot be carried over. Must not know: the
// formats of dumps, or the cluster.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/program/options.hpp"
#include "base/program/whole_file.hpp"
#include "cli/migrate/plan.hpp"
#include "cli/migrate/spool.hpp"

namespace raftbus::cli::moving {

struct Pair {
    std::string key;
    std::string value;
    std::uint64_t ttl_ms = 0;         // from when it is written; 0: none
    std::uint64_t expires_at_ms = 0;  // instead of that, since 1970; 0: never
    std::uint64_t revision = 0;       // in the old store; 0: not known
};

// The time to live that the pair gets if it is written now. 0: none; nullopt: it has expired.
std::optional<std::uint64_t> ttl_now_ms(const Pair& pair);

class Intake {
public:
    // Uses the options prefix, tmp, report, ephemeral-ttl, key-bytes-max and value-bytes-max.
    // Throws Failure, as all functions here do when a file cannot be written.
    explicit Intake(const Options& options);

    // Why the nodes would refuse this pair; empty if they would not.
    std::string obstacle(const Pair& pair) const;
    // Keeps the pair if it has the prefix. If there is an obstacle, that is noted instead.
    void take(const Pair& pair);
    // The same for a key that ends with a lease or session of its old store; `kind` says which.
    void take_ephemeral(Pair pair, std::string_view kind);
    // Notes what is not carried over of `key`, if that has the prefix.
    void lose(std::string_view key, std::string_view reason);
    // Like lose(), for a key that the user has not excluded, and may miss.
    void skip(std::string_view key, std::string_view reason);
    // Notes something that is not a key.
    void lose_other(std::string_view name, std::string_view reason);

    // Notes that the input as a whole seems to lack data.
    void doubt(std::string text) { doubts_.insert(std::move(text)); }

    // Notes that only some clients could read the keys.
    void note_protection() { is_protected_ = true; }
    // Notes that the old store has reached this revision.
    void note_revision(std::uint64_t revision) { revision_ = std::max(revision_, revision); }

    // Ends the taking, and adds the doubts and the losses to the plan.
    void close(Plan& plan);
    // Visits the pairs in their order, each with its position from 1. The visitor may move the
    // pair.
    void each(const std::function<void(Pair&, std::uint64_t)>& visit);

    // The directory for temporary files.
    const std::string& directory() const { return directory_; }
    // The highest revision that was noted; 0: the input has no revisions.
    std::uint64_t revision() const { return revision_; }
    std::uint64_t keys() const { return keys_; }
    std::uint64_t bytes() const { return bytes_; }
    std::uint64_t value_bytes_max() const { return value_bytes_max_; }
    // Equal for equal pairs in the same order.
    std::string name() const;
    bool is_protected() const { return is_protected_; }
    bool has_locks() const { return has_locks_; }
    // Returns true if each key is greater than the one before it.
    bool is_sorted() const { return is_sorted_; }

private:
    void put(std::string_view bytes);

    const std::string prefix_;
    const std::string directory_;
    const std::uint64_t key_bytes_max_;
    const std::uint64_t value_bytes_max_;
    std::uint64_t ephemeral_ttl_ms_ = 0;  // 0: such keys are left out
    Spool spool_{directory_};
    std::optional<WholeFile> report_;
    std::uint64_t revision_ = 0;
    std::uint64_t keys_ = 0;
    std::uint64_t bytes_ = 0;
    std::string last_key_;
    bool is_sorted_ = true, is_protected_ = false, has_locks_ = false;
    std::uint32_t checksum_ = 0;
    std::vector<Tally> losses_;
    std::set<std::string> doubts_;
    std::uint64_t skipped_ = 0;  // The number of keys that skip() has noted.
};

}  // namespace raftbus::cli::moving
