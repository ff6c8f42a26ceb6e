// SPDX-License-Identifier: MPL-2.0
// state_choice: selects the state with which the cluster begins, from the reports of its members.
//
// A selected state has every write that etcd has acknowledged, so all members select the same data,
// whichever reports they have. design.md has the proof. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/program/failure.hpp"
#include "etcd/switch/state_report.hpp"

namespace raftbus::etcd::takeover {

// A choice needs the reports of more members.
struct MissingReports {
    std::vector<ReportedMember> members;
    std::string reason;
};

// The Failure explains why no further report can help this member.
using StateChoice = std::variant<StateReport, MissingReports, Failure>;

StateChoice choose_state(const StateReport& own, const std::vector<StateReport>& others);
// Disregards the other members, as --force-new-cluster does. The result is never MissingReports.
StateChoice choose_own_state(const StateReport& own);

// Returns why the member with the report `own` must not follow the chosen state.
std::optional<Failure> objection_to(const StateReport& chosen, const StateReport& own);
// Returns the refusal for a restored member that has found `other`, which was not restored.
Failure restored_beside(const std::string& other);

// Returns a warning about the part of the chosen state that no report of a second member confirms;
// empty if there is no such part, or no second member.
std::string unverified_part(const StateReport& chosen, const std::vector<StateReport>& reports);

// Returns true if the conversion of `own` can take the place of the conversion of `other`.
bool has_data_of(const StateReport& own, const StateReport& other);

}  // namespace raftbus::etcd::takeover
