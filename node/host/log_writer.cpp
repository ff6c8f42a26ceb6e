// SPDX-License-Identifier: MPL-2.0
#include "node/host/log_writer.hpp"

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "base/os/thread.hpp"

namespace raftbus::node {
namespace {

using namespace std::chrono_literals;

constexpr auto kLineWaitMax = 10ms;
constexpr auto kFlushWaitMax = 1s;
constexpr auto kNoWaitAfterSlowLine = 1s;

// Each line has a write of its own, so the lines of several nodes in one pipe do not mix.
bool write_whole_line(int fd, std::string_view line) {
    while (!line.empty()) {
        const ssize_t count = ::write(fd, line.data(), line.size());
        if (count > 0) {
            line.remove_prefix(static_cast<std::size_t>(count));
        } else if (count < 0 && errno == EAGAIN) {
            pollfd output{.fd = fd, .events = POLLOUT, .revents = 0};
            ::poll(&output, 1, -1);
        } else if (count == 0 || errno != EINTR) {
            return false;
        }
    }
    return true;
}

}  // namespace

struct LogWriter::Queue {
    Queue(int descriptor, DropNotice drop_notice, std::size_t limit, void (*hook)())
        : fd(descriptor), notice(std::move(drop_notice)), bytes_max(limit), after_line(hook) {}

    void drop_line() {
        ++dropped;
        ++unreported;
    }

    void run() {
        enter_thread("log");
        std::unique_lock lock(mutex);
        for (;;) {
            queued.wait(lock, [&] { return stopping || !lines.empty(); });
            if (lines.empty()) return;
            const std::string& line = lines.front();  // Other threads only append.
            lock.unlock();
            const bool written = write_whole_line(fd, line);
            if (after_line != nullptr) after_line();
            lock.lock();
            if (!written) drop_line();
            if (written && lines.size() == 1 && unreported > 0) report_drops(lock);
            bytes -= line.size();
            lines.pop_front();
            if (lines.empty()) emptied.notify_all();
        }
    }

    void report_drops(std::unique_lock<std::mutex>& lock) {
        const std::uint64_t count = unreported;
        lock.unlock();
        const bool written = write_whole_line(fd, notice(count));
        lock.lock();
        if (written) unreported -= count;
    }

    const int fd;
    const DropNotice notice;
    const std::size_t bytes_max;
    void (*const after_line)();
    std::atomic<std::uint64_t> dropped = 0;

    std::mutex mutex;  // It guards the remaining members, and is never held during a write.
    std::condition_variable queued, emptied;
    std::deque<std::string> lines;  // The first line stays here until its write has ended.
    std::size_t bytes = 0;          // The size of all lines.
    std::uint64_t unreported = 0;   // The dropped lines that no notice has covered.
    std::chrono::steady_clock::time_point no_wait_until;
    bool stopping = false;
};

LogWriter::LogWriter(int fd, DropNotice notice, std::size_t bytes_max, void (*after_line)())
    : queue_(std::make_shared<Queue>(fd, std::move(notice), bytes_max, after_line)),
      thread_([queue = queue_] { queue->run(); }) {}

LogWriter::~LogWriter() {
    const bool empty = flush();
    {
        const std::scoped_lock lock(queue_->mutex);
        queue_->stopping = true;
    }
    queue_->queued.notify_one();
    if (empty)
        thread_.join();
    else
        thread_.detach();
}

void LogWriter::write(std::string line) {
    Queue& queue = *queue_;
    std::unique_lock lock(queue.mutex);
    if (queue.bytes + line.size() > queue.bytes_max) return queue.drop_line();
    const auto now = std::chrono::steady_clock::now();
    const bool keeps_up = queue.lines.empty() && now >= queue.no_wait_until;
    queue.bytes += line.size();
    queue.lines.push_back(std::move(line));
    queue.queued.notify_one();
    if (keeps_up &&
        !queue.emptied.wait_for(lock, kLineWaitMax, [&] { return queue.lines.empty(); }))
        queue.no_wait_until = now + kNoWaitAfterSlowLine;
}

bool LogWriter::flush() {
    std::unique_lock lock(queue_->mutex);
    return queue_->emptied.wait_for(lock, kFlushWaitMax, [&] { return queue_->lines.empty(); });
}

std::uint64_t LogWriter::dropped() const {
    return queue_->dropped.load();
}

}  // namespace raftbus::node
