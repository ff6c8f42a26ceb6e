// SPDX-License-Identifier: MPL-2.0
// forgetful: a state that skips commands it was told to apply: fault injection, for tests of how a
// node notices that and says so (docs/internals/development.md).
//
// Owns: nothing but which batches it skips; everything else is up to the state beneath.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/commands/command.hpp"
#include "storage/kv/forwarding.hpp"

namespace raftbus {

class KvForgetful : public KvForwarding {
public:
    // True for a batch whose commands are to be counted but not carried out.
    using Forgets = std::function<bool(const Batch&)>;
    KvForgetful(std::unique_ptr<KvState> state, Forgets forgets)
        : KvForwarding(std::move(state)), forgets_(std::move(forgets)) {}

    bool apply_some(const Batch& batch, std::vector<CommandOutcome>* outcomes,
                    Work& work) override {
        const bool forgotten = batch.header.kind == BatchKind::commands && forgets_(batch);
        return KvForwarding::apply_some(forgotten ? without_commands(batch) : batch, outcomes,
                                        work);
    }

private:
    static Batch without_commands(const Batch& batch) {
        std::string body;
        for (std::uint32_t i = 0; i < batch.header.count; ++i) append_command(body, Command{});
        return {batch.header, SharedBytes::own(std::move(body))};
    }

    const Forgets forgets_;
};

}  // namespace raftbus
