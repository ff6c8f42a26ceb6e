// SPDX-License-Identifier: MPL-2.0
#include "storage/commands/permission.hpp"

#include "storage/commands/transaction.hpp"

namespace raftbus {
namespace {

auth::Needs& add_needs(const TransactionStep& step, auth::Needs& needs) {
    switch (step.kind) {
        case StepKind::get:
            return needs.read(step.key);
        case StepKind::scan:
            return needs.read_range(step.key, step.end);
        case StepKind::set:
        case StepKind::erase:
            break;
    }
    return needs.write(step.key);
}

auth::Needs& add_needs(const Transaction& transaction, auth::Needs& needs) {
    for (const TransactionCondition& condition : transaction.conditions) needs.read(condition.key);
    for (const auto* steps : {&transaction.then, &transaction.otherwise})
        for (const TransactionStep& step : *steps) add_needs(step, needs);
    return needs;
}

auth::Needs& add_needs(const Command& command, auth::Needs& needs) {
    switch (command.kind) {
        case CommandKind::set:
        case CommandKind::erase:
            return needs.write(command.key);
        case CommandKind::no_op:
        case CommandKind::session:
            return needs.role(auth::Role::app);
        case CommandKind::transaction:
            return add_needs(read_transaction(command.value).value(), needs.role(auth::Role::app));
        case CommandKind::keys:
            break;
    }
    return needs.role(auth::Role::admin);
}

}  // namespace

std::optional<Denied> denial(const Command& command, auth::Caller caller,
                             const auth::Keyring& keyring, const Sessions& sessions) {
    if (!command.author.name.empty()) {
        if (!keyring.refusal(caller, command.author.time()).empty()) return Denied{};
        auth::Needs needs(keyring.holder(caller).grant);
        if (!add_needs(command, needs).met()) return Denied{SharedBytes::copy(needs.missing())};
    }
    if (command.seq && sessions.owner(command.session).value_or(caller.holder) != caller.holder)
        return Denied{SharedBytes::copy("own session")};
    return std::nullopt;
}

}  // namespace raftbus
