// SPDX-License-Identifier: MPL-2.0
// fake_context: a Context that a test controls. The actor's messages are collected in `sent`, and
// time passes only when the test says so.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "actors/context.hpp"

namespace raftbus::testing {

struct Sent {
    Address to;
    AnyMessage message;
};

class FakeContext : public Context {
public:
    explicit FakeContext(Address self) : self_(self) {}

    Address self() const override { return self_; }
    Cause cause() const override { return {}; }
    void set_timer(TimerId id, Duration after) override { timers[id] = now_ + after; }
    void cancel_timer(TimerId id) override { timers.erase(id); }
    Moment now() const override { return now_; }
    WallTime wall_time() const override { return WallTime(now_.time_since_epoch().count()); }
    std::uint64_t random(std::uint64_t bound) override { return next_random % bound; }
    void run_in_background(JobId id, JobKind, JobWork work) override {
        jobs.emplace_back(id, std::move(work));
    }
    void pass_on_messages() override { passed_on = sent.size(); }
    void log(LogLevel, std::string_view text) override { logged.emplace_back(text); }
    void note(const Incident& incident, std::string_view) override { noted.push_back(incident); }
    bool traced() const override { return false; }
    void mark(RequestId, std::string_view, const MarkFacts&) override {}

    // Lets `step` pass without firing timers.
    void pass(Duration step) { now_ += step; }
    // Lets `step` pass, and fires every timer that is due, in order.
    void run(Actor& actor, Duration step) {
        const Moment end = now_ + step;
        for (;;) {
            auto due = timers.end();
            for (auto it = timers.begin(); it != timers.end(); ++it)
                if (it->second <= end && (due == timers.end() || it->second < due->second))
                    due = it;
            if (due == timers.end()) break;
            const TimerId id = due->first;
            now_ = std::max(now_, due->second);
            timers.erase(due);
            actor.on_timer(id);
            actor.on_drained();
        }
        now_ = end;
    }
    // Runs the oldest background job.
    void finish_job(Actor& actor) {
        auto [id, work] = std::move(jobs.front());
        jobs.pop_front();
        work();
        actor.on_job_done(id);
        actor.on_drained();
    }
    // Removes all messages of this type from `sent`, and returns them.
    template <class M>
    std::vector<M> take() {
        std::vector<M> found;
        std::vector<Sent> rest;
        for (Sent& s : sent) {
            if (auto* m = s.message.get_if<M>())
                found.push_back(std::move(*m));
            else
                rest.push_back(std::move(s));
        }
        sent = std::move(rest);
        return found;
    }

    std::vector<Sent> sent;
    std::map<TimerId, Moment> timers;
    std::deque<std::pair<JobId, JobWork>> jobs;
    std::size_t passed_on = 0;  // The size of `sent` at the last pass_on_messages().
    std::vector<std::string> logged;
    std::vector<Incident> noted;
    std::uint64_t next_random = 0;

protected:
    void post(Address to, AnyMessage&& message, const Cause&) override {
        sent.push_back({to, std::move(message)});
    }

private:
    Address self_;
    Moment now_{Duration(1'000'000'000)};
};

}  // namespace raftbus::testing
