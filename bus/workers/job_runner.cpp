// SPDX-License-Identifier: MPL-2.0
#include "bus/workers/job_runner.hpp"

#include <string>

#include "base/os/thread.hpp"
#include "bus/frames.hpp"

namespace raftbus {
namespace {

std::string inbox_of(std::size_t worker) {
    return "inproc://control." + std::to_string(worker);
}

// The job itself is sent back, so that what it holds is released in its actor's thread.
zmq::message_t frame_of(JobRunner::Job job) {
    auto* owner = new JobRunner::Job(std::move(job));
    const auto release = [](void*, void* hint) { delete static_cast<JobRunner::Job*>(hint); };
    return {owner, sizeof *owner, release, owner};
}

}  // namespace

JobRunner::JobRunner(JobOutbox& outbox, const char* name, Failed failed)
    : outbox_(outbox), name_(name), failed_(std::move(failed)) {}

void JobRunner::submit(Job job) {
    const std::lock_guard lock(mutex_);
    if (stopping_) return;
    waiting_.push_back(std::move(job));
    if (!thread_.joinable()) thread_ = std::thread([this] { run(); });
    changed_.notify_one();
}

void JobRunner::stop() {
    {
        const std::lock_guard lock(mutex_);
        stopping_ = true;
        waiting_.clear();
        changed_.notify_one();
    }
    if (thread_.joinable()) thread_.join();
}

std::optional<JobRunner::Job> JobRunner::next() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    if (stopping_) return std::nullopt;
    Job job = std::move(waiting_.front());
    waiting_.pop_front();
    return job;
}

void JobRunner::run() {
    enter_thread(name_);
    while (std::optional<Job> job = next()) {
        try {
            job->work();
        } catch (const std::exception& error) {
            return failed_(job->actor, error);
        }
        outbox_.send(*std::move(job));
    }
}

void JobOutbox::send(JobRunner::Job job) {
    const std::lock_guard lock(mutex_);
    auto [it, fresh] = workers_.try_emplace(job.worker, context_, zmq::socket_type::push);
    if (fresh) {
        it->second.set(zmq::sockopt::linger, 0);
        it->second.set(zmq::sockopt::sndhwm, 0);
        it->second.connect(inbox_of(job.worker));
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
