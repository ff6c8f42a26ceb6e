// SPDX-License-Identifier: MPL-2.0
// The pacers of several gateways, which share one log on a slow or distant disk.
#include "actors/gateway/requests/write_pacer.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <map>

namespace raftbus {
namespace write_pacer_test {

using namespace std::chrono_literals;

struct Client {
    std::string name = "client";
    std::size_t gateway = 0;
    std::uint64_t bytes = 32 << 10;
    Duration interval = 20ms;  // The time between two writes.
    Duration timeout = 3s;
};

// Each write is a batch of its own, and one sync commits all writes that were waiting for it.
class SharedDisk {
public:
    struct Outcomes {
        std::size_t in_time = 0, refused = 0, unknown = 0;
    };

    void offer(const std::vector<Client>& clients, Duration time) {
        for (Duration passed{}; passed < time; passed += 1ms) {
            for (const Client& client : clients)
                if (passed % client.interval == 0s) write(client);
            tick();
        }
    }
    void write(const Client& client) {
        Gateway& gateway = gateways_[client.gateway];
        const RequestKey key = gateway.in_flight.add({.route = SharedBytes::copy(client.name),
                                                      .deadline = now_ + client.timeout,
                                                      .taken = now_});
        const std::uint64_t small_bytes = client.bytes <= 4 << 10 ? client.bytes : 0;
        const WritePacer::Write write{key, {}, {.bytes = client.bytes, .small_bytes = small_bytes}};
        if (gateway.pacer.admits(key, write.cost))
            propose(gateway, write);
        else
            gateway.pacer.hold(write);
    }

    void elect(std::size_t gateway) { gateways_[gateway].pacer.on_leader_changed(true, now_); }

    Duration sync_time = 1ms;
    Duration round_trips{};  // The time of a commit on the links, which no load changes.
    std::uint64_t bytes_per_second = 50 * (32 << 10);
    std::map<std::string, Outcomes> ended;
    Duration longest{};  // The longest time that a write has spent in the log.

private:
    struct Gateway {
        InFlight in_flight{{}};
        WritePacer pacer{in_flight};
    };
    struct Entry {
        Gateway* origin;
        WritePacer::Write write;
        Moment proposed, applied = Moment::max();
    };

    void propose(Gateway& gateway, const WritePacer::Write& write) {
        log_.push_back({&gateway, write, now_});
        gateway.pacer.proposed(BatchNumber(log_.size()), write.cost, now_);
    }
    Outcomes& end(Gateway& gateway, RequestKey key) {
        return ended[std::string(gateway.in_flight.take(key)->route.view())];
    }

    void tick() {
        if (now_ >= synced_at_ && syncing_ < log_.size()) begin_sync();
        now_ += 1ms;
        const std::size_t before = applied_;
        for (; applied_ < log_.size() && log_[applied_].applied <= now_; ++applied_) {
            const Entry& entry = log_[applied_];
            const bool late = entry.origin->in_flight.find(entry.write.key)->deadline < now_;
            Outcomes& outcomes = end(*entry.origin, entry.write.key);
            ++(late ? outcomes.unknown : outcomes.in_time);
            longest = std::max(longest, now_ - entry.proposed);
            for (auto& [number, gateway] : gateways_)
                if (&gateway != entry.origin) gateway.pacer.others_wrote(entry.write.cost.bytes);
        }
        if (applied_ == before) return;
        for (auto& [number, gateway] : gateways_) release(gateway);
    }
    void begin_sync() {
        synced_at_ = now_ + sync_time;
        for (std::size_t entry = syncing_; entry < log_.size(); ++entry)
            synced_at_ += Duration(1'000'000 * log_[entry].write.cost.bytes / bytes_per_second);
        for (; syncing_ < log_.size(); ++syncing_)
            log_[syncing_].applied = synced_at_ + round_trips;
    }
    void release(Gateway& gateway) {
        gateway.pacer.finish([this](BatchNumber batch) { return batch.value > applied_; },
                             WritePacer::Ended::applied, now_);
        gateway.pacer.release(
            now_, [&](const WritePacer::Write& write) { propose(gateway, write); },
            [&](const WritePacer::Write& write) {
                ++end(gateway, write.key).refused;
                return true;
            });
    }

    std::map<std::size_t, Gateway> gateways_;
    Moment now_{1h}, synced_at_;
    std::vector<Entry> log_;
    std::size_t applied_ = 0, syncing_ = 0;
};

TEST(WritePacer, GatewaysKeepTheLogShortAndTheDiskBusy) {
    for (const int gateways : {1, 2, 3, 5}) {
        for (const Duration interval : {2ms, 7ms, 18ms}) {
            SCOPED_TRACE(::testing::Message()
                         << gateways << " gateways, " << interval / 1ms << " ms");
            std::vector<Client> clients;
            for (int gateway = 0; gateway < gateways; ++gateway)
                clients.push_back(
                    {.gateway = clients.size(), .interval = gateways * interval + gateway * 1ms});
            SharedDisk disk;
            disk.offer(clients, 30s);
            const SharedDisk::Outcomes& ended = disk.ended["client"];
            EXPECT_LE(disk.longest / 1ms, gateways == 1 ? 750 : 2'000);
            EXPECT_GE(ended.in_time, 1'400U);
            EXPECT_LT(100 * ended.unknown, ended.in_time + ended.refused);
        }
    }
}

TEST(WritePacer, ASuddenBurstWaitsOutsideTheLog) {
    SharedDisk disk;
    for (int write = 0; write < 120; ++write) disk.write({});
    disk.offer({}, 3s);
    EXPECT_EQ(disk.ended["client"].in_time, 120U);
    EXPECT_LE(disk.longest / 1ms, 750) << "the whole burst takes 2,400 ms";
}

// Commits become slow under a load from two gateways, or are slow from its start.
void expect_no_refusal(Client far, Duration sync_time, Duration round_trips) {
    const Client near{.name = "near", .gateway = 1, .bytes = 200, .interval = 7ms, .timeout = 5s};
    far.timeout = near.timeout;
    for (const Duration quick_before : {0s, 1s}) {
        SharedDisk disk;
        disk.bytes_per_second = 300'000'000;
        disk.offer({near, far}, quick_before);
        disk.sync_time = sync_time;
        disk.round_trips = round_trips;
        disk.offer({near, far}, 20s);
        for (const auto& [name, ended] : disk.ended)
            EXPECT_EQ(ended.refused + ended.unknown, 0U)
                << name << ": " << far.bytes << " bytes every " << far.interval / 1ms
                << " ms, syncs of " << sync_time / 1ms << " ms, links of " << round_trips / 1ms
                << " ms";
    }
}

TEST(WritePacer, LatencyAloneCausesNoRefusal) {
    for (const Client& far : {Client{.interval = 66ms}, Client{.interval = 5ms},
                              Client{.bytes = 1 << 20, .interval = 300ms}}) {
        expect_no_refusal(far, 1ms, 400ms);
        expect_no_refusal(far, 1ms, 600ms);
        expect_no_refusal(far, 200ms, 0ms);
        expect_no_refusal(far, 500ms, 0ms);
        expect_no_refusal(far, 200ms, 400ms);
    }
    expect_no_refusal({.interval = 66ms}, 500ms, 600ms);
}

TEST(WritePacer, ADistantGatewayKeepsItsRateBesideTheLargeWritesOfAnother) {
    SharedDisk disk;
    disk.bytes_per_second = 300'000'000;
    disk.round_trips = 400ms;
    disk.offer({{.name = "busy", .gateway = 1, .interval = 5ms, .timeout = 5s}}, 5s);
    disk.offer({{.name = "busy", .gateway = 1, .interval = 5ms, .timeout = 5s}, {.timeout = 5s}},
               20s);
    EXPECT_EQ(disk.ended["client"].refused + disk.ended["client"].unknown, 0U);
}

TEST(WritePacer, AFloodAtADistantGatewayLeavesFewOutcomesUnknown) {
    SharedDisk disk;
    disk.round_trips = 400ms;
    disk.write({.bytes = 200});
    disk.offer({}, 1s);
    disk.offer({{.interval = 7ms}}, 12s);
    disk.offer({}, 3s);
    const SharedDisk::Outcomes& ended = disk.ended["client"];
    EXPECT_GE(ended.in_time, 500U);
    EXPECT_LT(100 * ended.unknown, ended.in_time + ended.refused);
}

TEST(WritePacer, TheLeaderKeepsAShorterBacklogThanAFollower) {
    SharedDisk at_follower, at_leader;
    at_leader.elect(0);
    for (SharedDisk* disk : {&at_follower, &at_leader}) {
        disk->round_trips = 200ms;
        disk->write({.bytes = 200});
        disk->offer({}, 1s);
        disk->offer({{.interval = 7ms}}, 12s);
        EXPECT_GE(disk->ended["client"].in_time, 480U);
    }
    EXPECT_LT(at_leader.longest + 100ms, at_follower.longest);
}

TEST(WritePacer, SmallWritesSucceedBesideLargeOnes) {
    for (const int loaders : {1, 16}) {
        SharedDisk disk;
        disk.bytes_per_second = 2'000'000;
        for (int write = 0; write < 16; ++write)
            disk.write({.name = "bulk " + std::to_string(write % loaders),
                        .bytes = 1'000'000,
                        .timeout = 60s});
        disk.offer({{.name = "small", .bytes = 228, .interval = 50ms, .timeout = 5s}}, 7s);
        disk.offer({}, 5s);
        EXPECT_EQ(disk.ended["small"].in_time, 140U) << loaders;
    }
}

TEST(WritePacer, AClientBelowItsShareGetsEverythingBesideAFlood) {
    for (const std::size_t gateway : {0, 1}) {
        SharedDisk disk;
        disk.offer({{.name = "flood", .interval = 2ms},
                    {.name = "polite", .gateway = gateway, .interval = 60ms}},
                   30s);
        EXPECT_EQ(disk.ended["polite"].refused + disk.ended["polite"].unknown, 0U) << gateway;
    }
}

TEST(WritePacer, AShortTimeoutDoesNotSlowAnotherClient) {
    for (const Duration timeout : {1ms, 100ms, 500ms, 5'000ms}) {
        SharedDisk disk;
        disk.bytes_per_second = 300'000'000;
        disk.sync_time = 300ms;
        disk.offer({{.name = "patient", .timeout = 5s},
                    {.name = "hasty", .bytes = 8 << 10, .interval = 10ms, .timeout = timeout}},
                   20s);
        EXPECT_EQ(disk.ended["patient"].refused + disk.ended["patient"].unknown, 0U)
            << timeout / 1ms << " ms";
    }
}

}  // namespace write_pacer_test
}  // namespace raftbus
