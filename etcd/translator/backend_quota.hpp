// SPDX-License-Identifier: MPL-2.0
// backend_quota: etcd's --quota-backend-bytes, and its alarm NOSPACE.
//
// The flag becomes the native backend quota, so every member refuses the same writes. The state
// machine owns that quota and its alarms, and this class learns of them from STATUS. Any other
// quota on all keys is an operator's, and is never changed.
#pragma once

#include "base/types.hpp"
#include "etcd/translator/native_client.hpp"
#include "messages/protocol/flag_quota.hpp"

namespace raftbus::etcd {

class Translator;

class BackendQuota {
public:
    static constexpr std::uint64_t kBytesMax = kFlagQuotaMark - 1;

    struct State {
        std::uint64_t bytes_max = 0;  // It is 0 if no quota of the flag limits writes.
        std::uint64_t bytes = 0;      // The size of the live keys and values.
        bool exists = false;          // The cluster has a backend quota, possibly without a limit.
        bool exceeded = false;        // The quota has raised the alarm.
        bool by_hand = false;         // A client has raised the alarm.

        bool alarm() const { return exceeded || by_hand; }
    };
    struct Outcome {
        bool done = true;  // It is false if the attempt has failed, and should be repeated.
        std::string warning = {};
    };
    using Then = std::function<void()>;
    using OnOutcome = std::function<void(const Outcome&)>;

    explicit BackendQuota(Translator& translator) : translator_(translator) {}

    // `warn` hears when this node finds that the alarm has begun or ended.
    void report_to(std::function<void(const std::string&)> warn) { warn_ = std::move(warn); }

    // Makes the cluster's quota agree with the flag, which is 0 for no quota. A store that has
    // outgrown the flag before it had any quota stays without one.
    void apply_flag(std::uint64_t bytes_max, OnOutcome then);

    // Returns what this node has last read.
    const State& state() const { return state_; }
    // Takes a reply to a STATUS that the port has sent in the name of the node.
    void take(const ValueView& status);
    // Reads the node's own state, unless the node knows of no quota, and calls `then`.
    void refresh(Then then);
    // These two methods pass on a native reply.
    void raise_by_hand(std::uint64_t member, const OnReply& then);
    void disarm(const OnReply& then);

private:
    // Makes state() linearizable, and tells `then` whether an operator has a quota on all keys.
    void read(OnReply on_failure, std::function<void(bool of_operator)> then);
    void write(std::uint64_t bytes_max, OnReply then);
    void remove(OnReply then);
    void limit_first(std::uint64_t bytes, const OnOutcome& then);
    void restore_limit(OnReply then);

    Translator& translator_;
    std::function<void(const std::string&)> warn_;
    State state_;
    std::uint64_t node_ = 0;        // This member's id, once a status has arrived.
    std::uint64_t flag_bytes_ = 0;  // This member's flag; 0 if it has none.
};

}  // namespace raftbus::etcd
