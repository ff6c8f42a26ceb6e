// SPDX-License-Identifier: MPL-2.0
// hosted_machine: a user's machine as one node runs it, with the node's checks of its calls.
#pragma once

#include "node/machine/call_watch.hpp"
#include "node/machine/reply_log.hpp"
#include "storage/log/identity.hpp"

namespace raftbus::node {

// It must outlive the state that is opened with type(), and that state's jobs.
class HostedMachine final : private MachineHost {
public:
    struct Options {
        std::string directory;  // The node must hold the lock of this data directory.
        LogIndex log_end;
        bool accepts_new_replies = false;
    };

    HostedMachine(MachineType type, const Identity& identity, const Options& options,
                  spdlog::logger& log);
    HostedMachine(HostedMachine&&) = delete;

    const MachineType& type() const { return type_; }

private:
    void enter(MachineMethod method, std::uint64_t index) override { calls_.enter(method, index); }
    void leave(MachineMethod method) override { calls_.leave(method); }
    std::uint32_t replied(std::uint64_t index, std::uint32_t checksum) override {
        return replies_.replied(index, checksum);
    }
    void store_replies() override;
    void flushed(std::uint64_t index) override { replies_.flushed(index); }
    bool accepts_new_reply(std::uint64_t index) override;
    bool accepts_new_state() override;

    MachineType type_;
    spdlog::logger& log_;
    const bool accepts_new_replies_;
    ReplyLog replies_;
    CallWatch calls_;
    bool store_failed_ = false;  // A failure to store the replies has been logged.
    std::atomic<std::uint64_t> accepted_{0};
};

}  // namespace raftbus::node
