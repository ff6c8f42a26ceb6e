// SPDX-License-Identifier: MPL-2.0
// undo: reverts the changes of some revisions.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <ranges>
#include <set>
#include <span>

#include "base/program/display.hpp"
#include "base/program/progress.hpp"
#include "cli/data/differences.hpp"
#include "cli/data/final_changes.hpp"
#include "cli/data/requests.hpp"
#include "cli/data/write_series.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/protocol.hpp"

namespace raftbus::cli {
namespace {

// Makes `change.key` hold `change.before` again.
struct Revert {
    KeyDifference change;
    std::uint64_t ttl_ms = 0, lease = 0;  // that the old value had
};

// Finds what is left to do by the history of each key.
class UndoPlan {
public:
    UndoPlan(Session& session, const std::set<std::uint64_t>& revisions)
        : client_(*session.client) {
        // Without these ranges, each batch of a deletion would cost two scans of all keys.
        std::map<std::uint64_t, KeyRange> ranges;
        if (revisions.size() > 1)
            ranges = changed_ranges(client_, session.options.text("prefix"), revisions);
        for (const std::uint64_t revision : revisions) {
            revision_ = revision;
            if (revision == 1) continue;
            const auto range = ranges.find(revision);
            add_all(session, differences(session, revision - 1, revision,
                                         range == ranges.end() ? std::nullopt
                                                               : std::optional(range->second)));
        }
    }

    std::vector<Revert> reverts;
    std::uint64_t reverted = 0;  // keys that an earlier undo has reverted

private:
    void add_all(const Session& session, std::vector<KeyDifference> changes) {
        const std::vector<bool> is_final = final_changes(client_, changes, revision_);
        Progress progress(session.output);
        for (std::size_t i = 0; i < changes.size(); ++i) {
            if (is_final[i])
                reverts.push_back({std::move(changes[i])});
            else
                add(std::move(changes[i]));
            progress.count("checking", i + 1, changes.size(), "keys");
        }
    }

    // The key's changes from the revision on, the oldest first. Later ones may be cut short: if
    // there are more than two, the key cannot be reverted anyway.
    Value::List events_of(const std::string& key) {
        constexpr std::uint64_t kFew = 4;
        const auto ask = [&](std::uint64_t at, std::uint64_t limit) {
            return client_.ask(
                client::History{.get = {.key = key, .as_of = LogIndex(at)}, .limit = limit});
        };
        Value::List events;
        for (Value page = ask(/*at=*/0, kFew); !page[Field::events].list().empty();) {
            for (const Value& event : page[Field::events].list())
                if (event[Field::revision].number() >= revision_) events.push_back(event);
            const std::uint64_t oldest =
                page[Field::events].list().back()[Field::revision].number();
            if (!page[Field::more].is_true() || oldest < revision_) break;
            if (oldest == revision_) {  // the page may have ended within the revision
                std::erase_if(events, [&](const Value& event) {
                    return event[Field::revision].number() == revision_;
                });
                page = ask(revision_, client::kTxnPartsMax + 2);
                for (const Value& event : page[Field::events].list())
                    if (event[Field::revision].number() == revision_) events.push_back(event);
                break;
            }
            page = ask(events.size() > 2 ? revision_ : oldest - 1, kFew);
        }
        std::ranges::reverse(events);
        return events;
    }

    // Keys expire at the revision of whichever entry brings the time, before its own changes.
    void add(KeyDifference change) {
        const Value::List events = events_of(change.key);
        auto own = events.begin();
        const auto later = std::ranges::find_if(events, [&](const Value& event) {
            return event[Field::revision].number() > revision_;
        });
        if (own != later && is_expiry(*own)) {
            change.before = Value();
            ++own;
        }
        if (own == later || (change.before.empty() && change.after.empty())) return;
        if (later == events.end()) {
            reverts.push_back({std::move(change), (*own)[Field::prev_ttl_ms].number(),
                               (*own)[Field::prev_lease].number()});
            if (!alive(reverts.back().lease)) reverts.back().lease = 0;
            return;
        }
        const bool is_set = (*later)[Field::event].text() == "set";
        const bool reverting = change.before.empty() ? !is_set
                                                     : is_set && (*later)[Field::value].text() ==
                                                                     change.before[1].text();
        if (!reverting || !std::all_of(later + 1, events.end(), is_expiry))
            throw Failure(
                Exit::answered_no,
                fmt::format("key {} was written again after revision {}: nothing was undone",
                            in_quotes(change.key), revision_),
                "see its changes with raftbus history, or leave it out with --prefix");
        ++reverted;
    }

    static bool is_expiry(const Value& event) { return event[Field::event].text() == "expire"; }

    bool alive(std::uint64_t lease) {
        if (lease == 0) return false;
        const auto [known, fresh] = alive_.try_emplace(lease);
        if (fresh) {
            const blocking::Reply reply =
                client_.call(client::ListLeases{.lease = lease}, blocking::Effect::reads);
            known->second = !blocking::succeeded(reply).body[Field::leases].list().empty();
        }
        return known->second;
    }

    blocking::Client& client_;
    std::uint64_t revision_ = 0;           // The changes of this revision are being added.
    std::map<std::uint64_t, bool> alive_;  // by lease
};

NativeRequest transaction_of(std::span<const Revert> reverts) {
    NativeRequest request;
    client::TxnWriter txn(request.fields());
    ListWriter conditions = txn.conditions();
    for (const auto& [one, ttl_ms, lease] : reverts)
        conditions.add(client::TxnCondition{.key = one.key, .revision = one.after[2].number()});
    ListWriter steps = txn.then();
    for (const auto& [one, ttl_ms, lease] : reverts) {
        if (one.before.empty()) {
            steps.add(client::Delete{one.key});
            continue;
        }
        client::Set set{.key = one.key, .value = one.before[1].text(), .lease = lease};
        if (ttl_ms && !lease) set.ttl_ms = ttl_ms;
        steps.add(set);
    }
    return request;
}

// Returns a transaction of as many reverts as fit, and takes them off the front.
NativeRequest take_transaction(std::span<const Revert>& left) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < std::min(left.size(), client::kTxnPartsMax / 2); ++count) {
        const auto& [one, ttl_ms, lease] = left[count];
        bytes += 2 * one.key.size() + one.before[1].text().size();
        if (bytes > blocking::kMessageBytesMax / 2 && count > 0) break;
    }
    NativeRequest request = transaction_of(left.first(count));
    left = left.subspan(count);
    return request;
}

void revert_all(Session& session, const UndoPlan& plan, std::uint64_t first_revision) {
    WriteSeries series(session, "undone");
    for (std::span<const Revert> left = plan.reverts; !left.empty();) {
        const std::size_t before = left.size();
        Value reply;
        try {
            reply = write(session, take_transaction(left));
        } catch (const Failure& failure) {
            series.fail(failure, "remove the cause, and repeat the command to continue");
        }
        if (!reply[Field::succeeded].is_true())
            series.fail(
                {Exit::answered_no, "a key was written during the undo",
                 fmt::format("raftbus diff {} shows what still differs", first_revision - 1)},
                "");
        series.add(reply[Field::revision].number(), before - left.size());
    }
    series.finish();
}

// A key that expires usually belongs to a process, such as the holder of a lock.
void warn_of_expiring_keys(const Output& output, const UndoPlan& plan) {
    const auto expires = [](const Revert& revert) {
        return !revert.change.before.empty() && (revert.ttl_ms > 0 || revert.lease > 0);
    };
    const auto first = std::ranges::find_if(plan.reverts, expires);
    if (first == plan.reverts.end()) return;
    const auto others = std::count_if(first + 1, plan.reverts.end(), expires);
    output.note(fmt::format(
        "warning: restored key {}{} with a TTL or lease. A restored lock stays held until its key "
        "expires or is deleted, even if the holder has exited.",
        in_quotes(first->change.key), others > 0 ? fmt::format(" and {} more", others) : ""));
}

Exit run_undo(Session& session) {
    std::set<std::uint64_t> revisions;
    for (const std::string& word : session.options.words)
        revisions.insert(positive_from("revision", word));
    const std::string revision = fmt::to_string(fmt::join(revisions, " or "));
    const UndoPlan plan(session, revisions);
    if (plan.reverts.empty() && plan.reverted > 0)
        throw Failure(Exit::answered_no,
                      fmt::format("revision {} is already undone: each key was written again with "
                                  "its earlier value, or has expired",
                                  revision));
    if (plan.reverts.empty())
        throw Failure(
            Exit::answered_no,
            fmt::format("revision {} has not written or deleted any matching key", revision),
            "raftbus history KEY lists the revisions of a key");
    if (plan.reverted > 0)
        session.output.note(fmt::format("{} keys are already reverted", plan.reverted));
    if (session.options.on("dry-run")) {
        std::vector<KeyDifference> changes;
        for (const Revert& revert : plan.reverts) changes.push_back(revert.change);
        print_differences(session.output, changes);
        return Exit::done;
    }
    revert_all(session, plan, *revisions.begin());
    warn_of_expiring_keys(session.output, plan);
    return Exit::done;
}

}  // namespace

Verb undo_verb() {
    return {
        .name = "undo",
        .group = "Data",
        .synopsis = "REVISION...",
        .summary = "revert the changes of one or more revisions",
        .details =
            "Writes the earlier values in a new transaction, or in several if they exceed 512 "
            "keys or 8 MiB, and prints the revision of each. No two of the given revisions may "
            "have changed the same key. Each key is restored with its lease, if the lease is still "
            "alive, or "
            "with its remaining time to live. Keys that expired at the revision are not restored. "
            "If the command is interrupted, repeat it to continue. History must be enabled.\n"
            "Exit code 1: one of the keys was written later, or there is nothing to undo.",
        .options = {kOnlyPrefix,
                    {.name = "dry-run",
                     .help = "show the changes that would be reverted, and write nothing"}},
        .examples = {{{"raftbus undo 1044", "revert that write"},
                      {"raftbus undo 1044 --dry-run", "show what the write changed"},
                      {"raftbus undo 1044 --prefix user/", "restore part of a deleted range"}}},
        .words_min = 1,
        .words_max = SIZE_MAX,
        .run = run_undo};
}

}  // namespace raftbus::cli
