// SPDX-License-Identifier: MPL-2.0
#include "node/takeover/former_voters.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <iterator>

#include "node/join.hpp"
#include "node/takeover/state_report.hpp"
#include "storage/disk/posix_disk.hpp"

namespace raftbus::cli {
namespace {

constexpr const char* kFormerVotersFile = "etcd-voters";

// Removes the nodes that were learners in etcd too.
void keep_former_voters(const EtcdDirectory& directory, std::vector<Member>& learners) try {
    const EtcdDatabase database(directory.database_path());
    const std::vector<ReportedMember> members = read_state_report(directory, database).members;
    std::erase_if(learners, [&](const Member& node) {
        const auto member = std::ranges::find(members, node.peer, &ReportedMember::peer);
        return member == members.end() || member->learner;
    });
} catch (const Failure&) {
    // etcd's files are gone, but the affected versions allow only one learner.
    if (learners.size() == 1) learners.clear();
}

}  // namespace

std::vector<std::uint32_t> record_former_voters(const EtcdDirectory& directory) {
    const auto has = [&](const char* name) { return exists_or_fail(directory.node + "/" + name); };
    if (!has(kEtcdOriginFile) || has(kEtcdChoiceFile) || has(kFormerVotersFile)) return {};
    const std::unique_ptr<Disk> disk = or_refuse(open_posix_disk(directory.node));
    std::vector<Member> learners = or_refuse(load_identity(*disk)).value_or(Identity()).members;
    std::erase_if(learners, [](const Member& member) { return member.voter; });
    if (learners.empty()) return {};
    keep_former_voters(directory, learners);
    std::vector<std::uint32_t> nodes;
    for (const Member& learner : learners) nodes.push_back(learner.node.value);
    expect_saved(disk->replace(kFormerVotersFile, fmt::format("{}\n", fmt::join(nodes, " "))),
                 directory.node);
    return nodes;
}

std::vector<std::uint32_t> recorded_former_voters(const std::string& node_directory) {
    std::ifstream file(node_directory + "/" + kFormerVotersFile);
    return {std::istream_iterator<std::uint32_t>(file), {}};
}

std::string former_voter_warning(std::uint32_t node) {
    return fmt::format(
        "n{0} was a voter in etcd, but the switch has made it a learner, so the cluster tolerates "
        "fewer failures; run etcdctl member promote {0:x}",
        node);
}

}  // namespace raftbus::cli
