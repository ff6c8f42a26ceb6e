// SPDX-License-Identifier: MPL-2.0
// Strands on real threads. These tests are beside the bus's, so that they also run under TSan.
#include "base/os/strand.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <semaphore>

#include "base/os/clock.hpp"

namespace raftbus {
namespace strand_test {

using namespace std::chrono_literals;
using Kind = Strand::Kind;

// A strand that calls `work` in each turn after its first one.
class Loop {
public:
    using Work = std::function<std::optional<Moment>(Strand::Cause)>;

    Loop(StrandPool& pool, Kind kind) : strand_(pool.add(kind)) {}
    ~Loop() {
        strand_->end();
        strand_->join();
    }

    void start(Work work) {
        strand_->start(input_.fd(), [this, work = std::move(work)](Strand::Cause cause) {
            if (cause.readable) input_.take(1);
            if (!started_.try_wait()) {
                started_.count_down();
                return std::optional<Moment>();
            }
            return work(cause);
        });
        started_.wait();
    }
    void signal() { strand_->signal(); }
    void make_readable() { input_.wake(); }
    Strand& strand() { return *strand_; }

private:
    Wakeup input_{[] {}};
    std::latch started_{1};
    const std::shared_ptr<Strand> strand_;
};

// Counts events, which another thread waits for.
class Events {
public:
    std::nullopt_t happen() {
        count_.release();
        return std::nullopt;
    }
    bool awaited() { return count_.try_acquire_for(60s); }

private:
    std::counting_semaphore<> count_{0};
};

class Strands : public ::testing::Test {
protected:
    const std::shared_ptr<StrandPool> pool = std::make_shared<StrandPool>();
    Events done, other;
};

TEST_F(Strands, ASignalAnInputAndATimerEachCauseATurn) {
    std::atomic<bool> signalled = false, readable = false;
    std::optional<Moment> due;
    Loop loop(*pool, Kind::actors);
    loop.start([&](Strand::Cause cause) -> std::optional<Moment> {
        signalled = signalled || cause.signalled;
        readable = readable || cause.readable;
        if (cause.readable && !due) return due = steady_now() + 3ms;
        if (due && steady_now() < *due) return due;
        return done.happen();
    });
    loop.signal();
    ASSERT_TRUE(done.awaited());
    EXPECT_TRUE(signalled);
    EXPECT_FALSE(readable);
    loop.make_readable();
    ASSERT_TRUE(done.awaited());
    EXPECT_TRUE(readable);
}

// The receiver may still be in its previous turn, or the sender may lose its CPU, so one success
// among several attempts is the proof.
TEST_F(Strands, AThreadContinuesWithTheStrandsThatItHasSignalled) {
    std::thread::id sender_thread, peers_thread, disk_thread;
    Loop disk(*pool, Kind::blocking), peers(*pool, Kind::peers), sender(*pool, Kind::actors);
    disk.start([&](Strand::Cause) {
        disk_thread = std::this_thread::get_id();
        return done.happen();
    });
    peers.start([&](Strand::Cause) {
        peers_thread = std::this_thread::get_id();
        return done.happen();
    });
    sender.start([&](Strand::Cause) {
        sender_thread = std::this_thread::get_id();
        disk.signal();
        peers.signal();
        return done.happen();
    });
    int carried = 0;
    for (int attempt = 0; attempt < 1'000; ++attempt) {
        sender.signal();
        for (int i = 0; i < 3; ++i) ASSERT_TRUE(done.awaited());
        carried += sender_thread == peers_thread && sender_thread == disk_thread;
    }
    EXPECT_GT(carried, 0);
}

TEST_F(Strands, AStrandThatBlocksDelaysNoOther) {
    Events disk_may_continue;
    Loop disk(*pool, Kind::blocking), peers(*pool, Kind::peers), sender(*pool, Kind::actors);
    disk.start([&](Strand::Cause) {
        other.happen();
        EXPECT_TRUE(disk_may_continue.awaited());
        return std::nullopt;
    });
    peers.start([&](Strand::Cause) { return done.happen(); });
    sender.start([&, first = true](Strand::Cause) mutable {
        if (std::exchange(first, false)) disk.signal();
        peers.signal();
        return std::nullopt;
    });
    sender.signal();
    EXPECT_TRUE(done.awaited()) << "the peers come before the disk";
    EXPECT_TRUE(other.awaited());
    sender.make_readable();
    EXPECT_TRUE(done.awaited()) << "the disk still blocks";
    disk_may_continue.happen();
}

TEST_F(Strands, ASignalReservesNothingForASenderThatThenBlocks) {
    Events disk_may_continue;
    Loop actors(*pool, Kind::actors), disk(*pool, Kind::blocking);
    actors.start([&](Strand::Cause) { return done.happen(); });
    disk.start([&](Strand::Cause) {
        actors.signal();
        other.happen();
        EXPECT_TRUE(disk_may_continue.awaited());
        return std::nullopt;
    });
    disk.signal();
    EXPECT_TRUE(other.awaited());
    actors.make_readable();
    EXPECT_TRUE(done.awaited());
    disk_may_continue.happen();
}

TEST_F(Strands, ABusySenderLeavesItsReceiverToAnotherThread) {
    std::atomic<bool> received = false;
    Loop receiver(*pool, Kind::clients), sender(*pool, Kind::actors);
    receiver.start([&](Strand::Cause) {
        received = true;
        return done.happen();
    });
    sender.start([&, first = true](Strand::Cause) mutable {
        if (std::exchange(first, false)) receiver.signal();
        return received ? std::nullopt : std::optional(Strand::kAtOnce);
    });
    sender.signal();
    EXPECT_TRUE(done.awaited());
}

TEST_F(Strands, ABusyStrandNoticesItsInputWithoutAnIdleThread) {
    Loop loop(*pool, Kind::actors);
    loop.start([&, first = true](Strand::Cause cause) mutable -> std::optional<Moment> {
        if (std::exchange(first, false)) other.happen();
        if (cause.readable) return done.happen();
        return Strand::kAtOnce;
    });
    loop.signal();
    ASSERT_TRUE(other.awaited());
    loop.make_readable();
    EXPECT_TRUE(done.awaited());
}

// A lost wake-up would stop the ball, and overlapping turns would be a data race on `passes`.
TEST_F(Strands, NoSignalIsLostAndNoTurnsOverlap) {
    constexpr std::uint64_t kPasses = 20'000;
    std::atomic<std::uint64_t> ball = 0;
    std::deque<Loop> loops;
    for (const Kind kind : {Kind::actors, Kind::peers, Kind::blocking})
        loops.emplace_back(*pool, kind);
    for (std::uint64_t player = 0; player < loops.size(); ++player)
        loops[player].start([&, player, passes = 0U](Strand::Cause) mutable {
            if (ball % loops.size() != player || ball == kPasses) return std::nullopt;
            if (++ball == kPasses) return done.happen();
            Loop& next = loops[(player + 1) % loops.size()];
            if (++passes % 4 == 0) next.make_readable();
            if (passes % 4 != 0) next.signal();
            return std::nullopt;
        });
    {
        const std::jthread noise([&](const std::stop_token& stop) {
            for (std::size_t i = 0; !stop.stop_requested() && ball < kPasses / 2; ++i) {
                loops[i % loops.size()].signal();
                std::this_thread::yield();
            }
        });
        EXPECT_TRUE(done.awaited()) << ball;
    }
    for (Loop& loop : loops) loop.strand().end();
    for (Loop& loop : loops) loop.strand().join();
}

TEST_F(Strands, NoTurnBeginsAfterTheEnd) {
    int turns = 0;
    Loop loop(*pool, Kind::actors), witness(*pool, Kind::actors);
    loop.start([&](Strand::Cause) {
        ++turns;
        loop.strand().end();
        return Strand::kAtOnce;
    });
    witness.start([&](Strand::Cause) { return done.happen(); });
    loop.signal();
    loop.strand().join();
    loop.signal();
    loop.make_readable();
    witness.signal();
    ASSERT_TRUE(done.awaited());
    EXPECT_EQ(turns, 1);
    pool->add(Kind::actors)->join();  // It was never started.
}

}  // namespace strand_test
}  // namespace raftbus
