// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/records.hpp"

#include <algorithm>

#include "base/overloaded.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "messages/text.hpp"
#include "storage/commands/actions.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus {
namespace {

AuditRecord members_record(const Configuration& configuration, LogIndex index) {
    std::string text = to_text(configuration);
    for (const Member& member : configuration.members)
        text += ", " + to_text(member.node) + " at " + member.peer;
    if (configuration.incarnation.since == index) text += "; " + told(configuration.incarnation);
    return {index, configuration.asked, configuration.by, "members", SharedBytes::own(text)};
}

AuditRecord record_by(const Author& by, LogIndex index, std::string_view what,
                      SharedBytes subject) {
    return {index, by.time(), std::string(by.name), std::string(what), std::move(subject)};
}

std::string name_of(QuotaAction action) {
    return std::string(kQuotaActionNames.at(static_cast<std::size_t>(action)));
}

// Describes an audited command, as in "app/ 1000 0" or "watches-max 20000".
std::string subject_of(const Command& command) {
    using namespace commands;
    const auto number = [](std::uint64_t value) { return " " + std::to_string(value); };
    const Overloaded subject{
        [&](const SetQuota& quota) {
            return std::string(quota.prefix) + number(quota.keys_max) + number(quota.bytes_max);
        },
        [&](const SetBackendQuota& quota) {
            return name_of(QuotaAction::set_backend) + number(quota.bytes_max);
        },
        [](RaiseAlarm) { return name_of(QuotaAction::raise_alarm); },
        [](DisarmAlarms) { return name_of(QuotaAction::disarm); },
        [&](const ChangeSetting& setting) {
            return std::string(setting.name) + (setting.value ? number(*setting.value) : "");
        },
        [](const auth::KeyChange& change) { return describe(change); },
        [&](const OneOf<ApplyToMachine, MachinePiece> auto&) {
            return std::to_string(command.value.size()) + " bytes";
        },
        // These commands have no record of their own.
        [](const OneOf<NoOp, SetKey, EraseKey, OpenSession, Transaction, GrantLease,
                       GrantChosenLease, RestoreLease, RenewLeases, RevokeLease, CompactHistory,
                       AnnounceMachine> auto&) { return std::string(); }};
    return std::visit(subject, commands::decode(command).value());
}

bool did_nothing(LogIndex index, const OutcomeNotes& notes) {
    return std::ranges::contains(notes.between(index, index), OutcomeNote::Kind::nothing,
                                 &OutcomeNote::kind);
}

// A DELETE without a condition succeeds even if it finds no key to delete.
bool is_refused_unless_it_changes_state(const Command& command) {
    if (command.kind == CommandKind::erase) return command.if_revision || command.if_value;
    return command.kind == CommandKind::set || command.kind == CommandKind::transaction ||
           command.kind == CommandKind::lease || command.kind == CommandKind::revoke;
}

}  // namespace

BatchAudit::BatchAudit(Batch batch) : batch_(std::move(batch)) {
    if (batch_.header.kind != BatchKind::commands) return;
    CommandBody body(batch_.body.view());
    for (std::uint32_t i = 0; i < batch_.header.count; ++i)
        commands_.push_back(body.next().value_or(Command()));
}

AuditRecord BatchAudit::record_of(const Change& change) const {
    const LogIndex index(change.revision);
    const bool expired = change.event == KeyEvent::expire;
    const char* what = expired ? "expire" : change.event == KeyEvent::set ? "set" : "delete";
    const bool has_author = !expired && !commands_.empty();  // A machine may publish at a tick.
    return record_by(has_author ? command_at(index).author : Author(), index, what,
                     SharedBytes::copy(change.key));
}

AuditRecord BatchAudit::record_of_command(LogIndex index) const {
    const Command& command = command_at(index);
    const std::string_view what =
        command.kind == CommandKind::setting ? "config" : info_of(command.kind).name;
    return record_by(command.author, index, what, SharedBytes::own(subject_of(command)));
}

std::optional<AuditRecord> BatchAudit::record_of_configuration() const {
    if (batch_.header.kind != BatchKind::config) return std::nullopt;
    const auto configuration = decode_configuration(batch_.body.view());
    if (!configuration) return std::nullopt;
    return members_record(*configuration, batch_.header.first);
}

void BatchAudit::each_record(const OutcomeNotes& notes, LogIndex from,
                             const std::function<bool(AuditRecord)>& use) const {
    const BatchHeader& header = batch_.header;
    LogIndex next = std::max(from, header.first);  // The first command that was not looked at.
    bool wanted = true;
    const auto use_commands_before = [&](LogIndex end) {
        for (; next < end && !commands_.empty(); next = next.next()) {
            const CommandKind kind = command_at(next).kind;
            const bool recorded = kind == CommandKind::keys || kind == CommandKind::quota ||
                                  kind == CommandKind::setting || kind == CommandKind::apply ||
                                  kind == CommandKind::load;
            if (recorded && !did_nothing(next, notes)) wanted &= use(record_of_command(next));
        }
    };

    if (header.first >= notes.first()) {
        ChangeSinkOf sink([&](const Change& change) {
            use_commands_before(LogIndex(change.revision));
            wanted &= use(record_of(change));
        });
        const ChangePosition reached = tell_changes(batch_, notes, sink, {next},
                                                    [&](const ChangePosition&) { return wanted; });
        if (reached.revision < header.end()) return;
        use_commands_before(header.end());
    } else if (header.kind == BatchKind::commands) {
        use(audit_gap(next, header.last()));
    }
    if (const auto record = record_of_configuration()) use(*record);
}

void BatchAudit::each_refusal(const OutcomeNotes& notes,
                              const std::function<bool(AuditRecord)>& use) const {
    if (commands_.empty()) return;
    for (const OutcomeNote& note : notes.between(batch_.header.first, batch_.header.last())) {
        const LogIndex index(note.index);
        const Command& command = command_at(index);
        const bool took_else = note.kind == OutcomeNote::Kind::transaction && note.otherwise;
        const bool refused =
            note.kind == OutcomeNote::Kind::nothing && is_refused_unless_it_changes_state(command);
        if (!took_else && !refused) continue;
        if (!use(record_by(command.author, index, took_else ? "else" : "refused",
                           SharedBytes::copy(command.key))))
            return;
    }
}

AuditRecord audit_gap(LogIndex first, LogIndex last) {
    return {.revision = last,
            .what = "gap",
            .subject = SharedBytes::own("this node has no records of revisions " +
                                        std::to_string(first.value) + " to " +
                                        std::to_string(last.value))};
}

bool matches(const AuditRecord& record, const ReadAudit& query) {
    if (record.revision < query.from) return false;
    if (record.what == "gap") return true;
    const bool of_a_key = record.what == "set" || record.what == "delete" ||
                          record.what == "expire" || record.what == "refused";
    return (query.by.empty() || record.by == query.by.view()) &&
           (query.key.empty() || (of_a_key && record.subject == query.key));
}

}  // namespace raftbus
