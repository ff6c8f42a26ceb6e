// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/state_choice.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "messages/peers/member_advice.hpp"

namespace raftbus::etcd::takeover {
namespace {

constexpr std::string_view kRunEtcdAgain =
    "stop the clients, start etcd again on all members, wait until it is healthy, and stop it with "
    "SIGTERM (etcd 3.4 must write a key first)";

std::string owner_of(const StateReport& report) {
    const ReportedMember* const self = report.find(report.member);
    return self != nullptr ? self->text() : fmt::format("member {:x}", report.member);
}

bool have_different_openings(const StateReport& a, const StateReport& b) {
    for (const etcd::database::EntryChecksum& one : a.opening)
        for (const etcd::database::EntryChecksum& other : b.opening)
            if (one.index == other.index && one.crc != other.crc) return true;
    return false;
}

bool has_impossible_revision(const StateReport& older, const StateReport& newer) {
    return older.stored <= newer.applied && older.revision > newer.revision;
}

// Returns why the two states cannot belong to one history; empty if they can. A restore with the
// same flags keeps the cluster's id, and begins the log anew.
std::string contradiction(const StateReport& a, const StateReport& b) {
    if (a.cluster != b.cluster) return "they belong to different clusters of etcd";
    if (a.restored != b.restored) return "only one of them was restored from a snapshot";
    if (a.exact && b.exact && a.applied == b.applied && a.fingerprint != b.fingerprint)
        return fmt::format("they have different data at the same Raft index, {}", a.applied);
    if (have_different_openings(a, b) || has_impossible_revision(a, b) ||
        has_impossible_revision(b, a))
        return "their Raft logs have different histories, as after a restore of only some members";
    if (const auto keys = compare_keys(a.checksums, b.checksums); keys && !keys->equal)
        return fmt::format("they have different data at revision {}", keys->revision);
    return {};
}

bool contradict(const StateReport& a, const StateReport& b) {
    return !contradiction(a, b).empty();
}

Failure refusal_of_pair(const StateReport& a, const StateReport& b, const std::string& reason) {
    const std::string message =
        fmt::format("{} and {} cannot form one cluster: {}", owner_of(a), owner_of(b), reason);
    if (a.restored && b.restored) return {Exit::refused, message, restored_member_advice()};
    return {Exit::refused, message,
            "find the member that differs from the majority, and keep its files, which can be the "
            "intact ones if the others have logged data as not verified; " +
                unusable_member_advice()};
}

Failure refusal_of_lost_writes(const StateReport& report, std::string_view remedy) {
    return {Exit::refused,
            fmt::format("etcd may have acknowledged writes that no database has: {} {}, and its "
                        "WAL has {}",
                        owner_of(report), report.closed ? "was stopped" : "was killed",
                        escaped(report.missing_writes)),
            std::string(remedy)};
}

// An entry of an earlier term than the state's last entry can never follow that entry.
bool has_write_after(const StateReport& member, const StateReport& state) {
    if (member.applied > state.applied && !has_data_of(state, member)) return true;
    return member.last_write > state.applied && member.last_write_term >= state.applied_term;
}

// If a leader has closed its WAL, the newest database has all that this leader has committed. The
// transactions up to `settled` have then had no effect.
bool may_have_applied_write_after(const StateReport& member, const StateReport& newest) {
    return member.last_applicable > (member.closed ? newest.settled : newest.applied);
}

// Applies the two rules of design.md to the reports that one member has.
class StateChooser {
public:
    StateChooser(const StateReport& own, const std::vector<StateReport>& others) : own_(own) {
        reports_.push_back(&own);
        for (const StateReport& other : others)
            if (report_of_member(other.member) == nullptr) reports_.push_back(&other);
        for (const StateReport* report : reports_) {
            const ReportedMember* const self = report->find(report->member);
            if (self != nullptr && !self->learner && !contradict(*report, own))
                candidates_.push_back(report);
        }
        std::ranges::stable_sort(candidates_, {}, [](const StateReport* report) {
            return std::pair(report->settled, report->stored);
        });
    }

    StateChoice choose() const {
        for (const StateReport* other : reports_)
            if (own_.restored && !other->restored) return restored_beside(owner_of(*other));
        // In one history, all states that pass have the same data. The oldest one is tried first,
        // because it exposes a higher index from another history.
        for (const StateReport* state : candidates_)
            if (quorum_has_no_later_write(*state)) return *state;
        return newest_of_all_voters(candidates_.empty() ? own_ : *candidates_.back());
    }

private:
    const StateReport* report_of_member(std::uint64_t id) const {
        const auto found = std::ranges::find(reports_, id, &StateReport::member);
        return found == reports_.end() ? nullptr : *found;
    }

    // A member that is behind cannot decide between two states that contradict each other.
    bool vouches_for(const StateReport& voter, const StateReport& state) const {
        if (contradict(voter, state) || has_write_after(voter, state)) return false;
        const auto is_rival = [&](const StateReport* other) {
            return contradict(*other, state) && !contradict(*other, voter);
        };
        return has_data_of(voter, state) || std::ranges::none_of(reports_, is_rival);
    }

    bool quorum_has_no_later_write(const StateReport& state) const {
        std::size_t voters = 0, vouching = 0;
        for (const ReportedMember& member : state.members) {
            if (member.learner) continue;
            ++voters;
            const StateReport* const report = report_of_member(member.id);
            if (report != nullptr && vouches_for(*report, state)) ++vouching;
        }
        return 2 * vouching > voters;
    }

    StateChoice newest_of_all_voters(const StateReport& newest) const {
        std::vector<const StateReport*> voters;
        std::vector<ReportedMember> missing;
        for (const ReportedMember& member : newest.members) {
            if (member.learner) continue;
            if (const StateReport* const report = report_of_member(member.id))
                voters.push_back(report);
            else
                missing.push_back(member);
        }
        if (!missing.empty()) return MissingReports{missing, reason_to_wait(newest, voters)};
        for (const StateReport* voter : voters)
            for (const StateReport* other : {&own_, &newest})
                if (const std::string reason = contradiction(*voter, *other); !reason.empty())
                    return refusal_of_pair(*other, *voter, reason);
        if (candidates_.empty())
            return refusal_of_pair(own_, *voters.front(), "no voter knows that it is a voter");
        for (const StateReport* voter : voters)
            if (may_have_applied_write_after(*voter, newest))
                return refusal_of_lost_writes(*voter, kRunEtcdAgain);
        return newest;
    }

    std::string reason_to_wait(const StateReport& newest,
                               const std::vector<const StateReport*>& voters) const {
        // A restore with another list of members changes their ids, so such members seem missing.
        for (const StateReport* other : reports_)
            if (own_.restored && contradict(own_, *other))
                return refusal_of_pair(own_, *other, contradiction(own_, *other)).text("; ");
        for (const StateReport* voter : voters)
            for (const StateReport* other : voters)
                if (const std::string reason = contradiction(*voter, *other); !reason.empty())
                    return refusal_of_pair(*voter, *other, reason).what();
        const auto is_voter = [](const ReportedMember& member) { return !member.learner; };
        if (2 * std::ssize(voters) > std::ranges::count_if(newest.members, is_voter))
            for (const StateReport* voter : voters)
                if (has_write_after(*voter, newest))
                    return fmt::format(
                        "the WAL of {} has {}, and a missing member may have acknowledged that "
                        "write; if that member cannot start, {}",
                        owner_of(*voter), escaped(voter->missing_writes), kRunEtcdAgain);
        return "only a quorum of etcd's voters can show which state is the newest";
    }

    const StateReport& own_;
    std::vector<const StateReport*> reports_;  // Each member has at most one.
    // The states of voters that can belong to this member's history, the oldest first. A learner's
    // state is no candidate, because a learner cannot become the leader that distributes it.
    std::vector<const StateReport*> candidates_;
};

}  // namespace

// The fingerprint has no passwords.
bool has_data_of(const StateReport& own, const StateReport& other) {
    return own.fingerprint == other.fingerprint && own.applied >= other.accounts_changed;
}

std::string unverified_part(const StateReport& chosen, const std::vector<StateReport>& reports) {
    if (chosen.members.size() == 1) return {};
    std::uint64_t verified = 0;
    for (const StateReport& other : reports) {
        if (other.member == chosen.member) continue;
        if (other.fingerprint == chosen.fingerprint) return {};
        if (const auto keys = compare_keys(chosen.checksums, other.checksums); keys && keys->equal)
            verified = std::max(verified, keys->revision);
    }
    std::string part = "its leases, users and roles";
    if (verified == 0)
        part +=
            ", and all keys, because no other member has reported a revision that this copy "
            "retains";
    else if (verified < chosen.revision)
        part +=
            fmt::format(", and the writes of revisions {} to {}", verified + 1, chosen.revision);
    return fmt::format(
        "the cluster begins with the data of {}; not verified against a second copy: {}",
        owner_of(chosen), part);
}

Failure restored_beside(const std::string& other) {
    return {Exit::refused,
            fmt::format("this member was restored from a snapshot, but {} was not", other),
            restored_member_advice()};
}

std::optional<Failure> objection_to(const StateReport& chosen, const StateReport& own) {
    if (own.restored && !chosen.restored) return restored_beside(owner_of(chosen));
    std::string reason = contradiction(own, chosen);
    if (reason.empty() && own.applied > chosen.settled && !has_data_of(chosen, own))
        reason = fmt::format(
            "this member has writes up to Raft entry {}, but a quorum has none after entry {}",
            own.applied, chosen.settled);
    if (reason.empty()) return std::nullopt;
    return refusal_of_pair(own, chosen, reason);
}

StateChoice choose_state(const StateReport& own, const std::vector<StateReport>& others) {
    StateChoice choice = StateChooser(own, others).choose();
    if (const auto* chosen = std::get_if<StateReport>(&choice))
        if (std::optional<Failure> objection = objection_to(*chosen, own)) return *objection;
    return choice;
}

StateChoice choose_own_state(const StateReport& own) {
    if (!may_have_applied_write_after(own, own)) return own;
    return refusal_of_lost_writes(
        own, "start etcd once with --force-new-cluster, and stop it with SIGTERM");
}

}  // namespace raftbus::etcd::takeover
