// SPDX-License-Identifier: MPL-2.0
// rotten: a state in which some keys cannot be read: fault injection, for tests of what a node does
// about that.
//
// Owns: nothing but which keys; everything else is up to the state beneath.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "storage/commands/command.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/forwarding.hpp"

namespace raftbus {

class KvRotten : public KvForwarding {
public:
    using Rotten = std::function<bool(std::string_view key)>;
    // `healed` is called when a snapshot has replaced the state.
    KvRotten(std::unique_ptr<KvState> state, Rotten rotten, std::function<void()> healed)
        : KvForwarding(std::move(state)), rotten_(std::move(rotten)), healed_(std::move(healed)) {}

    // A deletion looks up its key.
    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                    Work& work) override {
        if (batch.header.kind == BatchKind::commands) {
            CommandReader reader(batch.body.view());
            for (std::uint32_t i = 0; i < batch.header.count; ++i) {
                const Command command = reader.next().value();
                if (command.kind == CommandKind::erase) look_at(command.key);
            }
        }
        return KvForwarding::apply_some(batch, outcomes, work);
    }
    std::optional<Item> get_some(std::string_view key, Work& work) override {
        look_at(key);
        return KvForwarding::get_some(key, work);
    }
    std::optional<ScanAnswer> scan_some(const ScanQuery& query, Work& work) override {
        ScanAnswer answer = KvForwarding::scan_some(query, work).value();
        for (const Item& item : answer.items) look_at(item.key.view());
        return answer;
    }
    std::function<SnapshotJob()> begin_snapshot(const SnapshotOptions& options) override {
        return [this, work = KvForwarding::begin_snapshot(options)] {
            ScanQuery all;
            all.limit = all.bytes_max = UINT64_MAX;
            scan(all);
            return work();
        };
    }
    void end_install(bool installed) override {
        KvForwarding::end_install(installed);
        if (installed) healed_();
    }

private:
    void look_at(std::string_view key) const {
        if (rotten_(key)) throw StateDamaged("the state is damaged: a block's checksum is wrong");
    }

    const Rotten rotten_;
    const std::function<void()> healed_;
};

}  // namespace raftbus
