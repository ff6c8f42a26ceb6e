// SPDX-License-Identifier: MPL-2.0
// revision_floor: keeps the revisions of a cluster above those of the cluster that its keys come
// from. Fencing tokens and the names of sequence keys are revisions, so they must never fall.
//
// Owns: how far revisions are raised. They continue from the microseconds since an epoch plus
// kIncarnationGap. Time passes faster than revisions are assigned, so that is above the revisions
// of every earlier copy with this epoch, known or not. Epochs are microseconds since 1970; data
// without one has the epoch 0. Must not know: what is copied.
#pragma once

#include <functional>

#include "base/program/options.hpp"
#include "cli/migrate/plan.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"

namespace raftbus::cli::moving {

extern const OptionSpec kKeepRevisions;

// What is known of the revisions of restored data.
struct RestoredData {
    std::uint64_t known = 0;    // The highest revision that is known to have been assigned.
    std::uint64_t made_at = 0;  // The revision of the backup.
    std::uint64_t made_us = 0;  // The time of the backup.
    std::optional<std::uint64_t> epoch = {};  // nullopt: the data is the cluster's own.
};

// Whether the cluster's version, or the range of its revisions, makes INCARNATE impossible.
bool cannot_incarnate(const blocking::Reply& reply);

// Raises the revisions of a cluster without disturbing its clients. Members throw Failure, also if
// the cluster or this client's key does not allow that.
class RevisionFloor {
public:
    struct Jump {
        std::uint64_t from = 0, to = 0;
    };

    // `target` outlives it.
    RevisionFloor(blocking::Client& target, std::function<void(std::string_view)> warn)
        : target_(target), warn_(std::move(warn)) {}

    // Begins another incarnation for a restore, which does end sessions and watches. Returns a
    // refusal only if no attempt can have been executed; otherwise throws Failure{unknown}.
    blocking::Reply incarnate_for(const RestoredData& data);
    // These three methods only read. They add a finding if the method of that name would fail.
    void check_incarnate(std::uint64_t known, Plan& plan);
    void check_keep_above(std::uint64_t source, Plan& plan);
    void check_keep_above_past(std::uint64_t source, Plan& plan);
    // The source, which has that epoch, is at this revision now.
    void keep_above(std::uint64_t source, std::uint64_t epoch);
    // The source was at this revision at some time, and may have continued since. Its epoch is not
    // known. Returns the jump, if there was one.
    std::optional<Jump> keep_above_past(std::uint64_t source);
    // If the target has neither keys nor a history, compacts the revisions that the source may have
    // issued up to now. They would otherwise read as a past in which the store was empty. Call it
    // after raising them. Returns true if it has compacted.
    bool compact_past_of(std::uint64_t source);
    // The target has reached this revision.
    void reached(std::uint64_t revision) { reached_ = std::max(reached_, revision); }

private:
    void check_raise(std::uint64_t needed, std::uint64_t wanted, Plan& plan);
    std::optional<Jump> raise(std::uint64_t needed, std::uint64_t wanted,
                              std::optional<std::uint64_t> source_epoch);
    std::uint64_t choose_epoch(const blocking::ClusterFacts& target,
                               std::optional<std::uint64_t> source);
    bool target_is_empty();

    blocking::Client& target_;
    const std::function<void(std::string_view)> warn_;
    std::uint64_t reached_ = 0;
};

}  // namespace raftbus::cli::moving
