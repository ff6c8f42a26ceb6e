// SPDX-License-Identifier: MPL-2.0
#include "sim/machine/machine_reference.hpp"

#include "sim/cluster.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/command_body.hpp"
#include "storage/machine/machine.hpp"

namespace raftbus::sim {

// The reference's state is never flushed or queried.
class MachineReference::Proxy final : public Machine {
public:
    explicit Proxy(MachineReference& reference) : reference_(reference) {}

    Reply apply(std::string_view command, const Entry& entry) override {
        return execute(command, entry, /*wakes=*/false);
    }
    std::optional<std::chrono::system_clock::time_point> wake_time() const override {
        const std::optional<WallTime> time = reference_.wake_time();
        if (!time) return std::nullopt;
        using TimePoint = std::chrono::system_clock::time_point;
        const auto last = std::chrono::duration_cast<Duration>(TimePoint::duration::max());
        return TimePoint(std::min(Duration(time->value), last));
    }
    void wake(const Entry& entry) override { execute({}, entry, /*wakes=*/true); }
    Reply query(std::string_view /*question*/) const override { return {}; }
    void save(std::ostream& /*out*/) const override {}
    void load(std::istream& /*in*/) override {}

private:
    Reply execute(std::string_view command, const Entry& entry, bool wakes) {
        const auto wall = [](std::chrono::system_clock::time_point time) {
            return WallTime(std::chrono::duration_cast<Duration>(time.time_since_epoch()).count());
        };
        MachineReply reply = reference_.execute(
            {entry.index, wall(entry.time), entry.version, command, wall(entry.wall_time), wakes});
        for (const MachineEvent& event : reply.events) entry.publish(event.topic, event.value);
        return {std::move(reply.value), reply.rejected};
    }

    MachineReference& reference_;
};

MachineReference::MachineReference(const KvLayersOptions& options, std::uint64_t seed,
                                   std::function<void(std::uint64_t)> on_executed)
    : check_(*options.machine, seed),
      proxy_type_(*options.machine),
      on_executed_(std::move(on_executed)) {
    proxy_type_.make = [this] { return std::make_unique<Proxy>(*this); };
    KvLayersOptions with_proxy = options;
    with_proxy.machine = &proxy_type_;
    state_ = std::make_unique<KvLayers>(std::make_shared<SimBase>(), with_proxy);
}

void MachineReference::apply(const Batch& batch) {
    state_->apply(batch, nullptr);
    if (!mistake_.empty()) throw MachineMistake(mistake_);
    check_executed_once(batch);
}

MachineReply MachineReference::execute(const MachineCommand& command) try {
    if (!mistake_.empty()) return {};
    const MachineReply reply = executed_[command.index].reply = check_.apply(command);
    on_executed_(command.index);
    return reply;
} catch (const MachineMistake& mistake) {
    mistake_ = mistake.what();
    return {};
}

std::optional<WallTime> MachineReference::wake_time() try {
    return mistake_.empty() ? check_.wake_time() : std::nullopt;
} catch (const MachineMistake& mistake) {
    mistake_ = mistake.what();
    return std::nullopt;
}

void MachineReference::check_executed_once(const Batch& batch) {
    if (batch.header.kind != BatchKind::commands) return;
    CommandBody body(batch.body.view());
    for (LogIndex index = batch.header.first; index < batch.header.end(); index = index.next()) {
        const std::optional<Command> command = body.next();
        const auto executed = executed_.find(index.value);
        if (!command || executed == executed_.end() || command->seq == 0) continue;
        executed->second.session = command->session;
        executed->second.seq = command->seq;
        if (!executed_numbers_.emplace(command->session, command->seq).second)
            throw RuleBroken("the machine executes a retried command again, at entry " +
                             std::to_string(index.value));
    }
}

const MachineReference::Executed* MachineReference::executed_at(std::uint64_t index) const {
    const auto found = executed_.find(index);
    return found == executed_.end() ? nullptr : &found->second;
}

}  // namespace raftbus::sim
