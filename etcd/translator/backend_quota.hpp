// SPDX-License-Identifier: MPL-2.0
// backend_quota: etcd's --quota-backend-bytes, and its alarm NOSPACE.
//
// The flag becomes the native quota on all keys, so every member refuses the same writes. That
// quota also has a limit on the number of keys that no store can reach. This number marks the quota
// as the flag's, and holds the alarm, which is thus replicated too. A quota on all keys that lacks
// the mark is an operator's, and is never changed. An alarm that is raised by hand lowers the limit
// to one byte until it is disarmed.
#pragma once

#include <vector>

#include "etcd/translator/native_client.hpp"
#include "messages/protocol/flag_quota.hpp"
#include "messages/types.hpp"

namespace raftbus::etcd {

class Translator;

class BackendQuota {
public:
    static constexpr std::uint64_t kBytesMax = kFlagQuotaMark - 1;

    struct State {
        std::uint64_t bytes_max = 0;  // It is 0 if no quota of the flag limits writes.
        std::uint64_t bytes = 0;      // The size of the live keys and values.
        // A write was refused while the store had this size; 0 if there was none.
        std::uint64_t refused_at = 0;
        bool by_hand = false;  // A client has raised the alarm.

        // The alarm ends as soon as the store is smaller than at the refusal, and within the quota.
        bool alarm() const {
            if (by_hand) return true;
            return bytes_max > 0 && (bytes > bytes_max || (refused_at > 0 && bytes >= refused_at));
        }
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
    // Reads the node's own state, unless the node knows of no quota, and calls `then`. The state
    // stays as it is if the node does not answer promptly.
    void refresh(Then then);
    // Like refresh(), but it also finds a quota or an alarm of which the node has not heard yet.
    void reread(Then then);
    // Some quota has refused a request of this size. Calls `then` once the alarm is raised, or
    // turns out not to apply.
    void on_refusal(std::uint64_t request_bytes, Then then);
    // These two methods pass on the native reply. The first one has no effect if an operator has a
    // quota on all keys. The second one also forgets the last refusal.
    void raise_by_hand(OnReply then);
    void disarm(OnReply then);

private:
    void read(NativeRequest request, OnReply then);
    void write(std::uint64_t bytes_max, std::uint64_t refused_at, OnReply then);
    void remove(OnReply then);
    void take(State state);
    void limit_first(std::uint64_t bytes_max, const OnOutcome& then);
    void raise_alarm();
    void check_alarm_later();

    Translator& translator_;
    std::function<void(const std::string&)> warn_;
    State state_;
    std::uint64_t flag_bytes_ = 0;     // This member's flag; 0 if it has none.
    bool check_due_ = false;           // A timer for the end of the alarm is set.
    std::vector<Then> refused_;        // These calls wait for raise_alarm(), which is under way.
    std::uint64_t refused_bytes_ = 0;  // The size of the largest of their requests.
};

}  // namespace raftbus::etcd
