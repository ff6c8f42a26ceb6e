// SPDX-License-Identifier: MPL-2.0
#include "cli/moving/mirror.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "cli/json.hpp"
#include "client/display.hpp"
#include "client/endpoints.hpp"
#include "messages/crc32c.hpp"

namespace raftbus::cli::moving {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kPlaceNote = "place";
constexpr std::size_t kMirrorBytes = 4 << 20;  // of one transaction, and one value more
constexpr std::size_t kWideStepsMax = 1'022;   // where a transaction may have 1,024 parts
constexpr std::uint64_t kMirrorProgressMs = 100;
constexpr auto kSaveEvery = 10s;

// No key with this prefix is at or above the result.
std::string end_of_prefix(std::string prefix) {
    while (prefix.ends_with('\xff')) prefix.pop_back();
    if (prefix.empty()) return std::string(4097, '\xff');
    ++prefix.back();
    return prefix;
}

// Throws a refusal as a Failure that names the node: there are two clusters.
Reply answer_of(Client& cluster, Value::Map request, Effect effect = Effect::reads) {
    Reply reply = cluster.call(std::move(request), effect);
    try {
        succeeded(reply);
    } catch (const Failure& refusal) {
        throw Failure(refusal.exit,
                      fmt::format("{}: {}", short_form(reply.endpoint), refusal.what()),
                      refusal.next);
    }
    return reply;
}

struct KeyPage {
    std::map<std::string, std::string> pairs;
    std::optional<std::string> rest;  // where the next page begins
};

KeyPage page_of(Client& cluster, const std::string& start, const std::string& end) {
    const Reply reply =
        answer_of(cluster, {{"op", "SCAN"}, {"start", Blob{start}}, {"end", Blob{end}}});
    KeyPage page;
    for (const Value& item : reply.body["items"].list())
        page.pairs.emplace_hint(page.pairs.end(), item[0].text(), item[1].text());
    if (reply.body["more"].is_true()) page.rest = page.pairs.rbegin()->first + '\0';
    return page;
}

std::size_t change_bytes(const Value& change) {
    return change["key"].text().size() + change["value"].text().size();
}

}  // namespace

// The client asks the node that answered last. If it has to ask another one, that may lag behind.
SourceState state_of(Client& cluster, const std::string& prefix) {
    const Reply read =
        answer_of(cluster, {{"op", "GET"}, {"key", Blob{prefix.empty() ? "." : prefix}}});
    const Reply status = answer_of(cluster, {{"op", "STATUS"}});
    if (status.endpoint != read.endpoint)
        throw Failure(Exit::not_executed, "a node has stopped answering", "try again");
    return {std::string(status.body["cluster"].text()), status.body["incarnation"].number(),
            status.body["applied"].number()};
}

Mirror::Mirror(Client& source, Client& target, MirrorSettings settings,
               std::function<void(std::string_view)> tell)
    : source_(source),
      target_(target),
      settings_(std::move(settings)),
      tell_(std::move(tell)),
      notes_(target, fmt::format("{}mirror/{}-{:08x}/", settings_.notes, settings_.prefix.size(),
                                 crc32c(settings_.prefix))) {}

void Mirror::step(Clock::time_point deadline) {
    try {
        if (!feed_) begin();
        const bool keeps_up = follow(place_.copy_from ? Clock::now() : deadline);
        // Changes come first, or the copy would leave the watch behind.
        if (place_.copy_from && keeps_up) copy_page();
        if (Clock::now() >= noted_at_ + kSaveEvery) save();
    } catch (const ChangesGone& gone) {
        tell_(fmt::format("comparing all keys again: {}", gone.what()));
        changes_gone_ = true;
        feed_.reset();
    } catch (const Failure&) {
        feed_.reset();
        throw;
    }
}

void Mirror::save() {
    if (feed_ && place_.from != noted_from_) write({}, place_);
}

std::optional<std::uint64_t> Mirror::revision() const {
    if (place_.copy_from || changes_gone_ || place_.from == 0) return std::nullopt;
    return place_.from - 1;
}

void Mirror::begin() {
    const SourceState source = state_of(source_, settings_.prefix);
    const SourceState target = state_of(target_, settings_.prefix);
    if (source.cluster == target.cluster && source.incarnation == target.incarnation)
        throw Failure(Exit::refused, "the source and the target are the same cluster",
                      "SOURCE is read; --endpoints names the cluster that is written");
    // A mirror that is refused must not take the claim from one that runs.
    const Reply note = answer_of(target_, {{"op", "GET"}, {"key", Blob{notes_.key(kPlaceNote)}}});
    const auto noted = from_json(note.body["value"].text());
    if (!settings_.replace && !noted) expect_empty_target();
    if (!settings_.replace && noted && (*noted)["cluster"].text() != source.cluster)
        throw Failure(Exit::refused,
                      fmt::format("the target mirrors the cluster {}, and the source is {}",
                                  escaped((*noted)["cluster"].text()), escaped(source.cluster)),
                      "if this is the right source, --replace makes the target equal to it");
    const std::optional<Place> place = noted_place();
    steps_max_ = probe_steps_max();
    const bool same =
        place && place->cluster == source.cluster && place->incarnation == source.incarnation;
    if (place && !same && !changes_gone_)
        tell_("comparing all keys again: the source is in another incarnation");
    write({}, same && !changes_gone_ ? *place
                                     : Place{source.cluster, source.incarnation,
                                             source.revision + 1, 0, settings_.prefix});
    changes_gone_ = false;
    waiting_.clear();
    waiting_bytes_ = 0;
    feed_.emplace(source_,
                  WatchTarget{.key = settings_.prefix,
                              .prefix = true,
                              .from = place_.from,
                              .from_part = place_.from_part,
                              .incarnation = place_.incarnation,
                              .progress_ms = kMirrorProgressMs},
                  tell_);
}

// Claims the notes, so that no earlier write changes them afterwards.
std::optional<Mirror::Place> Mirror::noted_place() {
    std::optional<Notes::Found> found = claimed_ ? notes_.claim_again() : notes_.claim();
    if (!found)
        throw Failure(Exit::refused,
                      "another mirror of this prefix has taken over, or the target has lost keys",
                      "if no other mirror runs, start this one again");
    claimed_ = true;
    const auto note = from_json((*found)[std::string(kPlaceNote)]);
    if (!note || (*note)["from"].number() == 0) return std::nullopt;
    Place place{std::string((*note)["cluster"].text()), (*note)["incarnation"].number(),
                (*note)["from"].number(), (*note)["from_part"].number()};
    if (!(*note)["copy_from"].empty()) place.copy_from = (*note)["copy_from"].text();
    return place;
}

void Mirror::expect_empty_target() {
    const std::string end = end_of_prefix(settings_.prefix);
    for (KeyPage page{.rest = settings_.prefix}; page.rest;) {
        page = page_of(target_, *page.rest, end);
        for (const auto& [key, value] : page.pairs)
            if (mirrored(key))
                throw Failure(Exit::refused,
                              fmt::format("the target has keys of its own, such as {}",
                                          in_quotes(key.substr(0, 64))),
                              "nothing was written; --replace overwrites and deletes them, "
                              "--prefix mirrors only some keys");
    }
}

// Sends a transaction whose large branch is never carried out.
std::size_t Mirror::probe_steps_max() {
    const Value get = Value::Map{{"op", "GET"}, {"key", Blob{notes_.key(kPlaceNote)}}};
    const Reply reply =
        target_.call({{"op", "TXN"}, {"else", Value::List(kWideStepsMax + 2, get)}}, Effect::reads);
    return reply.ok() ? kWideStepsMax : kStepsMax;
}

// Returns false if the batch was full: more changes may be waiting.
bool Mirror::follow(Clock::time_point deadline) {
    while (!batch_full()) {
        const bool whole = !waiting_.empty() && !waiting_.back()["more"].is_true();
        std::optional<Value> change = feed_->next(whole ? Clock::now() : deadline);
        if (!change) break;
        waiting_bytes_ += change_bytes(*change);
        waiting_.push_back(std::move(*change));
    }
    const bool full = batch_full();
    Place place = place_;
    Value::List steps;
    for (std::size_t left = batch_size(); left > 0; --left, waiting_.pop_front()) {
        const Value& change = waiting_.front();
        const bool more = change["more"].is_true();
        place.from = change["revision"].number() + (more ? 0 : 1);
        place.from_part = more ? change["part"].number() + 1 : 0;
        waiting_bytes_ -= change_bytes(change);
        std::string key(change["key"].text());
        if (!mirrored(key) || (place.copy_from && key >= *place.copy_from)) continue;
        steps.push_back(change["event"].text() == "set"
                            ? set_step(std::move(key), std::string(change["value"].text()))
                            : delete_step(std::move(key)));
    }
    if (waiting_.empty()) {  // the feed also knows of revisions without changes
        place.from = feed_->position().from.value();
        place.from_part = feed_->position().from_part;
    }
    const std::size_t count = steps.size();
    if (count > 0) write(std::move(steps), place);
    place_ = std::move(place);
    changes_ += count;
    return !full;
}

bool Mirror::batch_full() const {
    return waiting_.size() >= steps_max_ || waiting_bytes_ >= kMirrorBytes;
}

// Whole revisions, unless a single one is too large for a transaction.
std::size_t Mirror::batch_size() const {
    for (std::size_t size = waiting_.size(); size > 0; --size)
        if (!waiting_[size - 1]["more"].is_true()) return size;
    return batch_full() ? waiting_.size() : 0;
}

// Compares as far as both pages reach, and writes what differs.
void Mirror::copy_page() {
    const std::string end = end_of_prefix(settings_.prefix);
    KeyPage wanted = page_of(source_, *place_.copy_from, end);
    const KeyPage present = page_of(target_, *place_.copy_from, wanted.rest.value_or(end));
    Place after = place_;
    after.copy_from = present.rest ? present.rest : wanted.rest;
    if (present.rest)
        wanted.pairs.erase(wanted.pairs.lower_bound(*present.rest), wanted.pairs.end());
    Value::List steps;
    const auto add = [&](Value step) {
        if (steps.size() == steps_max_) write(std::exchange(steps, {}), place_);
        steps.push_back(std::move(step));
    };
    for (const auto& [key, value] : present.pairs)
        if (mirrored(key) && !wanted.pairs.contains(key)) add(delete_step(key));
    for (auto& [key, value] : wanted.pairs) {
        if (!mirrored(key)) continue;
        const auto there = present.pairs.find(key);
        if (there == present.pairs.end() || there->second != value)
            add(set_step(key, std::move(value)));
        ++copied_;
    }
    write(std::move(steps), after);
}

void Mirror::write(Value::List steps, const Place& place) {
    Value::Map note{{"prefix", Blob{settings_.prefix}},
                    {"cluster", place.cluster},
                    {"incarnation", place.incarnation},
                    {"from", place.from},
                    {"from_part", place.from_part}};
    if (place.copy_from) note.emplace_back("copy_from", Blob{*place.copy_from});
    steps.push_back(set_step(notes_.key(kPlaceNote), to_json(note)));
    const Reply reply = answer_of(target_, notes_.guarded(std::move(steps)), Effect::writes_once);
    if (!reply.body["succeeded"].is_true())
        throw Failure(Exit::not_executed, "the mirror's notes in the target were changed");
    place_ = place;
    noted_from_ = place.from;
    noted_at_ = Clock::now();
}

}  // namespace raftbus::cli::moving
