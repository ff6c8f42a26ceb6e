// SPDX-License-Identifier: MPL-2.0
#include "base/os/strand.hpp"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/check.hpp"
#include "base/os/clock.hpp"
#include "base/os/thread.hpp"

namespace raftbus {
namespace {

// A busy strand checks its descriptor itself, because the pool may have no idle thread for that.
constexpr Duration kBusyPollEvery = std::chrono::milliseconds(1);

// The strands that a thread of a pool has signalled, and will run next.
struct CarriedStrands {
    const StrandPool* pool = nullptr;  // It is null on all other threads.
    std::vector<Strand*> strands;
    Moment since;  // When `strands` was last empty.
};
thread_local CarriedStrands carried_strands;

int expect_success(int result, const char* call) {
    if (result < 0) throw std::system_error(errno, std::generic_category(), call);
    return result;
}

bool is_readable(int descriptor) {
    pollfd item{descriptor, POLLIN, 0};
    return ::poll(&item, 1, 0) > 0;
}

}  // namespace

Strand::Strand(StrandPool& pool, Kind kind)
    : pool_(pool),
      kind_(kind),
      timer_(expect_success(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC), "timerfd_create")) {}

void Strand::start(int descriptor, Turn turn) {
    pool_.add_thread();
    const std::scoped_lock lock(mutex_);
    if (state_ == State::ended) return;
    CHECK(state_ == State::fresh, "a strand starts once");
    descriptor_ = descriptor;
    turn_ = std::move(turn);
    pool_.poll(EPOLL_CTL_ADD, descriptor_, EPOLLIN | EPOLLONESHOT, &input_event_);
    pool_.poll(EPOLL_CTL_ADD, timer_.get(), EPOLLIN | EPOLLET, &input_event_);
    pool_.poll(EPOLL_CTL_ADD, bell_.fd(), EPOLLIN | EPOLLET, &bell_event_);
    state_ = State::idle;
    signalled_ = true;
    bell_.wake();
}

void Strand::signal() {
    {
        const std::scoped_lock lock(mutex_);
        signalled_ = true;
        if (state_ != State::idle) return;
    }
    if (!pool_.carry(*this)) ring();
}

void Strand::ring() {
    {
        const std::scoped_lock lock(mutex_);
        if (state_ != State::idle || !signalled_ || std::exchange(rung_, true)) return;
    }
    bell_.wake();
}

void Strand::end() {
    const std::scoped_lock lock(mutex_);
    ending_ = true;
    if (state_ == State::fresh || state_ == State::idle) finish();
}

void Strand::join() {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return state_ == State::fresh || state_ == State::ended; });
}

// The caller holds the mutex.
void Strand::finish() {
    if (state_ != State::fresh) pool_.poll(EPOLL_CTL_DEL, descriptor_, 0, nullptr);
    state_ = State::ended;
    ended_.notify_all();
}

// Runs turns until the strand is idle, unless it needs none or another thread runs it.
void Strand::run(bool has_input) {
    if (!acquire(has_input)) return;
    const auto observer = kind_ == Kind::blocking ? nullptr : on_nonblocking_turns;
    if (observer != nullptr) observer(true);
    run_turns();
    if (observer != nullptr) observer(false);
}

void Strand::run_turns() {
    Moment now = steady_now(), polled_at = now;
    bool readable = false, had_input = false;
    while (const std::optional<Cause> cause = begin_turn(readable)) {
        if (kind_ == Kind::blocking || cause->readable || now - carried_strands.since >= kCarryMax)
            StrandPool::share_carried();
        const std::optional<Moment> due = turn_(*cause);
        now = steady_now();
        const bool busy = due && *due <= now;
        had_input |= cause->readable;
        // To arm a descriptor that is readable already would wake another thread for it.
        const bool polls = (had_input && !busy) || now - polled_at >= kBusyPollEvery;
        if (polls) polled_at = now;
        readable = polls && is_readable(descriptor_);
        if (busy || readable) continue;
        set_timer(due, now);
        if (release()) return;
    }
}

bool Strand::acquire(bool has_input) {
    const std::scoped_lock lock(mutex_);
    has_input_ |= has_input;
    disarmed_ |= has_input;
    if (state_ != State::idle || !(has_input_ || signalled_)) return false;
    state_ = State::running;
    return true;
}

// Returns nullopt if the strand has ended.
std::optional<Strand::Cause> Strand::begin_turn(bool readable) {
    const std::scoped_lock lock(mutex_);
    CHECK(state_ == State::running);
    if (ending_) {
        finish();
        return std::nullopt;
    }
    const Cause cause{.readable = readable || has_input_, .signalled = signalled_};
    has_input_ = signalled_ = rung_ = false;
    return cause;
}

// Returns false if something has happened during the last turn.
bool Strand::release() {
    const std::scoped_lock lock(mutex_);
    if (has_input_ || signalled_ || ending_) return false;
    if (std::exchange(disarmed_, false))
        pool_.poll(EPOLL_CTL_MOD, descriptor_, EPOLLIN | EPOLLONESHOT, &input_event_);
    state_ = State::idle;
    return true;
}

// `due` lies after `now`, so a timer that was set for it has not fired yet.
void Strand::set_timer(std::optional<Moment> due, Moment now) {
    if (std::exchange(timer_due_, due) == due) return;
    const std::int64_t ms =
        due ? std::chrono::ceil<std::chrono::milliseconds>(*due - now).count() : 0;
    const itimerspec once{.it_value = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1'000'000}};
    expect_success(::timerfd_settime(timer_.get(), 0, &once, nullptr), "timerfd_settime");
}

StrandPool::StrandPool(std::string thread_name)
    : thread_name_(std::move(thread_name)),
      epoll_(expect_success(::epoll_create1(EPOLL_CLOEXEC), "epoll_create1")) {
    poll(EPOLL_CTL_ADD, closing_.fd(), EPOLLIN, nullptr);
}

StrandPool::~StrandPool() {
    closing_.wake();
    threads_.clear();
}

std::shared_ptr<Strand> StrandPool::add(Strand::Kind kind) {
    const std::scoped_lock lock(mutex_);
    return {shared_from_this(), &strands_.emplace_back(*this, kind)};
}

void StrandPool::add_thread() {
    const std::scoped_lock lock(mutex_);
    threads_.emplace_back([this] { serve(); });
}

void StrandPool::poll(int operation, int descriptor, std::uint32_t events,
                      Strand::Event* tag) const {
    epoll_event event{events, {.ptr = tag}};
    expect_success(::epoll_ctl(epoll_.get(), operation, descriptor, &event), "epoll_ctl");
}

// A thread takes one event at a time, so the kernel wakes another thread for a second one.
void StrandPool::serve() {
    enter_thread(thread_name_);
    carried_strands.pool = this;
    std::vector<Strand*>& carried = carried_strands.strands;
    for (;;) {
        epoll_event woken{};
        if (::epoll_wait(epoll_.get(), &woken, 1, -1) != 1) continue;
        const auto* const event = static_cast<const Strand::Event*>(woken.data.ptr);
        if (event == nullptr) return;
        event->strand->run(event->is_input);
        while (!carried.empty()) {
            const auto first = std::ranges::min_element(carried, {}, &Strand::kind_);
            Strand* const next = *first;
            carried.erase(first);
            next->run(/*has_input=*/false);
        }
    }
}

bool StrandPool::carry(Strand& strand) const {
    CarriedStrands& carried = carried_strands;
    if (carried.pool != this) return false;
    if (carried.strands.empty()) carried.since = steady_now();
    if (!std::ranges::contains(carried.strands, &strand)) carried.strands.push_back(&strand);
    return true;
}

void StrandPool::share_carried() {
    for (Strand* const strand : carried_strands.strands) strand->ring();
    carried_strands.strands.clear();
}

}  // namespace raftbus
