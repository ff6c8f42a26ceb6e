// SPDX-License-Identifier: MPL-2.0
#include "cli/observe/why_key.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/os/clock.hpp"
#include "base/program/display.hpp"
#include "base/program/interrupt.hpp"
#include "base/suggest.hpp"
#include "messages/protocol/field.hpp"
#include "messages/protocol/lock_keys.hpp"
#include "observe/health/questions.hpp"
#include "observe/why/key_chain.hpp"

namespace raftbus::cli {
namespace {

// Finds a key's changes in the audit of one node, the newest first. The node reads its log only
// forwards, so the search goes back in spans that grow.
//
// Invariant: no revision from searched_from() to the start of the search has an unreported change.
class ChangeSearch {
public:
    // The search starts at revision `last`.
    ChangeSearch(blocking::Client& client, std::string_view key, std::uint64_t last)
        : client_(client), key_(key), searched_from_(last + 1) {}

    // Returns the next older change, or nothing at the start of the audit or after `patience`.
    std::optional<observe::LoggedChange> next(Duration patience) {
        constexpr std::uint64_t kSpanMax = 1 << 18;
        const Moment end = steady_now() + patience;
        for (std::uint64_t span = 1'024; searched_from_ > known_from_ && steady_now() < end;
             span = std::min(4 * span, kSpanMax)) {
            const std::uint64_t first =
                searched_from_ - std::min(span, searched_from_ - known_from_);
            const auto change = last_change_from(first, end);
            if (change) return change;
        }
        return std::nullopt;
    }

    std::uint64_t searched_from() const { return searched_from_; }

private:
    static std::optional<KeyEvent> event_named(std::string_view what) {
        if (what == "set") return KeyEvent::set;
        if (what == "delete") return KeyEvent::erase;
        return what == "expire" ? std::optional(KeyEvent::expire) : std::nullopt;
    }

    // Searches the revisions from `first` to before searched_from(), unless time runs out.
    std::optional<observe::LoggedChange> last_change_from(std::uint64_t first, Moment end) {
        std::optional<observe::LoggedChange> last;
        for (std::uint64_t from = first; from < searched_from_;) {
            if (steady_now() >= end) return std::nullopt;
            const Value page = client_.ask(client::Audit{.from = LogIndex(from), .key = key_});
            const std::uint64_t next = page[Field::next].number();
            for (const Value& record : page[Field::records].list()) {
                const std::uint64_t revision = record[Field::revision].number();
                if (revision >= searched_from_) break;
                if (record[Field::what].text() == "gap") {
                    // A change before a gap need not be the last one.
                    last.reset();
                    known_from_ = std::min(next, searched_from_);
                } else if (const auto event = event_named(record[Field::what].text())) {
                    last = {*event, revision, std::string(record[Field::by].text())};
                }
            }
            if (next <= from) {  // The node is still deleting a range, and cannot report it yet.
                known_from_ = searched_from_;
                return std::nullopt;
            }
            from = next;
        }
        searched_from_ = last ? last->revision : std::max(first, known_from_);
        return last;
    }

    blocking::Client& client_;
    const std::string_view key_;
    std::uint64_t searched_from_;
    std::uint64_t known_from_ = 1;  // The audit has a gap before this revision.
};

void add_logged_changes(const Session& session, observe::KeyEvidence& evidence) {
    const Value now = session.client->ask(client::Get{.key = evidence.key, .with_ttl = true});
    const std::uint64_t written = now[Field::revision].number();
    evidence.ttl_ms = now[Field::ttl_ms].number();
    evidence.lease = now[Field::lease].number();
    // The write of a key that exists needs the audit only for its user.
    constexpr Duration kForDetails = std::chrono::seconds(1);
    const bool exists = now[Field::found].is_true();
    ChangeSearch search(*session.client, evidence.key, exists ? written : now[Field::at].number());
    evidence.last = search.next(exists ? kForDetails : session.client->timeout());
    if (exists && (!evidence.last || evidence.last->revision != written))
        evidence.last = observe::LoggedChange{.revision = written};
    if (evidence.last && evidence.last->event == KeyEvent::expire)
        evidence.earlier = search.next(kForDetails);
    evidence.searched_from = search.searched_from();
}

void add_remembered_marks(const Session& session, observe::KeyEvidence& evidence) {
    const Duration patience =
        std::min<Duration>(session.client->timeout(), std::chrono::seconds(2));
    const Duration wall_ahead = Duration(wall_now().value) - steady_now().time_since_epoch();
    for (const auto& [node, answer] :
         observe::ask_nodes(*session.client, blocking::survey(*session.client, patience),
                            {{"ask", "marks"}}, session.client->timeout())) {
        if (!answer.error.empty())
            session.output.note(
                fmt::format("n{}: requests may be missing: {}", node, answer.error));
        for (const Value& encoded : answer.value["marks"].list())
            if (Result<TraceEvent> mark = decode_trace(encoded.text())) {
                const Moment at(Duration(mark->wall.value) - answer.clock_ahead - wall_ahead);
                evidence.marks.push_back({at, std::move(*mark)});
            }
    }
    std::ranges::stable_sort(evidence.marks, {}, &observe::KeyEvidence::Mark::at);
}

// Only a hint depends on the answer, so a refusal, such as that of a too long key, is no error.
bool is_held(const Session& session, std::string_view lock) try {
    return session.client->ask(client::Get{.key = lock})[Field::found].is_true();
} catch (const Failure&) {
    throw_if_interrupted();
    return false;
}

}  // namespace

observe::Chain chain_of_key(const Session& session, const std::vector<std::string>& questions) {
    const std::vector<std::string>& words = session.options.words;
    const std::string list = fmt::format("the questions are {}", fmt::join(questions, ", "));
    if (words.size() > 2 && words[1] != "key")
        refuse("trace why", words[1], "is not a question", did_you_mean(words[1], questions, list));
    if (session.options.given("node"))
        throw Failure(Exit::refused, "trace why KEY does not accept --node",
                      "a key can change through any node, so omit the option");

    observe::KeyEvidence evidence{.key = words.back()};
    add_logged_changes(session, evidence);
    add_remembered_marks(session, evidence);
    observe::Chain chain = observe::why_key(evidence);
    chain.order_times();
    if (!chain.links.empty()) return chain;
    std::string hint = words.size() > 2 ? "" : did_you_mean(evidence.key, questions, list);
    if (const std::string lock = std::string(client::kLockPrefix) + evidence.key;
        is_held(session, lock))
        hint = fmt::format("the lock of that name is the key {}", in_quotes(lock));
    const std::string since =
        evidence.searched_from > 1 ? fmt::format(" since revision {}", evidence.searched_from) : "";
    throw Failure(Exit::answered_no,
                  fmt::format("the key {} does not exist, and the log has no change of it{}",
                              in_quotes(evidence.key), since),
                  hint);
}

}  // namespace raftbus::cli
