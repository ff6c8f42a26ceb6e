// SPDX-License-Identifier: MPL-2.0
// machine_host: what a real node does for a user's machine beside the replicated state.
//
// Nothing that a host returns may change the outcome of a command. It can only stop the node.
#pragma once

#include <cstdint>

#include "storage/machine/machine_type.hpp"

namespace raftbus {

enum class MachineMethod : std::uint8_t { apply, wake, query, save, load, wake_time, hash };

class MachineHost {
public:
    // These two methods enclose each call of the user's code, on the thread of that call. `index`
    // is the entry that the call executes, or else the last executed one; 0 if it is unknown.
    virtual void enter(MachineMethod method, std::uint64_t index) = 0;
    virtual void leave(MachineMethod method) = 0;

    // Notes the checksum of the reply to an entry of the Raft log, and returns the checksum that
    // the entry had when this node first executed it. Indexes must increase.
    virtual std::uint32_t replied(std::uint64_t index, std::uint32_t checksum) = 0;
    // Makes the noted checksums outlast the process. Call it before clients receive the replies.
    virtual void store_replies() = 0;
    // The state on disk includes this entry, so no start executes it from the log again.
    virtual void flushed(std::uint64_t index) = 0;
    // The entry has another reply than the first time. Returns true if the operator accepts that.
    // Any thread may call this method.
    virtual bool accepts_new_reply(std::uint64_t index) = 0;
    // Does the same for a loaded state that has another hash than the saved one.
    virtual bool accepts_new_state() = 0;

protected:
    ~MachineHost() = default;
};

// Reports one call to the type's host, if it has one.
class HostedCall {
public:
    HostedCall(const MachineType& type, MachineMethod method, std::uint64_t index)
        : host_(type.host), method_(method) {
        if (host_ != nullptr) host_->enter(method, index);
    }
    ~HostedCall() {
        if (host_ != nullptr) host_->leave(method_);
    }
    HostedCall(const HostedCall&) = delete;
    HostedCall& operator=(const HostedCall&) = delete;

private:
    MachineHost* const host_;
    const MachineMethod method_;
};

}  // namespace raftbus
