// SPDX-License-Identifier: MPL-2.0
// The receive budget decides which bytes libzmq may read. These tests take libzmq's part.
#include "bus/client_port/receive_budget.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

namespace raftbus::testing {
namespace receive_budget_test {

constexpr std::size_t kLarge = 30'000;

std::string frame(std::size_t length, bool more = false) {
    std::string bytes(1, static_cast<char>((length > 255 ? 2 : 0) | (more ? 1 : 0)));
    for (int shift = length > 255 ? 56 : 0; shift >= 0; shift -= 8)
        bytes += static_cast<char>(length >> shift);
    return bytes + std::string(length, 'x');
}

std::string request(std::size_t length) {
    return frame(0, true) + frame(length);
}

class Connection {
public:
    explicit Connection(ReceiveBudget& budget) : budget_(budget) {
        EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_.data()), 0);
        budget_.add(ends_[0]);
    }
    // Connects over TCP from the loopback address 127.0.0.`host`.
    Connection(ReceiveBudget& budget, std::uint32_t host) : budget_(budget) {
        sockaddr_in address{.sin_family = AF_INET};
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host);
        auto* name = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
        ends_[1] = ::socket(AF_INET, SOCK_STREAM, 0);
        EXPECT_EQ(::bind(ends_[1], name, size), 0);
        EXPECT_EQ(::bind(listener, name, size), 0);
        EXPECT_EQ(::listen(listener, 1), 0);
        EXPECT_EQ(::getsockname(listener, name, &size), 0);
        EXPECT_EQ(::connect(ends_[1], name, size), 0);
        ends_[0] = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK);
        ::close(listener);
        budget_.add(ends_[0]);
    }
    ~Connection() {
        for (const int end : ends_) ::close(end);
    }

    // Sends the bytes, and returns all that the budget lets through.
    std::string send(std::string_view bytes) {
        EXPECT_EQ(::write(ends_[1], bytes.data(), bytes.size()), std::ssize(bytes));
        pollfd arrived{.fd = ends_[0], .events = POLLIN};
        if (!bytes.empty()) ::poll(&arrived, 1, -1);
        std::string passed;
        std::array<char, 8'192> buffer{};
        for (ssize_t size = 0; (size = budget_.read(ends_[0], buffer)) > 0;)
            passed.append(buffer.data(), static_cast<std::size_t>(size));
        return passed;
    }
    void hang_up() {
        ::shutdown(ends_[1], SHUT_WR);
        std::array<char, 8'192> buffer{};
        EXPECT_EQ(budget_.read(ends_[0], buffer), 0);
    }

private:
    ReceiveBudget& budget_;
    std::array<int, 2> ends_{};
};

// One address has room for two large messages.
class ReceiveBudgetTest : public ::testing::Test {
protected:
    ReceiveBudget budget{
        {.frame_bytes_max = 50'000, .partial_bytes_max = 0, .queued_bytes_max = 10 * kLarge}};
    Connection first{budget}, second{budget}, third{budget};
    const std::string large = request(kLarge);
    const std::string head = large.substr(0, 100), tail = large.substr(100);
    const std::string incomplete_header = large.substr(0, 10);
};

TEST_F(ReceiveBudgetTest, WithholdsAHeaderUntilAnotherMessageIsComplete) {
    EXPECT_EQ(first.send(head), head);
    EXPECT_EQ(second.send(head), head);
    ASSERT_EQ(third.send(large), incomplete_header);
    EXPECT_EQ(first.send(tail), tail);
    EXPECT_EQ(incomplete_header + third.send(""), large);
}

TEST_F(ReceiveBudgetTest, FollowsHeadersThatArriveByteByByte) {
    first.send(head);
    second.send(head);
    std::string passed;
    for (const char byte : head) passed += third.send({&byte, 1});
    EXPECT_EQ(passed, incomplete_header);
}

TEST_F(ReceiveBudgetTest, PassesSmallMessagesWhileLargeOnesWait) {
    first.send(head);
    second.send(head);
    const std::string small = request(10) + request(10'000);
    EXPECT_EQ(third.send(small + large), small + incomplete_header);
}

TEST_F(ReceiveBudgetTest, ReleasesTheReservationOfAClosedConnection) {
    first.send(head);
    second.send(head);
    first.hang_up();
    EXPECT_EQ(third.send(large), large);
}

TEST_F(ReceiveBudgetTest, LeavesHalfOfTheBudgetToOtherAddresses) {
    Connection greedy[] = {{budget, 1}, {budget, 1}, {budget, 1}};
    Connection other{budget, 2};
    EXPECT_EQ(greedy[0].send(head), head);
    EXPECT_EQ(greedy[1].send(head), head);
    EXPECT_EQ(greedy[2].send(head), incomplete_header);
    EXPECT_EQ(other.send(head), head);
}

TEST_F(ReceiveBudgetTest, CountsAllFramesOfAMessage) {
    std::string endless;
    while (endless.size() < 4 * kLarge) endless += frame(200, true);
    EXPECT_LT(first.send(endless).size(), 3 * kLarge);
}

TEST_F(ReceiveBudgetTest, DoesNotCountHeartbeatsAsQueuedMessages) {
    const std::string ping("\4\7\4PING\0\0", 9);
    for (int i = 0; i < 100; ++i) ASSERT_EQ(first.send(ping), ping);
    EXPECT_EQ(second.send(large), large);
}

TEST_F(ReceiveBudgetTest, ReadsOneMessageOfEachClientWhileTheQueueIsFull) {
    const std::string small = request(10);
    int queued = 0;
    while (queued < 100 && first.send(small) == small) ++queued;
    EXPECT_LT(queued, 100);
    EXPECT_EQ(second.send(small), small);
    EXPECT_EQ(second.send(small), "");
    EXPECT_EQ(third.send(large), incomplete_header);
    budget.on_queue_empty();
    EXPECT_EQ(first.send(""), small);
    EXPECT_EQ(incomplete_header + third.send(""), large);
}

}  // namespace receive_budget_test
}  // namespace raftbus::testing
