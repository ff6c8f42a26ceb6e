// SPDX-License-Identifier: MPL-2.0
#include "sim/faults/forger.hpp"

#include "actors/replicator/replicator.hpp"
#include "base/crc32c.hpp"
#include "storage/commands/command.hpp"

namespace raftbus::sim {
namespace {

constexpr std::uint64_t kNoCluster = ~std::uint64_t{0};  // reaches this term or index

std::string rubbish(Random& random) {
    std::string bytes(random.below(40), '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.below(256));
    return bytes;
}

// No command at all, a wrong number of them, or a body that does not match its checksum.
Propose proposal(Term term, Random& random) {
    Propose propose{term, ProposalNumber(random.next() | std::uint64_t{1} << 63), 1, 0, {}};
    std::string body = rubbish(random);
    if (random.below(2) == 0) {
        Command command;
        command.key = "forged";
        command.value = "forged";
        body.clear();
        append_command(body, command);
        propose.count = random.below(2) == 0 ? 2 : 0xffffffff;
    }
    propose.body_crc = crc32c(body) + (random.below(4) == 0 ? 1 : 0);
    propose.body = SharedBytes::own(std::move(body));
    return propose;
}

// After a gap, in an older term, or with a body that is no batch.
Batch unfit(Term term, EntryId last, Random& random) {
    Batch batch;
    batch.header.kind = BatchKind::commands;
    batch.header.first = last.index + (2 + random.below(1'000));
    batch.header.count = 1 + random.below(3);
    batch.header.term = random.below(2) == 0 ? term : Term(term.value - 1);
    batch.body = SharedBytes::own(rubbish(random));
    batch.header.body_crc = crc32c(batch.body.view());
    return batch;
}

MemberChange senseless_change(Random& random) {
    MemberChange change;
    change.kind = static_cast<ChangeKind>(random.below(5));
    change.member.node = NodeId(random.below(2) == 0 ? 0 : 0xffffffff);
    change.member.peer = rubbish(random);
    change.above = LogIndex(kNoCluster);
    return change;
}

}  // namespace

void send_forged(Cluster& cluster, NodeId liar, Random& random) {
    const auto leader = cluster.leader();
    if (!leader) return;
    const Replicator& leads = cluster.node(*leader).replicator();
    const Term term = leads.fence();
    const EntryId last = leads.log().last();
    const Address to_leader{*leader, ActorName::replicator};
    const Address replicator{liar, ActorName::replicator}, gateway{liar, ActorName::gateway};
    const bool itself = *leader == liar;
    const NodeId somebody(static_cast<std::uint32_t>(random.below(cluster.size()) + 1));
    const Address to_somebody{somebody, ActorName::replicator};
    switch (random.below(7)) {
        case 0:
        case 1:
            if (itself) return;  // a node trusts the checksums of its own gateway
            return cluster.send(gateway, to_leader, proposal(term, random));
        case 2:
            return cluster.send(
                gateway, to_leader,
                ChangeMembers{ChangeNumber(random.next()), senseless_change(random)});
        case 3:  // a second leader of the term speaks to the first
            if (itself) return;
            return cluster.send(replicator, to_leader, Heartbeat{term, last.index, Round(1)});
        case 4:
            if (itself) return;
            return cluster.send(replicator, to_leader,
                                AppendEntries{term, last, last.index, {unfit(term, last, random)}});
        case 5:  // a leader sends entries that do not fit
            if (!itself || somebody == liar) return;
            return cluster.send(
                replicator, to_somebody,
                AppendEntries{term, last, LogIndex(0), {unfit(term, last, random)}});
        default:
            if (somebody == liar) return;
            return cluster.send(replicator, to_somebody,
                                Heartbeat{Term(kNoCluster), LogIndex(kNoCluster), Round(1)});
    }
}

}  // namespace raftbus::sim
