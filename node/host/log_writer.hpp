// SPDX-License-Identifier: MPL-2.0
// log_writer: writes the server log's lines without letting their reader hold up the node.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>

namespace raftbus::node {

// Queues lines for a thread that writes them in order. No call waits without a time limit, and the
// queue holds at most `bytes_max`. A line that does not fit or cannot be written is dropped and
// counted. The class is thread-safe.
class LogWriter {
public:
    static constexpr std::size_t kBytesMax = 1 << 20;
    // Returns the line that reports this many dropped lines. It may be called after the destructor.
    using DropNotice = std::function<std::string(std::uint64_t lines)>;

    // The descriptor must stay open until the queue is empty or the process ends.
    // The thread calls `after_line` after each write, unless that is null.
    LogWriter(int fd, DropNotice notice, std::size_t bytes_max = kBytesMax,
              void (*after_line)() = nullptr);
    // Flushes, and abandons the thread if that is still blocked in a write.
    ~LogWriter();
    LogWriter(const LogWriter&) = delete;
    LogWriter& operator=(const LogWriter&) = delete;

    // While the output keeps up, this waits up to 10 ms for the line to be written, so that a
    // killed node's log has its last lines.
    void write(std::string line);
    // Waits up to a second for all queued lines. Returns true if none is left.
    bool flush();
    std::uint64_t dropped() const;

private:
    struct Queue;
    const std::shared_ptr<Queue> queue_;  // The thread shares it.
    std::thread thread_;
};

}  // namespace raftbus::node
