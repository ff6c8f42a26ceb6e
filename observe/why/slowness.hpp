// SPDX-License-Identifier: MPL-2.0
// slowness: the findings that follow from what clients get, and from the stages' delays. Pure.
//
// Owns: how long such a symptom must last (findings.md).
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "observe/why/finding.hpp"
#include "observe/why/service.hpp"

namespace raftbus::observe {

struct Slowness {
    Service service;
    // The slow stages. The stage that takes most of the time of slow requests comes first.
    std::vector<Finding> stages = {};
    // It is set if requests are slow or fail, and no stage explains that.
    std::optional<Finding> symptom = {};
    bool provisional = false;  // The looks cover too short a time to tell whether a symptom lasts.
};

// The links to the nodes in `cut_off` are not examined.
Slowness slowness_of(const Looks& looks, const std::set<std::uint64_t>& cut_off);

}  // namespace raftbus::observe
