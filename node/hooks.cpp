// SPDX-License-Identifier: MPL-2.0
#include "node/hooks.hpp"

#include "actors/replicator/replicator.hpp"
#include "node/actor_tap.hpp"
#include "node/recording/recorder.hpp"
#include "storage/machine/machine_type.hpp"

namespace raftbus::node {

void fail_fatally(const std::string& message, const NodeHooks& hooks, spdlog::logger& log) {
    log.error("fatal: {}", message);
    log.flush();
    hooks.on_failure(message, /*of_machine=*/false);
}

bool handles_machine_failure() try {
    if (const std::exception_ptr failure = std::current_exception())
        std::rethrow_exception(failure);
    return false;
} catch (const MachineFailed&) {
    return true;
} catch (...) {
    return false;
}

std::unique_ptr<Actor> with_tap(std::unique_ptr<Actor> actor, ActorName name,
                                const NodeHooks& hooks, const recording::Recorder& recorder) {
    const auto of_gateway = [&hooks](const AnyMessage& message) {
        if (const auto* changed = message.get_if<LeaderChanged>())
            hooks.on_leader(changed->term, changed->leader);
        if (const auto* judged = message.get_if<StateJudged>())
            hooks.on_trouble(NodeTrouble::diverged, judged->diverged.has_value());
        if (const auto* cluster = message.get_if<ClusterChanged>(); cluster && cluster->expelled)
            hooks.on_trouble(NodeTrouble::removed, true);
    };
    const auto of_replicator = [&hooks, &recorder, reported = false](const AnyMessage&) mutable {
        const bool lost = recorder.replicator().has_wrong_directory();
        if (std::exchange(reported, lost) != lost) hooks.on_trouble(NodeTrouble::data_lost, lost);
    };
    if (name == ActorName::gateway) return std::make_unique<ActorTap>(std::move(actor), of_gateway);
    if (name != ActorName::replicator) return actor;
    return std::make_unique<ActorTap>(std::move(actor), of_replicator);
}

}  // namespace raftbus::node
