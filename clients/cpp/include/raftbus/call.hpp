// SPDX-License-Identifier: MPL-2.0
// call: a request that is ready to be sent, and the four ways to get its outcome.
//
// Owns: these ways, which all rest on one callback. Must not know: what is asked.
#pragma once

#include <atomic>
#include <coroutine>
#include <functional>
#include <future>
#include <memory>
#include <optional>

#include "raftbus/outcome.hpp"

namespace raftbus {
inline namespace v1 {

// Whether the calling thread is that of a client, where callbacks and coroutines run.
RAFTBUS_EXPORT bool on_client_thread() noexcept;

// Sends nothing until it is used, once, by wait(), then(), future() or co_await. It owns copies of
// its arguments, and may outlive its client: the outcome is Code::closed then.
template <class T>
class [[nodiscard]] Call {
public:
    using Callback = std::function<void(Outcome<T>)>;
    using Start = std::function<void(Callback)>;
    using AtOnce = std::function<std::optional<Outcome<T>>()>;

    // `at_once` gives an outcome that is there already, which saves a change of threads.
    explicit Call(Start start, AtOnce at_once = {})
        : start_(std::move(start)), at_once_(std::move(at_once)) {}

    // Blocks until the outcome is there. On a client's thread it fails with Code::bad_call.
    Outcome<T> wait() && {
        if (on_client_thread())
            return Failure{Code::bad_call, "wait() blocks a client's thread: use then or co_await"};
        if (await_ready()) return await_resume();
        return std::move(*this).future().get();
    }

    // Runs `callback` once, on the client's thread; after close(), at once on this one. The
    // callback must not block, and an exception from it ends the program.
    void then(Callback callback) && { std::exchange(start_, {})(std::move(callback)); }

    // Sends now, and does not block. Never wait for the future on a client's thread.
    std::future<Outcome<T>> future() && {
        auto promise = std::make_shared<std::promise<Outcome<T>>>();
        auto result = promise->get_future();
        std::move(*this).then([promise](Outcome<T> got) { promise->set_value(std::move(got)); });
        return result;
    }

    // For co_await. The coroutine continues where a callback would run, under the same rules.
    bool await_ready() {
        if (at_once_) outcome_ = at_once_();
        return outcome_.has_value();
    }
    void await_suspend(std::coroutine_handle<> waiting) {
        std::move(*this).then([this, waiting](Outcome<T> got) {
            outcome_.emplace(std::move(got));
            waiting.resume();
        });
    }
    Outcome<T> await_resume() { return std::move(*outcome_); }

private:
    Start start_;
    AtOnce at_once_;
    std::optional<Outcome<T>> outcome_;
};

// The type of a coroutine, for programs that have no such type yet. The coroutine begins at once,
// and runs to its end whether the Task is kept or not.
//
// The coroutine and its Task share the frame, which has the parameters, until wait() is called or
// the Task is destroyed. The frame must not end by itself on the client's thread: GCC 16 counts
// its users without an atomic, and the calling thread is one of them until it has the Task.
class Task {
public:
    struct promise_type {
        struct End : std::suspend_always {
            void await_suspend(std::coroutine_handle<promise_type> coroutine) const noexcept {
                Release()(&coroutine.promise());
            }
        };

        Task get_return_object() { return Task(*this); }
        std::suspend_never initial_suspend() const noexcept { return {}; }
        End final_suspend() const noexcept { return {}; }
        void return_void() { ended.set_value(); }
        void unhandled_exception() { ended.set_exception(std::current_exception()); }

        std::promise<void> ended;
        std::atomic<int> owners = 2;
    };

    // Blocks until the coroutine has ended, and throws what it has thrown. Call it once, and not on
    // a client's thread.
    void wait() {
        frame_.reset();
        ended_.get();
    }

private:
    struct Release {
        void operator()(promise_type* promise) const noexcept {
            if (--promise->owners == 0)
                std::coroutine_handle<promise_type>::from_promise(*promise).destroy();
        }
    };

    explicit Task(promise_type& promise) : ended_(promise.ended.get_future()), frame_(&promise) {}

    std::future<void> ended_;
    std::unique_ptr<promise_type, Release> frame_;
};

}  // namespace v1
}  // namespace raftbus
