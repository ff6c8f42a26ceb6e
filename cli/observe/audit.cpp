// SPDX-License-Identifier: MPL-2.0
// audit: who wrote what, and who changed keys and members.
#include <spdlog/fmt/fmt.h>

#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/program/json.hpp"
#include "cli/cluster/setting_text.hpp"
#include "cli/verb.hpp"
#include "messages/protocol/field.hpp"
#include "storage/audit/files.hpp"

namespace raftbus::cli {
namespace {

AuditRead page_from_node(blocking::Client& client, const ReadAudit& query) {
    const Value body = client.ask(client::Audit{.from = query.from,
                                                .key = query.key.view(),
                                                .by = query.by.view(),
                                                .offset = query.offset.value_or(0)});
    AuditRead page{.next = LogIndex(body[Field::next].number()),
                   .applied = LogIndex(body[Field::applied].number()),
                   .offset = body[Field::offset].number()};
    for (const Value& one : body[Field::records].list())
        page.records.push_back(
            {LogIndex(one[Field::revision].number()),
             WallTime(static_cast<std::int64_t>(one[Field::time_ms].number()) * 1000),
             std::string(one[Field::by].text()), std::string(one[Field::what].text()),
             SharedBytes::copy(one[Field::subject].text())});
    return page;
}

AuditRead page_from_files(const std::string& directory, const ReadAudit& query) {
    AuditRead page =
        or_refuse(read_audit_files(directory, query), "pass a node's --audit directory");
    if (page.next == LogIndex(1) && page.offset == 0)
        refuse("--audit", directory, "contains no audit files", "pass a node's --audit directory");
    page.applied = page.next == query.from && page.offset == 0 ? LogIndex() : LogIndex(kIndexEnd);
    return page;
}

// On a terminal, the value of a setting has its unit.
std::string audit_subject(const Output& output, const AuditRecord& record) {
    const std::string_view subject = record.subject.view();
    const std::size_t blank = subject.find(' ');
    if (output.out_terminal && record.what == "config" && blank != std::string_view::npos)
        if (const auto value = number_from(subject.substr(blank + 1)))
            return escaped(subject.substr(0, blank + 1)) +
                   setting_text(subject.substr(0, blank), *value);
    return escaped(subject);
}

void print_audit(const Output& output, const AuditRecord& record) {
    if (output.format == Format::json)
        output.out << to_json(Value::Map{{"revision", record.revision.value},
                                         {"time_ms", record.time.value / 1000},
                                         {"by", record.by},
                                         {"what", record.what},
                                         {"subject", Blob{std::string(record.subject.view())}}});
    else
        output.out << fmt::format("{:>8}  {:<23}  {:<12}  {:<7}  {}", record.revision.value,
                                  record.time ? auth::date_text(record.time) : "-",
                                  record.by.empty() ? "-" : escaped(record.by),
                                  escaped(record.what), audit_subject(output, record));
    output.out << '\n';
}

// Ends where the audit ended when the command began.
Exit run_audit(Session& session) {
    const Options& options = session.options;
    ReadAudit query{
        .from = LogIndex(std::max<std::uint64_t>(options.number("since").value_or(1), 1)),
        .key = SharedBytes::own(options.word(0)),
        .by = SharedBytes::own(options.text("by")),
        .offset = 0};
    bool found = false;
    for (LogIndex end(kIndexEnd); query.from <= end && session.output.out;) {
        const AuditRead page = options.given("audit")
                                   ? page_from_files(options.text("audit"), query)
                                   : page_from_node(*session.client, query);
        for (const AuditRecord& record : page.records) print_audit(session.output, record);
        found = found || !page.records.empty();
        query.from = page.next;
        query.offset = page.offset;
        end = std::min(end, page.applied);
        throw_if_interrupted();
    }
    if (!found) session.output.note("no audit records match");
    return found ? Exit::done : Exit::answered_no;
}

}  // namespace

Verb audit_verb() {
    return {.name = "audit",
            .group = "Inspection",
            .synopsis = "[KEY]",
            .summary = "show the audit log: who changed which key, user or member",
            .details =
                "Prints one line per applied change, oldest first: revision, time, user, operation "
                "and key. Writes have a time and a user only in a secured cluster. Values are "
                "never shown. The node reads its Raft log and, if it runs with "
                "--audit, its audit files, which reach further back. A `gap` line marks revisions "
                "for which the node has no records; another node may have them.",
            .options = {{"by", "NAME", "show only changes made by this user"},
                        {"since", "REVISION", "first revision to show (default: the oldest)"},
                        {"audit", "DIR",
                         "read a node's audit directory instead of querying the cluster"}},
            .examples = {{{"raftbus audit config/limit", "show who changed this key"},
                          {"raftbus audit --by shop --since 5000 -o json",
                           "print one user's changes as JSON lines"},
                          {"raftbus audit --audit /var/log/raftbus",
                           "read the audit files while the cluster is down"}}},
            .words_max = 1,
            .words = Words::keys,
            .offline = [](const Options& options) { return options.given("audit"); },
            .run = run_audit};
}

}  // namespace raftbus::cli
