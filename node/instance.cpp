// SPDX-License-Identifier: MPL-2.0
#include "node/instance.hpp"

#include <fmt/format.h>
#include <spdlog/logger.h>

#include <mutex>
#include <optional>

#include "actors/gateway/gateway.hpp"
#include "actors/storage/storage_actor.hpp"
#include "bus/node.hpp"
#include "messages/auth/curve.hpp"
#include "node/host/data_watch.hpp"
#include "node/http/paths.hpp"
#include "node/inspector.hpp"
#include "node/recording/recorder.hpp"
#include "node/startup/actor_options.hpp"
#include "node/startup/address_change.hpp"
#include "node/startup/node_data.hpp"
#include "node/startup/start_report.hpp"
#include "node/startup/trails.hpp"

namespace raftbus::node {

// A node is five actors on a bus, the data that they use, and the ports around them. The members
// are destroyed from the bottom up, so each outlives the threads that use it.
struct NodeInstance::Assembly {
    Assembly(const Options& options, NodeSettings given, const ReadOptions& reread,
             NodeLogger& node_logger, Ports given_ports, NodeHooks node_hooks)
        : settings(std::move(given)),
          hooks(std::move(node_hooks)),
          logger(node_logger),
          log(*logger.logger()),
          inspector(options, settings, reread, logger),
          backups(settings.backups.directory.empty()
                      ? nullptr
                      : std::make_unique<BackupScheduler>(settings.backups, log)),
          data(open_node_data(settings, inspector, hooks, log)),
          config(bus_config_for(settings, data, given_ports, hooks, logger.logger())),
          ports(std::move(given_ports)),
          raft_options(raft_options_for(settings, data)),
          gateway_options(gateway_options_for(settings, data, ports, config)),
          raft_recorder(inspector.tape(recording::Part::raft), raft_options) {
        for (const auto& port : ports) port->open(/*new_node=*/!data.log->last().index, log);
        open_bus();
        start_services();
        remember_address(data, settings);
    }

    // The recorders construct the actors, so that they can record each actor's inputs for a replay.
    std::unique_ptr<Actor> make_actor(ActorName name, Context& context) {
        const RecoveredLog& recovered = data.log->recovered();
        switch (name) {
            case ActorName::election:
                return raft_recorder.make_election(context, recovered.hard_state);
            case ActorName::replicator:
                return raft_recorder.make_replicator(
                    context, recovered, data.state->applied().index, data.state->clock(),
                    data.state->configuration());
            case ActorName::storage:
                return make_storage(context);
            case ActorName::state_machine:
                return data.recorder->make_state_machine(
                    context, *data.state, machine_options_for(settings, data),
                    data.audit ? &*data.audit : nullptr, data.archive ? &*data.archive : nullptr);
            case ActorName::gateway:
                return make_gateway(context);
            case ActorName::bus:
                break;
        }
        CHECK(false, "the bus makes itself");
        return nullptr;
    }

    std::unique_ptr<Actor> make_storage(Context& context) {
        auto actor = data.recorder->make_storage(context, *data.log, settings.repair_advice);
        data.recorder->storage().sync_by(std::bind_front(&Inspector::sync, &inspector));
        return actor;
    }

    std::unique_ptr<Actor> make_gateway(Context& context) {
        auto actor = data.recorder->make_gateway(context, gateway_options);
        Gateway& gateway = data.recorder->gateway();
        gateway.on_slow_request(std::bind_front(&Inspector::on_slow, &inspector));
        if (backups)
            gateway.on_backup_wanted(
                std::bind_front(&BackupScheduler::back_up_soon, backups.get()));
        if (hooks.on_removed)
            gateway.on_removed([this] {
                hooks.on_removed();
                stop();
            });
        return actor;
    }

    void open_bus() {
        for (const auto& port : ports)
            if (port->clients()) config.local_clients.push_back(port->clients());
        if (backups) config.local_clients.push_back(&backups->clients());
        if (hooks.clients) config.local_clients.push_back(hooks.clients);
        config.on_fatal = [this](const std::string& message) {
            inspector.dump_crash();
            hooks.on_failure(message, handles_machine_failure());
        };
        node = or_refuse(Node::open(config, [this](ActorName name, Context& context) {
            auto actor = make_actor(name, context);
            if (hooks.on_leader) actor = with_tap(std::move(actor), name, hooks, raft_recorder);
            return actor;
        }));
    }

    void start_services() {
        const Observed& observed = services.emplace(*this).observed;
        for (const auto& port : ports)
            port->start(observed, [this] {
                const std::scoped_lock lock(closing);
                if (node) node->stop();
            });
    }

    // A port may first let its clients leave, and then stops the node.
    void stop() noexcept {
        bool drains = false;
        for (const auto& port : ports) drains |= port->drain();
        if (!drains) node->stop();
    }

    // Everything that serves the operator while the node exists.
    struct Services {
        explicit Services(Assembly& of)
            : observed{.node = *of.node,
                       .syncs = of.inspector.syncs(),
                       .data = of.settings.data,
                       .settings = of.settings,
                       .memory = *of.data.meters.memory,
                       .records = *of.data.meters.record_cache,
                       .values = of.data.state->values(),
                       .backups = of.backups.get(),
                       .logger = of.logger,
                       .ports = of.ports,
                       .peer_tls = of.hooks.peer_tls,
                       .server_key =
                           of.data.keys ? public_key_of(of.data.keys->file.server_secret) : ""},
              inspecting(of.inspector.start(observed)) {}
        Services(Services&&) = delete;
        ~Services() {
            for (const auto& port : observed.ports) port->stop();
        }

        const Observed observed;
        const std::jthread inspecting;
        std::jthread backing_up, watching;
    };

    const NodeSettings settings;
    const NodeHooks hooks;
    NodeLogger& logger;
    spdlog::logger& log;
    Inspector inspector;
    const std::unique_ptr<BackupScheduler> backups;
    NodeData data;
    NodeConfig config;
    std::mutex closing;  // A port's thread holds it while it uses `node`.
    const Ports ports;
    const RaftOptions raft_options;
    const GatewayOptions gateway_options;
    recording::Recorder raft_recorder;
    std::unique_ptr<Node> node;
    std::optional<Services> services;
};

NodeInstance::NodeInstance(const Options& options, NodeSettings settings, const ReadOptions& reread,
                           NodeLogger& logger, Ports ports, NodeHooks hooks)
    : assembly_(std::make_unique<Assembly>(options, std::move(settings), reread, logger,
                                           std::move(ports), std::move(hooks))) {}

NodeInstance::~NodeInstance() = default;

void NodeInstance::start() {
    Assembly& all = *assembly_;
    Assembly::Services& services = all.services.value();
    log_start(all.log, all.data, all.settings.data);
    if (all.backups) services.backing_up = all.backups->start();
    services.watching = watch_data_directory(all.settings.data, [&all](const std::string& loss) {
        fail_fatally(fmt::format("the data directory {} {} while the node ran. Put it back and "
                                 "restart the node, or replace the node "
                                 "(docs/operations/membership.md)",
                                 all.settings.data, loss),
                     all.hooks, all.log);
    });
    all.node->start();  // It is last, so a node that serves has all its threads.
}

bool NodeInstance::wait() {
    return assembly_->node->wait();
}

void NodeInstance::close() {
    Assembly& all = *assembly_;
    NodeData& data = all.data;
    const bool clean = all.node->wait();
    all.services.reset();
    if (clean) finish_trails(data, all.log);
    {
        const std::scoped_lock lock(all.closing);
        all.node.reset();
    }
    if (!clean) return;
    data.log->seal();
    data.log->note_applied(data.state->applied());
    all.log.info("stopped");
}

void NodeInstance::stop() noexcept {
    assembly_->stop();
}

void NodeInstance::dump_soon() noexcept {
    assembly_->inspector.dump_soon();
}

void NodeInstance::reload_soon() noexcept {
    assembly_->inspector.reload_soon();
}

void NodeInstance::report_crash() noexcept {
    assembly_->node->silence();
    assembly_->inspector.dump_crash();
}

}  // namespace raftbus::node
