// SPDX-License-Identifier: MPL-2.0
#include "actors/state_machine/snapshots/view_reader.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "storage/disk/disk.hpp"
#include "storage/kv/metadata/parts.hpp"

namespace raftbus {

// A view only reads the state, so a failure of its files need not end the process.
template <class Work>
void ViewReader::Files::run(const Work& work) {
    try {
        damage = damage_in(work);
    } catch (const DiskFailed& failed) {
        disk_failure = failed.what();
    }
}

ViewReader::ViewReader(Context& context, TimerTable& timers, StateJobs& jobs, KvSnapshots& state)
    : context_(context),
      jobs_(jobs),
      state_(state),
      sweep_(timers, state_timer::kViewsIdle, [this] {
          close_idle(kClosedAfter);
          if (!views_.empty()) sweep_.start(kAbandonedAfter);
      }) {}

ViewReader::Views::iterator ViewReader::find(std::uint64_t id) {
    return std::ranges::find(views_, id, [](const View& view) { return view.piece.view; });
}

void ViewReader::on(const ReadView& read, const Envelope& envelope) {
    if (read.view == 0) return begin({envelope, read});
    const auto view = find(read.view);
    if (view == views_.end()) return answer({envelope, read}, NoView{ViewFault::gone});
    view->used_at = context_.now();
    view->waiting.push_back({envelope, read});
    serve(view);
}

void ViewReader::on(const CloseView& request) {
    if (const auto view = find(request.view); view != views_.end()) close(view, {ViewFault::gone});
}

// ---- beginning a view

void ViewReader::begin(Asked asked) {
    if (!make_room()) return answer(asked, NoView{ViewFault::busy});
    View view{.selection = asked.read.selection, .sorting = asked.read.selection.by_revision};
    // Clients send the id back, so it is a number that every language can hold.
    view.piece.view = context_.random(kIndexEnd - kViewsMax) + 1;
    while (find(view.piece.view) != views_.end()) ++view.piece.view;
    view.waiting.push_back(std::move(asked));
    views_.push_back(std::move(view));
    if (!sweep_.running()) sweep_.start(kAbandonedAfter);
}

// Returns false if all views are in use.
bool ViewReader::make_room() {
    const auto is_open = [](const View& view) { return !view.closed; };
    if (std::cmp_less(std::ranges::count_if(views_, is_open), kViewsMax)) return true;
    const auto oldest = std::ranges::min_element(views_, {}, [this](const View& view) {
        return view.stage == Stage::idle ? view.used_at : context_.now();
    });
    if (oldest->stage != Stage::idle || context_.now() - oldest->used_at < kAbandonedAfter)
        return false;
    close(oldest, {ViewFault::gone});
    return true;
}

bool ViewReader::wants_flush() const {
    return std::ranges::contains(views_, Stage::wants_flush, &View::stage);
}

void ViewReader::flushing() {
    for (View& view : views_) {
        if (view.stage != Stage::wants_flush) continue;
        view.stage = Stage::in_flush;
        view.piece.revision = state_.applied().index;
        view.piece.last_change = state_.parts().last_change.revision();
    }
}

void ViewReader::flushed() {
    for (auto view = views_.begin(); view != views_.end(); ++view)
        if (view->stage == Stage::in_flush) freeze(view);
}

void ViewReader::flush_failed() {
    for (auto next = views_.begin(); next != views_.end();)
        if (const auto view = next++;
            view->stage == Stage::wants_flush || view->stage == Stage::in_flush)
            close(view, {ViewFault::no_room});
}

// A slow reader holds its memory for a long time, so each sort leaves a third to later ones.
std::uint64_t ViewReader::share_of_sort_memory() const {
    constexpr std::uint64_t kShareBytesMin = 1 << 20;
    std::uint64_t free = state_.sort_bytes();
    for (const View& view : views_) free -= std::min(free, view.sort_bytes);
    return std::max(free / 3 * 2, kShareBytesMin);
}

// The job is ordered, so it precedes the next flush and the next installation.
void ViewReader::freeze(Views::iterator view) {
    CHECK(state_.flushed().index == view->piece.revision, "the flush was begun for this view");
    view->stage = Stage::in_job;
    if (view->sorting) view->sort_bytes = share_of_sort_memory();
    auto work = [files = view->files,
                 set_aside = state_.begin_view({view->selection, view->sort_bytes})] {
        files->run([&] { files->open = set_aside(); });
    };
    const auto done = [this, view] {
        const Files& files = *view->files;
        if (!view->closed && !files.open && files.damage.empty() && files.disk_failure.empty())
            view->closed = NoView{ViewFault::no_room};
        const JobOutcome outcome = end_job(view);
        serve(view);
        return outcome;
    };
    jobs_.run({
        .id = state_job::kCheckpoint,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = done,
    });
}

// ---- reading

// Answers the waiting requests up to the first one that needs a job. It may erase the view.
void ViewReader::serve(Views::iterator view) {
    if (view->stage != Stage::idle) return;
    if (view->closed) return close(view, *view->closed);
    for (; !view->waiting.empty(); view->waiting.pop_front()) {
        const Asked& asked = view->waiting.front();
        const std::uint64_t offset = asked.read.offset;
        if (offset == 0 || offset == view->piece.next) return read_piece(view);
        if (offset == view->offset)
            answer(asked, view->piece);
        else
            answer(asked, NoView{ViewFault::misplaced});
    }
}

void ViewReader::read_piece(Views::iterator view) {
    view->stage = Stage::in_job;
    auto work = [files = view->files, read = view->waiting.front().read] {
        files->run([&] {
            if (!files->view) files->view = std::exchange(files->open, nullptr)();
            if (read.offset == 0) files->view->rewind();
            files->part = files->view->read(read.bytes_max, read.keys_only);
        });
    };
    const auto done = [this, view] {
        const JobOutcome outcome = end_job(view);
        if (!view->closed) take_piece(*view);
        serve(view);
        return outcome;
    };
    // A step of a sort may take a second, so the pieces of other views have their own thread.
    jobs_.run({
        .id = view->sorting ? state_job::kSortView : state_job::kReadView,
        .token = StateToken::none(),
        .work = std::move(work),
        .done = done,
    });
}

void ViewReader::take_piece(View& view) {
    ViewPart part = std::exchange(view.files->part, {});
    view.sorting = part.sorting;
    view.sort_bytes = part.memory_bytes;
    view.offset = view.waiting.front().read.offset;
    view.piece.next = view.offset + part.count;
    view.piece.more = part.more;
    view.piece.records = SharedBytes::own(std::move(part.records));
    answer(view.waiting.front(), view.piece);
    view.waiting.pop_front();
}

// Marks the view as closed if its job has failed.
JobOutcome ViewReader::end_job(Views::iterator view) {
    CHECK(view->stage == Stage::in_job, "a job that is done was begun");
    view->stage = Stage::idle;
    view->used_at = context_.now();
    const Files& files = *view->files;
    if (!files.disk_failure.empty())
        view->closed = NoView{ViewFault::disk_failed, files.disk_failure};
    if (!files.damage.empty()) view->closed = NoView{ViewFault::damaged};
    return {.damage = view->of_current_state ? files.damage : std::string()};
}

void ViewReader::answer(const Asked& asked, std::variant<ViewPiece, NoView> outcome) {
    context_.reply(asked.envelope, ViewRead{asked.read.ask, std::move(outcome)});
}

// ---- closing

// A job removes the view's files, which may be gigabytes that the state has replaced meanwhile.
void ViewReader::close(Views::iterator view, NoView why) {
    if (view->stage == Stage::in_job) {
        view->closed = std::move(why);
        return;
    }
    for (const Asked& asked : view->waiting) answer(asked, why);
    auto work = [files = view->files] { *files = {}; };
    views_.erase(view);
    jobs_.run({.id = state_job::kSortView, .token = StateToken::none(), .work = std::move(work)});
}

void ViewReader::close_idle(Duration idle_for) {
    for (auto next = views_.begin(); next != views_.end();)
        if (const auto view = next++;
            view->stage == Stage::idle && context_.now() - view->used_at >= idle_for)
            close(view, {ViewFault::gone});
}

void ViewReader::drop() {
    for (auto next = views_.begin(); next != views_.end();) close(next++, {ViewFault::damaged});
}

void ViewReader::state_replaced() {
    for (View& view : views_) view.of_current_state = view.stage == Stage::wants_flush;
}

}  // namespace raftbus
