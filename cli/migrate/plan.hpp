// SPDX-License-Identifier: MPL-2.0
// plan: what a restore, an import or a mirror will do, and whether it may do that.
//
// Owns: the concerns of a move, the text of a plan, and the exit code of a move that has failed.
// Invariant: every refusal that can be foreseen precedes the first write, because the writers need
// an Approved. Must not know: how keys are compared or written.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "cli/verb.hpp"

namespace raftbus::cli::moving {

// How one command treats one concern.
class Rule {
public:
    static constexpr Rule refuse() { return {std::nullopt, false}; }
    static constexpr Rule warn() { return {"", true}; }
    // The concern cannot arise, or it is the purpose of the command.
    static constexpr Rule accept() { return {"", false}; }
    // The command refuses without this option: a switch, or "authentication" for --without.
    static constexpr Rule needs(std::string_view option) { return {option, false}; }
    static constexpr Rule warn_with(std::string_view option) { return {option, true}; }

    bool allows(const Options& options) const;
    bool warns() const { return warns_; }

private:
    constexpr Rule(std::optional<std::string_view> option, bool warns)
        : option_(option), warns_(warns) {}

    std::optional<std::string_view> option_;  // Empty: none is needed; nullopt: none helps.
    bool warns_;
};

// Each member is a concern. A Rule has no default, so a new concern does not compile until every
// command has decided it.
struct Policy {
    Rule incomplete_source;   // The source seems to lack data.
    Rule skipped_keys;        // Some keys of the source are left out.
    Rule other_source;        // The source was replaced, rolled back or filled from the target.
    Rule emptied_target;      // The source has no keys, and the target would lose all of its own.
    Rule used_target;         // Somebody else has written the target.
    Rule held_lock;           // The source has another holder for a lock that is held.
    Rule expiring_overwrite;  // An overwrite would change a key that expires, or make one expire.
    Rule protection;          // Protected keys would become public.
    Rule capacity;            // A limit, a quota or an alarm would stop the writes.
    Rule revisions;           // The target's revisions cannot be raised.
};
using Concern = Rule Policy::*;

struct Finding {
    Concern concern;
    std::string text, next;  // These are as in a Failure.
};

// The keys to which one thing happens.
struct Tally {
    std::string what;
    std::uint64_t count = 0;
    std::vector<std::string> examples = {};

    void add(std::string_view key, std::size_t examples_max = 3);
    // Returns a line of a plan, which begins with a line break.
    std::string line() const;
};

struct Plan {
    Tally creates{"created"}, overwrites{"overwritten"}, deletes{"deleted"};
    Tally keeps{"left alone"};
    std::string last_deleted;
    bool changes_values = false;         // Some of the overwritten keys get another value.
    std::vector<Tally> losses;           // What is not carried over.
    std::vector<std::string> unchecked;  // What could not be read: "the target's quotas".
    std::vector<Finding> findings;
    Value::Map details;  // The command's own fields for the JSON of a dry run.
    // The locks that both sides have, each with true if it is held in the target.
    std::map<std::string, bool, std::less<>> locks;
    // The limits that the move sets itself, with the values that they need while it writes.
    std::map<std::string, std::uint64_t, std::less<>> limits_meanwhile;

    // False: the key is written only if it is absent, because somebody may hold it by then.
    bool may_overwrite(std::string_view key) const;
    // These two describe the losses, as lines and as JSON.
    std::string loss_lines() const;
    Value::List loss_records() const;
};

class Approved {
public:
    // Throws Failure{refused} for the first finding that the policy does not allow. A dry run
    // prints the plan, and gets nullopt. Otherwise the plan is printed if it changes or deletes
    // values.
    static std::optional<Approved> of(const Session& session, Plan plan, const Policy& policy);

    const Plan* operator->() const { return &plan_; }

private:
    explicit Approved(Plan plan) : plan_(std::move(plan)) {}

    Plan plan_;
};

// Runs the writes of `move`, such as "restore". A failure keeps its exit code only if nothing can
// have been written, and otherwise gets the advice `repeat`.
void carry_out(Session& session, std::string_view move, const std::string& repeat,
               const std::function<void()>& write);

extern const OptionSpec kDryRun, kWithoutAuthentication;
bool omits_authentication(const Options& options);

}  // namespace raftbus::cli::moving
