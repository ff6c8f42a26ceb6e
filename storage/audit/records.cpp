// SPDX-License-Identifier: MPL-2.0
#include "storage/audit/records.hpp"

#include <algorithm>

#include "messages/auth/keyring.hpp"
#include "messages/text.hpp"
#include "storage/kv/commands/command_body.hpp"

namespace raftbus {
namespace {

AuditRecord record_of(const Configuration& configuration, LogIndex index) {
    std::string text = to_text(configuration);
    for (const Member& member : configuration.members)
        text += ", " + to_text(member.node) + " at " + member.peer;
    if (configuration.incarnation.since == index) text += "; " + told(configuration.incarnation);
    return {index, configuration.asked, configuration.by, "members", SharedBytes::own(text)};
}

AuditRecord record_by(const Author& by, LogIndex index, const char* what, SharedBytes subject) {
    return {index, by.time(), std::string(by.name), what, std::move(subject)};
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

BatchRecords::BatchRecords(Batch batch, const OutcomeNotes& notes, LogIndex from)
    : batch_(std::move(batch)), next_{std::max(from, batch_.header.first)} {
    const BatchHeader& header = batch_.header;
    if (header.kind == BatchKind::config)
        if (const auto configuration = decode_configuration(batch_.body.view()))
            others_.push_back(record_of(*configuration, header.first));
    if (header.kind != BatchKind::commands || header.first < notes.first()) return;
    CommandBody body(batch_.body.view());
    for (LogIndex index = header.first; index < header.end(); index = index.next()) {
        const Command command = body.next().value_or(Command());
        authors_.push_back(command.author);
        const auto add = [&](const char* what, std::string subject) {
            others_.push_back(
                record_by(command.author, index, what, SharedBytes::own(std::move(subject))));
        };
        if (command.kind == CommandKind::keys && !did_nothing(index, notes))
            add("keys", describe(auth::decode_change(command.value).value()));
        if (command.kind == CommandKind::quota && !did_nothing(index, notes))
            add("quota", limit_text(command));
        if (command.kind == CommandKind::setting && !did_nothing(index, notes))
            add("config", limit_text(command));
    }
}

bool BatchRecords::resume(const OutcomeNotes& notes, const Use& use) {
    const BatchHeader& header = batch_.header;
    bool wanted = true;
    const auto use_others_up_to = [&](LogIndex revision) {
        for (; !others_.empty() && others_.front().revision <= revision; others_.pop_front())
            wanted &= use(std::move(others_.front()));
    };
    ChangeSinkOf sink([&](const Change& change) {
        const LogIndex index(change.revision);
        const bool expired = change.event == KeyEvent::expire;
        const Author by = expired ? Author() : authors_.at(index.distance_from(header.first));
        const char* what = expired ? "expire" : change.event == KeyEvent::set ? "set" : "delete";
        use_others_up_to(index);
        wanted &= use(record_by(by, index, what, SharedBytes::copy(change.key)));
    });
    if (header.first >= notes.first()) {
        next_ =
            tell_changes(batch_, notes, sink, next_, [&](const ChangePosition&) { return wanted; });
        if (next_.revision < header.end()) return false;
    } else if (header.kind == BatchKind::commands) {
        others_ = {audit_gap(next_.revision, header.last())};
    }
    use_others_up_to(header.last());
    return true;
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
