// SPDX-License-Identifier: MPL-2.0
// options: the settings of the Raft actors. The defaults are those of the `raftbus node` command.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/repair_advice.hpp"
#include "base/types.hpp"
#include "messages/raft/membership.hpp"
#include "messages/raft/versions.hpp"
#include "storage/option_fault.hpp"

namespace raftbus {

using namespace std::chrono_literals;

// Higher terms are ignored: no cluster gets there, since that takes 100,000 years with one campaign
// per microsecond. A forged term just below the greatest number would leave no term after it.
inline constexpr Term kTermMax{1ULL << 62};

inline constexpr std::uint64_t kClockDriftPercentMax = 90;

// How huge bodies travel (actors/body_transfer.hpp).
struct PieceOptions {
    std::uint64_t huge_bytes = 2 << 20;  // a body is huge from this size on; > 0
    std::uint64_t piece_bytes = 256 << 10;
    // While one has waited this long at the leader, more are refused. Otherwise the repeats of
    // clients that time out would keep every one waiting for longer than its timeout.
    Duration wait_max = 2s;
    RAFTBUS_STATE(huge_bytes, piece_bytes, wait_max);
};

// See actors/replicator/leader/write_throttle.hpp.
struct ThrottleOptions {
    bool enabled = true;
    std::uint64_t command_bytes = 1 << 10;  // proposals of smaller commands never wait
    std::uint64_t round_bytes = 2 << 20;    // admitted between two rests; > 0
    RAFTBUS_STATE(enabled, command_bytes, round_bytes);
};

// See actors/replicator/leader/follower_pacer.hpp.
struct PacingOptions {
    Duration delay = 10ms;  // A follower is deferred for at most this long; 0 turns pacing off.
    // A follower that has been idle gets this many messages before it can be deferred, so the
    // requests of a quiet cluster reach all followers at once. It is at least 1.
    std::uint32_t burst_messages = 16;
    // A follower that lacks this many bytes is not deferred, because a larger batch saves little.
    std::uint64_t bytes_max = 256 << 10;
    // A follower is told of a commit after this time, unless entries have carried it by then. With
    // nullopt, which only scripted tests use, it waits for the next heartbeat round.
    std::optional<Duration> commit_delay = 2500us;
    RAFTBUS_STATE(delay, burst_messages, bytes_max, commit_delay);
};

// For election and replicator.
struct RaftOptions {
    Versions versions = kVersions;  // that this node speaks
    std::vector<Member> members;    // in force until the log says otherwise; includes this node

    // The id of this node's data directory. 0: it has none, and identities are not checked.
    std::uint64_t disk = 0;

    // A node with an empty log may found a cluster although some initial peers have not answered.
    bool found_with_quorum = false;

    // This node's data was lost, and its peers are restoring it: it neither votes nor campaigns
    // before its log reaches this index. 0: nothing was lost.
    LogIndex rejoin_at;

    Duration heartbeat = 50ms;  // > 0; well below election_timeout_min
    // A follower that does not hear from a leader campaigns after a time drawn from [min, max]. A
    // leader that does not hear from a majority steps down after min.
    Duration election_timeout_min = 300ms;
    Duration election_timeout_max = 600ms;
    // The length of leader leases, at most election_timeout_min; nullopt: there are none.
    std::optional<Duration> lease;
    // How much a node's clock may run fast or slow; fault_in() takes it off the longest lease.
    // Quartz is off by 0.01 %, and a clock that is being set runs 0.05 % fast or slow.
    std::uint64_t clock_drift_percent = 1;
    bool fast_failover = true;  // campaign when the leader's connection breaks; not with leases
    // A leader hands over to a node of higher priority that has been healthy for some time.
    std::uint32_t priority = 0;
    // With a storage request that is older than this, a leader hands over, and nobody campaigns.
    Duration storage_stall = 2s;

    std::uint64_t append_bytes_max = 1 << 20;     // of one AppendEntries, or a single batch
    std::uint64_t in_flight_bytes_max = 8 << 20;  // sent to one peer and not acknowledged
    // Replaces both for a peer whose entries are read from disk.
    std::uint64_t catch_up_bytes_max = 256 << 10;
    std::uint64_t snapshot_piece_bytes = 256 << 10;  // of a snapshot, in one message
    std::uint64_t snapshot_in_flight_max = 4;        // pieces sent to one peer and not answered
    std::uint64_t snapshot_bytes_per_second = 128 << 20;  // to all peers together; > 0
    std::uint64_t tail_bytes_max = 32 << 20;              // of batches in memory, for slow peers
    std::uint64_t tail_batches_max = 8'192;  // likewise; bounds the time that a picture takes
    std::uint64_t uncommitted_bytes_max = 64 << 20;   // beyond it proposals are refused as busy
    std::uint64_t apply_bytes_max = 8 << 20;          // sent to the state machine and not applied
    std::uint64_t incarnation_gap = kIncarnationGap;  // indexes skipped before a restored one
    PieceOptions pieces;
    ThrottleOptions throttle;
    PacingOptions pacing;
    std::string repair_advice = kRepairAdvice;
    RAFTBUS_STATE(versions, members, disk, rejoin_at, heartbeat, election_timeout_min,
                  election_timeout_max, lease, clock_drift_percent, fast_failover, priority,
                  storage_stall, append_bytes_max, in_flight_bytes_max, catch_up_bytes_max,
                  snapshot_piece_bytes, snapshot_in_flight_max, snapshot_bytes_per_second,
                  tail_bytes_max, tail_batches_max, uncommitted_bytes_max, apply_bytes_max,
                  incarnation_gap, pieces, throttle, pacing, found_with_quorum, repair_advice);
};
// Returns the longest lease that ends before a promise of that length does, if the leader's clock
// is slow and the follower's is fast by `drift_percent` (Diss. §6.4.1).
Duration longest_lease(Duration promise, std::uint64_t drift_percent);
// nullopt if a node may run with them.
std::optional<OptionFault> fault_in(const RaftOptions& options);
// CHECKs only what the actors rely on: tests and the simulator go beyond what fault_in() allows.
void check_usable(const RaftOptions& options);

}  // namespace raftbus
