// SPDX-License-Identifier: MPL-2.0
// look: a whole cluster at one moment, and over the last ten seconds.
//
// Owns: asking, and remembering members that no longer answer. Must not know: what is good or bad.
#pragma once

#include <deque>
#include <optional>

#include "messages/protocol/field.hpp"
#include "node/http/trouble.hpp"
#include "observe/health/figures.hpp"
#include "observe/health/journals.hpp"
#include "observe/health/questions.hpp"
#include "observe/health/stale_locks.hpp"

namespace raftbus::observe {

// `probes`: the node is to measure its lateness and its links for some seconds, which wakes it
// often.
inline Value::Map question_for_vitals(bool probes, bool hides_keys) {
    return {{"ask", "vitals"}, {"figures", true}, {"probe", probes}, {"hide_keys", hides_keys}};
}

// With both `status` and `reason`, it answers only at its trace port.
struct NodeLook : blocking::NodeView {
    Figures figures = {};  // empty: `vitals.error` says why
    NodeAnswer vitals = {};

    // A field of its STATUS; empty if it does not answer.
    const Value& operator[](Field field) const;
    node::NodeHealth health() const {
        return status ? node::NodeHealth(*status) : node::NodeHealth(Value());
    }
    // The time for which the storage actor's current turn has lasted.
    Duration disk_wait() const { return figures.of(ActorName::storage).turn_age; }
    std::string name() const { return "n" + std::to_string(node); }
    // The role in its status. Without a status, the role is "connected" or "down".
    Value role() const;
    // How its counters have grown since then; nothing if that is not known.
    Counters since(const NodeLook* before) const;
    // Stores the node's answer to question_for_vitals(), with its figures.
    void set_vitals(NodeAnswer answer);
};

struct Look {
    Duration at{};  // by a clock that never jumps
    std::vector<NodeLook> nodes;
    std::string trouble;  // why nobody answers

    // Null if it did not answer.
    const NodeLook* find(std::uint64_t node) const;
    // The one of the highest term; null if no node says that it leads.
    const NodeLook* leader() const;
    std::uint64_t term() const;
};

// The oldest first.
struct Looks : std::deque<Look> {
    Journals journals = {};  // They are empty unless Looker::recall() has read them.

    void add(Look look);
    // The newest one that is at least that much older than the last; null if there is none.
    const Look* before(Duration least) const;

    struct SplitPeriod {
        const Look &first, &middle;  // The second part ends with the last look.
    };
    // Returns the newest looks that divide at least that time into two parts, if there are such.
    std::optional<SplitPeriod> split(Duration least) const;
};

class Looker {
public:
    // Uses the endpoints, key and context of `like`, which outlives it.
    explicit Looker(const blocking::Client& like) : like_(like) {}

    // Later looks have no keys and no names of programs, for readers who may not trace.
    void hide_keys() { looks_.journals.hides_keys = true; }
    // Only a diagnosis needs the nodes' probes. They are on at first.
    void set_probing(bool on) { probes_ = on; }

    // Adds a look. Each silent port costs up to `patience`. Throws Failure only when interrupted.
    const Looks& look(Duration patience = std::chrono::seconds(1));
    // Adds a look at members that the caller has just surveyed.
    const Looks& look_at(std::vector<blocking::NodeView> members, Duration patience);
    // Reads the journals of the nodes that have answered the last look, and checks its overdue
    // locks, unless the journals are still fresh. Throws Failure only when interrupted.
    const Looks& recall(Duration patience = std::chrono::seconds(1));

private:
    const Looks& complete(Look look, Duration patience);
    Value::Map question() const { return question_for_vitals(probes_, looks_.journals.hides_keys); }
    void ask_the_silent(Look& look, Duration patience);

    const blocking::Client& like_;
    bool probes_ = true;
    std::string cluster_;  // The id of the cluster that the looks follow.
    std::vector<blocking::NodeView> members_;
    std::map<std::uint64_t, blocking::NodeView>
        known_;  // each member as it last answered, or was described
    Looks looks_;
    StaleLockCheck stale_lock_check_;
};

}  // namespace raftbus::observe
