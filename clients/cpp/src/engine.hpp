// SPDX-License-Identifier: MPL-2.0
// engine: the thread of a client, and the one door to it.
//
// Owns: that thread and its queue of jobs. Everything in Core belongs to the thread alone, and
// needs no lock. Must not know: what a job does.
#pragma once

#include <mutex>
#include <thread>
#include <variant>

#include "base/os/wakeup.hpp"
#include "clients/cpp/core/calls.hpp"
#include "clients/cpp/src/wire.hpp"

namespace raftbus::v1::detail {

struct Core;

// A scan, a watch, a lease or a lock: work that outlasts a call. The core owns it until it leaves.
// Others hold weak pointers, and use them only on the client's thread.
class Activity : public std::enable_shared_from_this<Activity> {
public:
    explicit Activity(Core& core) : core_(core) {}
    virtual ~Activity() = default;

    // Ends it, and calls leave(). nullopt: its user wants that.
    virtual void stop(std::optional<Failure> why) = 0;

protected:
    // The result keeps the activity alive.
    std::shared_ptr<Activity> leave();

    Core& core_;

private:
    friend struct Core;
    std::list<std::shared_ptr<Activity>>::iterator place_;
};

struct Core {
    explicit Core(Cluster cluster) : nodes(loop, std::move(cluster)), calls(loop, nodes) {}

    template <class T, class... Arguments>
    std::shared_ptr<T> begin(Arguments&&... arguments) {
        auto activity = std::make_shared<T>(*this, std::forward<Arguments>(arguments)...);
        activity->place_ = activities.insert(activities.end(), activity);
        return activity;
    }

    Loop loop;
    Nodes nodes;
    Calls calls;
    std::list<std::shared_ptr<Activity>> activities;
};

class Engine {
public:
    // Runs on the client's thread. Once the client is closed it gets null, on any thread.
    using Job = std::function<void(Core*)>;

    // The thread keeps the engine until close(). Throws if the system lacks resources.
    static std::shared_ptr<Engine> start(Cluster cluster, TimeLimit timeout);
    explicit Engine(TimeLimit timeout);

    // All of these are safe in any thread.
    void post(Job job);
    // As a job that starts this call, but cheaper.
    void post(Request&& request, Calls::Finish&& finish);
    void close();
    // Whether this process is a fork of the one that started the engine. The thread does not exist
    // here, so the engine counts as closed.
    bool inherited() const;
    TimeLimit time_for(Timeout timeout) const { return timeout ? bounded(*timeout) : timeout_; }

private:
    struct Start {
        void operator()(Core* core);
        Request request;
        Calls::Finish finish;
    };
    using Jobs = std::vector<std::variant<Job, Start>>;

    template <class Kind>
    void enqueue(Kind job);
    void run(Core& core);
    void run_jobs(Core& core);

    const TimeLimit timeout_;
    const std::uint32_t fork_depth_;
    Wakeup wakeup_;
    std::mutex mutex_;
    Jobs jobs_;
    bool awake_ = false;  // the thread will look at the jobs without a further wake-up
    bool closed_ = false;
    std::thread thread_;
    Jobs running_;         // keeps its room from turn to turn; only the thread uses this
    bool ending_ = false;  // the thread has seen `closed_`; only it uses this
};

using SharedEngine = std::shared_ptr<Engine>;

// A call that sends `request`, and turns the reply into its value with `read`.
template <class Read>
auto call(SharedEngine engine, Request&& request, Read read) {
    using T = std::invoke_result_t<Read, const Reply&>;
    return Call<T>([engine = std::move(engine), request = std::move(request),
                    read = std::move(read)](typename Call<T>::Callback callback) mutable {
        engine->post(std::move(request), [read = std::move(read),
                                          callback = std::move(callback)](Outcome<Reply>&& reply) {
            callback(reply ? Outcome<T>(read(reply.value())) : reply.failure());
        });
    });
}

}  // namespace raftbus::v1::detail
