// SPDX-License-Identifier: MPL-2.0
// transaction_execution: carries a transaction out, in as many turns as the work takes: first its
// conditions, then the plan of the branch that they choose, then that branch's steps.
//
// How much its GETs will return is known from the plan: if it is more than bytes_max nothing is
// done, and the outcome is AnswerTooLarge. The scans share the rest of bytes_max, one after the
// other. When it is used up they end early and say `more`; the scan that uses it up may exceed it
// by one item.
//
// Owns: that order, the reply, and the outcome notes. Must not know: where keys are stored.
#pragma once

#include <memory>

#include "storage/commands/command.hpp"
#include "storage/commands/transaction.hpp"
#include "storage/kv/apply/key_writer.hpp"

namespace raftbus {

// Executes the command's transaction at the writer's revision. The command and the writer must
// outlive the result. If a deletion is still running at the end, the outcome has `deleting` set,
// and its reply lacks that deletion's count.
std::unique_ptr<CommandExecution> execute_transaction(const Command& command,
                                                      Transaction transaction, KeyWriter& keys);

}  // namespace raftbus
