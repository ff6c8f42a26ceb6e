// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/engine.hpp"

#include <pthread.h>

#include <atomic>

#include "base/os/thread.hpp"
#include "clients/cpp/src/threads.hpp"

namespace raftbus::v1 {
namespace {

constexpr int kRoundsPerTurn = 1024;  // of jobs that post further jobs
thread_local const detail::Engine* engine_of_thread = nullptr;

// The number of forks between the process that made the first client and this process.
std::uint32_t fork_depth() {
    static std::atomic<std::uint32_t> depth{0};
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++depth; });
    return depth.load(std::memory_order_relaxed);
}

}  // namespace

bool on_client_thread() noexcept {
    return engine_of_thread != nullptr;
}

namespace detail {

std::shared_ptr<Activity> Activity::leave() {
    auto self = shared_from_this();
    core_.activities.erase(place_);
    return self;
}

Engine::Engine(TimeLimit timeout) : timeout_(timeout), fork_depth_(fork_depth()), wakeup_([] {}) {}

bool Engine::inherited() const {
    return fork_depth_ != fork_depth();
}

SharedEngine Engine::start(Cluster cluster, TimeLimit timeout) {
    auto engine = std::make_shared<Engine>(timeout);
    auto core = std::make_unique<Core>(std::move(cluster));
    engine->thread_ = std::thread([engine, core = std::move(core)] { engine->run(*core); });
    return engine;
}

void Engine::post(Job job) {
    enqueue(std::move(job));
}

void Engine::post(Request&& request, Calls::Finish&& finish) {
    if (inherited())
        return finish(Failure{
            Code::closed, "the client belongs to the parent process: open a new one after fork()"});
    enqueue(Start{std::move(request), std::move(finish)});
}

void Engine::Start::operator()(Core* core) {
    if (core == nullptr) return finish(closed_failure());
    core->calls.start(std::move(request), std::move(finish));
}

template <class Kind>
void Engine::enqueue(Kind job) {
    if (inherited()) return job(nullptr);
    std::unique_lock lock(mutex_);
    if (closed_) {
        lock.unlock();
        return job(nullptr);
    }
    jobs_.emplace_back(std::in_place_type<Kind>, std::move(job));
    if (std::exchange(awake_, true) || engine_of_thread == this) return;
    lock.unlock();
    wakeup_.wake();
}

void Engine::close() {
    if (inherited()) return;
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
    engine_of_thread = this;
    Threads threads(core.nodes.context());
    core.loop.add_reader(wakeup_.fd(), [this] { wakeup_.take(1); });
    while (!ending_) {
        core.loop.turn();
        run_jobs(core);
        threads.adapt(core.calls.under_way());
    }
    core.calls.close();
    while (!core.activities.empty()) core.activities.front()->stop(closed_failure());
}

void Engine::run_jobs(Core& core) {
    for (int round = 0; round < kRoundsPerTurn; ++round) {
        {
            const std::lock_guard lock(mutex_);
            running_.swap(jobs_);
            awake_ = !running_.empty();
            ending_ = closed_;
        }
        if (running_.empty()) return;
        Core* const open = ending_ ? nullptr : &core;
        for (auto& job : running_) std::visit([open](auto& kind) { kind(open); }, job);
        running_.clear();
    }
    wakeup_.wake();
}

}  // namespace detail
}  // namespace raftbus::v1
