// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/job_runner.hpp"

#include <string>

#include "bus/frames.hpp"

namespace raftbus {
namespace {

std::string inbox_of(std::size_t worker) {
    return "inproc://control." + std::to_string(worker);
}

// The job itself is sent back, so that what it holds is released in its actor's thread.
zmq::message_t frame_of(std::unique_ptr<JobRunner::Job> job) {
    JobRunner::Job* const owner = job.release();
    const auto release = [](void*, void* hint) { delete static_cast<JobRunner::Job*>(hint); };
    return {owner, sizeof *owner, release, owner};
}

}  // namespace

JobRunner::JobRunner(JobOutbox& outbox, const char* name, Failed failed)
    : outbox_(outbox), name_(name), failed_(std::move(failed)) {}

void JobRunner::submit(Job job) {
    thread_.post(
        [this, owner = std::make_unique<Job>(std::move(job))]() mutable { run(std::move(owner)); });
    std::call_once(started_, [this] { thread_.start(name_); });
}

// A waiting job must release what it holds before its actor is destroyed.
void JobRunner::stop() {
    thread_.cancel(/*tag=*/0);
    thread_.stop();
}

void JobRunner::run(std::unique_ptr<Job> job) {
    try {
        job->work();
    } catch (const std::exception& error) {
        thread_.set_paused(true);  // No job may follow one that has failed.
        return failed_(job->actor, error);
    }
    outbox_.send(std::move(job));
}

void JobOutbox::send(std::unique_ptr<JobRunner::Job> job) {
    const std::lock_guard lock(mutex_);
    auto [it, fresh] = workers_.try_emplace(job->worker, context_, zmq::socket_type::push);
    if (fresh) {
        it->second.set(zmq::sockopt::linger, 0);
        it->second.set(zmq::sockopt::sndhwm, 0);
        it->second.connect(inbox_of(job->worker));
    }
    Frames frames;
    frames.push_back(frame_of(std::move(job)));
    send_frames(it->second, frames);
}

JobInbox::JobInbox(zmq::context_t& context, std::size_t worker, Done done)
    : Inlet(context, zmq::socket_type::pull, [done = std::move(done)](Frames& frames) {
          const auto& job = *static_cast<const JobRunner::Job*>(frames[0].data());
          done(job.actor, job.id);
          frames.clear();
      }) {
    socket().bind(inbox_of(worker));
}

}  // namespace raftbus
