// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/job_runner.hpp"

#include <string>
#include <system_error>
#include <vector>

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

void JobRunner::start() {
    ordered_.start("raftbus-jobs");
    spare_.start("raftbus-spare");
}

void JobRunner::submit(JobKind kind, Job job) {
    TaskThreads& thread = thread_for(kind, job);
    thread.post([this, &thread, owner = std::make_unique<Job>(std::move(job))]() mutable {
        run(thread, std::move(owner));
    });
}

TaskThreads& JobRunner::thread_for(JobKind kind, const Job& job) {
    const bool of_storage = job.actor == ActorName::storage;
    if (kind == JobKind::ordered && !of_storage) return ordered_;
    Queue& queue = of_storage ? storage_ : by_id_.at(job.id);
    if (queue.thread != nullptr) return *queue.thread;
    const bool is_optional = kind == JobKind::optional;
    try {
        queue.own.start(of_storage    ? "raftbus-bodies"
                        : is_optional ? "raftbus-chores"
                                      : "raftbus-reads");
        queue.thread = &queue.own;
    } catch (const std::system_error&) {
        queue.thread = is_optional ? &spare_ : &ordered_;
    }
    return *queue.thread;
}

// A waiting job must release what it holds before its actor is destroyed.
void JobRunner::stop() {
    std::vector threads{&ordered_, &spare_, &storage_.own};
    for (Queue& queue : by_id_) threads.push_back(&queue.own);
    for (TaskThreads* const thread : threads) thread->cancel(/*tag=*/0);
    for (TaskThreads* const thread : threads) thread->stop();
}

void JobRunner::run(TaskThreads& thread, std::unique_ptr<Job> job) {
    try {
        job->work();
    } catch (const std::exception& error) {
        thread.set_paused(true);  // No job may follow one that has failed.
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
