// SPDX-License-Identifier: MPL-2.0
#include "cli/migrate/revision_floor.hpp"

#include <fmt/format.h>

#include "base/os/clock.hpp"
#include "base/program/interrupt.hpp"
#include "cli/migrate/comparison.hpp"
#include "messages/protocol/field.hpp"
#include "messages/raft/membership.hpp"

namespace raftbus::cli::moving {
namespace {

using blocking::ErrorCode;

// How far the target is put ahead of a source whose revisions are above the floor of the clock.
constexpr std::uint64_t kLeadOfMirror = 1 << 16, kLeadOfImport = 1 << 30;

std::uint64_t by_clock(WallTime time, std::uint64_t epoch) {
    return revision_by_clock(time, WallTime(static_cast<std::int64_t>(epoch))).value;
}

std::uint64_t floor_of_clock(std::uint64_t epoch) {
    return by_clock(wall_now(), epoch) + kIncarnationGap;
}

// The clock orders only revisions that are below its floor, so the epoch moves back if it must.
std::uint64_t epoch_covering(std::uint64_t revision, std::uint64_t epoch) {
    const std::uint64_t floor = floor_of_clock(epoch);
    return revision < floor ? epoch : epoch - std::min(epoch, revision - floor + 1);
}

// An older release added a gap with every restore, so its revisions may be several gaps ahead of
// the clock. That lead is kept: the result then still grows with the time.
std::uint64_t above_for_restore(const RestoredData& data, std::uint64_t epoch) {
    const std::uint64_t now = by_clock(wall_now(), epoch);
    if (now < kIncarnationGap) return data.known;  // the clock is not set
    const std::uint64_t made = by_clock(WallTime(static_cast<std::int64_t>(data.made_us)), epoch);
    const std::uint64_t lead = data.made_at > made ? data.made_at - made : 0;
    const std::uint64_t above = std::max(now, made) + lead / kIncarnationGap * kIncarnationGap;
    return data.known < above + kIncarnationGap ? above : data.known;
}

// The cluster refuses to raise its revisions from here on.
constexpr std::uint64_t kRaisedEnd = kIndexEnd / 2;

std::uint64_t needed_above_past(std::uint64_t source) {
    if (source < kIncarnationGap) return kIncarnationGap;
    return std::max(source + kLeadOfImport, floor_of_clock(0));
}

constexpr const char* kAsAdmin = "repeat the command once with an admin credential";
Finding low_revisions(const std::string& remedy) {
    return {&Policy::revisions,
            "the revisions of the target may be lower than those of the source, so fencing tokens "
            "may fall and new sequence keys may overwrite old ones",
            remedy + "; or accept that with --keep-revisions"};
}

// Sends INCARNATE with this epoch, again if the outcome is unknown.
blocking::Reply incarnate(blocking::Client& cluster, client::Incarnate request,
                          std::uint64_t epoch) {
    constexpr int kAttemptsMax = 3;
    request.epoch = WallTime(static_cast<std::int64_t>(epoch));
    for (int attempt = 1;; ++attempt) {
        const bool doubtful = attempt > 1;
        try {
            blocking::Reply reply = cluster.call(request, blocking::Effect::writes);
            if (doubtful || blocking::exit_of(reply.body) == Exit::unknown)
                blocking::succeeded(reply);
            return reply;
        } catch (const Failure& failure) {
            const bool unknown = failure.exit == Exit::unknown;
            if (interrupt_pending() || (!unknown && !doubtful)) throw;
            if (unknown && attempt < kAttemptsMax) continue;
            throw Failure(
                Exit::unknown,
                fmt::format("whether the revisions were raised is unknown: {}", failure.what()),
                "repeat the command; raising them twice does no harm");
        }
    }
}

}  // namespace

const OptionSpec kKeepRevisions{
    .name = "keep-revisions",
    .help =
        "do not raise the cluster's revisions; fencing tokens may fall, and new sequence keys "
        "may overwrite old ones"};

bool cannot_incarnate(const blocking::Reply& reply) {
    return reply.error() == ErrorCode::bad_request || reply.error() == ErrorCode::unsupported;
}

blocking::Reply RevisionFloor::incarnate_for(const RestoredData& data) {
    const blocking::ClusterFacts facts = blocking::ClusterFacts::settled(target_);
    const std::uint64_t epoch =
        epoch_covering(std::max(data.known, facts.revision()), choose_epoch(facts, data.epoch));
    return incarnate(target_, {.above = LogIndex(above_for_restore(data, epoch))}, epoch);
}

// A source with small revisions was never restored or mirrored into, and stays below one gap.
void RevisionFloor::keep_above(std::uint64_t source, std::uint64_t epoch) {
    raise(std::max(source, kIncarnationGap), source + kLeadOfMirror, epoch);
}

std::optional<RevisionFloor::Jump> RevisionFloor::keep_above_past(std::uint64_t source) {
    return raise(needed_above_past(source), source + kLeadOfImport,
                 source < kIncarnationGap ? std::nullopt : std::optional<std::uint64_t>(0));
}

void RevisionFloor::check_incarnate(std::uint64_t known, Plan& plan) {
    if (target_.key()) target_.ask(client::Keys{});  // Only an admin may do either.
    if (std::max(known, blocking::ClusterFacts::settled(target_).revision()) < kRaisedEnd) return;
    plan.findings.push_back({&Policy::revisions,
                             "the revisions cannot be raised, because they must stay below 2^52",
                             fmt::format("{}accept smaller fencing tokens with --keep-revisions",
                                         known < kRaisedEnd ? "" : "check --above, or ")});
}

void RevisionFloor::check_keep_above(std::uint64_t source, Plan& plan) {
    check_raise(std::max(source, kIncarnationGap), source + kLeadOfMirror, plan);
}

void RevisionFloor::check_keep_above_past(std::uint64_t source, Plan& plan) {
    check_raise(needed_above_past(source), source + kLeadOfImport, plan);
}

void RevisionFloor::check_raise(std::uint64_t needed, std::uint64_t wanted, Plan& plan) {
    if (blocking::ClusterFacts::settled(target_).last_change() > needed) return;
    if (wanted >= kRaisedEnd)
        plan.findings.push_back(
            low_revisions(fmt::format("they cannot be raised above {}", wanted)));
    else if (!is_admin(target_))
        plan.findings.push_back(low_revisions(kAsAdmin));
}

bool RevisionFloor::compact_past_of(std::uint64_t source) {
    const blocking::ClusterFacts facts = blocking::ClusterFacts::settled(target_);
    if (facts.has_history() || !target_is_empty()) return false;
    const std::uint64_t revision =
        std::min(std::max(facts.revision(), reached_), source + kLeadOfImport);
    if (revision <= source) return false;  // The revisions could not be raised.
    const blocking::Reply reply = target_.call(client::Compact{revision}, blocking::Effect::writes);
    if (reply.error() == ErrorCode::compacted) return false;
    if (reply.error() != ErrorCode::unauthorized)
        blocking::succeeded(reply);
    else if (facts.setting("key-versions").value_or(0) != 0)
        warn_(
            fmt::format("warning: the revisions of the source read as an empty past here; run "
                        "etcdctl compact {} with an operator's certificate",
                        revision));
    return reply.ok();
}

// Unless the target is above `needed`, raises it above `wanted` and the floor of the clock.
std::optional<RevisionFloor::Jump> RevisionFloor::raise(std::uint64_t needed, std::uint64_t wanted,
                                                        std::optional<std::uint64_t> source_epoch) {
    if (reached_ > needed) return std::nullopt;
    const blocking::ClusterFacts facts = blocking::ClusterFacts::settled(target_);
    reached(facts.last_change());
    if (reached_ > needed) return std::nullopt;
    const std::uint64_t epoch = epoch_covering(wanted, choose_epoch(facts, source_epoch));
    const std::uint64_t above = std::max(wanted, floor_of_clock(epoch));
    const blocking::Reply reply =
        incarnate(target_, {.above = LogIndex(above), .skip_only = true}, epoch);
    std::string remedy;
    if (cannot_incarnate(reply)) {
        remedy = fmt::format("they cannot be raised above {}: {}", above,
                             reply.body[Field::message].text());
    } else if (reply.error() == ErrorCode::unauthorized) {
        remedy = kAsAdmin;
    } else {
        const std::uint64_t revision = blocking::succeeded(reply).body[Field::revision].number();
        reached(revision + 1);
        return Jump{facts.revision(), revision};
    }
    const Finding finding = low_revisions(remedy);
    throw blocking::Refused({Exit::refused, finding.text, finding.next}, reply.error());
}

// The earlier epoch gives the higher revisions. An unused target has nothing to stay above.
std::uint64_t RevisionFloor::choose_epoch(const blocking::ClusterFacts& target,
                                          std::optional<std::uint64_t> source) {
    const std::uint64_t own = target.epoch();
    if (!source) return own;
    if (*source <= own) return *source;
    if (target.revision() < kIncarnationGap && target_is_empty()) return *source;
    warn_(
        "warning: this cluster is older than the source, so its revisions pass those that a "
        "backup of the source gets elsewhere; to replace it, restore one of its own backups, or "
        "pass --above");
    return own;
}

bool RevisionFloor::target_is_empty() {
    const blocking::Reply reply =
        target_.call(client::Scan{.keys = client::Prefix{}, .limit = 1, .keys_only = true},
                     blocking::Effect::reads);
    return reply.error() != ErrorCode::unauthorized &&
           blocking::succeeded(reply).body[Field::items].list().empty();
}

}  // namespace raftbus::cli::moving
