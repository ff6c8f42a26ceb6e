// SPDX-License-Identifier: MPL-2.0
// job_runner: the threads for work that an actor must not wait for.
//
// The end of a job is reported to its actor's worker, as a message in that worker's control
// mailbox.
#pragma once

#include <array>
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

// Two threads exist from the start: one for the ordered jobs of the state machine, and a spare one
// for optional jobs. Every other queue starts its thread with its first job. If the system refuses
// that thread, the queue uses one of those two for good.
//
// Invariants: jobs with the same actor and id run one after the other, and an optional job never
// shares a thread with a job of another kind.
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
    JobRunner(JobOutbox& outbox, Failed failed) : outbox_(outbox), failed_(std::move(failed)) {}

    // Call it before the first job. Throws std::system_error.
    void start();
    // Any thread may call it, but only one at a time for each actor.
    void submit(JobKind kind, Job job);
    // Waits for the running jobs; those after them are dropped.
    void stop();

private:
    struct Queue {
        TaskThreads* thread = nullptr;  // It is null before the first job.
        TaskThreads own;
    };

    TaskThreads& thread_for(JobKind kind, const Job& job);
    void run(TaskThreads& thread, std::unique_ptr<Job> job);

    JobOutbox& outbox_;
    const Failed failed_;
    // The threads use the other members, so they come last.
    TaskThreads ordered_, spare_;
    Queue storage_;
    std::array<Queue, kOwnThreadJobsEnd> by_id_;
};

// Sends finished jobs to their workers. All threads share it, because each socket is an open file.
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
