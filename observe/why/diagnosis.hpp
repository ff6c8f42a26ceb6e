// SPDX-License-Identifier: MPL-2.0
// diagnosis: what is wrong with a cluster, in sentences, and which command helps. Pure.
//
// Owns: the rules and their thresholds (findings.md). Must not know: where they are shown.
#pragma once

#include "observe/health/look.hpp"
#include "observe/why/finding.hpp"
#include "observe/why/service.hpp"

namespace raftbus::observe {

// `raftbus trace why`, `status`, `top` and the web UI all show this list, and judge nothing
// themselves.
struct Diagnosis {
    Service service;         // What the clients have got between the last looks.
    std::string_view state;  // "healthy"; "impaired": it serves; "down": it takes no writes
    std::string headline;    // The state as a sentence.
    std::string sentence;    // The state with the gravest finding, if that impairs the cluster.
    std::vector<Finding> findings;     // The problems that persist, the gravest first.
    std::vector<Finding> recent;       // The problems that have ended, likewise.
    std::vector<std::string> unknown;  // what could not be examined
    // The looks cover too short a time to tell whether a symptom lasts.
    bool provisional = false;

    Value record() const;
};

// Of the last look. There is at least one (CHECKed).
Diagnosis diagnose(const Looks& looks);

// Returns a sentence that names the client with the most requests, or nothing under a light load.
std::string busiest_client_text(const Look& look);

}  // namespace raftbus::observe
