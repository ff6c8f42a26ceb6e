// SPDX-License-Identifier: MPL-2.0
// raftbus::Node runs inside the user's program, and leaves the process as it found it.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <malloc.h>
#include <sched.h>
#include <sys/resource.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <mutex>
#include <raftbus/node.hpp>
#include <set>
#include <thread>

#include "tests/testing/counter_machine.hpp"

namespace node_test {

using namespace std::chrono_literals;
using raftbus::Node;
using raftbus::testing::CounterMachine;
using raftbus::testing::Flaw;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

constexpr auto kPatience = 120s;

bool eventually(const std::function<bool()>& holds) {
    const auto deadline = std::chrono::steady_clock::now() + kPatience;
    for (; !holds(); std::this_thread::sleep_for(2ms))
        if (std::chrono::steady_clock::now() > deadline) return false;
    return true;
}

// What the callbacks of one node have received.
template <class T>
class Received {
public:
    std::function<void(const T&)> callback() {
        return [this](const T& item) {
            const std::scoped_lock lock(mutex_);
            items_.push_back(item);
        };
    }
    std::vector<T> all() {
        const std::scoped_lock lock(mutex_);
        return items_;
    }
    std::size_t size() {
        const std::scoped_lock lock(mutex_);
        return items_.size();
    }

private:
    std::mutex mutex_;
    std::vector<T> items_;
};

// Each process has a loopback address of its own, so tests that run at once never share a port.
std::string host() {
    const auto id = static_cast<unsigned>(::getpid());
    return "127." + std::to_string(64 + (id >> 16U)) + "." + std::to_string(id >> 8U & 255U) + "." +
           std::to_string(id & 255U);
}

int port(int number) {
    const char* const range = std::getenv("RAFTBUS_TEST_PORTS");
    return (range != nullptr ? std::stoi(range) : 10'000) + number;
}

std::string address(int number) {
    return "tcp://" + host() + ":" + std::to_string(port(number));
}

bool accepts_connections(int number) {
    sockaddr_in to{AF_INET, htons(port(number)), {::inet_addr(host().c_str())}, {}};
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    const bool connected = ::connect(socket, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0;
    ::close(socket);
    return connected;
}

class Embedded : public ::testing::Test {
protected:
    void SetUp() override {
        folder_ = std::filesystem::temp_directory_path() / "raftbus-node-XXXXXX";
        ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    }
    void TearDown() override { std::filesystem::remove_all(folder_); }

    std::string path(const std::string& name) const { return folder_ + "/" + name; }

    Node::Options options(int id = 1, int size = 1) {
        std::string peers;
        for (int i = 1; i <= size; ++i) peers += std::to_string(i) + "=" + address(i) + ",";
        peers.pop_back();
        Node::Options options;
        options.settings = {{"id", std::to_string(id)}, {"data", path("n" + std::to_string(id))},
                            {"peers", peers},           {"disk-reserve", "0"},
                            {"segment-bytes", "1MiB"},  {"memory", "256MiB"}};
        options.on_log = [](Node::LogLevel /*level*/, std::string_view /*line*/) {};
        return options;
    }

    static Node start(Node::Options options, Flaw flaw = Flaw::none) {
        return Node::start(
            "counter", 1, [flaw] { return std::make_unique<CounterMachine>(flaw); },
            std::move(options));
    }

    void expect_refusal(const std::string& name, const std::string& value, const char* message) {
        Node::Options wrong = options();
        wrong.settings[name] = value;
        EXPECT_THAT([&] { start(wrong); }, ThrowsMessage<std::runtime_error>(HasSubstr(message)));
    }

private:
    std::string folder_;
};

// RocksDB's pool of background threads belongs to the process, and has a fixed size.
std::size_t own_threads() {
    std::size_t threads = 0;
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
        std::string name;
        std::ifstream(task.path() / "comm") >> name;
        threads += name.starts_with("rocksdb:") ? 0 : 1;
    }
    return threads;
}

std::ptrdiff_t descriptors() {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
}

// Under ASan, this number is constant, and the leak checker takes its place.
std::size_t allocated_bytes() {
    const struct mallinfo2 heap = ::mallinfo2();
    return heap.uordblks + heap.hblkhd;
}

TEST_F(Embedded, AHundredStartsLeakNoThreadDescriptorOrMemory) {
    constexpr int kStarts = 100, kWarmUp = 20;
    const std::size_t threads = own_threads();
    const std::ptrdiff_t files = descriptors();
    std::size_t warm_bytes = 0;
    for (int i = 1; i <= kStarts; ++i) {
        if (i == kWarmUp) warm_bytes = allocated_bytes();
        Node node = start(options());
        if (i % 10 == 0) {
            EXPECT_EQ(node.apply("add 1", kPatience).value, std::to_string(i / 10));
        } else {
            node.query("total", [](const Node::Result& /*ended*/) {});
        }
    }
    EXPECT_TRUE(eventually([&] { return own_threads() == threads; })) << own_threads();
    EXPECT_EQ(descriptors(), files);
    EXPECT_LT(allocated_bytes(), warm_bytes + (256U << 10U));
}

TEST_F(Embedded, ItChangesNoSettingOfTheProcess) {
    const auto settings = [] {
        std::vector<std::uintptr_t> all;
        for (int signal = 1; signal <= SIGSYS; ++signal) {
            struct sigaction action = {};
            sigset_t blocked;
            ::sigaction(signal, nullptr, &action);
            ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
            all.push_back(reinterpret_cast<std::uintptr_t>(action.sa_handler));
            all.push_back(::sigismember(&blocked, signal));
        }
        rlimit files{};
        ::getrlimit(RLIMIT_NOFILE, &files);
        all.insert(all.end(), {files.rlim_cur, std::uintptr_t(::sched_getscheduler(0))});
        return all;
    };
    const auto before = settings();
    Received<std::string> lines;
    Node::Options logging = options();
    logging.on_log = [add = lines.callback()](Node::LogLevel level, std::string_view line) {
        if (level == Node::LogLevel::info) add(std::string(line));
    };
    ::testing::internal::CaptureStderr();
    Node node = start(logging);
    EXPECT_TRUE(node.apply("add 1", kPatience));
    EXPECT_EQ(settings(), before);
    node.stop();
    EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
    EXPECT_THAT(lines.all(), ::testing::Contains(HasSubstr("serves peers at")));
    EXPECT_EQ(lines.all().back(), "stopped");
}

TEST_F(Embedded, ThreeNodesApplyEachCommandOnceWhileTheLeaderStops) {
    constexpr std::size_t kCommands = 1'500;  // This exceeds the window of a session.
    std::array<Received<Node::Leadership>, 3> changes;
    Received<Node::Result> results;
    std::vector<Node> nodes;
    for (int id = 1; id <= 3; ++id) {
        Node::Options reporting = options(id, 3);
        reporting.on_leadership = changes.at(id - 1).callback();
        nodes.push_back(start(reporting));
    }
    ASSERT_TRUE(nodes[0].apply("add 0", kPatience));
    std::size_t leader = 0;
    ASSERT_TRUE(
        eventually([&] { return nodes[leader = (leader + 1) % 3].leadership().is_leader; }));
    Node& follower = nodes[(leader + 1) % 3];

    for (std::size_t i = 0; i < kCommands; ++i) {
        follower.apply("add 1", results.callback(), kPatience);
        if (i == kCommands / 4) nodes[leader].stop();
    }
    ASSERT_TRUE(eventually([&] { return results.size() == kCommands; }));
    std::set<std::string> totals;
    for (const Node::Result& result : results.all()) {
        ASSERT_TRUE(result) << result.error << ": " << result.value;
        totals.insert(result.value);
    }
    EXPECT_EQ(totals.size(), kCommands);
    EXPECT_EQ(nodes[(leader + 2) % 3].query("total", {}, kPatience).value, "1500");

    const std::vector<Node::Leadership> of_leader = changes.at(leader).all();
    EXPECT_TRUE(std::ranges::any_of(of_leader, &Node::Leadership::is_leader));
    EXPECT_EQ(of_leader.back().leader, 0U);
    EXPECT_TRUE(eventually([&] {
        const Node::Leadership last = changes.at((leader + 1) % 3).all().back();
        return last.leader != 0 && last.leader != leader + 1;
    }));
}

TEST_F(Embedded, EachResultStatesWhetherTheCommandWasExecuted) {
    Received<Node::Result> results;
    Node node = start(options());
    const Node::Result added = node.apply("add 2", kPatience);
    EXPECT_EQ(added.value, "2");
    EXPECT_GE(node.query("total", Node::Consistency::local, kPatience).index, added.index);
    EXPECT_GT(added.index, 0U);
    EXPECT_EQ(node.apply("nonsense", kPatience).status, Node::Status::rejected);
    EXPECT_EQ(node.query("throw", {}, kPatience).status, Node::Status::not_executed);
    const Node::Result large = node.apply(std::string(17U << 20U, 'x'), kPatience);
    EXPECT_EQ(large.error, "TOO_LARGE");
    EXPECT_EQ(large.status, Node::Status::not_executed);
    EXPECT_EQ(node.apply("sleep 3000", 1500ms).status, Node::Status::unknown);

    node.stop();
    node.apply("add 1", results.callback());
    EXPECT_EQ(results.all().at(0).error, "STOPPED");
    EXPECT_EQ(node.query("total").status, Node::Status::not_executed);
}

TEST_F(Embedded, WithoutAQuorumNothingIsExecutedAndAStopEndsTheCalls) {
    Received<Node::Result> results;
    Node node = start(options(1, 3));
    EXPECT_EQ(node.apply("add 1", 100ms).status, Node::Status::not_executed);
    node.apply("add 1", results.callback(), 24h);
    node.query("total", results.callback(), Node::Consistency::linearizable, 24h);
    node.stop();
    ASSERT_EQ(results.size(), 2U);
    for (const Node::Result& result : results.all())
        EXPECT_EQ(result.status, Node::Status::not_executed);
}

TEST_F(Embedded, ACallbackMayThrowOrStopTheNodeButNotWaitForIt) {
    std::promise<Node::Result> inner;
    Node node = start(options());
    node.apply("add 1", [](const Node::Result& /*ended*/) { throw std::logic_error("a bug"); });
    const auto wait_and_stop = [&](const Node::Result& /*ended*/) {
        node.stop();
        inner.set_value(node.query("total"));
    };
    node.apply("add 1", wait_and_stop, kPatience);
    EXPECT_EQ(inner.get_future().get().error, "BAD_CALL");
    EXPECT_EQ(node.apply("add 1", kPatience).error, "STOPPED");
}

TEST_F(Embedded, AnExceptionOfTheMachineStopsOnlyTheNode) {
    Received<Node::Failure> failures;
    Node::Options handling = options();
    handling.on_failure = failures.callback();
    Node node = start(handling, Flaw::throws);
    EXPECT_TRUE(node.apply("add 7", kPatience));
    EXPECT_EQ(node.apply("boom", kPatience).status, Node::Status::unknown);
    node.stop();
    ASSERT_EQ(failures.size(), 1U);
    EXPECT_THAT(failures.all()[0].message, HasSubstr("it went boom"));
    EXPECT_FALSE(failures.all()[0].ends_process);
    EXPECT_EQ(start(options()).query("total", {}, kPatience).value, "7");
}

TEST_F(Embedded, ALostDataDirectoryReachesTheHandlerAndEndsTheProcess) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    const auto lose_directory = [this] {
        Node::Options handling = options();
        handling.on_failure = [](const Node::Failure& failure) {
            if (failure.ends_process) std::cerr << "handled: " << failure.message << std::endl;
        };
        Node node = start(handling);
        node.apply("add 1", kPatience);
        std::error_code ignored;
        std::filesystem::remove_all(path(""), ignored);
        std::this_thread::sleep_for(kPatience);
    };
    EXPECT_EXIT(lose_directory(), ::testing::ExitedWithCode(70), "handled: ");
}

TEST_F(Embedded, SettingsInCodeOverrideTheFileAndAClientPortNeedsConsent) {
    std::ofstream(path("conf")) << "id = 9\nexpect-existing = true\nclient = " << address(4);
    Node::Options given = options();
    given.config_file = path("conf");
    given.settings["expect-existing"] = "false";
    EXPECT_THAT([&] { start(given); },
                ThrowsMessage<std::runtime_error>(HasSubstr("allow_unbounded_client_port")));
    given.allow_unbounded_client_port = true;
    const Node node = start(given);
    EXPECT_TRUE(accepts_connections(4));
    EXPECT_TRUE(eventually([&] { return node.leadership().leader == 1; }));
}

TEST_F(Embedded, AFailedStartNamesItsCauseAndLeavesNothingBehind) {
    const std::size_t threads = own_threads();
    const std::ptrdiff_t files = descriptors();
    expect_refusal("pears", "1", "--peers");
    expect_refusal("id", "", "has no value");
    expect_refusal("insecure-bind", "perhaps", "use true or false");
    expect_refusal("log-file", path("log"), "on_log");
    expect_refusal("scheduling", "batch", "all threads of the process");
    expect_refusal("http", "127.0.0.1:1", "needs a client port");
    expect_refusal("metrics", address(1).substr(6), "in use");
    EXPECT_THROW(Node::start<CounterMachine>("Counter", 1, options()), std::runtime_error);
    {
        Node first = start(options());
        expect_refusal("log-level", "info", "is using the data directory");
        EXPECT_TRUE(first.apply("add 1", kPatience));
    }
    EXPECT_TRUE(eventually([&] { return own_threads() == threads; }));
    EXPECT_EQ(descriptors(), files);
}

}  // namespace node_test
