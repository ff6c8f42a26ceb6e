// SPDX-License-Identifier: MPL-2.0
#include "clients/cpp/src/threads.hpp"

#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace raftbus::v1::detail {
namespace {

constexpr std::size_t kFewCalls = 8, kManyCalls = 64;

// libzmq tells the ids of its threads to nobody, but names them as it is told.
std::vector<pid_t> threads_of_client() {
    const std::string prefix = std::to_string(gettid()) + "/ZMQ";
    std::vector<pid_t> ids{gettid()};
    std::error_code failed;
    for (std::filesystem::directory_iterator task("/proc/self/task", failed), end; task != end;
         task.increment(failed)) {
        std::string name;
        std::ifstream(task->path() / "comm") >> name;
        if (name.starts_with(prefix)) ids.push_back(std::stoi(task->path().filename()));
    }
    return ids;
}

}  // namespace

Threads::Threads(zmq::context_t& context) : may_change_(sched_getscheduler(0) == SCHED_OTHER) {
    zmq_ctx_set(context.handle(), ZMQ_THREAD_NAME_PREFIX, gettid());
}

void Threads::adapt(std::size_t calls_under_way) {
    const bool batch = calls_under_way >= (batch_ ? kFewCalls : kManyCalls);
    if (!may_change_ || batch == batch_) return;
    batch_ = batch;
    if (ids_.empty()) ids_ = threads_of_client();
    const sched_param none{};
    for (const pid_t id : ids_) sched_setscheduler(id, batch ? SCHED_BATCH : SCHED_OTHER, &none);
}

}  // namespace raftbus::v1::detail
