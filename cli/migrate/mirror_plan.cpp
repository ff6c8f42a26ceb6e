// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/mirror_plan.hpp"

#include <fmt/format.h>

#include "base/crc32c.hpp"
#include "base/program/display.hpp"
#include "cli/data/requests.hpp"
#include "cli/migrate/change_route.hpp"
#include "cli/migrate/comparison.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"
#include "clients/cpp/core/endpoints.hpp"
#include "messages/protocol/field.hpp"

namespace raftbus::cli::moving {
namespace {

constexpr const char* kIfRightSource =
    "the target may hold the only copy of some writes, so export it first. If this is the right "
    "source, --replace then makes the target equal to it";

class MirrorCheck {
public:
    MirrorCheck(const MirrorEnds& ends, const MirrorRequest& request, Plan& plan)
        : ends_(ends), request_(request), plan_(plan) {}

    MirrorStart run() {
        read_place();
        MirrorStart start{state_of(ends_.source, ends_.prefix),
                          state_of(ends_.target, ends_.prefix)};
        const SourceState& source = start.source;
        if (source.cluster == start.target.cluster &&
            source.incarnation == start.target.incarnation)
            throw Failure(Exit::refused, "the source and the target are the same cluster",
                          "SOURCE is read; --endpoints names the cluster that is written");
        const bool continues = !request_.replaces && place_ && check_source(source);
        if (!request_.replaces) check_target();
        start.replaces = request_.replaces;
        start.resumes = continues && check_changes(source, start.target);
        start.place = start.resumes ? *place_
                                    : MirrorPlace{.cluster = source.cluster,
                                                  .incarnation = source.incarnation,
                                                  .from = source.revision + 1,
                                                  .copy_from = ends_.prefix,
                                                  .is_exclusive = true};
        check_keys(start);
        if (!continues) check_emptying();
        if (!ends_.keep_revisions)
            RevisionFloor(ends_.target, ends_.tell).check_keep_above(source.revision, plan_);
        return start;
    }

private:
    void read_place() {
        const blocking::Reply note =
            answer_of(ends_.target, client::Get{ends_.own_notes() + std::string(kPlaceNote)});
        place_ = MirrorPlace::decode(note.body[Field::value].text());
        noted_at_ = note.body[Field::revision].number();
    }

    // ---- the source

    // Returns true if the source is the one that the target has followed, and has lost nothing.
    bool check_source(const SourceState& source) {
        const MirrorPlace& place = place_.value();
        std::string fault;
        if (place.cluster != source.cluster)
            fault = fmt::format(
                "the target mirrors the cluster with ID {}, but the source is cluster {} with ID "
                "{}",
                escaped(place.cluster), in_quotes(source.name), escaped(source.cluster));
        else if (place.incarnation != source.incarnation)
            fault =
                "the source was restored or recovered, so it may have lost changes that the "
                "target has";
        else if (const std::uint64_t reached = std::max(place.from - 1, place.witness.revision);
                 reached > source.revision)
            fault = fmt::format(
                "the source has lost changes: it is at revision {}, but the target "
                "has its revision {}",
                source.revision, reached);
        else if (!has_write(place.witness))
            fault =
                fmt::format("the source has lost changes: it lacks the write of {} at revision {}",
                            in_quotes(place.witness.key.substr(0, 64)), place.witness.revision);
        if (!fault.empty())
            plan_.findings.push_back({&Policy::other_source, fault, kIfRightSource});
        return fault.empty();
    }

    // Returns true unless the source certainly never had the write.
    bool has_write(const MirrorPlace::Witness& witness) {
        if (witness.revision == 0) return true;
        const auto is_witness = [&](const Value& write) {
            return write[Field::revision].number() == witness.revision &&
                   crc32c(write[Field::value].text()) == witness.checksum;
        };
        const blocking::Reply now =
            ends_.source.call(client::Get{witness.key}, blocking::Effect::reads);
        if (now.error() == ErrorCode::too_large) return true;  // The limit of keys was lowered.
        const std::uint64_t revision = blocking::succeeded(now).body[Field::revision].number();
        if (revision != 0 && revision < witness.revision) return false;
        if (is_witness(now.body)) return true;
        try {
            return replays({.key = witness.key, .from = witness.revision}, witness.revision,
                           is_witness);
        } catch (const blocking::ChangesGone&) {
            return true;
        }
    }

    // Returns true if the source still has the changes after the place. A plan that counts the keys
    // reads all of these changes, and so finds a loop before the first write.
    bool check_changes(const SourceState& source, const SourceState& target) try {
        if (request_.changes_gone) return false;
        const std::uint64_t from = place_.value().from;
        if (from > source.revision) return true;
        const std::string source_stop = ChangeRoute::stop_of(source.cluster, source.incarnation);
        const std::string target_stop = ChangeRoute::stop_of(target.cluster, target.incarnation);
        std::optional<Finding> echo;
        const auto is_enough = [&](const Value& change) {
            if (ends_.mirrors(change[Field::key].text()))
                echo = echo_in(change, source_stop, target_stop);
            return echo || !request_.counts;
        };
        replays({.key = ends_.prefix, .prefix = true, .from = from},
                request_.counts ? source.revision : from, is_enough);
        if (echo) plan_.findings.push_back(std::move(*echo));
        return true;
    } catch (const blocking::ChangesGone& gone) {
        ends_.tell(fmt::format("comparing all keys again: {}", gone.what()));
        return false;
    }

    // Watches up to the revision `last`, which the source has reached, until a change fits.
    bool replays(blocking::WatchTarget watch, std::uint64_t last,
                 const std::function<bool(const Value&)>& fits) {
        constexpr std::chrono::milliseconds kSilence{100};
        watch.progress_ms = kSilence.count();
        blocking::WatchFeed feed(ends_.source, std::move(watch), ends_.tell);
        while (feed.position().from <= last)
            if (const auto change = feed.next(blocking::WatchFeed::Clock::now() + kSilence);
                change && fits(*change))
                return true;
        return false;
    }

    // ---- the target

    ScanItems names_in(blocking::Client& cluster) const {
        return ScanItems(cluster, KeyRange::of_prefix(ends_.prefix),
                         {.keys = {}, .keys_only = true})
            .unpinned();
    }

    std::optional<std::string> first_mirrored(blocking::Client& cluster) const {
        for (ScanItems keys = names_in(cluster); keys.item(); keys.next())
            if (const std::string_view key = (*keys.item())[0].text(); ends_.mirrors(key))
                return std::string(key);
        return std::nullopt;
    }

    void check_target() {
        if (place_) {
            if (const auto key = place_->foreign ? place_->foreign : first_foreign())
                plan_.findings.push_back(foreign_write(*key));
        } else if (const auto key = first_mirrored(ends_.target)) {
            plan_.findings.push_back(
                {&Policy::used_target,
                 fmt::format("the target has keys of its own, such as {}",
                             in_quotes(key->substr(0, 64))),
                 "--replace overwrites and deletes them, and --prefix mirrors only some keys"});
        }
    }

    // Each write of a mirror also writes its note, so a newer key is another client's.
    std::optional<std::string> first_foreign() {
        std::uint64_t noted_at = noted_at_;
        for (ScanItems keys = names_in(ends_.target); keys.item(); keys.next()) {
            const std::string_view key = (*keys.item())[0].text();
            const std::uint64_t revision = (*keys.item())[2].number();
            if (revision <= noted_at || !ends_.mirrors(key)) continue;
            // An earlier mirror may still be running.
            noted_at =
                answer_of(ends_.target, client::Get{ends_.own_notes() + std::string(kPlaceNote)})
                    .body[Field::revision]
                    .number();
            if (revision > noted_at) return std::string(key);
        }
        return std::nullopt;
    }

    // ---- the keys

    void check_keys(const MirrorStart& start) {
        const MirrorPlace& place = start.place;
        const auto each = [&](const VisitRecord& visit) {
            ScanItems keys = ScanItems(ends_.source, KeyRange::of_prefix(ends_.prefix)).unpinned();
            for (; keys.item(); keys.next()) {
                const Value& item = *keys.item();
                const std::string_view key = item[0].text(), value = item[1].text();
                if (!ends_.mirrors(key)) continue;
                visit({.key = key,
                       .value_bytes = value.size(),
                       .digest = digest_of(value),
                       .was_moved = item[2].number() < place.from &&
                                    (!place.copy_from || key < *place.copy_from)});
            }
        };
        // A mirror that only follows would otherwise scan both clusters at each start.
        if (!place.copy_from && !request_.counts)
            return check_protection(start.source.is_protected, ends_.target, plan_);
        constexpr std::uint64_t kNotes = 2;
        compare({.name = "mirror",
                 .each = each,
                 .old_keys = OldKeys::made_equal,
                 .prefix = ends_.prefix,
                 .is_protected = start.source.is_protected,
                 .notes = ends_.notes,
                 .new_notes = place_ ? 0 : kNotes},
                &ends_.target, plan_);
        const bool deletes_by_comparing =
            plan_.deletes.count > 0 && place.copy_from && plan_.last_deleted >= *place.copy_from;
        if (deletes_by_comparing && place_ && !place_->is_exclusive)
            plan_.findings.push_back(
                {&Policy::used_target,
                 fmt::format("the source lacks keys of the target, such as {}, and the earlier "
                             "mirror did not record who wrote them",
                             in_quotes(plan_.last_deleted.substr(0, 64))),
                 "--dry-run lists them, and --replace deletes them"});
    }

    // After an earlier mirror, the target may be the only copy of what the source has lost.
    void check_emptying() {
        if (plan_.deletes.count == 0 || (!place_ && !ends_.prefix.empty()) ||
            first_mirrored(ends_.source))
            return;
        plan_.findings.push_back(
            {&Policy::emptied_target,
             "the source has no keys, so mirroring it would empty the target",
             "if the source has lost its data, mirror in the other direction; otherwise delete the "
             "target's keys with raftbus delete"});
    }

    const MirrorEnds& ends_;
    const MirrorRequest request_;
    Plan& plan_;
    std::optional<MirrorPlace> place_;  // The place that the target has noted.
    std::uint64_t noted_at_ = 0;        // The revision of that note in the target.
};

}  // namespace

std::string MirrorEnds::own_notes() const {
    return fmt::format("{}mirror/{}-{:08x}/", notes, prefix.size(), crc32c(prefix));
}

blocking::Reply answer_of(blocking::Client& cluster, NativeRequest request,
                          blocking::Effect effect) {
    blocking::Reply reply = cluster.call(std::move(request), effect);
    try {
        blocking::succeeded(reply);
    } catch (const blocking::Refused& refusal) {
        throw blocking::Refused(
            {refusal.exit, fmt::format("{}: {}", short_form(reply.endpoint), refusal.what()),
             refusal.next},
            refusal.error, refusal.curable);
    }
    return reply;
}

// The client asks the node that answered last. If it has to ask another one, that may lag behind.
SourceState state_of(blocking::Client& cluster, const std::string& prefix) {
    const blocking::Reply read = answer_of(cluster, client::Get{prefix.empty() ? "." : prefix});
    const blocking::Reply status = answer_of(cluster, client::Status{});
    if (status.endpoint != read.endpoint)
        throw Failure(Exit::not_executed, "a node has stopped answering", "try again");
    return {.cluster = std::string(status.body[Field::cluster].text()),
            .incarnation = status.body[Field::incarnation].number(),
            .revision = status.body[Field::applied].number(),
            .name = std::string(status.body[Field::cluster_name].text()),
            .epoch = status.body[Field::epoch].number(),
            .is_protected = is_protected(status.body)};
}

MirrorStart plan_mirror(const MirrorEnds& ends, const MirrorRequest& request, Plan& plan) {
    return MirrorCheck(ends, request, plan).run();
}

Finding foreign_write(std::string_view key) {
    return {&Policy::used_target,
            fmt::format("another client has written the key {} in the target",
                        in_quotes(key.substr(0, 64))),
            "to discard the writes of other clients, start the mirror with --replace"};
}

std::optional<Finding> echo_in(const Value& change, const std::string& source_stop,
                               const std::string& target_stop) {
    ChangeRoute route(source_stop);
    route.add(change[Field::traceparent].text());
    if (!route.passes(target_stop)) return std::nullopt;
    return Finding{&Policy::other_source,
                   fmt::format("mirrors form a loop: the change of key {} came from the target",
                               in_quotes(change[Field::key].text().substr(0, 64))),
                   "mirror each prefix in one direction only; if the other mirror has ended, start "
                   "this one with --replace"};
}

}  // namespace raftbus::cli::moving
