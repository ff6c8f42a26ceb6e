// SPDX-License-Identifier: MPL-2.0
// A demanding host of an embedded node. It takes the arguments of `raftbus node`, and the variable
// SCENE chooses what it does. The lines that it prints begin with "host: ".
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <locale>
#include <raftbus/node.hpp>

namespace {

using namespace std::chrono_literals;
using raftbus::Node;

constexpr auto kPatience = 120s;
constexpr int kExitCode = 7;

struct Counter : raftbus::Machine {
    Reply apply(std::string_view command, const Entry& /*entry*/) override {
        if (command == "throw") throw std::runtime_error("a mistake");
        if (command == "exit") std::exit(kExitCode);
        return {std::to_string(count += std::getenv("MISCOUNT") != nullptr ? 1 : 1'200)};
    }
    Reply query(std::string_view /*question*/) const override { return {std::to_string(count)}; }
    void save(std::ostream& out) const override { out << count; }
    void load(std::istream& in) override { in >> count; }

    long count = 0;
};

Node::Options options;
std::optional<Node> node;

void print(const std::string& line) {
    std::fputs(("host: " + line + "\n").c_str(), stderr);
}

void start() {
    node = Node::start<Counter>("counter", 1, options);
}

void count() {
    start();
    print(node->apply("add", kPatience).value);
}

[[noreturn]] void idle() {
    for (;;) ::pause();
}

void change_the_process() {
    struct French : std::numpunct<char> {
        char do_thousands_sep() const override { return ' '; }
        std::string do_grouping() const override { return "\3"; }
    };
    std::locale::global({std::locale::classic(), new French});
    ::umask(0);
    const std::filesystem::path data = options.settings["data"];
    std::filesystem::current_path(data.parent_path());
    options.settings["data"] = data.filename();
    count();
    std::filesystem::current_path(data);
    node->stop();
}

void fork_a_child() {
    count();
    if (::fork() == 0) {
        print(node->apply("add").error);
        node.reset();
        std::exit(kExitCode);
    }
    int status = 0;
    ::wait(&status);
    print(std::to_string(WEXITSTATUS(status)));
    print(node->apply("add", kPatience).value);
}

void wait_in_a_callback() {
    std::promise<void> entered, released;
    start();
    node->query(
        "",
        [&](const Node::Result&) {
            entered.set_value();
            released.get_future().wait();
        },
        Node::Consistency::local, 1ms);
    entered.get_future().wait();
    print(node->apply("add", 100ms) ? "executed" : "not executed");
    released.set_value();
    node->stop();
}

void retry_for_ever() {
    int depth = 0, deepest = 0;
    const Node::Callback retry = [&](const Node::Result&) {
        deepest = std::max(deepest, ++depth);
        node->apply("add", retry);
        --depth;
    };
    start();
    for (int i = 0; i < 100; ++i) node->apply("add", retry);
    node->stop();
    print(deepest <= 2 ? "flat" : "nested");
}

void exit_in(std::string_view place) {
    if (place == "on_failure")
        options.on_failure = [](const Node::Failure&) { std::exit(kExitCode); };
    if (place == "on_log")
        options.on_log = [](Node::LogLevel, std::string_view line) {
            if (line.find("a mistake") != line.npos) std::exit(kExitCode);
        };
    count();
    if (place == "callback")
        node->apply("add", [](const Node::Result&) { std::exit(kExitCode); });
    else
        node->apply(place == "apply" ? "exit" : "throw", Node::Callback(), kPatience);
    idle();
}

void report_health() {
    std::promise<std::string> error;
    options.on_health = [&](const Node::Health& health) { error.set_value(health.error); };
    options.on_failure = [](const Node::Failure&) { std::abort(); };
    start();
    print(error.get_future().get());
    for (const Node::Result& result : {node->apply("add", 24h), node->query("", {}, 24h)})
        print(result.status == Node::Status::not_executed ? result.error : "perhaps executed");
    idle();
}

}  // namespace

int main(int argc, char** argv) {
    for (int i = 2; i + 1 < argc; i += 2) options.settings[argv[i] + 2] = argv[i + 1];
    options.allow_unbounded_client_port = true;
    const std::map<std::string, void (*)()> scenes{{"count", count},
                                                   {"change", change_the_process},
                                                   {"fork", fork_a_child},
                                                   {"wait", wait_in_a_callback},
                                                   {"retry", retry_for_ever},
                                                   {"health", report_health},
                                                   {"exit", [] { exit_in(std::getenv("PLACE")); }}};
    scenes.at(std::getenv("SCENE"))();
}
