// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/records.hpp"

#include <algorithm>

#include "messages/access/keyring.hpp"
#include "messages/text.hpp"
#include "storage/commands/change_history.hpp"
#include "storage/commands/command_body.hpp"

namespace raftbus {
namespace {

AuditRecord record_of(const Configuration& configuration, LogIndex index) {
    std::string text = to_text(configuration);
    for (const Member& member : configuration.members)
        text += ", " + to_text(member.node) + " at " + member.peer;
    if (configuration.incarnation.since == index) text += "; " + told(configuration.incarnation);
    return {index, configuration.asked, configuration.by, "members", SharedBytes::own(text)};
}

// "app/ 1000 0", "watches-max 20000"
std::string limit_text(const Command& command) {
    std::string text(command.key);
    const std::vector<std::uint64_t> numbers = unpack_numbers(command.value).value();
    for (const std::uint64_t number : numbers) text += " " + std::to_string(number);
    return text;
}

bool did_nothing(LogIndex index, const OutcomeNotes& notes) {
    return std::ranges::count(notes.between(index, index), OutcomeNote::Kind::nothing,
                              &OutcomeNote::kind) > 0;
}

}  // namespace

std::vector<AuditRecord> audit_records(const Batch& batch, const OutcomeNotes& notes) {
    const BatchHeader& header = batch.header;
    const bool noted = header.first >= notes.first();
    std::vector<AuditRecord> records;
    const auto add = [&](LogIndex index, const Author& by, const char* what, SharedBytes subject) {
        records.push_back({index, by.time(), std::string(by.name), what, std::move(subject)});
    };
    std::vector<Author> authors;
    if (header.kind == BatchKind::config) {
        if (const auto configuration = decode_configuration(batch.body.view()))
            records.push_back(record_of(*configuration, header.first));
    } else if (header.kind == BatchKind::commands) {
        if (!noted) return {audit_gap(header.first, header.last())};
        CommandBody body(batch.body.view());
        for (LogIndex index = header.first; index < header.end(); index = index.next()) {
            const Command command = body.next().value_or(Command());
            authors.push_back(command.author);
            if (command.kind == CommandKind::keys && !did_nothing(index, notes))
                add(index, command.author, "keys",
                    SharedBytes::own(describe(auth::decode_change(command.value).value())));
            if (command.kind >= CommandKind::quota && !did_nothing(index, notes))
                add(index, command.author, command.kind == CommandKind::quota ? "quota" : "config",
                    SharedBytes::own(limit_text(command)));
        }
    }
    ChangeSinkOf sink([&](const Change& change) {
        const LogIndex index(change.revision);
        if (change.event == KeyEvent::expire)
            return add(index, {}, "expire", SharedBytes::copy(change.key));
        add(index, authors.at(index.distance_from(header.first)),
            change.event == KeyEvent::set ? "set" : "delete", SharedBytes::copy(change.key));
    });
    if (noted) tell_changes(batch, notes, sink);
    if (!std::ranges::is_sorted(records, {}, &AuditRecord::revision))
        std::ranges::stable_sort(records, {}, &AuditRecord::revision);
    return records;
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
    const bool of_a_key =
        record.what == "set" || record.what == "delete" || record.what == "expire";
    return (query.by.empty() || record.by == query.by.view()) &&
           (query.key.empty() || (of_a_key && record.subject == query.key));
}

}  // namespace raftbus
