// SPDX-License-Identifier: MPL-2.0
#include "cli/cluster/log_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "base/os/clock.hpp"
#include "base/program/parsing/values.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli {
namespace {

using namespace std::chrono_literals;

// Collects entries, forwards or backwards, until they make a given number of rows.
// Invariant: the entries make at most that many rows.
class RowSearch {
public:
    RowSearch(std::uint64_t rows, std::uint64_t searched_max, Duration patience)
        : rows_left_(rows), folded_max_(searched_max), end_(steady_now() + patience) {}

    // Returns false once the search has ended. A full table still completes its last run.
    bool wants_more() {
        if (full_ || (rows_left_ == 0 && (found_.empty() || !is_upkeep(found_.back()))))
            return false;
        const bool bounded = folded_ >= folded_max_ || (folded_ > 0 && steady_now() >= end_);
        gave_up_ = bounded && rows_left_ > 0;
        return !bounded;
    }
    // Pages grow only with the number of folded entries, because other entries can be large.
    std::uint64_t page_size() const {
        constexpr std::uint64_t kPageMax = 1'000;
        return std::clamp<std::uint64_t>(std::max(rows_left_, folded_), 1, kPageMax);
    }
    void add(Value entry) {
        if (full_) return;
        if (!found_.empty() && share_a_row(found_.back(), entry)) {
            ++folded_;
        } else if (rows_left_ > 0) {
            --rows_left_;
        } else {
            full_ = true;
            return;
        }
        found_.push_back(std::move(entry));
    }
    // The entries are in the order in which they were added.
    LogPart result() && { return {std::move(found_), gave_up_}; }

private:
    std::uint64_t rows_left_;
    const std::uint64_t folded_max_;
    const Moment end_;
    std::uint64_t folded_ = 0;  // The number of entries that took no row of their own.
    bool full_ = false;         // An entry was left out for lack of a row.
    bool gave_up_ = false;
    Value::List found_;
};

bool can_be_refused(const Value& entry) {
    const std::string_view kind = entry[Field::kind].text();
    return !is_upkeep(entry) && kind != "no-op" && kind != "session" && kind != "config";
}

}  // namespace

Value::List NodeLogReader::entries(std::uint64_t from, std::uint64_t limit) const {
    Value::List entries;
    while (entries.size() < limit) {
        const client::Log request{.from = LogIndex(from), .limit = limit - entries.size()};
        const blocking::Answer answer =
            client_.ask_each({endpoint_}, request, client_.timeout()).front();
        if (!answer.reply)
            throw Failure(Exit::unreachable, fmt::format("{}: {}", endpoint_, answer.reason),
                          "check the nodes with `raftbus status`");
        const Value& reply = blocking::succeeded(*answer.reply).body;
        const Value::List& page = reply[Field::entries].list();
        if (page.empty()) break;
        entries.append_range(page);
        from = entries.back()[Field::index].number() + 1;
        if (!reply[Field::more].is_true()) break;
    }
    return entries;
}

Value::List NodeLogReader::page_before(std::uint64_t first, std::uint64_t end,
                                       std::uint64_t limit) const {
    const std::uint64_t from = end - std::min(end - first, limit);
    Value::List page = entries(from, end - from);
    std::erase_if(page, [end](const Value& entry) { return entry[Field::index].number() >= end; });
    return page;
}

// A gap has the last of its indexes. A read from any of them begins with the gap, so a binary
// search finds the first one.
std::uint64_t NodeLogReader::start_of(const Value& entry, std::uint64_t first) const {
    const std::uint64_t index = entry[Field::index].number();
    if (entry[Field::kind].text() != "gap") return index;
    for (std::uint64_t inside = index; first < inside;) {
        const std::uint64_t middle = first + (inside - first) / 2;
        const Value::List found = entries(middle, 1);
        if (!found.empty() && found.front()[Field::index].number() < index)
            first = found.front()[Field::index].number() + 1;
        else
            inside = middle;
    }
    return first;
}

Value::List NodeLogReader::newest_entries(std::uint64_t first, std::uint64_t last,
                                          std::uint64_t limit) const {
    Value::List newest;
    for (std::uint64_t end = last + 1; end > first && newest.size() < limit;) {
        Value::List page = page_before(first, end, limit - newest.size());
        if (page.empty()) break;  // The log was compacted meanwhile.
        end = start_of(page.front(), first);
        std::ranges::move(newest, std::back_inserter(page));
        newest = std::move(page);
    }
    return newest;
}

LogPart NodeLogReader::rows_from(std::uint64_t from, std::uint64_t rows) const {
    RowSearch search(rows, searched_max_, client_.timeout());
    while (search.wants_more()) {
        Value::List page = entries(from, search.page_size());
        if (page.empty()) break;
        from = page.back()[Field::index].number() + 1;
        for (Value& entry : page) search.add(std::move(entry));
    }
    return std::move(search).result();
}

LogPart NodeLogReader::newest_rows(std::uint64_t first, std::uint64_t last,
                                   std::uint64_t rows) const {
    RowSearch search(rows, searched_max_, client_.timeout());
    for (std::uint64_t end = last + 1; end > first && search.wants_more();) {
        Value::List page = page_before(first, end, search.page_size());
        if (page.empty()) break;  // The log was compacted meanwhile.
        end = start_of(page.front(), first);
        std::ranges::reverse(page);
        for (Value& entry : page) search.add(std::move(entry));
    }
    LogPart part = std::move(search).result();
    std::ranges::reverse(part.entries);
    return part;
}

LogRefusals NodeLogReader::refusals(const Value::List& entries) const {
    // A follower applies an entry shortly after it has stored the entry.
    const Moment patience_end = steady_now() + 500ms;
    LogRefusals refusals;
    // A node recognizes a retry only if its page also contains the first attempt.
    constexpr std::uint64_t kEarlierEntries = 1'000;
    std::uint64_t next = 1;  // The outcomes before this index are known.
    for (const Value& entry : entries) {
        const std::uint64_t index = entry[Field::index].number();
        while (index >= next && can_be_refused(entry)) {
            const std::uint64_t from = std::max(next, index - std::min(index, kEarlierEntries));
            const client::Audit request{.from = LogIndex(from), .refused = true};
            const blocking::Answer answer =
                client_.ask_each({endpoint_}, request, client_.timeout()).front();
            if (!answer.reply || !answer.reply->ok()) return refusals;
            for (const Value& record : answer.reply->body[Field::records].list()) {
                const std::string_view what = record[Field::what].text();
                const std::uint64_t at = record[Field::revision].number();
                if (what == "refused") refusals[at] = {LogRefusal::Kind::no_effect};
                if (what == "else") refusals[at] = {LogRefusal::Kind::took_else};
                if (what == "retry")
                    refusals[at] = {LogRefusal::Kind::retry,
                                    number_from(record[Field::subject].text()).value_or(0)};
            }
            next = answer.reply->body[Field::next].number();
            if (next > from) continue;
            if (steady_now() >= patience_end) return refusals;
            std::this_thread::sleep_for(50ms);
        }
    }
    return refusals;
}

}  // namespace raftbus::cli
