// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/mirror.hpp"

#include <fmt/format.h>

#include <map>
#include <ranges>
#include <utility>

#include "base/crc32c.hpp"
#include "base/program/display.hpp"
#include "base/program/ids.hpp"
#include "base/program/json.hpp"
#include "clients/cpp/blocking/bulk.hpp"
#include "clients/cpp/blocking/cluster_facts.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kPlaceNote = "place";
constexpr std::size_t kMirrorBytes = 4 << 20;  // no more changes are gathered beyond this
// This limits the keys and values in one transaction. A single change always fits into a request.
constexpr std::size_t kMirrorBytesMax = blocking::kMessageBytesMax - (1 << 20);
constexpr std::size_t kWideStepsMax = 1'022;  // where a transaction may have 1,024 parts
constexpr std::uint64_t kMirrorProgressMs = 100;
constexpr auto kSaveEvery = 10s;

// Throws a refusal as a Failure that names the node: there are two clusters.
blocking::Reply answer_of(blocking::Client& cluster, NativeRequest request,
                          blocking::Effect effect = blocking::Effect::reads) {
    blocking::Reply reply = cluster.call(std::move(request), effect);
    try {
        blocking::succeeded(reply);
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

// Reads `keys` from `start` on, and only up to `end` if that is given.
KeyPage page_of(blocking::Client& cluster, const KeyRange& keys, const std::string& start,
                const std::optional<std::string>& end = {}) {
    const KeyRange range{start, end ? end : keys.end, false};
    const blocking::Reply reply = answer_of(cluster, client::Scan{.keys = range.span()});
    KeyPage page;
    for (const Value& item : reply.body[Field::items].list())
        page.pairs.emplace_hint(page.pairs.end(), item[0].text(), item[1].text());
    if (reply.body[Field::more].is_true()) page.rest = page.pairs.rbegin()->first + '\0';
    return page;
}

std::size_t change_bytes(const Value& change) {
    return change[Field::key].text().size() + change[Field::value].text().size();
}

}  // namespace

// The client asks the node that answered last. If it has to ask another one, that may lag behind.
SourceState state_of(blocking::Client& cluster, const std::string& prefix) {
    const blocking::Reply read = answer_of(cluster, client::Get{prefix.empty() ? "." : prefix});
    const blocking::Reply status = answer_of(cluster, client::Status{});
    if (status.endpoint != read.endpoint)
        throw Failure(Exit::not_executed, "a node has stopped answering", "try again");
    return {std::string(status.body[Field::cluster].text()),
            status.body[Field::incarnation].number(), status.body[Field::applied].number(),
            std::string(status.body[Field::cluster_name].text()),
            status.body[Field::epoch].number()};
}

Mirror::Mirror(blocking::Client& source, blocking::Client& target, MirrorSettings settings,
               std::function<void(std::string_view)> tell)
    : source_(source),
      target_(target),
      settings_(std::move(settings)),
      tell_(std::move(tell)),
      notes_(target, fmt::format("{}mirror/{}-{:08x}/", settings_.notes, settings_.prefix.size(),
                                 crc32c(settings_.prefix))),
      floor_(target, tell_),
      keys_(KeyRange::of_prefix(settings_.prefix)) {}

void Mirror::step(Clock::time_point deadline) {
    try {
        if (!feed_) begin();
        const bool keeps_up = follow(place_.copy_from ? Clock::now() : deadline);
        // Changes come first, or the copy would leave the watch behind.
        if (place_.copy_from && keeps_up) copy_page();
        if (Clock::now() >= noted_at_ + kSaveEvery) save();
    } catch (const blocking::ChangesGone& gone) {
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

void Mirror::finish() {
    save();
    rewrite_expiring_keys(Ttls::given);
}

std::optional<std::uint64_t> Mirror::revision() const {
    if (place_.copy_from || changes_gone_ || place_.from == 0) return std::nullopt;
    return place_.from - 1;
}

void Mirror::begin() {
    if (!started_)
        for (blocking::Client* cluster : {&source_, &target_})
            blocking::ClusterFacts::settled(*cluster);
    const SourceState source = state_of(source_, settings_.prefix);
    const SourceState target = state_of(target_, settings_.prefix);
    if (source.cluster == target.cluster && source.incarnation == target.incarnation)
        throw Failure(Exit::refused, "the source and the target are the same cluster",
                      "SOURCE is read; --endpoints names the cluster that is written");
    // A mirror that is refused must not take the claim from one that runs.
    expect_safe(source);
    source_epoch_ = source.epoch;
    keep_above(source.revision);
    if (!settings_.keep_revisions) floor_.compact_past_of(source.revision);
    source_stop_ = ChangeRoute::stop_of(source.cluster, source.incarnation);
    target_stop_ = ChangeRoute::stop_of(target.cluster, target.incarnation);
    const std::optional<Place> place = noted_place();
    steps_max_ = probe_steps_max();
    const bool same = place && place->continues_in(source);
    if (place && !same && !changes_gone_)
        tell_("comparing all keys again: the source was restored or recovered");
    write({}, same && !changes_gone_
                  ? *place
                  : Place{source.cluster, source.incarnation, source.revision + 1, 0,
                          settings_.prefix, place && place->has_ttls});
    if (place_.has_ttls && !place_.copy_from) rewrite_expiring_keys(Ttls::removed);
    if (!std::exchange(started_, true) && settings_.replace) replaces_up_to_ = source.revision;
    changes_gone_ = false;
    waiting_.clear();
    waiting_bytes_ = 0;
    feed_.emplace(source_,
                  blocking::WatchTarget{.key = settings_.prefix,
                                        .prefix = true,
                                        .from = place_.from,
                                        .from_part = place_.from_part,
                                        .incarnation = place_.incarnation,
                                        .progress_ms = kMirrorProgressMs},
                  tell_);
}

// Throws unless following this source can only delete keys that were deleted there, or that the
// user has asked to replace.
void Mirror::expect_safe(const SourceState& source) {
    const blocking::Reply note = answer_of(target_, client::Get{notes_.key(kPlaceNote)});
    const std::optional<Place> place = place_in(note.body[Field::value].text());
    if (place && place->continues_in(source)) return;
    const bool replace = settings_.replace && !started_;
    const char* next =
        "the target was not changed; if this is the right source, start the mirror "
        "with --replace to make the target equal to it";
    if (!replace && place && place->cluster != source.cluster)
        throw Failure(
            Exit::refused,
            fmt::format("the target mirrors the cluster with ID {}, but the source is cluster {} "
                        "with ID {}",
                        escaped(place->cluster), in_quotes(source.name), escaped(source.cluster)),
            next);
    if (!replace && place && place->belongs_to(source))
        throw Failure(Exit::refused,
                      fmt::format("the source has lost changes: it is at revision {}, but the "
                                  "target has its revision {}",
                                  source.revision, place->from - 1),
                      next);
    const std::optional<std::string> key = first_mirrored(target_);
    if (!key) return;
    if (!replace && !place)
        throw Failure(Exit::refused,
                      fmt::format("the target has keys of its own, such as {}",
                                  in_quotes(key->substr(0, 64))),
                      "nothing was written; --replace overwrites and deletes them, and --prefix "
                      "mirrors only some keys");
    // After an earlier mirror, the target may be the only copy of what the source has lost.
    if (place && !first_mirrored(source_))
        throw Failure(Exit::refused,
                      "the source has no keys, so mirroring it would empty the target",
                      "the target was not changed; if the source has lost its data, mirror in the "
                      "other direction; otherwise delete the target's keys with raftbus delete");
}

void Mirror::expect_same_source() {
    if (place_.continues_in(state_of(source_, settings_.prefix))) return;
    throw Failure(Exit::not_executed, "the source was replaced or restored during the copy");
}

void Mirror::expect_no_echo(const Value& change) const {
    ChangeRoute route = own_route();
    route.add(change[Field::traceparent].text());
    if (!route.passes(target_stop_)) return;
    if (change[Field::revision].number() <= replaces_up_to_)
        throw blocking::ChangesGone(Exit::refused,
                                    "the source was a mirror of the target in the meantime");
    throw Failure(Exit::refused,
                  fmt::format("mirrors form a loop: the change of key {} came from the target",
                              in_quotes(change[Field::key].text().substr(0, 64))),
                  "mirror each prefix in one direction only; if the other mirror has ended, start "
                  "this one with --replace");
}

void Mirror::keep_above(std::uint64_t revision) {
    if (!settings_.keep_revisions) floor_.keep_above(revision, source_epoch_);
}

// Claims the notes, so that no earlier write changes them afterwards.
std::optional<Mirror::Place> Mirror::noted_place() {
    std::optional<Notes::Found> found = claimed_ ? notes_.claim_again() : notes_.claim();
    if (!found)
        throw Failure(Exit::refused,
                      "another mirror of this prefix has taken over, or the target has lost keys",
                      "if no other mirror runs, start this one again");
    claimed_ = true;
    return place_in((*found)[std::string(kPlaceNote)]);
}

std::optional<Mirror::Place> Mirror::place_in(std::string_view text) {
    const auto note = from_json(text);
    if (!note || (*note)[Field::from].number() == 0) return std::nullopt;
    Place place{std::string((*note)[Field::cluster].text()), (*note)[Field::incarnation].number(),
                (*note)[Field::from].number(), (*note)[Field::from_part].number()};
    if (!(*note)["copy_from"].empty()) place.copy_from = (*note)["copy_from"].text();
    place.has_ttls = (*note)["has_ttls"].is_true();
    return place;
}

std::optional<std::string> Mirror::first_mirrored(blocking::Client& cluster) const {
    for (KeyPage page{.rest = settings_.prefix}; page.rest;) {
        page = page_of(cluster, keys_, *page.rest);
        for (const auto& [key, value] : page.pairs)
            if (mirrored(key)) return key;
    }
    return std::nullopt;
}

// Sends a transaction whose large branch is never carried out.
std::size_t Mirror::probe_steps_max() {
    NativeRequest request;
    ListWriter steps = client::TxnWriter(request.fields()).otherwise();
    for (std::size_t i = 0; i < kWideStepsMax + 2; ++i)
        steps.add(client::Get{notes_.key(kPlaceNote)});
    const blocking::Reply reply = target_.call(std::move(request), blocking::Effect::reads);
    return reply.ok() ? kWideStepsMax : kStepsMax;
}

// Returns false if the batch was full: more changes may be waiting.
bool Mirror::follow(Clock::time_point deadline) {
    while (!batch_full()) {
        const bool whole = !waiting_.empty() && !waiting_.back()[Field::more].is_true();
        std::optional<Value> change = feed_->next(whole ? Clock::now() : deadline);
        if (!change) break;
        if (mirrored((*change)[Field::key].text())) expect_no_echo(*change);
        waiting_bytes_ += change_bytes(*change);
        waiting_.push_back(std::move(*change));
    }
    const bool full = batch_full();
    Place place = place_;
    KeyWrites steps;
    ChangeRoute route = own_route();
    for (std::size_t left = batch_size(); left > 0; --left, waiting_.pop_front()) {
        const Value& change = waiting_.front();
        const bool more = change[Field::more].is_true();
        place.from = change[Field::revision].number() + (more ? 0 : 1);
        place.from_part = more ? change[Field::part].number() + 1 : 0;
        waiting_bytes_ -= change_bytes(change);
        std::string key(change[Field::key].text());
        if (!mirrored(key) || (place.copy_from && key >= *place.copy_from)) continue;
        route.add(change[Field::traceparent].text());
        steps.push_back({.key = std::move(key)});
        if (change[Field::event].text() == "set") steps.back().value = change[Field::value].text();
    }
    if (waiting_.empty()) {  // the feed also knows of revisions without changes
        place.from = feed_->position().from.value();
        place.from_part = feed_->position().from_part;
    }
    const std::size_t count = steps.size();
    if (count > 0) {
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

// Compares as far as both pages reach, and writes what differs.
void Mirror::copy_page() {
    KeyPage wanted = page_of(source_, keys_, *place_.copy_from);
    const KeyPage present = page_of(target_, keys_, *place_.copy_from, wanted.rest);
    if (!present.pairs.empty()) expect_same_source();
    Place after = place_;
    after.copy_from = present.rest ? present.rest : wanted.rest;
    if (present.rest)
        wanted.pairs.erase(wanted.pairs.lower_bound(*present.rest), wanted.pairs.end());
    after.has_ttls = place_.has_ttls && after.copy_from;
    KeyWrites steps;
    for (const auto& [key, value] : present.pairs)
        if (mirrored(key) && !wanted.pairs.contains(key)) steps.push_back({.key = key});
    for (auto& [key, value] : wanted.pairs) {
        if (!mirrored(key)) continue;
        const auto there = present.pairs.find(key);
        if (there == present.pairs.end() || there->second != value || place_.has_ttls)
            steps.push_back({key, std::move(value)});
        ++copied_;
    }
    write_in_parts(std::move(steps), after);
}

// A scan does not show which keys expire, so each key is read. The keys that get a TTL are listed
// at the target, because some have just expired at the source. Those that lose it are listed at the
// source, because some have expired only at the target.
void Mirror::rewrite_expiring_keys(Ttls ttls) {
    constexpr std::uint64_t kReadsInFlight = 256;
    const bool gives = ttls == Ttls::given;
    // The source refuses to read a key that is longer than its present limit.
    const std::uint64_t key_bytes_max =
        blocking::ClusterFacts::lowest(source_, "key-bytes-max").value_or(UINT64_MAX);
    blocking::BulkWriter reader(source_, kReadsInFlight);
    for (KeyPage page{.rest = settings_.prefix}; page.rest;) {
        page = page_of(gives ? target_ : source_, keys_, *page.rest);
        KeyWrites steps;
        for (const std::string& key : std::views::keys(page.pairs)) {
            if (!mirrored(key) || key.size() > key_bytes_max) continue;
            reader.read(client::Get{.key = key, .with_ttl = true}, [&](const Value& reply) {
                if (!reply[Field::found].is_true())
                    steps.push_back({.key = key});
                else if (const std::uint64_t ttl_ms = reply[Field::ttl_ms].number())
                    steps.push_back(
                        {key, std::string(reply[Field::value].text()), gives ? ttl_ms : 0});
            });
        }
        reader.finish();
        if (steps.empty()) continue;
        place_.has_ttls = true;
        write_in_parts(std::move(steps), place_);
    }
    if (gives) return;
    place_.has_ttls = false;
    write({}, place_);
}

void Mirror::write_in_parts(KeyWrites steps, const Place& after) {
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

void Mirror::write(KeyWrites steps, const Place& place, const ChangeRoute& route) {
    Value::Map note{{"prefix", Blob{settings_.prefix}},
                    {"cluster", place.cluster},
                    {"incarnation", place.incarnation},
                    {"from", place.from},
                    {"from_part", place.from_part}};
    if (place.copy_from) note.emplace_back("copy_from", Blob{*place.copy_from});
    if (place.has_ttls) note.emplace_back("has_ttls", true);
    steps.push_back({notes_.key(kPlaceNote), to_json(note)});
    NativeRequest request = notes_.guarded(steps);
    request.add(Field::traceparent, route.traceparent());
    const blocking::Reply reply =
        answer_of(target_, std::move(request), blocking::Effect::writes_once);
    if (!reply.body[Field::succeeded].is_true())
        throw Failure(Exit::not_executed,
                      "the mirror's progress records in the target were changed");
    floor_.reached(reply.body[Field::revision].number());
    place_ = place;
    noted_from_ = place.from;
    noted_at_ = Clock::now();
}

}  // namespace raftbus::cli::moving
