// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/values.hpp"

#include <fmt/format.h>

#include <cinttypes>

#include "base/program/display.hpp"
#include "base/program/parsing/values.hpp"
#include "cli/cluster/log_table.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

constexpr std::size_t kValuesShown = 4, kEntryColumns = 200;

// Of "… batches=[1041..1043/7 412B, 1044/7 no-op]": the first ones, and one more if there is.
std::vector<EntryId> entries_named_in(const std::string& text) {
    constexpr std::string_view kList = "batches=[";
    std::vector<EntryId> entries;
    const std::size_t list = text.find(kList);
    if (list == std::string::npos) return entries;
    for (const std::string& batch : split(text.substr(list + kList.size()), ',')) {
        std::uint64_t first = 0, last = 0, term = 0;
        if (std::sscanf(batch.c_str(), "%" SCNu64 "/%" SCNu64, &first, &term) == 2)
            last = first;
        else if (std::sscanf(batch.c_str(), "%" SCNu64 "..%" SCNu64 "/%" SCNu64, &first, &last,
                             &term) != 3)
            break;
        for (; first <= last && entries.size() <= kValuesShown; ++first)
            entries.push_back({LogIndex(first), Term(term)});
    }
    return entries;
}

}  // namespace

EntryValues::EntryValues(blocking::Client& client) : client_(client) {
    blocking::succeeded(client.call(client::Log{.limit = 1}, blocking::Effect::reads));
}

std::string EntryValues::of(const TraceEvent& event) {
    if (event.type != "Append" && event.type != "AppendEntries" && event.type != "Apply") return {};
    const std::vector<EntryId> entries = entries_named_in(event.text);
    std::string text;
    for (std::size_t i = 0; i < entries.size(); ++i)
        text += i < kValuesShown
                    ? fmt::format(" | {} {}", entries[i].index.value, text_of(entries[i]))
                    : " | and more";
    return text;
}

// Index and term name an entry in every node's log.
std::string EntryValues::text_of(EntryId entry) {
    const std::pair name(entry.index, entry.term);
    if (!known_.contains(name)) fetch(entry.index);
    const auto found = known_.find(name);
    return found == known_.end() ? "(not read from the log)" : found->second;
}

// A node that does not answer must not hold up each line.
void EntryValues::fetch(LogIndex from) {
    constexpr std::uint64_t kAtOnce = 64;
    constexpr std::size_t kKnownMax = 10'000;
    if (std::chrono::steady_clock::now() < next_attempt_) return;
    if (known_.size() > kKnownMax) known_.clear();
    try {
        const Value reply = client_.ask(client::Log{.from = from, .limit = kAtOnce});
        for (const Value& entry : reply[Field::entries].list())
            known_[{LogIndex(entry[Field::index].number()), Term(entry[Field::term].number())}] =
                shortened(entry_text(entry), kEntryColumns);
    } catch (const Failure&) {
        next_attempt_ = std::chrono::steady_clock::now() + 2 * client_.timeout();
    }
}

}  // namespace raftbus::cli
