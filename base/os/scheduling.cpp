// SPDX-License-Identifier: MPL-2.0
#include "base/os/scheduling.hpp"

#include <dirent.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

namespace raftbus {
namespace {

// Thread 0 is the calling one. A policy that an operator has chosen for the process, such as
// SCHED_FIFO, is kept.
bool set_policy(pid_t thread, Scheduling how) {
    const int before = sched_getscheduler(thread);
    if (before != SCHED_OTHER && before != SCHED_BATCH) return true;
    const sched_param none{};
    return sched_setscheduler(thread, how == Scheduling::normal ? SCHED_OTHER : SCHED_BATCH,
                              &none) == 0;
}

// Failures are ignored: a thread may have ended meanwhile.
void set_policy_of_all(Scheduling how) {
    const std::unique_ptr<DIR, int (*)(DIR*)> threads(::opendir("/proc/self/task"), ::closedir);
    if (!threads) return;
    while (const dirent* entry = ::readdir(threads.get()))
        if (const int thread = std::atoi(entry->d_name)) set_policy(thread, how);
}

// Of these threads together, since they began; nullopt: this kernel does not count.
std::optional<Turns> turns_so_far(const std::set<pid_t>& threads) {
    Turns all;
    for (const pid_t thread : threads) {
        const std::string path = "/proc/self/task/" + std::to_string(thread) + "/schedstat";
        const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                                   std::fclose);
        unsigned long long ran = 0, waited = 0, count = 0;
        if (!file || std::fscanf(file.get(), "%llu %llu %llu", &ran, &waited, &count) != 3)
            return std::nullopt;
        all.count += count;
        all.waited += std::chrono::nanoseconds(waited);
    }
    return all;
}

}  // namespace

Scheduling SchedulingRule::next(const Turns& turns, Moment now) {
    if (!since_) since_ = now;
    const Duration held = now - *since_;
    if (now_ == Scheduling::normal) {
        if (held < normal_for_) return now_;
        normal_for_ = std::min(2 * normal_for_, kNormalMax);
        since_ = now;
        return now_ = Scheduling::batch;
    }
    if (held >= kGood) normal_for_ = kNormalMin;
    const bool waits = turns.count >= kTurnsMin && turns.waited > turns.count * kWaitMax;
    if (!waits) return now_;
    since_ = now;
    return now_ = Scheduling::normal;
}

bool ThreadScheduling::begin() {
    if (how_ == Scheduling::normal) return true;
    if (!set_policy(0, how_)) return false;
    set_policy_of_all(how_);
    return true;
}

void ThreadScheduling::look(Moment now) {
    if (how_ != Scheduling::automatic) return;
    if (threads_.insert(::gettid()).second) before_.reset();
    const std::optional<Turns> turns = turns_so_far(threads_);
    const std::optional<Turns> before = std::exchange(before_, turns);
    if (!turns || !before) return;
    const Scheduling next =
        rule_.next({turns->count - before->count, turns->waited - before->waited}, now);
    if (next != std::exchange(applied_, next)) set_policy_of_all(next);
}

}  // namespace raftbus
