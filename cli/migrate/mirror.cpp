// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/mirror.hpp"

#include <fmt/format.h>

#include <map>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kMirrorBytes = 4 << 20;  // no more changes are gathered beyond this
// This limits the keys and values in one transaction. A single change always fits into a request.
constexpr std::size_t kMirrorBytesMax = blocking::kMessageBytesMax - (1 << 20);
constexpr std::size_t kWideStepsMax = 1'022;  // where a transaction may have 1,024 parts
constexpr std::uint64_t kMirrorProgressMs = 100;
constexpr auto kSaveEvery = 10s;

struct KeyPage {
    struct Item {
        std::string value;
        std::uint64_t revision = 0;
    };
    std::map<std::string, Item> pairs;
    std::optional<std::string> rest;  // where the next page begins
};

// Reads `keys` from `start` on, and only up to `end` if that is given.
KeyPage page_of(blocking::Client& cluster, const KeyRange& keys, const std::string& start,
                const std::optional<std::string>& end = {}) {
    const KeyRange range{start, end ? end : keys.end, false};
    const blocking::Reply reply = answer_of(cluster, client::Scan{.keys = range.span()});
    KeyPage page;
    for (const Value& item : reply.body[Field::items].list())
        page.pairs.emplace_hint(page.pairs.end(), item[0].text(),
                                KeyPage::Item{std::string(item[1].text()), item[2].number()});
    if (reply.body[Field::more].is_true()) page.rest = page.pairs.rbegin()->first + '\0';
    return page;
}

bool is_permanent(const Lifetime& lifetime) {
    return lifetime.revision != 0 && lifetime.ttl_ms == 0;
}

std::size_t change_bytes(const Value& change) {
    return change[Field::key].text().size() + change[Field::value].text().size();
}

}  // namespace

Mirror::Mirror(const MirrorEnds& ends)
    : ends_(ends),
      notes_(ends.target, ends.own_notes()),
      floor_(ends.target, ends.tell),
      source_lifetimes_(ends.source),
      target_lifetimes_(ends.target),
      keys_(KeyRange::of_prefix(ends.prefix)),
      refresh_from_(ends.prefix) {}

void Mirror::begin(const MirrorStart& start, const Approved& /*approval*/) {
    const SourceState& source = start.source;
    source_epoch_ = source.epoch;
    source_lifetimes_.forget_survey();
    target_lifetimes_.forget_survey();
    keep_above(source.revision);
    const bool was_empty = !ends_.keep_revisions && floor_.compact_past_of(source.revision);
    source_stop_ = ChangeRoute::stop_of(source.cluster, source.incarnation);
    target_stop_ = ChangeRoute::stop_of(start.target.cluster, start.target.incarnation);
    // An earlier mirror may have advanced since the plan was made.
    const std::optional<MirrorPlace> noted = claim_place();
    if (start.resumes && (!noted || !source.is_source_of(*noted) || noted->foreign))
        throw Failure(Exit::not_executed,
                      "the mirror's progress records in the target were changed");
    // Another client may have written while the plan was made.
    const std::uint64_t checked =
        start.replaces || was_empty ? notes_.revision() : start.target.revision;
    awaited_ = std::min(awaited_, notes_.revision());  // The target may have been rolled back.
    if (!target_feed_)
        target_feed_.emplace(ends_.target,
                             blocking::WatchTarget{.key = ends_.prefix,
                                                   .prefix = true,
                                                   .from = checked + 1,
                                                   .only = WatchOnly::sets,
                                                   .progress_ms = kMirrorProgressMs},
                             ends_.tell);
    steps_max_ = probe_steps_max();
    place_ = start.resumes ? noted.value() : start.place;
    if (place_.copy_from) awaited_ = notes_.revision();
    write({}, place_);
    if (!start.resumes) refresh_from_.reset();
    changes_gone_ = false;
    waiting_.clear();
    waiting_bytes_ = 0;
    feed_.emplace(ends_.source,
                  blocking::WatchTarget{.key = ends_.prefix,
                                        .prefix = true,
                                        .from = place_.from,
                                        .from_part = place_.from_part,
                                        .incarnation = place_.incarnation,
                                        .progress_ms = kMirrorProgressMs},
                  ends_.tell);
}

void Mirror::step(Clock::time_point deadline) {
    CHECK(has_begun());
    try {
        const bool is_busy = place_.copy_from || refresh_from_;
        const bool keeps_up =
            follow(is_busy ? Clock::now() : std::min(deadline, leased_.next_due()));
        refresh(leased_.due(steps_max_));
        // Changes come first, or the copy would leave the watch behind.
        if (keeps_up && refresh_from_)
            refresh_page();
        else if (keeps_up && place_.copy_from)
            copy_page();
        expect_no_other_writer();
        if (Clock::now() >= noted_at_ + kSaveEvery) save();
    } catch (const blocking::ChangesGone& gone) {
        ends_.tell(fmt::format("comparing all keys again: {}", gone.what()));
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

// Claims the notes, so that no earlier write changes them afterwards.
std::optional<MirrorPlace> Mirror::claim_place() {
    std::optional<Notes::Found> found = claimed_ ? notes_.claim_again() : notes_.claim();
    if (!found)
        throw Failure(Exit::refused,
                      "another mirror of this prefix has taken over, or the target has lost keys",
                      "if no other mirror runs, start this one again");
    claimed_ = true;
    return MirrorPlace::decode((*found)[std::string(kPlaceNote)]);
}

void Mirror::expect_same_source() {
    const SourceState source = state_of(ends_.source, ends_.prefix);
    if (source.is_source_of(place_) && place_.from <= source.revision + 1) return;
    throw Failure(Exit::not_executed, "the source was replaced or restored during the copy");
}

void Mirror::expect_no_echo(const Value& change) const {
    if (const auto finding = echo_in(change, source_stop_, target_stop_))
        throw Failure(Exit::refused, finding->text, finding->next);
}

// The next write would hide an earlier one from the plan of a later mirror, so the note names it.
void Mirror::expect_no_other_writer() {
    const auto is_foreign = [&](const Value& change) {
        ChangeRoute route(target_stop_);
        route.add(change[Field::traceparent].text());
        return !route.passes(source_stop_) && ends_.mirrors(change[Field::key].text());
    };
    std::optional<Value> change;
    try {
        for (bool waits = true; change ? !is_foreign(*change) : waits;) {
            waits = target_feed_.value().position().from <= awaited_;
            change = target_feed_->next(Clock::now() + (waits ? 10ms : 0ms));
        }
    } catch (const blocking::ChangesGone& gone) {
        target_feed_.reset();
        throw Failure(Exit::not_executed,
                      fmt::format("the target's watch has ended: {}", gone.what()));
    } catch (const Failure&) {
        target_feed_.reset();
        throw;
    }
    if (!change) return;
    MirrorPlace place = place_;
    place.foreign = (*change)[Field::key].text();
    ends_.target.ask(notes_.guarded({{notes_.key(kPlaceNote), place.encode(ends_.prefix)}}),
                     blocking::Effect::writes_once);
    const Finding finding = foreign_write(*place.foreign);
    throw Failure(Exit::refused, finding.text, finding.next);
}

void Mirror::keep_above(std::uint64_t revision) {
    if (!ends_.keep_revisions) floor_.keep_above(revision, source_epoch_);
}

// Sends a transaction whose large branch is never carried out.
std::size_t Mirror::probe_steps_max() {
    NativeRequest request;
    ListWriter steps = client::TxnWriter(request.fields()).otherwise();
    for (std::size_t i = 0; i < kWideStepsMax + 2; ++i)
        steps.add(client::Get{notes_.key(kPlaceNote)});
    const blocking::Reply reply = ends_.target.call(std::move(request), blocking::Effect::reads);
    return reply.ok() ? kWideStepsMax : kStepsMax;
}

// Returns false if the batch was full: more changes may be waiting.
bool Mirror::follow(Clock::time_point deadline) {
    while (!batch_full()) {
        const bool whole = !waiting_.empty() && !waiting_.back()[Field::more].is_true();
        std::optional<Value> change = feed_->next(whole ? Clock::now() : deadline);
        if (!change) break;
        if (ends_.mirrors((*change)[Field::key].text())) expect_no_echo(*change);
        waiting_bytes_ += change_bytes(*change);
        waiting_.push_back(std::move(*change));
    }
    const bool full = batch_full();
    MirrorPlace place = place_;
    KeyWrites steps;
    Lifetimes lifetimes;
    ChangeRoute route = own_route();
    for (std::size_t left = batch_size(); left > 0; --left, waiting_.pop_front()) {
        const Value& change = waiting_.front();
        const bool more = change[Field::more].is_true();
        place.from = change[Field::revision].number() + (more ? 0 : 1);
        place.from_part = more ? change[Field::part].number() + 1 : 0;
        waiting_bytes_ -= change_bytes(change);
        std::string key(change[Field::key].text());
        if (!ends_.mirrors(key) || (place.copy_from && key >= *place.copy_from)) continue;
        route.add(change[Field::traceparent].text());
        steps.push_back({.key = std::move(key)});
        if (change[Field::event].text() != "set") continue;
        steps.back().value = change[Field::value].text();
        lifetimes.try_emplace(steps.back().key);
        place.note_write(steps.back().key, change[Field::value].text(),
                         change[Field::revision].number());
    }
    if (waiting_.empty()) {  // the feed also knows of revisions without changes
        place.from = feed_->position().from.value();
        place.from_part = feed_->position().from_part;
    }
    const std::size_t count = steps.size();
    if (count > 0) {
        source_lifetimes_.read(lifetimes);
        add_ttls(steps, lifetimes);
        keep_above(place.from);
        write(std::move(steps), place, route);
    }
    place_ = std::move(place);
    changes_ += count;
    return !full;
}

bool Mirror::batch_full() const {
    return waiting_.size() >= steps_max_ || waiting_bytes_ >= kMirrorBytes;
}

// Whole revisions, unless a single one is too large for a transaction.
std::size_t Mirror::batch_size() const {
    std::size_t fits = 0, whole = 0;
    for (std::size_t bytes = 0; fits < waiting_.size();) {
        bytes += change_bytes(waiting_[fits]);
        if (bytes > kMirrorBytesMax && fits > 0) break;
        if (!waiting_[fits++][Field::more].is_true()) whole = fits;
    }
    return whole > 0 || !batch_full() ? whole : fits;
}

// Compares as far as both pages reach, and writes what differs. Every expiring key is written, and
// so is a permanent key whose copy expires.
void Mirror::copy_page() {
    source_lifetimes_.survey_if_due(ends_.prefix);
    target_lifetimes_.survey_if_due(ends_.prefix);
    KeyPage wanted = page_of(ends_.source, keys_, *place_.copy_from);
    const KeyPage present = page_of(ends_.target, keys_, *place_.copy_from, wanted.rest);
    MirrorPlace after = place_;
    after.copy_from = present.rest ? present.rest : wanted.rest;
    if (present.rest)
        wanted.pairs.erase(wanted.pairs.lower_bound(*present.rest), wanted.pairs.end());
    std::erase_if(wanted.pairs, [&](const auto& pair) { return !ends_.mirrors(pair.first); });
    Lifetimes lifetimes, of_equal_copies;
    for (const auto& [key, item] : wanted.pairs) {
        lifetimes.try_emplace(lifetimes.end(), key, Lifetime{.revision = item.revision});
        const auto there = present.pairs.find(key);
        if (there != present.pairs.end() && there->second.value == item.value)
            of_equal_copies.try_emplace(of_equal_copies.end(), key,
                                        Lifetime{.revision = there->second.revision});
    }
    source_lifetimes_.read(lifetimes);
    target_lifetimes_.read(of_equal_copies);
    if (!present.pairs.empty()) expect_same_source();
    KeyWrites steps;
    for (const std::string& key : std::views::keys(present.pairs))
        if (ends_.mirrors(key) && !wanted.pairs.contains(key)) steps.push_back({.key = key});
    for (auto& [key, item] : wanted.pairs) {
        after.note_write(key, item.value, item.revision);
        const auto copy = of_equal_copies.find(key);
        if (copy == of_equal_copies.end() || !is_permanent(copy->second) ||
            !is_permanent(lifetimes[key]))
            steps.push_back({key, std::move(item.value)});
        ++copied_;
    }
    add_ttls(steps, lifetimes);
    write_in_parts(std::move(steps), after);
}

// While no mirror ran, copies of leased keys may have expired, and release 2.0.0 wrote no TTLs.
void Mirror::refresh_page() {
    source_lifetimes_.survey_if_due(ends_.prefix);
    const KeyPage page = page_of(ends_.source, keys_, refresh_from_.value(), place_.copy_from);
    Lifetimes keys;
    for (const auto& [key, item] : page.pairs)
        if (ends_.mirrors(key))
            keys.try_emplace(keys.end(), key, Lifetime{.revision = item.revision});
    refresh(std::move(keys));
    refresh_from_ = page.rest;
}

// Rewrites those of the keys that would outlast their copies, unless a change of theirs will
// follow.
void Mirror::refresh(Lifetimes keys) {
    source_lifetimes_.read(keys);
    KeyWrites steps;
    for (auto& [key, lifetime] : keys) {
        if (lifetime.revision >= place_.from) lifetime = {};
        if (lifetime.ttl_ms != 0 && leased_.outlasts_copy(key, lifetime))
            steps.push_back({key, std::move(lifetime.value), lifetime.ttl_ms});
        else
            leased_.note(key, lifetime, /*is_copied=*/false);
    }
    if (steps.empty()) return;
    expect_same_source();
    write_in_parts(steps, place_);
    for (const KeyWrite& step : steps) leased_.note(step.key, keys[step.key], /*is_copied=*/true);
}

// A key that is gone by now may have been one that expires. Its deletion follows.
void Mirror::add_ttls(KeyWrites& steps, const Lifetimes& lifetimes) {
    constexpr std::uint64_t kTtlOfGoneKeyMs = 60'000;
    for (KeyWrite& step : steps) {
        if (!step.value) {
            leased_.note(step.key, {}, /*is_copied=*/true);
            continue;
        }
        const Lifetime& lifetime = lifetimes.at(step.key);
        step.ttl_ms = lifetime.revision == 0 ? kTtlOfGoneKeyMs : lifetime.ttl_ms;
        leased_.note(step.key, lifetime, /*is_copied=*/true);
    }
}

void Mirror::write_in_parts(KeyWrites steps, const MirrorPlace& after) {
    KeyWrites part;
    std::size_t bytes = 0;
    for (KeyWrite& step : steps) {
        bytes += step.bytes();
        if (part.size() == steps_max_ || (bytes > kMirrorBytesMax && !part.empty())) {
            write(std::exchange(part, {}), place_);
            bytes = step.bytes();
        }
        part.push_back(std::move(step));
    }
    write(std::move(part), after);
}

void Mirror::write(KeyWrites steps, const MirrorPlace& place, const ChangeRoute& route) {
    expect_no_other_writer();
    const bool sets_keys =
        std::ranges::any_of(steps, [](const KeyWrite& step) { return step.value.has_value(); });
    steps.push_back({notes_.key(kPlaceNote), place.encode(ends_.prefix)});
    NativeRequest request = notes_.guarded(steps);
    request.add(Field::traceparent, route.traceparent());
    const blocking::Reply reply =
        answer_of(ends_.target, std::move(request), blocking::Effect::writes_once);
    if (!reply.body[Field::succeeded].is_true())
        throw Failure(Exit::not_executed,
                      "the mirror's progress records in the target were changed");
    floor_.reached(reply.body[Field::revision].number());
    if (sets_keys) awaited_ = reply.body[Field::revision].number();
    place_ = place;
    noted_from_ = place.from;
    noted_at_ = Clock::now();
}

}  // namespace raftbus::cli::moving
