// SPDX-License-Identifier: MPL-2.0
#include "observe/page/key_history.hpp"

#include "observe/page/listing.hpp"
#include "toolkit/client/survey.hpp"
#include "toolkit/client/watch_feed.hpp"

namespace raftbus::cli::page {
namespace {

constexpr std::uint64_t kChangesOfAPage = 20;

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

Value change_record(const Value& event, const HistoryRequest& wanted) {
    const std::string_view value = event["value"].text();
    Value::Map record{
        {"key", Blob{wanted.key}},
        {"size", std::uint64_t{value.size()}},
        {"value", head_of(value, wanted.value_bytes ? wanted.value_bytes : value.size())}};
    for (const auto& [name, field] : std::get<Value::Map>(event.data))
        if (name != "key" && name != "value") record.emplace_back(name, field);
    return record;
}

// Replays the log with a watch, for at most the client's timeout.
ChangesPage changes_in_log(Client& client, const HistoryRequest& wanted, std::uint64_t from) {
    const std::string& key = wanted.key;
    const std::uint64_t at = wanted.at;
    // The replay ends at this revision. It is 0 for an absent key, whose last change is unknown.
    const std::uint64_t last =
        at ? at + 1 : client.ask({{"op", "GET"}, {"key", Blob{key}}})["revision"].number();
    ChangesPage page{.source = "log", .from = from, .complete = last && last < from};
    WatchFeed watch(client, {.key = key, .from = from}, [](std::string_view) {});
    const auto end = WatchFeed::Clock::now() + (last ? client.timeout() : std::chrono::seconds(1));
    while (!page.complete && WatchFeed::Clock::now() < end) {
        const std::optional<Value> change = watch.next(end);
        if (!change) break;
        const std::uint64_t revision = (*change)["revision"].number();
        page.complete = last && revision >= last && !(*change)["more"].is_true();
        if (at && revision > at) continue;
        page.changes.insert(page.changes.begin(), change_record(*change, wanted));
        if (page.changes.size() <= kChangesOfAPage) continue;
        page.changes.pop_back();
        page.more = true;
    }
    return page;
}

}  // namespace

Value key_history(Client& client, const Value& call) {
    const HistoryRequest wanted{std::string(call["key"].text()), call["at"].number(),
                                call["value_bytes"].number()};
    Value::Map request{{"op", "HISTORY"}, {"key", Blob{wanted.key}}, {"limit", kChangesOfAPage}};
    if (wanted.at) request.emplace_back("at", wanted.at);
    const Reply reply = client.call(std::move(request), Effect::reads);
    if (!reply.ok() && exit_of(reply.body) != Exit::refused) succeeded(reply);
    ChangesPage page{.source = "history",
                     .from = reply.body["first"].number(),
                     .more = reply.body["more"].is_true()};
    for (const Value& event : reply.body["events"].list())
        page.changes.push_back(change_record(event, wanted));
    if (page.more) return page.record();

    // Without --history, or shortly after it was enabled, the logs reach further back.
    std::uint64_t log_first = 1;
    for (const NodeView& view : survey(client, std::chrono::seconds(1)))
        if (view.status) log_first = std::max(log_first, (*view.status)["first"].number());
    if (reply.ok() && page.from <= log_first) return page.record();
    ChangesPage logged = changes_in_log(client, wanted, log_first);
    // The write of the current value may be older than the logs.
    if (logged.changes.empty()) logged.changes = std::move(page.changes);
    return logged.record();
}

}  // namespace raftbus::cli::page
