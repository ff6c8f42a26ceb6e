// SPDX-License-Identifier: MPL-2.0
#include "observe/trace/brief.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "base/program/terminal/flow.hpp"
#include "messages/text.hpp"
#include "observe/trace/filter.hpp"
#include "observe/trace/names.hpp"

namespace raftbus::observe {
namespace {

enum class FieldForm {
    plain,
    entry_id,  // "5/1" becomes NAMEIndex=5 NAMETerm=1.
    entries,   // "[6..7/1 30B, 8/1 tick]" becomes "[6..7, 8 tick]".
    outcome,   // "Matched(index=6)" becomes success=yes matchIndex=6.
    snapshot,  // Only its last entry is shown, as an entry_id.
};

struct BriefField {
    std::string_view types;  // A pattern for the message types.
    std::string_view field;  // The field's name in the message.
    std::string_view name;   // The name to show, which is the paper's if the paper has one.
    FieldForm form = FieldForm::plain;
};

// A line has the fields in this order. observe/page/web/listing.js has the same names.
constexpr BriefField kBriefFields[] = {
    {"*", "term", "term"},
    {"*Vote", "last", "lastLog", FieldForm::entry_id},
    {"*VoteReply", "granted", "voteGranted"},
    {"SaveHardState", "vote", "votedFor"},
    {"App*", "batches", "entries", FieldForm::entries},
    {"AppendEntries", "previous", "prevLog", FieldForm::entry_id},
    {"AppendEntries", "commit", "leaderCommit"},
    {"Heartbeat", "commit", "leaderCommit"},
    {"AppendEntriesReply", "outcome", "success", FieldForm::outcome},
    {"InstallSnapshot", "snapshot", "lastIncluded", FieldForm::snapshot},
    {"InstallSnapshot", "offset", "offset"},
    {"InstallSnapshotReply", "installed", "installed"},
    {"Applied", "index", "lastApplied"},
    {"*", "index", "index"},
    {"*", "at", "at"},
    {"*", "mode", "mode"},
    {"*", "leader", "leader"},
    {"*", "target", "target"},
    {"*", "peer", "peer"},
    {"*Refused", "why", "why"},
    {"*VoteReply", "why", "why"},
};

constexpr std::size_t kWideColumns = 100;
constexpr std::size_t kBriefTimeColumns = 12;
constexpr std::size_t kBriefRequestColumns = 8;
constexpr std::size_t kBriefNodesColumns = 6;
constexpr std::size_t kBriefActorColumns = 13;

// Removes "b=[2, 3]" from the front of "b=[2, 3] c=4", and returns it.
std::string_view take_field(std::string_view& text) {
    std::size_t end = 0;
    for (int depth = 0; end < text.size() && (depth > 0 || text[end] != ' '); ++end) {
        if (std::string_view("([{").contains(text[end])) ++depth;
        if (std::string_view(")]}").contains(text[end])) --depth;
    }
    const std::string_view word = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    return word;
}

// Returns the values in "a=1 b=[2, 3]" by their names.
std::map<std::string_view, std::string_view> fields_by_name(std::string_view text) {
    std::map<std::string_view, std::string_view> fields;
    while (!text.empty()) {
        const std::string_view word = take_field(text);
        if (const std::size_t equals = word.find('='); equals != std::string_view::npos)
            fields.emplace(word.substr(0, equals), word.substr(equals + 1));
    }
    return fields;
}

// Returns the text inside "[…]", "{…}" or "Name(…)".
std::string_view inside_brackets(std::string_view value) {
    const std::size_t open = value.find_first_of("([{");
    if (open == std::string_view::npos || open + 2 > value.size()) return {};
    return value.substr(open + 1, value.size() - open - 2);
}

std::string brief_entries(std::string_view batches) {
    std::vector<std::string> entries;
    for (const std::string& batch : split_list(inside_brackets(batches))) {
        const std::size_t slash = batch.find('/'), blank = batch.find(' ');
        const bool names_kind = slash < blank && blank < batch.size() && !batch.ends_with('B');
        entries.push_back(batch.substr(0, slash) + (names_kind ? batch.substr(blank) : ""));
    }
    return fmt::format("[{}]", fmt::join(entries, ", "));
}

std::vector<std::string> entry_id_words(std::string_view name, std::string_view id) {
    const std::size_t slash = id.find('/');
    if (slash == std::string_view::npos) return {};
    return {fmt::format("{}Index={}", name, id.substr(0, slash)),
            fmt::format("{}Term={}", name, id.substr(slash + 1))};
}

std::vector<std::string> words_of_field(const BriefField& field, std::string_view value) {
    switch (field.form) {
        case FieldForm::plain:
            break;
        case FieldForm::entry_id:
            return entry_id_words(field.name, value);
        case FieldForm::entries:
            return {fmt::format("{}={}", field.name, brief_entries(value))};
        case FieldForm::outcome:
            if (!value.starts_with(Matched::kName)) return {fmt::format("{}=no", field.name)};
            return {fmt::format("{}=yes", field.name),
                    fmt::format("matchIndex={}", fields_by_name(inside_brackets(value))["index"])};
        case FieldForm::snapshot:
            return entry_id_words(field.name, fields_by_name(inside_brackets(value))["last"]);
    }
    return {fmt::format("{}={}", field.name, value)};
}

// Unlike words_of_field(), this function omits no part of the value.
std::string renamed_field(std::string_view type, std::string_view word) {
    const std::size_t equals = word.find('=');
    const auto* field = std::ranges::find_if(kBriefFields, [&](const BriefField& one) {
        return one.field == word.substr(0, equals) && matches_glob(type, one.types);
    });
    if (equals == std::string_view::npos || field == std::end(kBriefFields))
        return std::string(word);
    const std::string_view value = word.substr(equals + 1);
    if (field->form == FieldForm::entries) return fmt::format("{}={}", field->name, value);
    std::vector<std::string> words = words_of_field(*field, value);
    if (words.empty() || field->form == FieldForm::snapshot || value.starts_with(Conflict::kName))
        words.emplace_back(word);
    return fmt::format("{}", fmt::join(words, " "));
}

std::string nodes_text(const Output& output, NodeId from, NodeId to) {
    if (from == to) return to_text(to);
    return to_text(from) + (output.unicode ? "→" : "->") + to_text(to);
}

}  // namespace

bool prefers_brief(const Output& output) {
    return output.out_terminal && !output.format_given;
}

std::size_t brief_columns(const Output& output) {
    return output.columns == 0 ? 80 : output.columns;
}

std::string brief_time(WallTime wall) {
    return time_of_day(wall).substr(0, kBriefTimeColumns);
}

std::vector<std::string> brief_fields(std::string_view type, std::string_view details) {
    // The option --values appends " | 6 set colour = red" for each entry, and folding a count.
    const std::size_t values = std::min(details.find(" | "), details.size());
    auto fields = fields_by_name(details.substr(0, values));
    std::vector<std::string> words;
    for (const BriefField& field : kBriefFields) {
        const auto found = fields.find(field.field);
        if (found == fields.end() || !matches_glob(type, field.types)) continue;
        std::ranges::copy(words_of_field(field, found->second), std::back_inserter(words));
        fields.erase(found);
    }
    if (values < details.size()) words.emplace_back(details.substr(values + 1));
    return words;
}

std::string with_paper_names(std::string_view type, std::string_view details) {
    const std::size_t values = std::min(details.find(" | "), details.size());
    std::vector<std::string> words;
    for (std::string_view rest = details.substr(0, values); !rest.empty();)
        words.push_back(renamed_field(type, take_field(rest)));
    return fmt::format("{}{}", fmt::join(words, " "), details.substr(values));
}

std::string details_for(const Output& output, std::string_view type, std::string_view details) {
    return output.out_terminal ? with_paper_names(type, details) : std::string(details);
}

std::vector<std::string> brief_mark_words(std::string_view details) {
    std::vector<std::string> words;
    const std::size_t sizes = details.ends_with(')') ? details.rfind(" (") : std::string_view::npos;
    std::string_view keys = details.substr(0, sizes);
    for (std::size_t comma = 0; (comma = keys.find(", ")) != std::string_view::npos;) {
        words.emplace_back(keys.substr(0, comma + 1));
        keys.remove_prefix(comma + 2);
    }
    if (!keys.empty()) words.emplace_back(keys);
    if (sizes != std::string_view::npos) words.emplace_back(details.substr(sizes + 1));
    return words;
}

std::vector<std::string> brief_words(const TraceEvent& event) {
    if (event.kind != TraceKind::mark)
        return brief_fields(event.type, " " + std::string(details_of(event)));
    const std::size_t details = std::min(step_name(event).size() + 1, event.text.size());
    std::vector<std::string> words =
        brief_mark_words(with_readable_utf8(std::string_view(event.text).substr(details)));
    for (const std::string& word : fact_words(event)) words.push_back(with_readable_utf8(word));
    return words;
}

std::string brief_heading(const Output& output) {
    const std::string heading =
        fmt::format("{} {} {} {} message", padded("time", kBriefTimeColumns),
                    padded("request", kBriefRequestColumns), padded("nodes", kBriefNodesColumns),
                    padded("receiver", kBriefActorColumns));
    return output.painted(heading, Colour::dim) + "\n";
}

std::string brief_line(const Output& output, const TraceEvent& event, std::string_view branch) {
    const Address from = sender_of(event), to = receiver_of(event);
    const std::string place = fmt::format(
        "{} {} {}{} ", brief_time(event.wall),
        padded(event.request ? short_request_text(event.request) : "", kBriefRequestColumns),
        branch, padded(nodes_text(output, from.node, to.node), kBriefNodesColumns));
    const std::string actor = padded(to_string(to.actor), kBriefActorColumns);
    const std::string_view name = step_name(event);
    const std::size_t name_column = width(place) + width(actor) + 1;
    std::vector<std::string> words = brief_words(event);
    // This field is not in the paper's reply, and a line of its own would push a write off the
    // screen.
    if (event.type == AppendEntriesReply::kName && brief_columns(output) < kWideColumns)
        std::erase_if(words,
                      [](const std::string& word) { return word.starts_with("matchIndex"); });
    return fmt::format("{}{} {}{}\n", place, output.painted(actor, colour_of(to.actor)),
                       output.painted(name, Colour::bold),
                       flowed(words, {.columns = brief_columns(output),
                                      .taken = name_column + width(name),
                                      .margin = "  ",
                                      .indent_max = name_column + 2}));
}

bool RepeatedMessages::includes(const TraceEvent& event) {
    if (event.kind == TraceKind::mark || !event.message) return false;
    const std::pair key(event.message, event.type);
    for (Generation* generation : {&newer_, &older_}) {
        const auto seen = generation->find(key);
        if (seen == generation->end() || seen->second == event.kind) continue;
        generation->erase(seen);
        return true;
    }
    if (newer_.size() == kGenerationMax) older_ = std::exchange(newer_, {});
    newer_.emplace(key, event.kind);
    CHECK(newer_.size() <= kGenerationMax);
    return false;
}

bool SideSteps::includes(const TraceEvent& event) {
    if (!event.facts.error.empty()) return false;
    if (with_sessions_ && event.kind == TraceKind::mark && step_name(event) == "Session") {
        if (sessions_.size() == kSessionsMax) sessions_.clear();
        sessions_.insert(event.request);
        CHECK(sessions_.size() <= kSessionsMax);
    }
    if (sessions_.contains(event.request) || event.type == LeaderHeard::kName) return true;
    // A secured node confirms its keyring with reads of its own, several times per second.
    if (!event.request && (event.type == ReadIndex::kName || event.type == ReadIndexReply::kName))
        return true;
    if (event.type != OutcomesReady::kName) return false;
    // Recorded events have no fields, but the request's ID contains the node of its client.
    return event.request ? event.request.node != event.node
                         : fields_by_name(details_of(event))["batches"] == "[]";
}

}  // namespace raftbus::observe
