// SPDX-License-Identifier: MPL-2.0
// view_reader: serves frozen views of the state piece by piece, for clients of the gateway.
//
// Each request causes one bounded job, which applying never waits for. A view therefore works only
// while its reader asks, and a slow reader delays no other one.
//
// Owns: the views, their shares of the memory for sorting, and the requests that wait.
// Invariants: there are at most kViewsMax views that are not closed. Each view runs at most one
// job. Only jobs use and destroy what is in a view's Files.
// Must not know: which client reads a view, and when the state is flushed.
// Sends: ViewRead (gateway).
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "actors/state_machine/jobs.hpp"
#include "actors/timer.hpp"
#include "messages/local/views.hpp"
#include "storage/kv/state.hpp"

namespace raftbus {

class ViewReader {
public:
    static constexpr std::size_t kViewsMax = 32;
    // A view without a request for this long is closed.
    static constexpr Duration kClosedAfter = std::chrono::minutes(10);
    // After this time, it is closed if another view or the log needs its room.
    static constexpr Duration kAbandonedAfter = std::chrono::seconds(20);

    // All references must outlive the reader.
    ViewReader(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state);

    // Answers now, or keeps the request until it can.
    void on(const ReadView& read, const Envelope& envelope);
    void on(const CloseView& request);
    void close_abandoned() { close_idle(kAbandonedAfter); }

    // Returns true if a new view needs a flush of what is applied.
    bool wants_flush() const;
    // A flush of what is applied now begins.
    void flushing();
    // That flush is on the disk, and nothing newer is.
    void flushed();
    // The disk is too full for a flush.
    void flush_failed();
    // The state is damaged, so its views are too.
    void drop();
    // The views stay readable, but their damage is no longer the state's.
    void state_replaced();

private:
    struct Asked {
        Envelope envelope;
        ReadView read;
    };
    // A view shares this object with its jobs.
    struct Files {
        ViewJob open;  // It is set between the checkpoint and the first read.
        std::shared_ptr<FrozenView> view;
        // The result of the last job.
        ViewPart part;
        std::string damage, disk_failure;

        template <class Work>
        void run(const Work& work);
    };
    enum class Stage : std::uint8_t { wants_flush, in_flush, in_job, idle };
    struct View {
        ViewSelection selection;
        Stage stage = Stage::wants_flush;
        std::optional<NoView> closed = {};  // The answer to all further requests.
        bool of_current_state = true;
        bool sorting = false;          // The next read will continue the sort.
        std::uint64_t sort_bytes = 0;  // The view's share of the memory for sorting.
        ViewPiece piece = {};          // The last piece, which a client may request again.
        std::uint64_t offset = 0;      // The offset of that piece.
        Moment used_at = {};           // The time of the last request or answer.
        // The first request is the one that a job serves. The gateway bounds their number.
        std::deque<Asked> waiting = {};
        std::shared_ptr<Files> files = std::make_shared<Files>();
    };
    using Views = std::list<View>;

    Views::iterator find(std::uint64_t id);
    void begin(Asked asked);
    bool make_room();
    std::uint64_t share_of_sort_memory() const;
    void freeze(Views::iterator view);
    void serve(Views::iterator view);
    void read_piece(Views::iterator view);
    void take_piece(View& view);
    JobOutcome end_job(Views::iterator view);
    void close(Views::iterator view, NoView why);
    void close_idle(Duration idle_for);
    void answer(const Asked& asked, std::variant<ViewPiece, NoView> outcome);

    Context& context_;
    StateJobs& jobs_;
    KvSnapshots& state_;
    Views views_;  // A closed view stays only until its job has ended.
    Timer sweep_;  // It runs while there are views.
};

}  // namespace raftbus
