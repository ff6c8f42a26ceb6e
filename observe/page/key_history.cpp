// SPDX-License-Identifier: MPL-2.0
#include "observe/page/key_history.hpp"

#include <deque>

#include "clients/cpp/blocking/survey.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"
#include "messages/protocol/field.hpp"
#include "observe/page/listing.hpp"

namespace raftbus::observe::page {
namespace {

constexpr std::uint64_t kChangesOfAPage = 20;
// The start of the logs can move again between two attempts to replay them.
constexpr int kReplayAttempts = 3;
// A replay learns from progress notifications that it has passed its last revision.
constexpr std::chrono::milliseconds kReplayProgressEvery{100};

struct HistoryRequest {
    std::string key;
    std::uint64_t at = 0;           // the newest revision wanted; 0: the current one
    std::uint64_t value_bytes = 0;  // the length at which values are cut; 0: they stay whole
};

struct ChangesPage {
    std::string_view source;
    std::uint64_t from = 0;
    Value::List changes = {};
    bool more = false, complete = true;

    Value record() const {
        return Value::Map{{"ok", true},         {"source", source}, {"from", from},
                          {"changes", changes}, {"more", more},     {"complete", complete}};
    }
};

// Both bounds are inclusive.
struct RevisionSpan {
    std::uint64_t first = 1;
    std::uint64_t last = 0;
};

Value change_record(const Value& event, const HistoryRequest& wanted) {
    const std::string_view value = event[Field::value].text();
    Value::Map record{
        {"key", Blob{wanted.key}},
        {"size", std::uint64_t{value.size()}},
        {"value", head_of(value, wanted.value_bytes ? wanted.value_bytes : value.size())}};
    for (const auto& [name, field] : std::get<Value::Map>(event.data))
        if (name != "key" && name != "value") record.emplace_back(name, field);
    return record;
}

// Returns the revisions that the Raft logs may add to the page. `from_history` is false if the page
// is empty because HISTORY was refused.
RevisionSpan span_in_logs(blocking::Client& client, const HistoryRequest& wanted,
                          const ChangesPage& page, bool from_history) {
    RevisionSpan span;
    for (const blocking::NodeView& view : blocking::survey(client, std::chrono::seconds(1))) {
        if (!view.status) continue;
        span.first = std::max(span.first, (*view.status)[Field::first].number());
        span.last = std::max(span.last, (*view.status)[Field::applied].number());
    }
    if (wanted.at) span.last = std::min(span.last, wanted.at);
    if (from_history) span.last = std::min(span.last, page.from);
    if (!page.changes.empty())
        span.last = std::min(span.last, page.changes.back()[Field::revision].number() - 1);
    return span;
}

// Fills the page with the newest changes of the span. A watch replays the logs, for at most the
// client's timeout. Throws ChangesGone if a watch cannot start at the span's first revision.
ChangesPage with_changes_in_logs(blocking::Client& client, const HistoryRequest& wanted,
                                 ChangesPage page, RevisionSpan span) {
    using Clock = blocking::WatchFeed::Clock;
    const blocking::WatchTarget target{
        .key = wanted.key, .from = span.first, .progress_ms = kReplayProgressEvery.count()};
    blocking::WatchFeed watch(client, target, [](std::string_view) {});
    const Clock::time_point end = Clock::now() + client.timeout();
    std::deque<Value> older;
    while (watch.position().from <= span.last && Clock::now() < end) {
        const std::optional<Value> change = watch.next(Clock::now() + kReplayProgressEvery);
        if (!change) continue;
        if ((*change)[Field::revision].number() > span.last) break;
        older.push_front(change_record(*change, wanted));
        if (page.changes.size() + older.size() <= kChangesOfAPage) continue;
        older.pop_back();
        page.more = true;
    }
    page.complete = watch.position().from > span.last || Clock::now() < end;
    page.changes.append_range(older);
    page.source = "log";
    page.from = span.first;
    return page;
}

// Returns the oldest revision from `from` on at which a watch can start. STATUS does not report it:
// a COMPACT or a restore forbids revisions that the logs still contain.
std::uint64_t first_watchable(const blocking::Client& like, const std::string& key,
                              std::uint64_t from) {
    // If the node accepts the watch, the watch ends with this client's connection.
    blocking::Client probe(like.endpoints(), like.timeout(), like.key(), like.context());
    const blocking::Reply reply =
        probe.call(client::Watch{.key = key, .from = from}, blocking::Effect::reads);
    return std::max(from, reply.body[Field::first].number());
}

}  // namespace

Value key_history(blocking::Client& client, const Value& call) {
    const HistoryRequest wanted{std::string(call[Field::key].text()), call[Field::at].number(),
                                call["value_bytes"].number()};
    const client::History request{.get = {.key = wanted.key, .as_of = LogIndex(wanted.at)},
                                  .limit = kChangesOfAPage};
    const blocking::Reply reply = client.call(request, blocking::Effect::reads);
    if (!reply.ok() && blocking::exit_of(reply.body) != Exit::refused) blocking::succeeded(reply);
    ChangesPage page{.source = "history",
                     .from = reply.body[Field::first].number(),
                     .more = reply.body[Field::more].is_true()};
    for (const Value& event : reply.body[Field::events].list())
        page.changes.push_back(change_record(event, wanted));
    if (page.more) return page.record();

    // Without --history, or shortly after it was enabled, the logs reach further back.
    RevisionSpan span = span_in_logs(client, wanted, page, reply.ok());
    for (int attempt = 0; attempt < kReplayAttempts && span.first <= span.last; ++attempt) {
        try {
            return with_changes_in_logs(client, wanted, page, span).record();
        } catch (const blocking::ChangesGone&) {
            span.first = first_watchable(client, wanted.key, span.first);
        } catch (const Failure&) {
            if (!reply.ok()) throw;
            break;
        }
    }
    page.complete = span.first > span.last;
    if (page.from == 0) page.from = span.first;  // The node is too old for HISTORY.
    return page.record();
}

}  // namespace raftbus::observe::page
