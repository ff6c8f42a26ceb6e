// SPDX-License-Identifier: MPL-2.0
// mirror: keeps the keys under a prefix equal to those of another cluster.
//
// Owns: the watch at the source, the copy of the keys that were there before it, and the place up
// to which the target has both. The copy goes page by page between the changes, so that a long one
// does not outlast the source's log: a page is read after all changes so far, and only later
// changes of copied keys are needed.
//
// Invariants: every write also notes the place (notes.hpp). An expiring key is written only with
// its remaining time. The mirror stops once it sees another client's write in the target. Must not
// know: options, output, the lag.
#pragma once

#include <chrono>
#include <deque>

#include "cli/data/requests.hpp"
#include "cli/migrate/change_route.hpp"
#include "cli/migrate/lifetimes.hpp"
#include "cli/migrate/mirror_plan.hpp"
#include "cli/migrate/notes.hpp"
#include "cli/migrate/revision_floor.hpp"
#include "clients/cpp/blocking/watch_feed.hpp"

namespace raftbus::cli::moving {

class Mirror {
public:
    using Clock = std::chrono::steady_clock;

    explicit Mirror(const MirrorEnds& ends);

    // Claims the notes, and starts to follow. Throws Failure.
    void begin(const MirrorStart& start, const Approved& approval);
    // False at first, and after a failure: the mirror then needs a new plan.
    bool has_begun() const { return feed_.has_value(); }
    bool changes_gone() const { return changes_gone_; }

    // Writes one batch of changes, and one page while it copies. Waits for changes until
    // `deadline`. Throws Failure.
    void step(Clock::time_point deadline);
    // Notes a place that has advanced without changes.
    void save();

    // The target has all changes up to this revision of the source. nullopt while keys are copied.
    std::optional<std::uint64_t> revision() const;
    // Returns true until every expiring key has got its time from this process.
    bool refreshes() const { return refresh_from_.has_value(); }
    std::uint64_t incarnation() const { return place_.incarnation; }
    std::uint64_t copied() const { return copied_; }    // keys, by this process
    std::uint64_t changes() const { return changes_; }  // the same

private:
    std::optional<MirrorPlace> claim_place();
    void expect_no_echo(const Value& change) const;
    void expect_no_other_writer();
    void expect_same_source();
    std::size_t probe_steps_max();
    bool follow(Clock::time_point deadline);
    bool batch_full() const;
    std::size_t batch_size() const;
    void copy_page();
    void refresh_page();
    void add_ttls(KeyWrites& steps, const Lifetimes& lifetimes);
    void refresh(Lifetimes keys);
    // Writes any number of steps. Only the last transaction notes `after`.
    void write_in_parts(KeyWrites steps, const MirrorPlace& after);
    void write(KeyWrites steps, const MirrorPlace& place, const ChangeRoute& route);
    void write(KeyWrites steps, const MirrorPlace& place) {
        write(std::move(steps), place, own_route());
    }
    ChangeRoute own_route() const { return ChangeRoute(source_stop_); }
    void keep_above(std::uint64_t revision);

    const MirrorEnds& ends_;
    Notes notes_;
    RevisionFloor floor_;
    LifetimeReader source_lifetimes_, target_lifetimes_;
    LeasedKeys leased_;
    std::uint64_t source_epoch_ = 0;
    KeyRange keys_;                          // those with the prefix
    std::string source_stop_, target_stop_;  // see ChangeRoute
    bool claimed_ = false;
    bool changes_gone_ = false;  // the noted place is of no use
    std::size_t steps_max_ = kStepsMax;
    MirrorPlace place_;
    std::optional<std::string>
        refresh_from_;              // The expiring keys from here on are to be rewritten.
    std::uint64_t noted_from_ = 0;  // `from` in the note
    Clock::time_point noted_at_;
    std::optional<blocking::WatchFeed> feed_;         // nullopt: begin() is due
    std::optional<blocking::WatchFeed> target_feed_;  // It outlasts failures elsewhere.
    std::uint64_t awaited_ = 0;  // That feed must pass this revision before the next write.
    std::deque<Value> waiting_;  // changes after place_
    std::size_t waiting_bytes_ = 0;
    std::uint64_t copied_ = 0;
    std::uint64_t changes_ = 0;
};

}  // namespace raftbus::cli::moving
