// SPDX-License-Identifier: MPL-2.0
// log_table: log entries as tables for people.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/program/output.hpp"

namespace raftbus::cli {

// "set k = v", "delete k", "no-op": what an entry of a LOG reply does.
std::string entry_text(const Value& entry);

// True for the entries that a cluster appends while nobody writes: ticks and renewals of leases.
bool is_upkeep(const Value& entry);
// True if two neighbouring entries belong to one run, which a folded table shows as one row.
bool share_a_row(const Value& one, const Value& other);
// True if the tables are folded and refusals are marked, which only people at a terminal want.
bool folds_log(const Output& output);

struct LogRefusal {
    enum class Kind {
        no_effect,  // The write changed nothing.
        took_else,  // The conditions of the transaction failed.
        retry,      // The client has sent the write at the index `original` again.
    };
    Kind kind = Kind::no_effect;
    std::uint64_t original = 0;
};
using LogRefusals = std::map<std::uint64_t, LogRefusal>;  // by index

// One node's entries, under "Machine ID | Index | Term | Value | Leader Id".
void print_log(const Output& output, std::uint64_t node, const Value::List& entries,
               const LogRefusals& refusals = {});

struct NodeLog {
    std::uint64_t node = 0;
    std::uint64_t commit = 0;
    std::map<std::uint64_t, Value> entries;  // by index
    LogRefusals refusals = {};
};

// One row per index, one column per node. Returns the number of indexes at which nodes differ;
// those rows are marked with "!". On a narrow terminal, nodes with equal logs share a column.
std::uint64_t print_side_by_side(const Output& output, const std::vector<NodeLog>& logs);

}  // namespace raftbus::cli
