// SPDX-License-Identifier: MPL-2.0
// mirror_plan: where a mirror begins, and every reason for which it must not.
//
// It only reads the two clusters. Must not know: how the mirror follows the source afterwards.
#pragma once

#include "cli/migrate/mirror_place.hpp"
#include "cli/migrate/plan.hpp"

namespace raftbus::cli::moving {

// The clients outlive every user of this struct.
struct MirrorEnds {
    blocking::Client& source;
    blocking::Client& target;
    std::string prefix;
    std::string notes;            // A prefix; keys with it are neither copied nor deleted.
    bool keep_revisions = false;  // The target's revisions are not raised.
    std::function<void(std::string_view)> tell;  // It gets lines for the user.

    bool mirrors(std::string_view key) const { return !key.starts_with(notes); }
    // Returns the prefix of this mirror's own notes.
    std::string own_notes() const;
};

// What a node says after a linearizable read.
struct SourceState {
    std::string cluster;
    std::uint64_t incarnation = 0;
    std::uint64_t revision = 0;  // no acknowledged write is newer
    std::string name = {};       // The name is for messages; `cluster` is the ID.
    std::uint64_t epoch = 0;
    bool is_protected = false;

    bool is_source_of(const MirrorPlace& place) const {
        return cluster == place.cluster && incarnation == place.incarnation;
    }
};
SourceState state_of(blocking::Client& cluster, const std::string& prefix);

// Throws a refusal as a Failure that names the node: there are two clusters.
blocking::Reply answer_of(blocking::Client& cluster, NativeRequest request,
                          blocking::Effect effect = blocking::Effect::reads);

struct MirrorRequest {
    bool replaces = false;      // All keys are compared, whatever the target has.
    bool changes_gone = false;  // The noted place is of no use.
    bool counts = false;        // The plan reads all keys and changes even if the mirror resumes.
};

struct MirrorStart {
    SourceState source, target;
    MirrorPlace place;
    bool resumes = false;   // The place is the noted one.
    bool replaces = false;  // As in the request.
};

// Adds the keys and the findings to the plan. Throws Failure.
MirrorStart plan_mirror(const MirrorEnds& ends, const MirrorRequest& request, Plan& plan);

// Returns the finding for a key that another client has written since a mirror began.
Finding foreign_write(std::string_view key);
// Returns a finding if a change at the source has come from the target. ChangeRoute defines stops.
std::optional<Finding> echo_in(const Value& change, const std::string& source_stop,
                               const std::string& target_stop);

}  // namespace raftbus::cli::moving
