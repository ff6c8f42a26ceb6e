// SPDX-License-Identifier: MPL-2.0
// replica: a state in memory that a test can feed, flush, restart, and replace by another's.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "messages/protocol/value_codec.hpp"
#include "messages/raft/versions.hpp"
#include "sim/sim_base.hpp"
#include "storage/commands/transaction.hpp"
#include "tests/testing/commands.hpp"

namespace raftbus::testing {

class Replica {
public:
    explicit Replica(const KvLayersOptions& options = {}, std::uint32_t version = kVersions.newest)
        : options_(options), state_(std::make_unique<KvLayers>(base_, options)) {
        configure(version);
    }

    // Applies the batch in turns of `budget` units of work.
    std::vector<CommandOutcome> apply(const Batch& batch, std::uint64_t budget = UINT64_MAX) {
        std::vector<CommandOutcome> outcomes;
        for (std::size_t turns = 0;; ++turns) {
            CHECK(turns < 1'000'000, "every turn makes progress");
            Work work(budget);
            if (state_->apply_some(batch, &outcomes, work)) break;
            if (const auto skip = state_->begin_skip_tombstones()) {
                skip();
                state_->end_skip_tombstones();
            }
        }
        log.push_back(batch);
        return outcomes;
    }
    CommandOutcome run(const Command& command) { return apply(next_batch({command})).at(0); }
    CommandOutcome run(const Transaction& steps, Command command = {}) {
        std::string packed;
        append_transaction(packed, steps);
        command.kind = CommandKind::transaction;
        command.value = packed;
        return run(command);
    }
    // Applies an entry without commands, at that time.
    void tick(std::int64_t ms) {
        time = WallTime(ms * 1'000);
        Batch batch = no_op_batch(next(), Term(1));
        batch.header.time = time;
        apply(batch);
    }
    // Applies a configuration. `restored`: it begins an incarnation.
    void configure(std::uint32_t version, bool restored = false) {
        Configuration configuration =
            configuration_of({{NodeId(1), true, "tcp://127.0.0.1:1", ""}});
        configuration.version = version;
        if (restored) {
            configuration.incarnation.id = 7;
            configuration.incarnation.since = next();
            configuration.incarnation.cause = Incarnation::Cause::restored;
        }
        Batch batch = no_op_batch(next(), Term(1));
        batch.header.kind = BatchKind::config;
        batch.body = SharedBytes::own(encode_configuration(configuration));
        apply(batch);
    }
    Batch next_batch(const std::vector<Command>& commands) const {
        Batch batch = batch_of(next(), Term(1), commands);
        batch.header.time = time;
        return batch;
    }

    void flush() {
        state_->begin_flush()();
        state_->end_flush();
    }
    void restart() {
        flush();
        state_ = std::make_unique<KvLayers>(base_, options_);
    }
    void install_from(Replica& other) {
        other.flush();
        const auto snapshot = other->make_snapshot();
        auto incoming = state_->receive_snapshot();
        incoming->append(snapshot->read(0, snapshot->size()));
        const Status done = state_->begin_install(std::move(incoming), snapshot->last(), {})();
        CHECK(done.ok(), "the snapshot is sound");
        state_->end_install(true);
    }

    LogIndex next() const { return state_->applied().index.next(); }
    sim::SimBase& base() { return *base_; }
    KvLayers& operator*() { return *state_; }
    KvLayers* operator->() { return state_.get(); }

    WallTime time{1'000'000};  // of the next batches
    std::vector<Batch> log;

private:
    const KvLayersOptions options_;
    const std::shared_ptr<sim::SimBase> base_ = std::make_shared<sim::SimBase>();
    std::unique_ptr<KvLayers> state_;
};

// The id in the outcome of a command that grants a lease.
inline std::uint64_t lease_in(const CommandOutcome& outcome) {
    return unpack(std::get<Transacted>(outcome).reply.view()).value()["lease"].number();
}

}  // namespace raftbus::testing
