// SPDX-License-Identifier: MPL-2.0
#include "etcd/switch/state_report.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/program/display.hpp"
#include "etcd/api/protobuf.hpp"
#include "etcd/api/url.hpp"
#include "messages/peers/converted_cluster.hpp"

namespace raftbus::etcd::takeover {
namespace {

ReportedMember reported_member(const etcd::database::MemberRecord& member) {
    const auto urls = etcd::parse_urls(fmt::format("{}", fmt::join(member.peer_urls, ",")),
                                       etcd::UrlUse::advertise);
    if (!urls)
        throw Failure(Exit::refused,
                      fmt::format("etcd's member {:x} cannot be converted: {}", member.id,
                                  urls.error().message),
                      "start etcd, and correct the URL with etcdctl member update");
    return {member.id, member.name, urls->front().text(), urls->front().peer_endpoint(),
            member.learner};
}

void note_missing_writes(const etcd::database::WalSummary& wal, StateReport& report) {
    if (wal.missing.empty()) return;
    report.last_write = wal.missing.back().index;
    report.last_write_term = wal.missing.back().term;
    for (const etcd::database::MissingWrite& write : wal.missing)
        if (!report.closed || write.index <= wal.committed) report.last_applicable = write.index;
    report.missing_writes =
        fmt::format("{} write{} that the database lacks, beginning with {} in Raft entry {}",
                    wal.missing.size(), wal.missing.size() == 1 ? "" : "s",
                    wal.missing.front().kind, wal.missing.front().index);
}

// The members of another process's report end up in an identity.
bool has_usable_members(const std::optional<StateReport>& report) {
    const auto is_usable = [](const ReportedMember& member) {
        return parse_endpoint(member.peer).ok();
    };
    return !report || (std::ranges::all_of(report->members, is_usable) &&
                       !std::ranges::all_of(report->members, &ReportedMember::learner));
}

}  // namespace

std::string ReportedMember::text() const {
    return fmt::format("{} ({})", name.empty() ? fmt::format("{:x}", id) : escaped(name),
                       escaped(url));
}

const ReportedMember* StateReport::find(std::uint64_t id) const {
    const auto found = std::ranges::find(members, id, &ReportedMember::id);
    return found == members.end() ? nullptr : &*found;
}

NodeId StateReport::node_of(std::uint64_t id) const {
    const ReportedMember* const found = find(id);
    return NodeId(found == nullptr ? 0 : static_cast<std::uint32_t>(found - members.data() + 1));
}

std::vector<raftbus::Member> StateReport::nodes() const {
    std::vector<raftbus::Member> nodes;
    for (const ReportedMember& one : members)
        nodes.push_back({node_of(one.id), !one.learner, one.peer});
    return nodes;
}

std::string StateReport::cluster_name() const {
    return fmt::format("{}{}-{}", kConvertedClusterPrefix, revision, id_text(fingerprint));
}

std::string MemberOrigin::encode() const {
    return etcd::protobuf::encode(*this);
}

Result<MemberOrigin> MemberOrigin::decode(std::string_view bytes) try {
    auto origin = etcd::protobuf::decode<MemberOrigin>(bytes);
    if (has_usable_members(origin.own) && has_usable_members(origin.chosen)) return origin;
    return Error{"its report has invalid members"};
} catch (const etcd::Malformed& error) {
    return Error{fmt::format("its report cannot be decoded: {}", error.what())};
}

StateReport read_state_report(const EtcdDirectory& directory, const EtcdDatabase& database) {
    const etcd::database::Summary& summary = database.summary();
    const etcd::database::WalSummary wal = database.read_wal(directory.wal_path());
    StateReport report{.cluster = wal.cluster,
                       .member = wal.member,
                       .stored = summary.consistent_index,
                       .applied = wal.applied.index,
                       .applied_term = wal.applied.term,
                       .settled = wal.settled,
                       .exact = summary.has_exact_index() || wal.missing.empty(),
                       .closed = preallocated_wal_files(directory.wal_path()).empty(),
                       .restored = wal.restored,
                       .accounts_changed = summary.auth.users.empty() ? 0 : wal.accounts_changed,
                       .opening = wal.opening};
    for (const etcd::database::MemberRecord& member : database.read_members(wal))
        report.members.push_back(reported_member(member));
    note_missing_writes(wal, report);
    return report;
}

std::vector<ReportedMember> read_latest_members(const EtcdDirectory& directory,
                                                const EtcdDatabase& database) {
    etcd::database::WalSummary wal = database.read_wal(directory.wal_path());
    if (!wal.member_changes.empty())
        wal.settled = std::max(wal.settled, wal.member_changes.back().index);
    std::vector<ReportedMember> members;
    for (const etcd::database::MemberRecord& member : database.read_members(wal))
        members.push_back(reported_member(member));
    return members;
}

}  // namespace raftbus::etcd::takeover
