// SPDX-License-Identifier: MPL-2.0
// The server log's writer, against a real pipe that is read, blocked or closed.
#include "node/host/log_writer.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <utility>

namespace raftbus::node {
namespace log_writer_test {

class LogPipe : public ::testing::Test {
protected:
    LogPipe() { EXPECT_EQ(::pipe(ends.data()), 0); }
    ~LogPipe() override {
        for (const int end : ends) ::close(end);
    }

    std::size_t fill() {
        const std::string bytes(static_cast<std::size_t>(::fcntl(ends[1], F_GETPIPE_SZ)), 'x');
        return static_cast<std::size_t>(::write(ends[1], bytes.data(), bytes.size()));
    }
    std::string read(std::size_t count) {
        std::string bytes(count, 0);
        for (std::size_t at = 0; at < count;)
            at += static_cast<std::size_t>(::read(ends[0], &bytes[at], count - at));
        return bytes;
    }
    static std::string notice(std::uint64_t lines) {
        return "lost " + std::to_string(lines) + "\n";
    }

    std::array<int, 2> ends{};
};

TEST_F(LogPipe, KeepsTheLinesThatFitAndReportsTheOthers) {
    const std::size_t earlier = fill();
    LogWriter writer(ends[1], notice, 4);
    for (const char* line : {"a\n", "b\n", "c\n", "d\n", "e\n"}) writer.write(line);
    EXPECT_EQ(writer.dropped(), 3U);
    read(earlier);
    EXPECT_EQ(read(11), "a\nb\nlost 3\n");
    writer.write("f\n");
    EXPECT_EQ(read(2), "f\n");
}

TEST_F(LogPipe, WaitsForAPipeThatDoesNotBlock) {
    const std::size_t earlier = fill();
    ::fcntl(ends[1], F_SETFL, O_NONBLOCK);
    LogWriter writer(ends[1], notice);
    writer.write("a\n");
    read(earlier);
    EXPECT_EQ(read(2), "a\n");
    EXPECT_EQ(writer.dropped(), 0U);
}

TEST_F(LogPipe, CountsLinesAfterTheReaderHasClosed) {
    ::close(std::exchange(ends[0], -1));
    LogWriter writer(ends[1], notice);
    writer.write("a\n");
    writer.write("b\n");
    while (!writer.flush()) {
    }
    EXPECT_EQ(writer.dropped(), 2U);
}

}  // namespace log_writer_test
}  // namespace raftbus::node
