// SPDX-License-Identifier: MPL-2.0
#include "sim/checkers/role_model.hpp"

#include "storage/commands/command_body.hpp"

namespace raftbus::sim {

void RoleModel::follow(const std::vector<Committed>& log) {
    for (; followed_ < log.size(); ++followed_) {
        const auto& [header, body] = log[followed_].batch;
        if (header.kind == BatchKind::config) {
            const auto configuration = decode_configuration(body.view());
            if (configuration && configuration->incarnation.since == header.first &&
                configuration->incarnation.cause == Incarnation::Cause::recovered)
                for (const auto& [name, history] : names_)
                    change({auth::Action::revoke, name}, header.first);
        }
        if (header.kind != BatchKind::commands) continue;
        CommandBody commands(body.view());
        for (LogIndex index = header.first; index < header.end(); index = index.next())
            if (const auto command = commands.next(); command && command->kind == CommandKind::keys)
                change(auth::decode_change(command->value).value(), index);
    }
}

void RoleModel::change(const auth::KeyChange& change, LogIndex index) {
    using enum auth::Action;
    if (change.action > revoke || names_.contains(change.name) == (change.action == add)) return;
    std::map<LogIndex, Rights>& history = names_[change.name];
    history.try_emplace(LogIndex());
    Rights rights = history.rbegin()->second;
    if (change.action == revoke) rights.ended = true;
    if (change.action == add || change.action == rotate) rights.key = change.key;
    if (change.action == add || change.action == grant) {
        rights.reads = rights.writes = {change.grant.write.begin(), change.grant.write.end()};
        rights.reads.insert(change.grant.read.begin(), change.grant.read.end());
    }
    history[index] = rights;
}

bool RoleModel::was(bool permitted, const Use& use, LogIndex first, LogIndex last) const {
    const auto found = names_.find(use.name);
    if (found == names_.end()) return !permitted;
    const std::map<LogIndex, Rights>& history = found->second;
    return std::any_of(std::prev(history.upper_bound(first)), history.upper_bound(last),
                       [&](const auto& one) {
                           const Rights& rights = one.second;
                           return permitted == (!rights.ended && rights.key == use.key &&
                                                std::ranges::includes(rights.reads, use.reads) &&
                                                std::ranges::includes(rights.writes, use.writes));
                       });
}

}  // namespace raftbus::sim
