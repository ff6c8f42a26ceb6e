// SPDX-License-Identifier: MPL-2.0
// job_runner: a thread for work that an actor must not wait for. Started with the first job.
//
// The end of a job is reported to its actor's worker, as a message in that worker's control
// mailbox.
#pragma once

#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <zmq.hpp>

#include "actors/context.hpp"
#include "base/os/task_threads.hpp"
#include "bus/inlet.hpp"

namespace raftbus {

class JobOutbox;

class JobRunner {
public:
    struct Job {
        std::size_t worker = 0;  // the one that serves the actor
        ActorName actor = ActorName::bus;
        JobId id = 0;
        JobWork work;
    };
    // `failed` is called, in the job's thread, with an exception that escapes from a job.
    using Failed = std::function<void(ActorName, const std::exception&)>;
    JobRunner(JobOutbox& outbox, const char* name, Failed failed);

    // From any thread. Jobs run one after the other, in this order.
    void submit(Job job);
    // Waits for the running job; those after it are dropped.
    void stop();

private:
    void run(std::unique_ptr<Job> job);

    JobOutbox& outbox_;
    const char* const name_;  // of the thread
    Failed failed_;
    std::once_flag started_;
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

// Sends finished jobs to their workers. All runners share it, because each socket is an open file.
class JobOutbox {
public:
    explicit JobOutbox(zmq::context_t& context) : context_(context) {}
    // Any thread may call this method.
    void send(std::unique_ptr<JobRunner::Job> job);

private:
    zmq::context_t& context_;
    std::mutex mutex_;
    std::map<std::size_t, zmq::socket_t> workers_;
};

// A worker's control mailbox: receives the finished jobs of its actors.
class JobInbox final : public Inlet {
public:
    using Done = std::function<void(ActorName, JobId)>;
    JobInbox(zmq::context_t& context, std::size_t worker, Done done);
};

}  // namespace raftbus
