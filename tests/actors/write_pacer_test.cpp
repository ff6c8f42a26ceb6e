// SPDX-License-Identifier: MPL-2.0
// The pacers of several gateways, which share one log on a slow disk.
#include "actors/gateway/requests/write_pacer.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace raftbus {
namespace write_pacer_test {

using namespace std::chrono_literals;

// Each write is a batch of its own, and one sync commits all writes that were waiting for it.
struct SharedDisk {
    static constexpr WritePacer::Cost kCost{.bytes = 32 << 10};

    struct Gateway {
        InFlight in_flight{{}};
        WritePacer pacer{in_flight, WritePacer::Target::keys};
    };
    struct Entry {
        Gateway* origin;
        RequestKey key;
        Moment proposed;
    };

    // The gateways receive a write after each interval, in turn.
    void offer(Duration interval, Duration time) {
        for (Duration passed{}; passed < time; passed += 1ms, now += 1ms) {
            if (passed % interval == 0s) arrive(gateways[passed / interval % gateways.size()]);
            if (now >= synced_at) sync();
        }
    }

    void arrive(Gateway& at) {
        const RequestKey key =
            at.in_flight.add({.route = SharedBytes::copy("client"), .deadline = now + 3s});
        if (at.pacer.admits(key, kCost)) return propose(at, key);
        if (at.pacer.refuses(key, now)) return refuse(at, key);
        at.pacer.hold({key, {}, kCost});
        release(at);
    }
    void release(Gateway& at) {
        while (const auto write = at.pacer.release(now)) {
            if (at.pacer.too_late(write->key, now))
                refuse(at, write->key);
            else
                propose(at, write->key);
        }
    }
    void propose(Gateway& at, RequestKey key) {
        log.push_back({&at, key, now});
        at.pacer.proposed(BatchNumber(log.size()), kCost, now);
    }
    void refuse(Gateway& at, RequestKey key) {
        at.in_flight.take(key);
        ++refused;
    }

    void sync() {
        for (; applied < syncing; ++applied) {
            const Entry& entry = log[applied];
            late += entry.origin->in_flight.take(entry.key)->deadline < now;
            longest = std::max(longest, now - entry.proposed);
        }
        syncing = log.size();
        if (syncing > applied)
            synced_at = now + sync_time + static_cast<int>(syncing - applied) * write_time;
        for (Gateway& one : gateways) {
            one.pacer.on_applied(LogIndex(applied));
            one.pacer.finish([this](BatchNumber batch) { return batch.value > applied; },
                             WritePacer::Ended::applied, now);
            release(one);
        }
    }

    std::deque<Gateway> gateways;
    Duration sync_time = 1ms, write_time = 20ms;
    Moment now{1h}, synced_at;
    std::vector<Entry> log;
    std::size_t applied = 0, syncing = 0, refused = 0, late = 0;
    Duration longest{};  // The longest time that a write has spent in the log.
};

TEST(WritePacer, GatewaysKeepTheLogShortAndTheDiskBusy) {
    for (const std::size_t gateways : {1, 2, 3, 5}) {
        for (const Duration interval : {2ms, 7ms, 18ms}) {
            SCOPED_TRACE(std::to_string(gateways) + " gateways, " + std::to_string(interval / 1ms) +
                         " ms");
            SharedDisk disk;
            disk.gateways.resize(gateways);
            disk.offer(interval, 5s);
            EXPECT_LE(disk.longest / 1ms, 2'000);
            disk.longest = {};
            disk.offer(interval, 25s);
            EXPECT_LE(disk.longest / 1ms, 1'250);
            EXPECT_GE(disk.applied, 1'400U);
            EXPECT_LT(100 * disk.late, disk.applied + disk.refused);
        }
    }
}

TEST(WritePacer, ASuddenBurstWaitsOutsideTheLog) {
    SharedDisk disk;
    disk.gateways.resize(1);
    for (int write = 0; write < 120; ++write) disk.arrive(disk.gateways.front());
    disk.offer(1h, 3s);
    EXPECT_EQ(disk.applied, 121U);
    EXPECT_LE(disk.longest / 1ms, 750) << "the whole burst takes 2,400 ms";
}

TEST(WritePacer, SyncsThatBecomeSlowCauseNoRefusal) {
    for (const std::size_t gateways : {1, 3}) {
        for (const Duration sync_time : {100ms, 200ms, 400ms}) {
            SCOPED_TRACE(std::to_string(gateways) + " gateways, " +
                         std::to_string(sync_time / 1ms) + " ms");
            SharedDisk disk;
            disk.gateways.resize(gateways);
            disk.write_time = 100us;
            disk.offer(20ms, 1s);
            disk.sync_time = sync_time;
            disk.offer(20ms, 30s);
            EXPECT_EQ(disk.refused + disk.late, 0U);
        }
    }
}

}  // namespace write_pacer_test
}  // namespace raftbus
