// SPDX-License-Identifier: MPL-2.0
// replicator_identity: the part of the replicator that knows whether this node's data directory is
// the one that the cluster has bound the node to. With another one the node takes no part; with a
// new one it asks its peers before it votes (actors/replicator/newcomer.hpp).
#include "actors/replicator/replicator.hpp"
#include "messages/text.hpp"

namespace raftbus {

// The log is empty: this may be a first start, or the disk was lost.
bool Replicator::unformed() const {
    return options_.disk && log_.last().index == LogIndex(0) && !log_.configuration().cluster;
}

// The node is being rebuilt, and gets the log from its beginning. Up to this index its peers, and
// the entries themselves, may still know it by the directory that it lost.
bool Replicator::rebuilding() const {
    return log_.last().index < options_.rejoin_at;
}

// The cluster has bound this node to another data directory. This one may lack entries that the
// node has acknowledged from there.
bool Replicator::has_wrong_directory() const {
    if (!options_.disk || rebuilding()) return false;
    const Configuration& configuration = log_.configuration();
    if (unformed()) return newcomer_.is_kept_out();
    const std::uint64_t bound = configuration.disk_of(self_);
    return configuration.cluster && bound && bound != options_.disk;
}

// The node may have been bound to its directory by entries that it lacks, and one that leaves is
// bound no longer. A candidate that needs its vote compares the directory.
bool Replicator::fit_to_vote() const {
    if (unformed()) return newcomer_.may_form(context_.now());
    const Configuration& configuration = log_.configuration();
    return !options_.disk || !configuration.disk_of(self_) ||
           configuration.counts(self_, options_.disk);
}

// Only a new directory can be in doubt: a log that is not empty says to which cluster it belongs.
void Replicator::on(const KeptOut& told, const Envelope&) {
    if (!unformed() || rebuilding() || newcomer_.is_kept_out()) return;
    newcomer_.kept_out();
    context_.log(LogLevel::error,
                 "this node's data directory is new, and " + to_text(told.by) +
                     " has a different directory on record, so this node stays inactive. Restore "
                     "the original directory, or stop the node and run raftbus repair");
}

}  // namespace raftbus
