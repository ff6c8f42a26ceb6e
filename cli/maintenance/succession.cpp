// SPDX-License-Identifier: MPL-2.0
#include "cli/maintenance/succession.hpp"

#include "messages/raft/membership.hpp"

namespace raftbus::cli {

const OptionSpec kSuccessorOption{
    .name = "successor",
    .help = "let the running clients of the backup's cluster move to this one; omit it for a copy"};

Succession::Succession(Session& session, const StateCopy& copy) : session_(session) {
    if (!session.options.on(kSuccessorOption.name)) return;
    if (const auto stored =
            decode_configuration(copy.stored().progress().configuration.body.view()))
        for (const std::uint64_t id : lineage_of(*stored))
            predecessors_ += (predecessors_.empty() ? "" : ",") + id_text(id);
    if (predecessors_.empty())
        throw Failure(Exit::refused, "the backup has no cluster ID, so no client can follow it",
                      "omit --successor, and restart the clients");
    // The cluster refuses this request unless it can store predecessors.
    NativeRequest probe = client::Status{};
    session.client->ask(probe.add(Field::needs_version, kKnowsPredecessors));
}

void Succession::announce() const {
    if (predecessors_.empty()) return;
    // The request may be repeated like a read, because a second execution changes nothing.
    session_.client->ask(client::Incarnate{.succeeds = predecessors_}, blocking::Effect::reads);
    session_.output.note("the clients of the backup's cluster can now move to this cluster");
}

}  // namespace raftbus::cli
