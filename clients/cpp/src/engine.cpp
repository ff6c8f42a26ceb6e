// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/engine.hpp"

#include "process/thread.hpp"

namespace raftbus::v1 {
namespace {

constexpr int kRoundsPerTurn = 1024;  // of jobs that post further jobs
thread_local bool is_client_thread = false;

}  // namespace

bool on_client_thread() noexcept {
    return is_client_thread;
}

namespace detail {

std::shared_ptr<Activity> Activity::leave() {
    auto self = shared_from_this();
    core_.activities.erase(place_);
    return self;
}

Engine::Engine(Duration timeout) : timeout_(timeout), wakeup_([] {}) {}

SharedEngine Engine::start(Cluster cluster, Duration timeout) {
    auto engine = std::make_shared<Engine>(timeout);
    auto core = std::make_unique<Core>(std::move(cluster));
    engine->thread_ = std::thread([engine, core = std::move(core)] { engine->run(*core); });
    return engine;
}

void Engine::post(Job job) {
    std::unique_lock lock(mutex_);
    if (closed_) {
        lock.unlock();
        return job(nullptr);
    }
    jobs_.push_back(std::move(job));
    if (std::exchange(awake_, true)) return;
    lock.unlock();
    wakeup_.wake();
}

void Engine::close() {
    std::unique_lock lock(mutex_);
    if (std::exchange(closed_, true)) return;
    lock.unlock();
    wakeup_.wake();
    if (thread_.get_id() == std::this_thread::get_id())
        thread_.detach();
    else
        thread_.join();
}

void Engine::run(Core& core) {
    enter_thread("raftbus-client");
    is_client_thread = true;
    core.loop.add_reader(wakeup_.fd(), [&] { run_jobs(core); });
    while (!ending_) core.loop.turn();
    core.calls.close();
    while (!core.activities.empty()) core.activities.front()->stop(closed_failure());
}

void Engine::run_jobs(Core& core) {
    wakeup_.take(1);
    std::vector<Job> jobs;
    for (int round = 0; round < kRoundsPerTurn; ++round) {
        {
            const std::lock_guard lock(mutex_);
            jobs.swap(jobs_);
            awake_ = !jobs.empty();
            ending_ = closed_;
        }
        if (jobs.empty()) return;
        for (const Job& job : jobs) job(ending_ ? nullptr : &core);
        jobs.clear();
    }
    wakeup_.wake();
}

}  // namespace detail
}  // namespace raftbus::v1
