// SPDX-License-Identifier: MPL-2.0
// password_hasher: computes bcrypt hashes on a thread of its own, so that no request waits for one.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "base/os/inbox.hpp"
#include "base/os/task_threads.hpp"

namespace raftbus::etcd {

// One thread, the owner, calls all methods. Jobs end in the order in which they were added. The
// hashing thread starts with the first job.
class PasswordHasher {
public:
    // The hash is empty if the password or the setting is invalid.
    using OnHash = std::function<void(std::string hash)>;

    // The hashing thread calls `wake_owner` when finish_jobs() has something to do.
    explicit PasswordHasher(std::function<void()> wake_owner) : hashed_(std::move(wake_owner)) {}

    // Returns a setting with a random salt. The work doubles with each step of the cost.
    static std::string new_setting(unsigned cost);
    // An existing hash can be the setting; the result equals it if the password is correct.
    void add(std::string password, std::string setting, OnHash then);
    // The owner must bound this number of jobs.
    std::size_t unfinished() const { return unfinished_; }
    // Calls the functions of the jobs that are done.
    void finish_jobs() {
        if (unfinished_ > 0) hashed_.run_tasks();
    }

private:
    std::size_t unfinished_ = 0;
    Inbox hashed_;
    TaskThreads thread_;  // It uses the other members, so it comes last.
};

}  // namespace raftbus::etcd
