// SPDX-License-Identifier: MPL-2.0
// diagnosis_text: a Diagnosis::record() as text for a terminal or a pipe.
#pragma once

#include <string>
#include <vector>

#include "base/value.hpp"

namespace raftbus::observe {

struct FindingLines {
    std::vector<std::string> lines;
    bool complete = true;  // False if a finding or its advice did not fit.
};

// Takes the list `findings` or `recent` of a record, and returns lines that fit. A problem
// that persists gets its line before any such problem gets its advice.
FindingLines finding_lines(const Value& findings, std::size_t columns, std::size_t rows);

// Returns one sentence with the kinds of the recent problems, or nothing if there are none.
std::string recent_summary(const Value& record);

// Returns the whole record, without wrapping.
std::string diagnosis_text(const Value& record);

}  // namespace raftbus::observe
