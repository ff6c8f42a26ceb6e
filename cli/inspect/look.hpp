// SPDX-License-Identifier: MPL-2.0
// look: a whole cluster at one moment, and over the last ten seconds.
//
// Owns: asking, and remembering members that no longer answer. Must not know: what is good or bad.
#pragma once

#include <deque>

#include "cli/inspect/figures.hpp"
#include "cli/inspect/questions.hpp"

namespace raftbus::cli {

struct NodeLook : NodeView {
    Figures figures = {};  // empty: `vitals.error` says why
    NodeAnswer vitals = {};

    // A field of its STATUS; empty if it does not answer.
    const Value& operator[](std::string_view field) const;
    std::string name() const { return "n" + std::to_string(node); }
    // How its counters have grown since then; nothing if that is not known.
    Figures since(const NodeLook* before) const;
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
    void add(Look look);
    // The newest one that is at least that much older than the last; null if there is none.
    const Look* before(Duration least) const;
};

class Looker {
public:
    Looker(std::vector<std::string> endpoints, auth::ClientKey key)
        : given_(std::move(endpoints)), key_(std::move(key)) {}

    // Adds a look. Each silent port costs up to `patience`. Throws Failure only when interrupted.
    const Looks& look(Duration patience = std::chrono::seconds(1));

private:
    const std::vector<std::string> given_;
    const auth::ClientKey key_;
    std::vector<NodeView> members_;
    std::map<std::uint64_t, std::string> answered_at_;  // the last endpoint of each node
    Looks looks_;
};

}  // namespace raftbus::cli
